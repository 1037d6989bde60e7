import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import type { NodeRow } from '../../../api/dashboard/live.ts'
import type { DiskState } from '../../../api/swarm/node-disk.ts'
import { zoneOf } from '../../../api/swarm/labels/node-labels.ts'
import { isUpdating } from '../../model/health.ts'
import { shortName, type NodeSummary } from '../../model/overview.ts'
import { counted, duration, percent, size } from '../../model/format.ts'
import { taskDiskTroubles } from '../../model/troubles.ts'
import { linkTo, useDashboard } from '../dashboard.ts'
import { Choice, Mark, Meter, outageClass, Panel } from '../components.tsx'

/** Tasks are shown by name up to NAMED_MAX nodes, and as dots up to DOTTED_MAX. Beyond that, a node is one square. */
const NAMED_MAX = 12
const DOTTED_MAX = 150
const TASKS_SHOWN_MAX = 40
const UNHEALTHY_SHOWN_MAX = 40
/** From this share of a node's CPUs or memory, its bar is amber. */
export const BUSY_SHARE = 0.9
const SHADES = ['reserved', 'memory', 'CPU'] as const

const toneOf = (used: number): string => (used >= BUSY_SHARE ? 'warning' : '')
const isDown = ({ node }: NodeSummary): boolean => node.state === 'down'
/** `node.disk` is set only if the node is short of disk space. */
const isUnhealthy = ({ node, slots }: NodeSummary): boolean =>
  node.state !== 'ready' ||
  node.manager === 'unreachable' ||
  node.disk !== undefined ||
  slots.some(({ phase }) => phase === 'failed')

function diskText({ level }: DiskState): string {
  return `disk ${level.replace('-', ' ')}`
}

function zoneText({ labels }: NodeRow): string {
  const zone = zoneOf(labels)
  return zone === undefined ? '' : `${zone.label} ${zone.name}`
}

/** The map of nodes, at one of three levels of detail. Unhealthy nodes are named at every level. */
export function NodeMap(): VNode {
  const { overview, state, isStale } = useDashboard()
  const [shade, setShade] = useState<(typeof SHADES)[number]>('reserved')
  const nodes = [...overview.nodes.values()]
  const zoneLabel = nodes.map(({ node }) => zoneOf(node.labels)?.label).find(label => label !== undefined) ?? ''
  if (nodes.length <= NAMED_MAX)
    return (
      <Panel title="Nodes" side={<NodeStrip nodes={nodes} isStale={isStale} />}>
        <div class="node-cards">
          {nodes
            .toSorted((one, other) => Number(isDown(other)) - Number(isDown(one)))
            .map(summary => (
              <NodeCard key={summary.node.id} summary={summary} zone={zoneText(summary.node)} />
            ))}
        </div>
      </Panel>
    )
  const isDotted = nodes.length <= DOTTED_MAX
  const usageShareOf = ({ node, reservedBytes }: NodeSummary): number => {
    const [, cpus = 0, bytes = 0] = state.latest.get(`node:${node.id}`) ?? []
    return Math.min(
      1,
      (shade === 'CPU' ? cpus / node.cpus : (shade === 'memory' ? bytes : reservedBytes) / node.memoryBytes) || 0,
    )
  }
  const zones = new Map<string, NodeSummary[]>()
  for (const each of nodes) {
    const members = zones.get(zoneText(each.node)) ?? []
    members.push(each)
    zones.set(zoneText(each.node), members)
  }
  const meaning = shade === 'reserved' ? 'memory is reserved' : `${shade} is in use`
  const unhealthy = nodes.filter(isUnhealthy)
  return (
    <Panel
      title="Nodes"
      side={!isDotted && <Choice label="Shade" options={SHADES} value={shade} onChange={setShade} />}
    >
      <div class="chips">
        {unhealthy.slice(0, UNHEALTHY_SHOWN_MAX).map(({ node, slots }) => (
          <a class="chip failed" href={linkTo('node', node.id)}>
            <Mark phase="failed" />
            <b>{node.name}</b>{' '}
            {node.state === 'ready'
              ? (slots.find(({ phase }) => phase === 'failed')?.name ??
                (node.disk ? diskText(node.disk) : node.manager))
              : node.state}
          </a>
        ))}
        {unhealthy.length > UNHEALTHY_SHOWN_MAX && <small>and {unhealthy.length - UNHEALTHY_SHOWN_MAX} more</small>}
      </div>
      <div class={`zones ${isDotted ? 'dotted' : 'squares'}`}>
        {[...zones]
          .sort(([one], [other]) => one.localeCompare(other))
          .map(([zone, members]) => (
            <div key={zone}>
              <h3>
                {zone || (zones.size > 1 ? `no ${zoneLabel}` : 'All')} <small>{counted(members.length, 'node')}</small>
              </h3>
              <div class="cells" aria-hidden={!isDotted}>
                {members.map(each =>
                  isDotted ? <DottedNode key={each.node.id} summary={each} /> : square(each, usageShareOf(each)),
                )}
              </div>
            </div>
          ))}
      </div>
      <p class="legend">
        {isDotted ? 'Each dot is a task.' : `Each square is a node: the stronger its colour, the more ${meaning}.`}
      </p>
    </Panel>
  )
}

