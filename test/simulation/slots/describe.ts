/** A state as text. Two states with the same text count as one, so it leaves out ids, history and absolute times. */
import type { Service, Task } from '../../../src/api/generated/objects.ts'
import { replicasOf } from '../../../src/api/swarm/defaults.ts'
import { hasStopped, isTaskHealthy, occupiesSlot, stateOf } from '../../../src/api/swarm/task-state.ts'
import { SERVICE_ID, serviceOf, versionOf, type Cluster } from './cluster.ts'
import { MONITOR_MS } from './scenario.ts'

/** One line for the service and its nodes, and one for each task that has not stopped. */
export function describeState(cluster: Cluster): string {
  const service = serviceOf(cluster)
  const tasks = cluster.view.tasksOfService(SERVICE_ID).filter(task => occupiesSlot(task) || !hasStopped(task))
  const nodes = cluster.view
    .list('node')
    .map(({ id, status, spec }) => `${id} ${status?.state === 'down' ? 'down' : spec?.availability}`)
  const lines = tasks.toSorted((a, b) => a.slot - b.slot).map(task => describeTask(cluster, service, task, tasks))
  return [[describeService(cluster, service), ...nodes].join(', '), ...lines].join('\n')
}

function describeService({ view, nowMs }: Cluster, service: Service): string {
  const { spec, previousSpec, lastGood, updateStatus: status, rollout } = service
  const isRolling = status?.state === 'updating' || status?.state === 'rollback-started'
  const own = view.tasksOfService(SERVICE_ID).filter(task => isRolling && isOwn(service, task))
  const progressMs = Math.max(status?.progressAtMs ?? 0, ...own.map(({ meta }) => meta?.createdAtMs ?? 0))
  return words(
    `${replicasOf(spec)} of ${versionOf({ spec: spec?.task })}`,
    previousSpec && `after ${replicasOf(previousSpec)} of ${versionOf({ spec: previousSpec.task })}`,
    lastGood && `last good ${versionOf({ spec: lastGood.spec?.task })}`,
    status?.state,
    status?.failuresAcceptedAtMs !== undefined && 'resumed',
    isRolling && `${own.filter(hasStopped).length} of ${own.length} own tasks ended`,
    `rollout ${rollout?.state}`,
    (isRolling || rollout?.state === 'running') &&
      `for ${seconds(nowMs - Math.max(progressMs, rollout?.startedAtMs ?? 0))}`,
  )
}

function describeTask({ nowMs }: Cluster, service: Service, task: Task, tasks: readonly Task[]): string {
  const { restart, status, leavingSinceMs } = task
  const place = `  ${task.slot}: ${versionOf(task)} on ${task.nodeId || 'no node'}`
  if (!occupiesSlot(task)) return `${place} stops`
  const predecessor = tasks.find(({ id }) => id === restart?.predecessorId)
  const servedMs = Math.min(MONITOR_MS, nowMs - (status?.appliedAtMs ?? 0))
  const isSettled = isTaskHealthy(task) && servedMs === MONITOR_MS && predecessor === undefined
  return words(
    place,
    stateOf(task),
    isTaskHealthy(task) && `for ${seconds(servedMs)}`,
    task.desiredState === 'ready' && `held for ${seconds(Math.max(0, (restart?.notBeforeMs ?? 0) - nowMs))}`,
    restart?.byUpdate === true && !isSettled && (isOwn(service, task) ? 'by this update' : 'by an earlier update'),
    predecessor && `after ${versionOf(predecessor)}`,
    restart?.waitForPredecessor === true && 'stop-first',
    restart?.excludesPredecessor === true && 'needs its place',
    restart?.besideSinceMs !== undefined && !isSettled && 'by a drain',
    leavingSinceMs !== undefined && `leaving for ${seconds(nowMs - leavingSinceMs)}`,
    task.standby === true && 'on standby',
    status?.fetched?.specVersion === service.specVersion && 'has fetched',
  )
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
