import type { Service, Task, TaskState } from '../generated/objects.ts'

/** Task states only move forward: of two observations, the larger number is the newer one (numbers as in swarmkit). */
export const TASK_STATE_NUMBERS: Readonly<Record<TaskState, number>> = {
  new: 0,
  pending: 64,
  assigned: 192,
  accepted: 256,
  preparing: 320,
  ready: 384,
  starting: 448,
  running: 512,
  complete: 576,
  shutdown: 640,
  failed: 704,
  rejected: 768,
  remove: 800,
  orphaned: 832,
}

/** The number of a state. A state unknown to this build is decoded as its number. */
function taskStateNumber(state: TaskState): number {
  return typeof state === 'number' ? state : TASK_STATE_NUMBERS[state]
}

/** Negative when `a` comes before `b`, 0 when they are the same, positive when it comes after. */
export function compareTaskStates(a: TaskState, b: TaskState): number {
  return taskStateNumber(a) - taskStateNumber(b)
}

/** True when `state` is `limit` or comes before it. */
export function isAtMost(state: TaskState, limit: TaskState): boolean {
  return compareTaskStates(state, limit) <= 0
}

/** True when `state` is `limit` or comes after it. */
export function isAtLeast(state: TaskState, limit: TaskState): boolean {
  return compareTaskStates(state, limit) >= 0
}

/** The last observed state; a task without a status is new. */
export function stateOf(task: Pick<Task, 'status'>): TaskState {
  return task.status?.state ?? 'new'
}

/** True when the task has ended, successfully or not. */
export function isTerminal(state: TaskState): boolean {
  return compareTaskStates(state, 'running') > 0
}

/** True when the task should run, now or soon: ready waits for its start, complete is the running state of jobs. */
export function isTaskDesired(task: Pick<Task, 'desiredState'>): boolean {
  return isAtMost(task.desiredState, 'complete')
}

/** True when the task of a replicated or global service is desired, and so occupies its slot. */
export function occupiesSlot(task: Pick<Task, 'desiredState'>): boolean {
  return isAtMost(task.desiredState, 'running')
}

/** True when the task has not ended, as far as observed. */
export function isTaskLive(task: Pick<Task, 'status'>): boolean {
  return !isTerminal(stateOf(task))
}

/** True when the task is running, passes its health check if it has one, and is not about to be stopped by its node. */
export function isTaskHealthy(task: Pick<Task, 'status'>): boolean {
  return stateOf(task) === 'running' && task.status?.leaving !== true
}

/** True when the task can serve requests: it is healthy, and no update keeps it on standby. */
export function isTaskServing(task: Pick<Task, 'status' | 'standby'>): boolean {
  return isTaskHealthy(task) && task.standby !== true
}

/** True when the task may be creating or recovering its data, so that stopping it could damage the data. */
export function isInitializing(task: Pick<Task, 'status' | 'desiredState'>): boolean {
  return task.status?.initializing === true && stateOf(task) === 'starting' && isTaskDesired(task)
}

/** True when the task is on a node and has not ended: it may hold addresses, ports and memory there. */
export function occupiesNode(task: Pick<Task, 'status' | 'nodeId'>): boolean {
  const state = stateOf(task)
  return task.nodeId !== '' && isAtLeast(state, 'assigned') && !isTerminal(state)
}

/** True when the task was stopped before it reached a node: no agent will ever report its state. */
function willNeverRun(task: Pick<Task, 'status' | 'desiredState'>): boolean {
  return compareTaskStates(stateOf(task), 'assigned') < 0 && compareTaskStates(task.desiredState, 'complete') > 0
}

/** True when the task does not run, and never will again. */
export function hasStopped(task: Pick<Task, 'status' | 'desiredState'>): boolean {
  return isTerminal(stateOf(task)) || willNeverRun(task)
}

/** The cause in the error of a task that the kernel killed for memory, after its exit status. */
export const OUT_OF_MEMORY = 'out of memory'
const OUT_OF_MEMORY_ERROR = new RegExp(`^task: non-zero exit \\(\\d+\\): ${OUT_OF_MEMORY}`)

/** True when the task failed because the kernel killed it for memory. */
export function isOutOfMemory(task: Pick<Task, 'status'>): boolean {
  return OUT_OF_MEMORY_ERROR.test(task.status?.err ?? '')
}

/** True when the task has crashed or could not start, which counts against its version. */
export function hasFailedByItself(task: Pick<Task, 'status'>): boolean {
  return stateOf(task) === 'failed' || stateOf(task) === 'rejected'
}

/** True when the task has ended, and nobody has stopped it. */
export function hasEndedByItself(task: Pick<Task, 'status'>): boolean {
  return stateOf(task) === 'complete' || hasFailedByItself(task)
}

/** True when the task's program runs, healthy or not, and is meant to go on. */
export function isStarted(task: Pick<Task, 'status' | 'desiredState'>): boolean {
  return (stateOf(task) === 'starting' || stateOf(task) === 'running') && isTaskDesired(task)
}

/** True when the task was refused a node or an address, and no place is reserved for it. */
export function isUnplaced(task: Task): boolean {
  const isRefused = isAtMost(stateOf(task), 'pending') && Boolean(task.status?.err) && task.waitsFor === undefined
  return isRefused && task.restart?.excludesPredecessor !== true
}

export type ServiceMode = 'replicated' | 'global' | 'replicated-job' | 'global-job'

/** The mode of a service. Validation refuses a spec without one; it counts as replicated. */
export function serviceMode(service: Pick<Service, 'spec'>): ServiceMode {
  if (service.spec?.global !== undefined) return 'global'
  if (service.spec?.replicatedJob !== undefined) return 'replicated-job'
  if (service.spec?.globalJob !== undefined) return 'global-job'
  return 'replicated'
}

/** True for the modes whose tasks run to completion. */
export function isJobMode(mode: ServiceMode): boolean {
  return mode === 'replicated-job' || mode === 'global-job'
}

/** Begins the error of a task that runs, but probably not as intended. */
export const WARNING_PREFIX = 'warning: '