/** A compact strip of all nodes, so that a phone shows them without scrolling. */
function NodeStrip({ nodes, isStale }: { readonly nodes: readonly NodeSummary[]; readonly isStale: boolean }): VNode {
  return (
    <div class="chips node-strip">
      {nodes.map(({ node: { id, name, state, manager, disk } }) => {
        const isUnwell = state !== 'ready' || manager === 'unreachable' || disk !== undefined
        const phase = state === 'down' ? 'failed' : isStale ? 'unknown' : isUnwell ? 'pending' : 'running'
        return (
          <a key={id} class={`chip ${phase}`} href={linkTo('node', id)}>
            <Mark phase={phase} />
            {name}
          </a>
        )
      })}
    </div>
  )
}

/** One node as a square. It is not a tab stop, because there are hundreds, and the search box finds each node. */
function square(summary: NodeSummary, level: number): VNode {
  const { node, slots } = summary
  const title = `${node.name}: ${counted(slots.length, 'task')}, ${percent(level)}`
  return (
    <a
      key={node.id}
      class={isUnhealthy(summary) ? 'failed' : ''}
      href={linkTo('node', node.id)}
      title={title}
      tabIndex={-1}
      style={{ '--level': level.toFixed(2) }}
    />
  )
}

function DottedNode({ summary: { node, slots } }: { readonly summary: NodeSummary }): VNode {
  return (
    <a class={node.state === 'ready' ? '' : 'failed'} href={linkTo('node', node.id)}>
      <small>{node.name}</small>
      <span>
        {slots.slice(0, TASKS_SHOWN_MAX).map(({ phase, task, service }) => (
          <i class={`mark ${phase === 'running' && task.isCurrent && isUpdating(service) ? 'updated' : phase}`} />
        ))}
      </span>
    </a>
  )
}

function NodeCard({ summary, zone }: { readonly summary: NodeSummary; readonly zone: string }): VNode {
  const { node, lostSlots, reservedCpus, reservedBytes } = summary
  const { state, overview, nowMs } = useDashboard()
  const sample = node.state === 'ready' ? state.latest.get(`node:${node.id}`) : undefined
  const [, cpus = 0, bytes = 0, disk] = sample ?? []
  const slots = isDown(summary) ? lostSlots : summary.slots
  const shown = slots.filter(({ phase }, at) => at < TASKS_SHOWN_MAX || phase === 'failed')
  return (
    <article class={isDown(summary) ? 'node-card down' : 'node-card'}>
      <h3>
        <a href={linkTo('node', node.id)}>{node.name}</a>
        <NodeTags node={node} />
        <small>{zone}</small>
      </h3>
      {isDown(summary) ? (
        <p>
          Down for {duration(nowMs - (node.downSinceMs ?? node.updatedMs))}. It ran {counted(slots.length, 'task')}
          {slots.length > 0 ? ':' : '.'}
        </p>
      ) : (
        <div class="meters">
          <small>CPU</small>
          <Meter used={cpus / node.cpus} reserved={reservedCpus / node.cpus} tone={toneOf(cpus / node.cpus)} />
          <small>{sample ? percent(cpus / node.cpus) : '–'}</small>
          <small>Memory</small>
          <Meter
            used={bytes / node.memoryBytes}
            reserved={reservedBytes / node.memoryBytes}
            tone={toneOf(bytes / node.memoryBytes)}
          />
          <small>{sample ? size(bytes) : '–'}</small>
          <small>Disk</small>
          <Meter used={disk ?? 0} tone={node.disk ? 'warning' : ''} />
          <small>{disk === undefined ? '–' : percent(disk)}</small>
        </div>
      )}
      <div class="chips">
        {shown.map(({ key, name, phase, service, task }) => (
          <a
            key={key}
            class={`chip ${phase} ${outageClass(overview.services.get(service.id))}`}
            href={linkTo('task', key)}
            title={name}
          >
            <Mark phase={isDown(summary) ? 'unknown' : phase} />
            {shortName(service)}
            {task.slot > 0 && `.${task.slot}`}
          </a>
        ))}
        {slots.length > shown.length && <small>and {slots.length - shown.length} more</small>}
      </div>
    </article>
  )
}

export function NodeTags({ node: { id, manager, state, availability, disk } }: { readonly node: NodeRow }): VNode {
  // Critical troubles are listed first.
  const [taskDisk] = taskDiskTroubles(useDashboard().troubles.value?.Troubles ?? [], id)
  return (
    <>
      {manager !== undefined && (
        <span class={manager === 'unreachable' ? 'tag failure' : 'tag'}>
          {manager === 'reachable' ? 'manager' : manager}
        </span>
      )}
      {state !== 'ready' && <span class="tag failure">{state}</span>}
      {disk && <span class={disk.level === 'filling' ? 'tag warning' : 'tag failure'}>{diskText(disk)}</span>}
      {taskDisk?.Severity === 'critical' && <span class="tag failure">task disk full</span>}
      {taskDisk?.Severity === 'warning' && <span class="tag warning">task disk nearly full</span>}
      {availability !== 'active' && <span class="tag warning">{availability === 'drain' ? 'drained' : 'paused'}</span>}
    </>
  )
}
