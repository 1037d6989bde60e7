import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import type { NodePlacement } from '../../../api/engine/placement-json.ts'
import { failureReason, isOverLimit } from '../../model/health.ts'
import type { Slot } from '../../model/overview.ts'
import { counted, duration, sentence, size, timeOfDay } from '../../model/format.ts'
import { linkTo, useDashboard, useGet, useHasRole, useLoad, useLogs } from '../dashboard.ts'
import { LoadChart } from '../load-chart.tsx'
import { Button, Facts, Gauge, Heading, Mark, Meter, Missing, outageClass, Panel, Table } from '../components.tsx'
import { Edit } from '../service-actions.tsx'
import { LogLines, logsLink } from './logs.tsx'
import { describeResources } from './service.tsx'

const LAST_LINES = 20

const PLACEMENT_REFRESH_MS = 5_000
const NODES_MAX = 50

/** The page of a task: why it is pending, or how its attempts ended. It follows the slot through restarts. */
export function TaskView({ name }: { readonly name: string }): VNode {
  const { overview, state, nowMs } = useDashboard()
  const [terminalTaskId, setTerminalTaskId] = useState<string>()
  const mayOpenTerminal = useHasRole('admin')
  const slot = overview.slots.get(name)
  if (slot === undefined) return <Missing what={`task ${name}`} />
  const { task, service, failures } = slot
  const node = state.nodes.get(task.nodeId)
  const title = (
    <>
      <a class="parent" href={linkTo('service', service.name)}>
        {service.name}
      </a>
      {slot.name.slice(service.name.length)}
    </>
  )
  const text = (
    <>
      <Mark phase={slot.phase} /> {slot.phase === 'unknown' && 'last known: '}
      {task.state} for {duration(nowMs - task.sinceMs)}
      {node && (
        <>
          {' '}
          on{' '}
          <a class="link" href={linkTo('node', node.id)}>
            {node.name}
          </a>
        </>
      )}
    </>
  )
  const remedy =
    task.phase === 'pending' ? 'Edit the reservation…' : isOverLimit(failures[0]) ? 'Raise the limit…' : undefined
  return (
    <>
      <Heading title={title} text={text}>
        {mayOpenTerminal && task.phase === 'running' && node?.state !== 'down' && (
          <Button icon="terminal" onClick={() => setTerminalTaskId(task.id)}>
            Terminal
          </Button>
        )}
        <Edit service={service} isPrimary={remedy !== undefined}>
          {remedy ?? 'Edit…'}
        </Edit>
      </Heading>
      {terminalTaskId !== undefined && (
        <TerminalPanel key={terminalTaskId} taskId={terminalTaskId} onClose={() => setTerminalTaskId(undefined)} />
      )}
      {task.phase === 'pending' ? <Placement slot={slot} /> : <Attempts slot={slot} />}
    </>
  )
}

function TerminalPanel({ taskId, onClose }: { readonly taskId: string; readonly onClose: () => void }): VNode {
  const close = (
    <button type="button" id="close-terminal" class="button" onClick={onClose}>
      Close the terminal
    </button>
  )
  return (
    <Panel title="Terminal" side={close}>
      <iframe class="terminal" title="Terminal" src={`terminal.html#${taskId}`} />
      <p class="legend">
        Ctrl+] leaves the terminal. The shell has the rights of the task: with a bind mount, that can be root on its
        node.
      </p>
    </Panel>
  )
}

