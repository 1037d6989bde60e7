/** What must hold between a service and those that it depends on. */
import type { Task } from '../../../src/api/generated/objects.ts'
import { isStarted, isTaskHealthy, isUnplaced, occupiesSlot, stateOf } from '../../../src/api/swarm/task-state.ts'
import { serviceOf, slotOf, versionOf, type Cluster } from './cluster.ts'
import { liveTasks, Violation } from './invariants.ts'
import { DATABASE, isGood, MIGRATION, MONITOR_MS, WEB } from './scenario.ts'

/** Judges the tasks that one decision lets start, and those that it stops for them. */
export function checkStarts(before: Cluster, after: Cluster, serviceId: string): void {
  if (before.scenario.needs === 'nothing' || serviceId === DATABASE) return
  const started = after.view
    .tasksOfService(serviceId)
    .filter(task => mayStart(task) && !mayStart(before.view.get('task', task.id)))
  const [outgoing, staying] = databaseTasks(after)
  if (serviceId === MIGRATION) {
    if (started.length > 0 && outgoing.some(isStarted))
      throw new Violation('a migration starts on a database that is about to stop')
    return
  }
  const serving = liveTasks(before).filter(isTaskHealthy)
  const takesOver = (task: Task): boolean => {
    const old = serving.find(({ id }) => id === task.restart?.predecessorId)
    if (old === undefined || task.restart?.byUpdate !== true) return false
    const isOnItsNode =
      after.view.get('node', old.nodeId)?.status?.state === 'ready' && after.drainedAtMs[old.nodeId] === undefined
    return (
      started.includes(task) || (isOnItsNode && !liveTasks(after).some(({ id }) => id === old.id) && !mayStart(task))
    )
  }
  if (
    outgoing.length > 0 &&
    !staying.some(task => isTaskHealthy(task) || isUnplaced(task)) &&
    liveTasks(after).some(takesOver)
  )
    throw new Violation('a new version starts on a database that is about to stop')
  if (started.some(task => lacksMigration(after, task)))
    throw new Violation('a version starts before its migration has completed')
}

/** Checks that a replica which has run well, and is down now, waits for nothing but the database. */
export function checkRestarts(cluster: Cluster): void {
  const { view, scenario } = cluster
  if (scenario.needs === 'nothing') return
  if (!view.tasksOfService(DATABASE).some(task => occupiesSlot(task) && isTaskHealthy(task))) return
  const live = liveTasks(cluster)
  const staysDown = (old: Task): boolean => {
    const next = live.filter(task => slotOf(task) === slotOf(old))
    return next.length > 0 && next.every(task => task.waitsFor !== undefined)
  }
  const ranWell = (task: Task): boolean =>
    isGood(versionOf(task)) && (task.status?.appliedAtMs ?? 0) - (task.servingSinceMs ?? Infinity) > MONITOR_MS
  if (view.tasksOfService(WEB).some(task => stateOf(task) === 'failed' && ranWell(task) && staysDown(task)))
    throw new Violation('a crashed replica stays down, although its database serves')
}

function mayStart(task: Task | undefined): boolean {
  return task?.desiredState === 'running' && task.waitsFor === undefined
}

/** The database's desired tasks that its running update is to replace, and the others. */
function databaseTasks(cluster: Cluster): readonly [readonly Task[], readonly Task[]] {
  const { spec, updateStatus, rollout } = serviceOf(cluster, DATABASE)
  const isUnderWay = rollout?.state === 'running' && updateStatus?.state.endsWith('paused') !== true
  const tasks = cluster.view.tasksOfService(DATABASE).filter(occupiesSlot)
  const outgoing = tasks.filter(task => isUnderWay && versionOf(task) !== versionOf({ spec: spec?.task }))
  return [outgoing, tasks.filter(task => !outgoing.includes(task))]
}

/** Whether the task is the first of its version, and no migration to that has completed. A rollback needs none. */
function lacksMigration(cluster: Cluster, task: Task): boolean {
  const { view, scenario } = cluster
  if (scenario.needs !== 'migration' || serviceOf(cluster).updateStatus?.state.startsWith('rollback') === true)
    return false
  const hasVersion = (other: Task): boolean => versionOf(other) === versionOf(task)
  return (
    versionOf({ spec: serviceOf(cluster, MIGRATION).spec?.task }) === versionOf(task) &&
    !view.tasksOfService(WEB).some(other => hasVersion(other) && other.nodeId !== '' && other.id !== task.id) &&
    !view.tasksOfService(MIGRATION).some(other => hasVersion(other) && stateOf(other) === 'complete')
  )
}
