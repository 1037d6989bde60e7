/**
 * The one judge of a task. A task serves once its node reports it as running. It has passed when it has served for the
 * monitor period, and has failed if it ends or turns unhealthy before that. A stop by the cluster gives no verdict,
 * and neither does an exit while a dependency is starting, or under `shoal up` a reboot.
 */
import type { Service, Task, TaskStatus, TaskVerdict } from '../../src/api/generated/objects.ts'
import { restartPolicyOf } from '../../src/api/swarm/defaults.ts'
import { mayComplete } from '../../src/api/swarm/service-lifetime.ts'
import { isComposeReplica, isComposeService } from '../../src/api/swarm/stack.ts'
import { exitIn, hostEndOf } from '../../src/api/swarm/status-messages.ts'
import {
  hasEndedByItself,
  hasFailedByItself,
  isTaskDesired,
  isTaskHealthy,
  isTaskServing,
  occupiesSlot,
  stateOf,
} from '../../src/api/swarm/task-state.ts'
import { isCrashLoop, seriesOf, type Crash, type CrashSeries } from '../../src/api/swarm/trouble/crash-loop.ts'
import { configOf } from '../../src/api/swarm/update-config.ts'
import { isReconnecting } from './node-status.ts'
import type { StoreView } from './object-store.ts'

/** Time that a node needs after it has registered to report the tasks that ended while it had no leader. */
const REPORT_MS = 2_000

type View = Pick<StoreView, 'get'>

/** The stored verdict, or else the one that the task has earned by now. */
export function verdictOf(view: View, service: Service, task: Task, nowMs: number): TaskVerdict {
  if (task.verdict !== undefined) return task.verdict
  if (isEndExcused(task)) return 'open'
  if (!hasBrokenDown(task)) return passesAtMs(view, service, task, nowMs) <= nowMs ? 'passed' : 'open'
  if (stateOf(task) === 'complete' && runsOnce(view, service, task)) return 'passed'
  return servedMs(task) > configOf(service).monitorMs ? 'passed' : 'failed'
}

/**
 * Whether the task's end says nothing about its version, and its replacement is judged instead. In Swarm, a reboot
 * does count against an update.
 */
export function isEndExcused(task: Task): boolean {
  if (task.isExcused === true) return true
  return isComposeReplica(task) && hostEndOf(task) !== undefined && task.spec?.restart?.condition !== 'none'
}

/** When the task passes if it goes on serving; Infinity if it does not serve. */
export function passesAtMs(view: View, service: Service, task: Task, nowMs: number): number {
  if (!occupiesSlot(task) || !isTaskServing(task)) return Infinity
  const servedAtMs = (servingSinceMs(task) ?? nowMs) + configOf(service).monitorMs
  return Math.max(servedAtMs, reportsSinceMs(view, task, nowMs) + REPORT_MS)
}

/** Since when the task's node reports to this leader; now, if it does not yet. Earlier statuses may be stale. */
export function reportsSinceMs(view: View, { nodeId }: Task, nowMs: number): number {
  const node = view.get('node', nodeId)
  return isReconnecting(node) ? nowMs : (node?.readySinceMs ?? 0)
}

/**
 * When the task began to serve; undefined if it never has. Versions up to 0.4.0 store that only for the tasks of
 * updates, so the time of the last status stands in.
 */
export function servingSinceMs(task: Task): number | undefined {
  const storedMs = task.servingSinceMs ?? (task.restart?.runningAtMs || undefined)
  return storedMs ?? (isTaskHealthy(task) ? task.status?.appliedAtMs : undefined)
}

/** The task with a new status. It keeps the time when it began to serve, which later statuses would erase. */
export function withStatus(task: Task, status: TaskStatus): Task {
  const sinceMs = servingSinceMs(task) ?? (isTaskHealthy({ status }) ? status.appliedAtMs : undefined)
  return sinceMs === undefined ? { ...task, status } : { ...task, status, servingSinceMs: sinceMs }
}

/** Whether the task has ended by itself, or has turned unhealthy. */
export function hasBrokenDown(task: Task): boolean {
  return hasEndedByItself(task) || (stateOf(task) === 'running' && !isTaskHealthy(task))
}

/**
 * Whether the task's node reports that it is idle, and has never been healthy. That is no verdict, because the task
 * runs on and may yet serve.
 */
export function isStalled(task: Task): boolean {
  return task.status?.initializing === false && stateOf(task) === 'starting' && isTaskDesired(task)
}

/**
 * Whether the task has failed, or has exited with 0 before it had passed although it is always restarted. An end with
 * its host is no crash.
 */
export function isCrash(service: Service, task: Task): boolean {
  if (task.desiredState === 'remove' || hostEndOf(task) !== undefined) return false
  if (stateOf(task) !== 'complete') return hasFailedByItself(task)
  const isRestarted = restartPolicyOf(task.spec?.restart).condition === 'any' && task.jobIteration === undefined
  return isRestarted && servedMs(task) <= configOf(service).monitorMs
}

export function crashOf({ status, spec, restart, isExcused }: Task): Crash {
  const atMs = status?.appliedAtMs ?? 0
  return { atMs, restartAtMs: atMs + restartPolicyOf(spec?.restart).delayMs, isOfUpdate: restart?.byUpdate, isExcused }
}

/** @param tasks those of one slot */
export function crashSeriesOf(service: Service, tasks: readonly Task[]): CrashSeries | undefined {
  return seriesOf(tasks.filter(task => isCrash(service, task)).map(crashOf))
}

export function isInCrashLoop(service: Service, tasks: readonly Task[], nowMs: number): boolean {
  return isCrashLoop(crashSeriesOf(service, tasks), nowMs)
}

/** Whether the task's node has given up its start, in a version that has run well. */
export function hasHung(task: Task): boolean {
  const isUnhealthy = exitIn(task.status?.err ?? '')?.isUnhealthy === true
  return task.hungStarts !== undefined && isUnhealthy && servingSinceMs(task) === undefined
}

/** How long a task that has broken down had served. */
export function servedMs(task: Task): number {
  return (task.status?.appliedAtMs ?? 0) - (servingSinceMs(task) ?? Infinity)
}

/**
 * Whether the task is meant to end, as a migration is: it is not restarted after a success, and it has replaced no task
 * that was running. Under `shoal up`, one that is never restarted is a job also if the run before it was cut off.
 */
export function runsOnce(view: View, service: Service, { spec, restart, serviceAnnotations }: Task): boolean {
  if (isComposeService(serviceAnnotations) && spec?.restart?.condition === 'none' && mayComplete(service)) return true
  const before = view.get('task', restart?.predecessorId ?? '')
  return (before === undefined || hasEndedByItself(before)) && (spec?.restart?.condition ?? 'any') !== 'any'
}
