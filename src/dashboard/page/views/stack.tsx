import type { VNode } from 'preact'
import { StackBackups } from '../../../features/cluster-backups/page.tsx'
import { useDiagnoses } from '../../../features/diagnosis/page/figures.tsx'
import { FollowLine, useFollows } from '../../../features/follow/page.tsx'
import { Addresses, useAddresses, useRoutes } from '../../../features/ingress/page/routes.tsx'
import { deploymentsOf } from '../../model/deployments.ts'
import { shortName } from '../../model/overview.ts'
import { stackPath, stackSummaries, type StackSummary } from '../../model/stacks.ts'
import { counted } from '../../model/format.ts'
import { linkTo, useDashboard, useHasRole, useLoad, usePoll } from '../dashboard.ts'
import { hasDraft } from '../drafts.ts'
import { FetchError, Heading, HealthTag, Missing, Panel, Table } from '../components.tsx'
import { TroubleDetails, TroubleLines } from '../trouble-list.tsx'
import { RemoveStack, RollBackStack } from '../stack-actions.tsx'
import { Deployments } from './deployments.tsx'
import { logsLink } from './logs.tsx'
import { ServiceTable } from './services.tsx'

const POLL_MS = 3_000

export function StackView({ name }: { readonly name: string }): VNode {
  const stack = stackSummaries(useDashboard().overview).find(each => each.name === name)
  return stack === undefined ? <Missing what={`stack ${name}`} /> : <StackPage stack={stack} />
}

function StackPage({ stack }: { readonly stack: StackSummary }): VNode {
  const { name, services, running, wanted, worst } = stack
  const { session, isStale } = useDashboard()
  // Every session is at least a viewer, but useHasRole() is false unless the host is a manager.
  const [isAdmin, isAtManager] = [useHasRole('admin'), useHasRole('viewer')]
  const { value, error, refresh } = usePoll(session, isAtManager ? stackPath(name) : undefined, POLL_MS)
  const deployments = deploymentsOf(value?.Revisions ?? [])
  const [newest, earlier] = deployments
  const follow = useFollows().find(({ Stack }) => Stack === name)
  const addressesOf = useAddresses()
  const { routes = [] } = useRoutes()
  const diagnoses = useDiagnoses(
    services.flatMap(({ service }) => (routes.some(({ Service }) => Service === service.name) ? service.id : [])),
  )
  useLoad(['service:*'], [])
  const title = (
    <>
      {name} <HealthTag summary={worst} />
    </>
  )
  const text =
    `${isStale ? 'Last known: ' : ''}${running} of ${counted(wanted, 'task')} running` +
    (newest ? ` · revision ${newest.number}` : '')
  return (
    <>
      <Heading title={title} text={text}>
        <a class="button" href={logsLink(services.map(({ service }) => service.name))}>
          Logs
        </a>
        {newest && earlier && <RollBackStack stack={name} newest={newest} onChange={refresh} />}
        {isAdmin && (
          <a class="button" href={linkTo('stack-file', name)}>
            Edit file {hasDraft(name) && <span class="tag warning">not deployed</span>}
          </a>
        )}
        <RemoveStack stack={stack} follow={follow} />
      </Heading>
      <FetchError what="The deployments" error={error} />
      <StackTroubles stack={stack} />
      <Panel title="Services">
        <FollowLine follow={follow} />
        <ServiceTable stack={name} services={services} addressesOf={addressesOf} />
      </Panel>
      <div class="columns">
        <div>
          {value && <Deployments stack={name} deployments={deployments} diagnoses={diagnoses} onChange={refresh} />}
        </div>
        <div>
          <Addresses services={services.map(({ service }) => service)} />
          {isAdmin && <StackBackups stack={name} />}
        </div>
      </div>
    </>
  )
}

/** The troubles of the stack itself and of its services. */
function StackTroubles({ stack: { name } }: { readonly stack: StackSummary }): VNode {
  const groups = useDashboard().troubleGroups.filter(
    ({ summary, troubles }) =>
      summary?.service.stack === name ||
      troubles.some(({ Subject }) => Subject.Type === 'stack' && Subject.Name === name),
  )
  return (
    <TroubleLines
      lines={groups.map(group => (
        <TroubleDetails key={group.key} group={group} isOnOwnPage={group.summary ? undefined : true} />
      ))}
    />
  )
}

export function StacksView(): VNode {
  const stacks = stackSummaries(useDashboard().overview)
  const addressesOf = useAddresses()
  return (
    <>
      <Heading title="Stacks" text={counted(stacks.length, 'stack')}>
        {useHasRole('admin') && (
          <a class="button primary" href={linkTo('stack-file')}>
            Deploy a file…
          </a>
        )}
      </Heading>
      <Panel title="Stacks and their services">
        {stacks.length === 0 ? (
          <p class="dim">
            None. <code>shoal up</code> deploys a Compose project as a stack.
          </p>
        ) : (
          <Table isStacked label="Stacks" columns={['Stack', 'Tasks', 'Services', 'Addresses']}>
            {stacks.map(({ name, services, running, wanted, worst }) => (
              <tr key={name}>
                <th scope="row">
                  <a class="link" href={linkTo('stack', name)}>
                    {name}
                  </a>
                  <HealthTag summary={worst} />
                </th>
                <td>
                  <b>{running}</b> / {wanted}
                </td>
                <td class="dim wrap">{services.map(({ service }) => shortName(service)).join(', ')}</td>
                <td class="dim wrap">{services.flatMap(({ service }) => addressesOf(service)).join(', ')}</td>
              </tr>
            ))}
          </Table>
        )}
      </Panel>
    </>
  )
}
