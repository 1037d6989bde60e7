import type { VNode } from 'preact'
import { isUpdating, type NodeSummary } from '../../model/overview.ts'
import { spareManagers, type Trouble } from '../../model/troubles.ts'
import { counted, percent, size, timeOfDay } from '../../model/words.ts'
import { linkTo, useDashboard, useLoad } from '../dashboard.ts'
import { Find } from '../find.tsx'
import { RemoveNode } from '../node-actions.tsx'
import { Chart, Gauge, Heading, Mark, Panel } from '../parts.tsx'
import { Edit, UpdateActions } from '../service-actions.tsx'
import { NodeMap } from './node-map.tsx'
import { Rollout } from './rollout.tsx'

const TROUBLES_MAX = 12
const ROLLOUTS_MAX = 6
const EVENTS_MAX = 7

/** Is all well, what comes first, where does what run, and may a manager fail? */
export function ClusterView(): VNode {
  const { overview, troubles, state } = useDashboard()
  useLoad(['node:*'], ['cluster'])
  const services = [...overview.services.values()]
  const total = (field: 'running' | 'wanted'): number => services.reduce((sum, service) => sum + service[field], 0)
  const updates = services.filter(
    ({ service }) => isUpdating(service) && service.update?.state.endsWith('paused') !== true,
  )
  const calm = state.stale === undefined ? 'Nothing needs attention' : 'The present state is unknown'
  const text =
    `${total('running').toLocaleString('en')} of ${counted(total('wanted'), 'task')} running on ` +
    `${counted(overview.nodes.size, 'node')}.` +
    (updates.length > 0 ? ` ${counted(updates.length, 'update')} in progress.` : '')
  return (
    <>
      <Heading
        title={troubles.length === 0 ? calm : `${counted(troubles.length, 'thing needs', 'things need')} attention`}
        text={text}
      >
        <Find />
      </Heading>
      <div class="columns">
        <div>
          {troubles.length > 0 && (
            <div class="troubles">
              {troubles.slice(0, TROUBLES_MAX).map(trouble => (
                <TroubleCard trouble={trouble} />
              ))}
              {troubles.length > TROUBLES_MAX && (
                <p class="dim">And {troubles.length - TROUBLES_MAX} more, marked below and in Services.</p>
              )}
            </div>
          )}
          {updates.slice(0, ROLLOUTS_MAX).map(summary => (
            <Rollout key={summary.service.id} summary={summary} />
          ))}
          <NodeMap />
        </div>
        <div>
          <ClusterLoad />
          {state.info?.role === 'manager' && <Managers />}
          <Panel title="Recent events" side={<a href={linkTo('events')}>All events</a>}>
            <ol class="recent">
              {state.events
                .slice(-EVENTS_MAX)
                .reverse()
                .map(({ atMs, name, text, tone }) => (
                  <li>
                    <time>{timeOfDay(atMs).slice(0, 5)}</time>
                    <span>
                      <b class={tone}>{name}</b> {text}
                    </span>
                  </li>
                ))}
            </ol>
            {state.events.length === 0 && <p class="dim">None yet</p>}
          </Panel>
        </div>
      </div>
    </>
  )
}

function TroubleCard({ trouble }: { readonly trouble: Trouble }): VNode {
  const link =
    trouble.kind === 'node'
      ? linkTo('node', trouble.node.id)
      : trouble.kind === 'update'
        ? linkTo('service', trouble.service.name)
        : linkTo('task', trouble.slot.key)
  return (
    <article class="card trouble">
      <Mark phase={trouble.kind === 'node' || trouble.kind === 'failing' ? 'failed' : 'pending'} />
      <div>
        <h2>
          <a href={link}>{trouble.title}</a>
        </h2>
        <p>{trouble.text}</p>
      </div>
      <div class="actions">
        {trouble.kind === 'node' && <RemoveNode node={trouble.node} />}
        {trouble.kind === 'update' && <UpdateActions service={trouble.service} />}
        {'slot' in trouble && (
          <a class="button" href={link}>
            {trouble.kind === 'pending' ? 'Compare nodes' : 'Last lines'}
          </a>
        )}
        {trouble.kind === 'failing' && trouble.slot.failures[0]?.isOutOfMemory && (
          <Edit service={trouble.slot.service}>Raise the limit…</Edit>
        )}
      </div>
    </article>
  )
}

function ClusterLoad(): VNode {
  const { overview, state } = useDashboard()
  const up = [...overview.nodes.values()].filter(({ node }) => node.state === 'ready')
  const total = (of: (node: NodeSummary) => number): number => up.reduce((sum, node) => sum + of(node), 0)
  const [cpus, bytes] = [total(({ node }) => node.cpus), total(({ node }) => node.memoryBytes)]
  const [latest, samples] = [state.latest.get('cluster'), state.history.get('cluster')]
  return (
    <Panel title="Load" side="up to an hour">
      <Gauge value={latest ? percent(latest[1] / cpus) : '–'} text={`of ${counted(cpus, 'CPU')}`}>
        <Chart samples={samples} of="cpu" limit={cpus} reserved={total(node => node.reservedCpus)} />
      </Gauge>
      <Gauge value={latest ? percent(latest[2] / bytes) : '–'} text={`of ${size(bytes)}`}>
        <Chart samples={samples} of="memory" limit={bytes} reserved={total(node => node.reservedBytes)} />
      </Gauge>
      <p class="legend">
        <i class="dashed" /> reserved by services
      </p>
    </Panel>
  )
}

function Managers(): VNode {
  const { overview, state } = useDashboard()
  const managers = [...overview.nodes.values()].flatMap(({ node }) => (node.manager === undefined ? [] : [node]))
  const spare = spareManagers(managers)
  const leader = state.stale === undefined ? managers.find(({ manager }) => manager === 'leader') : undefined
  const missing = managers.filter(({ manager }) => manager === 'unreachable').map(({ name }) => name)
  return (
    <Panel title="Managers">
      <p class="seats">
        {managers.map(({ name, manager = '' }) => (
          <i class={manager} role="img" aria-label={`${name}: ${manager}`} title={`${name}: ${manager}`} />
        ))}
        <b>{leader === undefined ? 'No leader' : spare > 0 ? `${spare} may fail` : 'None may fail'}</b>
      </p>
      <p class="dim">
        {leader !== undefined && `${leader.name} is the leader. `}
        {missing.length > 0 && `Unreachable: ${missing.join(', ')}. `}
        {managers.length < 3 && 'Three managers survive the loss of one.'}
      </p>
    </Panel>
  )
}