function Attempts({ slot: { service, task, attempts, failures, name } }: { readonly slot: Slot }): VNode {
  const { state } = useDashboard()
  const [failure] = failures
  // Show the load of the last failed attempt, which says more than that of one that has just started.
  const key = `task:${(failure ?? task).id}`
  useLoad([], [key], '1h')
  const logs = useLogs(
    [],
    attempts.slice(0, 3).map(({ id }) => id),
    LAST_LINES,
  )
  const samples = state.history.get(key)
  const [, cpus, bytes] = samples?.at(-1) ?? []
  return (
    <>
      {failure !== undefined && (
        <article class="answer failed">
          <h2>{failureReason(failure, service)}</h2>
          <p>
            {counted(failures.length, 'recent failure')}, the last at {timeOfDay(failure.sinceMs)}.{' '}
            {isOverLimit(failure)
              ? 'Raise the limit, or find out in its last lines what needs the memory.'
              : 'Its last lines may show the cause.'}
          </p>
        </article>
      )}
      <div class="columns">
        <div>
          <Panel title="Last lines" side={<a href={logsLink([service.name])}>All logs</a>}>
            <LogLines lines={logs.lines.slice(-LAST_LINES)} hasSources={false} />
            {logs.lines.length === 0 && <p class="dim">{logs.error || `${name} has written nothing`}</p>}
          </Panel>
          <Panel title="Attempts" side="newest first">
            <Table label="Attempts" columns={['Created', 'Node', 'Lasted', 'Outcome']}>
              {attempts.map(each => (
                <tr key={each.id}>
                  <td>
                    <Mark
                      phase={!each.hasEnded && state.nodes.get(each.nodeId)?.state === 'down' ? 'unknown' : each.phase}
                    />{' '}
                    {timeOfDay(each.createdMs)}
                  </td>
                  <td>{state.nodes.get(each.nodeId)?.name ?? '–'}</td>
                  <td>{each.hasEnded ? duration(each.sinceMs - each.createdMs) : '–'}</td>
                  <td class="wrap">{each.phase === 'failed' ? failureReason(each, service) : each.state}</td>
                </tr>
              ))}
            </Table>
          </Panel>
        </div>
        <div>
          <Panel title="Load" side={failure === undefined ? 'up to an hour' : 'before the failure'}>
            <Gauge value={cpus?.toFixed(2) ?? '–'} text="CPUs">
              <LoadChart samples={samples} of="CPU" limit={service.limit.cpus} reserved={task.reservedCpus} />
            </Gauge>
            <Gauge value={bytes === undefined ? '–' : size(bytes)} text="memory">
              <LoadChart
                samples={samples}
                of="memory"
                limit={service.limit.memoryBytes}
                reserved={task.reservedBytes}
              />
            </Gauge>
          </Panel>
          <Panel title="Details">
            <Facts
              facts={{
                Image: task.isCurrent ? <code>{service.image}</code> : 'of an older version',
                Reserved: describeResources({ cpus: task.reservedCpus, memoryBytes: task.reservedBytes }),
                Limit: task.isCurrent ? describeResources(service.limit) : 'of an older version',
                ID: <code>{task.id}</code>,
              }}
            />
          </Panel>
        </div>
      </div>
    </>
  )
}

/** Scores how far a node is from fitting: 1 per unmet requirement, or the missing fraction of a resource. */
function shortfall({ Lacks }: NodePlacement): number {
  return Lacks.reduce((sum, { Wanted, Free = 0 }) => sum + 1 - (Wanted ? Math.max(0, Free) / Wanted : 0), 0)
}

/** What each node lacks for a pending task. */
export function Placement({ slot: { task } }: { readonly slot: Slot }): VNode {
  const { overview, nowMs } = useDashboard()
  const { value, error } = useGet(`/shoal/tasks/${task.id}/placement`, Math.floor(nowMs / PLACEMENT_REFRESH_MS))
  const nodes = value?.Nodes.toSorted((one, other) => shortfall(one) - shortfall(other)) ?? []
  const fitsNowhere = nodes.length > 0 && !nodes.some(({ Fits }) => Fits)
  return (
    <>
      <article class={`answer ${outageClass(overview.services.get(task.serviceId))}`}>
        <h2>{sentence(task.error || value?.Summary || 'not scheduled yet')}</h2>
        <p>
          {error ?? 'It starts by itself as soon as it can.'}{' '}
          {fitsNowhere && 'Reserve less or relax its constraints, move something else away, or add a node.'}
        </p>
      </article>
      <Panel title="What each node lacks" side="closest first">
        <Table label="Nodes" columns={['Node', 'Lacks']}>
          {nodes.slice(0, NODES_MAX).map(({ ID, Hostname, Fits, Lacks }) => (
            <tr key={ID}>
              <th scope="row">
                <a href={linkTo('node', ID)}>{Hostname}</a>
              </th>
              <td class="lacks wrap">
                {Fits && <span class="good">nothing</span>}
                {Lacks.map(({ Reason, Wanted, Free = 0 }) => (
                  <div>
                    {Wanted !== undefined && <Meter used={Math.max(0, Free) / Wanted} tone="warning" />}
                    {Reason}
                  </div>
                ))}
              </td>
            </tr>
          ))}
        </Table>
        {nodes.length > NODES_MAX && (
          <p class="legend">And {counted(nodes.length - NODES_MAX, 'node')} that lack more.</p>
        )}
      </Panel>
    </>
  )
}
