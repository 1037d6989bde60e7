/** Docker's UpdateStatus has only a state and a message, so managers write these texts and clients read them. */

const ON_REQUEST = 'paused on request'
const TO_FETCH = 'to fetch the image'
const MONITOR_WAIT = 'update waits until a new task has run for'
const STALL = /due to (no progress for [^:;]+(?:: task (\w+) [^;]*)?)/
const FAILED_TASK = /of task (\w+)/
const HTTP_ERRORS = /due to HTTP errors of task (\w+): ([^;]*)/

export function pausedOnRequest(what: 'update' | 'rollback'): string {
  return `${what} ${ON_REQUEST}`
}

/** Whether a person or a label has asked for the pause, which is then no failure. */
export function isPausedOnRequest(message: string): boolean {
  return message.includes(ON_REQUEST)
}

/** The message for a pause that the service's update label asks for. */
export function plannedPause(replaced: number, total: number): string {
  return `${pausedOnRequest('update')} after ${replaced} of ${total} tasks`
}

export function isPlannedPause(message: string): boolean {
  return message.includes(`${ON_REQUEST} after `)
}

export function imageWaitMessage(nodes: string): string {
  return `update waits for ${nodes} ${TO_FETCH}`
}

export function isWaitForImage(message: string): boolean {
  return message.endsWith(TO_FETCH)
}

/** The message while an update waits for a new task to outlast the monitor period. @param monitor such as "5s" */
export function waitsForProof(monitor: string): string {
  return `${MONITOR_WAIT} ${monitor}`
}

export function isWaitForMonitor(message: string): boolean {
  return message.startsWith(MONITOR_WAIT)
}

/** @param blocker the task that holds the update up, and a phrase for its state, such as "is still starting" */
export function dueToStall(timeout: string, blocker?: { readonly taskId: string; readonly state: string }): string {
  return `due to no progress for ${timeout}${blocker === undefined ? '' : `: task ${blocker.taskId} ${blocker.state}`}`
}

/** Why an update has missed its progress deadline, as a clause, and the task that held it up. */
export function stallIn(message: string): { readonly reason: string; readonly taskId?: string } | undefined {
  const [, reason, taskId] = STALL.exec(message) ?? []
  return reason === undefined ? undefined : { reason, taskId }
}

/** Why an update has failed before any task did, as a clause. */
export function obstacleIn(message: string): string | undefined {
  return /(?:paused|rolled back) because ([^;]*)/.exec(message)?.[1]
}

export function dueToFailure(task: { readonly id: string }): string {
  return `due to failure or early termination of task ${task.id}`
}

/** The task whose failure has stopped an update. */
export function failureIn(message: string): { readonly taskId: string } | undefined {
  const taskId = FAILED_TASK.exec(message)?.[1]
  return taskId === undefined ? undefined : { taskId }
}

export function dueToHttpErrors(task: {
  readonly taskId: string
  readonly total: number
  readonly errors: number
}): string {
  const counts = `${task.errors} of its last ${task.total} responses through the ingress had a status from 500`
  return `due to HTTP errors of task ${task.taskId}: ${counts}`
}

/** The task whose responses have stopped an update, and their counts as a clause. */
export function httpErrorsIn(message: string): { readonly taskId: string; readonly counts: string } | undefined {
  const [, taskId, counts = ''] = HTTP_ERRORS.exec(message) ?? []
  return taskId === undefined ? undefined : { taskId, counts }
}
