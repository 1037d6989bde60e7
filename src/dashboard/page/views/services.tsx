import type { VNode } from 'preact'
import { isUpdating, shortName, type ServiceSummary } from '../../model/overview.ts'
import { counted, size } from '../../model/words.ts'
import { linkTo, useDashboard, useLoad, useMay } from '../dashboard.ts'
import { Find } from '../find.tsx'
import { Heading, Meter, Panel, Table } from '../parts.tsx'
import { Scale } from '../service-actions.tsx'
import { FollowLine, useFollows } from './follow.tsx'

const COLUMNS = ['Service', 'Tasks', 'Image', 'Ports', 'CPU', 'Memory', 'Replicas']

/** What runs, how many of how many, and in which version? */
export function ServicesView(): VNode {
  const { overview } = useDashboard()
  const mayDeploy = useMay('admin')
  useLoad(['service:*'], [])
  const services = [...overview.services.values()]
  const follows = useFollows()
  const stacks = [
    ...new Set([...services.map(({ service }) => service.stack), ...follows.map(({ Stack }) => Stack)]),
  ].sort()
  const text = `${counted(services.length, 'service')}, ${counted(stacks.filter(Boolean).length, 'stack')}`
  return (
    <>
      <Heading title="Services" text={text}>
        <Find />
        {mayDeploy && (
          <a class="button primary" href={linkTo('files', 'new')}>
            Deploy a file…
          </a>
        )}
      </Heading>
      {stacks.map(stack => (
        <Panel
          key={stack}
          title={stack || 'Without a stack'}
          side={stack !== '' && mayDeploy && <a href={linkTo('files', `stack/${stack}`)}>{stack}.yaml</a>}
        >
          <FollowLine follow={follows.find(({ Stack }) => Stack === stack)} />
          <div class="service-list">
            <Table label={`Services of ${stack || 'no stack'}`} columns={COLUMNS}>
              {services
                .filter(({ service }) => service.stack === stack)
                .map(summary => (
                  <ServiceLine key={summary.service.id} summary={summary} />
                ))}
            </Table>
          </div>
        </Panel>
      ))}
    </>
  )
}

function ServiceLine({ summary: { service, slots, running, wanted } }: { readonly summary: ServiceSummary }): VNode {
  const sample = useDashboard().state.latest.get(`service:${service.id}`)
  const [pending, failing] = ['pending', 'failed'].map(which => slots.filter(({ phase }) => phase === which).length)
  return (
    <tr>
      <th scope="row">
        <a href={linkTo('service', service.name)}>{shortName(service)}</a>
        {isUpdating(service) && <span class="tag change">{service.update?.state.replace('_', ' ')}</span>}
        {pending !== 0 && <span class="tag warning">{pending} pending</span>}
        {failing !== 0 && <span class="tag failure">{failing} failing</span>}
      </th>
      <td>
        <b>{running}</b> / {wanted}
        <Meter used={wanted === 0 ? 0 : running / wanted} tone={running < wanted ? 'warning' : 'good'} />
      </td>
      <td>
        <code>{service.image}</code>
      </td>
      <td class="dim">{service.ports.join(', ') || '–'}</td>
      <td>{sample?.[1].toFixed(2) ?? '–'}</td>
      <td>{sample ? size(sample[2]) : '–'}</td>
      <td>
        <Scale service={service} />
      </td>
    </tr>
  )
}
