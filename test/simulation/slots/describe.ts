/** A state as text. Two states with the same text count as one, so it leaves out ids, history and absolute times. */
import type { Service, Task } from '../../../src/api/generated/objects.ts'
import { replicasOf } from '../../../src/api/swarm/defaults.ts'
import { hasStopped, isTaskHealthy, occupiesSlot, stateOf } from '../../../src/api/swarm/task-state.ts'
import { slotOf, versionOf, type Cluster } from './cluster.ts'
import { isRelabelled, MIGRATION, MONITOR_MS } from './scenario.ts'

/** One line for the nodes, one for each service, and one for each task that has not stopped or is its slot's last. */
export function describeState(cluster: Cluster): string {
  const { view } = cluster
  const nodes = view
    .list('node')
    .map(({ id, status, spec }) => `${id} ${status?.state === 'down' ? 'down' : spec?.availability}`)
  const services = view.list('service').flatMap(service => {
    const all = view.tasksOfService(service.id)
    const isLast = (task: Task): boolean =>
      !all.some(other => slotOf(other) === slotOf(task) && (occupiesSlot(other) || other.id > task.id))
    const mayStayEnded = service.id === MIGRATION || cluster.scenario.restart !== 'any'
    const tasks = all.filter(task => occupiesSlot(task) || !hasStopped(task) || (mayStayEnded && isLast(task)))
    const lines = tasks.toSorted((a, b) => a.slot - b.slot).map(task => describeTask(cluster, service, task, tasks))
    return [`${service.id}: ${describeService(cluster, service)}`, ...lines]
  })
  return [nodes.join(', '), ...services].join('\n')
}

function describeService({ view, nowMs }: Cluster, service: Service): string {
  const { spec, previousSpec, lastGood, updateStatus: status, rollout } = service
  const isRolling = status?.state === 'updating' || status?.state === 'rollback-started'
  const own = view.tasksOfService(service.id).filter(task => isRolling && isOwn(service, task))
  const progressMs = Math.max(status?.progressAtMs ?? 0, ...own.map(({ meta }) => meta?.createdAtMs ?? 0))
  return words(
    `${replicasOf(spec)} of ${versionOf({ spec: spec?.task })}`,
    previousSpec && `after ${replicasOf(previousSpec)} of ${versionOf({ spec: previousSpec.task })}`,
    lastGood && `last good ${versionOf({ spec: lastGood.spec?.task })}`,
    isRelabelled(service) && 'relabelled',
    status?.state,
    status?.failuresAcceptedAtMs !== undefined && 'resumed',
    isRolling && `${own.filter(hasStopped).length} of ${own.length} own tasks ended`,
    `rollout ${rollout?.state}`,
    (isRolling || rollout?.state === 'running') &&
      `for ${seconds(nowMs - Math.max(progressMs, rollout?.startedAtMs ?? 0))}`,
  )
}

function describeTask({ nowMs, scenario }: Cluster, service: Service, task: Task, tasks: readonly Task[]): string {
  const { restart, status, leavingSinceMs } = task
  const place = `  ${task.slot}: ${versionOf(task)} on ${task.nodeId || 'no node'}`
  if (!occupiesSlot(task)) return `${place} ${hasStopped(task) ? `is ${stateOf(task)}` : 'stops'}`
  const predecessor = tasks.find(({ id }) => id === restart?.predecessorId)
  const servedMs = Math.min(MONITOR_MS, nowMs - (status?.appliedAtMs ?? 0))
  const isSettled = isTaskHealthy(task) && servedMs === MONITOR_MS && predecessor === undefined
  return words(
    place,
    stateOf(task),
    isTaskHealthy(task) && `for ${seconds(servedMs)}`,
    task.desiredState === 'ready' && `held for ${seconds(Math.max(0, (restart?.notBeforeMs ?? 0) - nowMs))}`,
    restart?.byUpdate === true && !isSettled && (isOwn(service, task) ? 'by this update' : 'by an earlier update'),
    scenario.restart === 'once' && restart?.byUpdate === false && 'restarted',
    task.waitsFor !== undefined && `waits for ${task.waitsFor}`,
    scenario.needs !== 'nothing' && isRenumbered(service, task) && 'renumbered',
    predecessor && `after ${versionOf(predecessor)}`,
    restart?.waitForPredecessor === true && 'stop-first',
    restart?.excludesPredecessor === true && 'needs its place',
    restart?.besideSinceMs !== undefined && !isSettled && 'by a drain',
    leavingSinceMs !== undefined && `leaving for ${seconds(nowMs - leavingSinceMs)}`,
    task.standby === true && 'on standby',
    status?.fetched?.specVersion === service.specVersion && 'has fetched',
  )
}

/** Whether the task has the last good version under an earlier number. */
function isRenumbered({ lastGood }: Service, task: Task): boolean {
  return versionOf({ spec: lastGood?.spec?.task }) === versionOf(task) && lastGood?.specVersion !== task.specVersion
}

function isOwn({ updateStatus }: Service, { restart }: Task): boolean {
  return restart?.byUpdate === true && restart.updateStartedAtMs === updateStatus?.startedAtMs
}

function seconds(ms: number): string {
  return `${Math.round(ms / 1000)}s`
}

function words(...parts: readonly (string | false | undefined)[]): string {
  return parts.filter(Boolean).join(' ')
}
