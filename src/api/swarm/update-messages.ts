/** Docker's UpdateStatus has only a state and a message, so managers write these texts and clients read them. */

const ON_REQUEST = 'paused on request'
const TO_FETCH = 'to fetch the image'
const HTTP_ERRORS = /due to HTTP errors of task (\w+): ([^;]*)/

export function pausedOnRequest(what: 'update' | 'rollback'): string {
  return `${what} ${ON_REQUEST}`
}

/** Whether a person or a label has asked for the pause, which is then no failure. */
export function isPausedOnRequest(message: string): boolean {
  return message.includes(ON_REQUEST)
}

/** The pause that the update's own label asks for. */
export function plannedPause(replaced: number, total: number): string {
  return `${pausedOnRequest('update')} after ${replaced} of ${total} tasks`
}

export function isPlannedPause(message: string): boolean {
  return message.includes(`${ON_REQUEST} after `)
}

export function waitsForImage(nodes: string): string {
  return `update waits for ${nodes} ${TO_FETCH}`
}

export function isWaitForImage(message: string): boolean {
  return message.endsWith(TO_FETCH)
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
