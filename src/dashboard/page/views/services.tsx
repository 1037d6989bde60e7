import type { VNode } from 'preact'
import { HEALTH_TONES, isAtRest } from '../../model/health.ts'
import { shortName, type ServiceSummary } from '../../model/overview.ts'
import { counted, size } from '../../model/format.ts'
import { linkTo, useDashboard, useLoad, useHasRole } from '../dashboard.ts'
import { Find } from '../find.tsx'
import { Heading, HealthTag, Meter, Panel, Table } from '../components.tsx'
import { Scale } from '../service-actions.tsx'
import { FollowLine, useFollows } from '../../../features/follow/page.tsx'
import { useAddresses } from '../../../features/ingress/page/routes.tsx'

const COLUMNS = ['Service', 'Tasks', 'Image', 'Address', 'CPU', 'Memory', 'Replicas']

export function ServicesView(): VNode {
  const { overview, troubleGroups } = useDashboard()
  const mayDeploy = useHasRole('admin')
  useLoad(['service:*'], [])
  const addressesOf = useAddresses()
  const follows = useFollows()
  const unhealthy = troubleGroups.flatMap(({ summary }) => summary ?? [])
  // The worst services come first, and so do their stacks.
  const services = [...new Set([...unhealthy, ...overview.services.values()])]
  const byName = [...services.map(({ service }) => service.stack), ...follows.map(({ Stack }) => Stack)].sort()
  const stacks = [...new Set([...unhealthy.map(({ service }) => service.stack), ...byName])]
  const text = `${counted(services.length, 'service')}, ${counted(stacks.filter(Boolean).length, 'stack')}`
  return (
    <>
      <Heading title="Services" text={text}>
        <Find />
        {mayDeploy && (
          <a class="button primary" href={linkTo('stack-file')}>
            Deploy a file…
          </a>
        )}
      </Heading>
      {stacks.map(stack => (
        <Panel
          key={stack}
          title={stack || 'Without a stack'}
          side={stack !== '' && <a href={linkTo('stack', stack)}>Open the stack {stack}</a>}
        >
          <FollowLine follow={follows.find(({ Stack }) => Stack === stack)} />
          <ServiceTable
            stack={stack}
            services={services.filter(({ service }) => service.stack === stack)}
            addressesOf={addressesOf}
          />
        </Panel>
      ))}
    </>
  )
}

interface TableProps {
  readonly stack: string
  readonly services: readonly ServiceSummary[]
  readonly addressesOf: ReturnType<typeof useAddresses>
}

/** A table of services. The enclosing view must subscribe to their load with useLoad(). */
export function ServiceTable({ stack, services, addressesOf }: TableProps): VNode {
  return (
    <div class="service-list">
      <Table label={`Services of ${stack || 'no stack'}`} columns={COLUMNS}>
        {services.map(summary => (
          <ServiceLine key={summary.service.id} summary={summary} addresses={addressesOf(summary.service)} />
        ))}
      </Table>
    </div>
  )
}

interface LineProps {
  readonly summary: ServiceSummary
  readonly addresses: readonly string[]
}

function ServiceLine({ summary, addresses }: LineProps): VNode {
  const { service, health, running, wanted, troubles } = summary
  const sample = useDashboard().state.latest.get(`service:${service.id}`)
  const tone = HEALTH_TONES[health.level]
  return (
    <tr class={tone === 'failure' ? 'severe' : ''}>
      <th scope="row">
        <a href={linkTo('service', service.name)}>{shortName(service)}</a>
        <HealthTag summary={summary} />
        <small>{health.reason || troubles[0]?.Title}</small>
      </th>
      <td class={tone === 'failure' ? tone : ''}>
        {isAtRest(health) ? (
          '–'
        ) : (
          <>
            <b>{running}</b> / {wanted}
            <Meter used={running / wanted} tone={tone || 'plain'} />
          </>
        )}
      </td>
      <td>
        <code>{service.image}</code>
      </td>
      <td class="dim">{addresses.join(', ')}</td>
      <td>{sample?.[1].toFixed(2) ?? '–'}</td>
      <td>{sample ? size(sample[2]) : '–'}</td>
      <td>
        <Scale service={service} />
      </td>
    </tr>
  )
}
