import type { VNode } from 'preact'
import { LossPanel } from '../../../features/node-loss/page.tsx'
import type { NodeSummary, Slot } from '../../model/overview.ts'
import { counted, duration, percent, size, timeOfDay } from '../../model/format.ts'
import { linkTo, useDashboard, useLoad } from '../dashboard.ts'
import { LoadChart, RangeChoice } from '../load-chart.tsx'
import { Availability, NodeLabels, RemoveNode } from '../node-actions.tsx'
import { Facts, Heading, HealthTag, Missing, More, Panel, SlotLink, Table } from '../components.tsx'
import { Notes, SubjectTroubles } from '../trouble-list.tsx'
import { NodeTags } from './node-map.tsx'

const ROWS_MAX = 200
const DISK_EFFECTS = {
  filling: 'cleaning frees no more',
  'nearly-full': 'it gets no new tasks',
  full: 'it can start no task',
}

/** The page of a node: its load, tasks and details. @param name the node's id or name */
export function NodeView({ name }: { readonly name: string }): VNode {
  const { nodes } = useDashboard().overview
  const summary = nodes.get(name) ?? [...nodes.values()].find(({ node }) => node.name === name)
  return summary === undefined ? <Missing what={`node ${name}`} /> : <NodePage summary={summary} />
}

function NodePage({ summary }: { readonly summary: NodeSummary }): VNode {
  const { node, slots, reservedCpus, reservedBytes } = summary
  const { state, troubles, nowMs } = useDashboard()
  const isDown = node.state === 'down'
  const key = `node:${node.id}`
  const shown = slots.slice(0, ROWS_MAX)
  useLoad(
    shown.map(({ task }) => `task:${task.id}`),
    [key],
    isDown ? '1h' : undefined,
  )
  // A sample is [time, CPUs, memory bytes, used share of the disk].
  const samples = state.history.get(key)
  const latest = node.state === 'ready' ? state.latest.get(key) : samples?.at(-1)
  const bytesOf = ({ task }: Slot): number => state.latest.get(`task:${task.id}`)?.[2] ?? 0
  return (
    <>
      <Heading
        title={
          <>
            {node.name} <NodeTags node={node} />
          </>
        }
        text={`${node.address} · ${counted(node.cpus, 'CPU')} · ${size(node.memoryBytes)}`}
      >
        {!isDown && <RangeChoice />}
        <Availability node={node} slots={slots} />
        <RemoveNode node={node} />
      </Heading>
      <SubjectTroubles id={node.id} />
      <Notes notes={troubles.value?.Notes?.filter(({ Subject }) => Subject.ID === node.id) ?? []} />
      <div class="columns">
        <div>
          {isDown && <LostTasks summary={summary} />}
          {isDown && (
            <p class="dim">
              {latest
                ? `Its last known load, until ${timeOfDay(latest[0])}.`
                : 'The leader has no samples of its load.'}{' '}
              The full history is stored on the node, and is shown when it returns.
            </p>
          )}
          {(!isDown || latest) && (
            <div class="thirds">
              <Panel title="CPU" side={<b>{latest ? percent(latest[1] / node.cpus) : '–'}</b>}>
                <LoadChart samples={samples} of="CPU" capacity={node.cpus} reserved={reservedCpus} />
              </Panel>
              <Panel title="Memory" side={<b>{latest ? size(latest[2]) : '–'}</b>}>
                <LoadChart samples={samples} of="memory" capacity={node.memoryBytes} reserved={reservedBytes} />
              </Panel>
              <Panel title="Disk" side={<b>{latest?.[3] === undefined ? '–' : percent(latest[3])}</b>}>
                <LoadChart samples={samples} of="disk" />
              </Panel>
            </div>
          )}
          {!isDown && (
            <Panel title={counted(slots.length, 'task')} side="most memory first">
              <Table label="Tasks" columns={['Task', 'CPU', 'Memory', 'Reserved', 'State']}>
                {shown
                  .toSorted((one, other) => bytesOf(other) - bytesOf(one))
                  .map(slot => {
                    const { id, reservedBytes, state: taskState, sinceMs } = slot.task
                    const sample = state.latest.get(`task:${id}`)
                    return (
                      <tr key={slot.key}>
                        <th scope="row">
                          <SlotLink slot={slot} />
                        </th>
                        <td>{sample?.[1].toFixed(2) ?? '–'}</td>
                        <td>{sample ? size(sample[2]) : '–'}</td>
                        <td class="dim">{reservedBytes > 0 ? size(reservedBytes) : '–'}</td>
                        <td class="dim">
                          {slot.phase === 'unknown' ? 'was ' : ''}
                          {taskState} {duration(nowMs - sinceMs)}
                        </td>
                      </tr>
                    )
                  })}
              </Table>
            </Panel>
          )}
        </div>
        <div>
          <Panel title="Details">
            <Facts
              facts={{
                State: node.message === '' ? node.state : `${node.state}: ${node.message}`,
                Role: node.manager === undefined ? 'worker' : `manager, ${node.manager}`,
                Availability: node.availability,
                'Free to reserve':
                  `${(node.cpus - reservedCpus).toFixed(1)} CPUs, ` + size(node.memoryBytes - reservedBytes),
                Disk:
                  node.disk === undefined
                    ? 'the data root has room'
                    : `${node.disk.reason}; ${DISK_EFFECTS[node.disk.level]}`,
                Platform: node.platform,
                Engine: node.engineVersion,
              }}
            />
          </Panel>
          {!isDown && <LossPanel nodeId={node.id} />}
          <NodeLabels node={node} />
        </div>
      </div>
    </>
  )
}

/** The tasks that ran on a down node, and where they are now. Tasks of unhealthy services come first. */
function LostTasks({ summary: { lostSlots } }: { readonly summary: NodeSummary }): VNode {
  const { state, overview } = useDashboard()
  const healthRank = ({ service }: Slot): number => Number(overview.services.get(service.id)?.health.reason === '')
  const sorted = lostSlots.toSorted((one, other) => healthRank(one) - healthRank(other))
  return (
    <Panel title={`${counted(lostSlots.length, 'task')} ran here`}>
      <Table isStacked label="Tasks that ran here" columns={['Task', 'Now', 'Service']}>
        {sorted.slice(0, ROWS_MAX).map(slot => {
          const { task, service } = slot
          const [host, summary] = [state.nodes.get(task.nodeId), overview.services.get(service.id)]
          return (
            <tr key={slot.key}>
              <th scope="row">
                <SlotLink slot={slot} />
              </th>
              <td class="wrap">
                {host === undefined
                  ? `${task.state}${task.error && `: ${task.error}`}`
                  : host.state === 'down'
                    ? 'not replaced'
                    : `${task.state} on ${host.name}`}
              </td>
              <td>
                <a href={linkTo('service', service.name)}>
                  {summary?.running} of {summary?.wanted} running
                </a>{' '}
                {summary && <HealthTag summary={summary} />}
              </td>
            </tr>
          )
        })}
      </Table>
      <More count={lostSlots.length - ROWS_MAX} />
    </Panel>
  )
}
