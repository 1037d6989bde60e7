/**
 * Why an update waits or has failed. Docker's UpdateStatus has only a message for that, which is written from the typed
 * reason. Messages are parsed only where there is none: for Docker's managers, and for Shoal's up to 0.5.0.
 */
import type { FailingTask, Failure, UpdateStatus, UpdateWait, WaitKind } from '../generated/objects.ts'

const ON_REQUEST = 'paused on request'
const TO_FETCH = 'to fetch the image'
const UNTIL_PASSED = 'until a new task has run for'
const STALL = /due to (no progress for [^:;]+(?:: task (\w+) [^;]*)?)/
const OBSTACLE = /(?:paused|rolled back) because ([^;]*)/
const FAILED_TASK = /of task (\w+)/
const HTTP_ERRORS = /due to HTTP errors of task (\w+): ([^;]*)/

export function taskEnded(task: { readonly id: string }): Failure {
  return { kind: 'task-ended', taskId: task.id, detail: '' }
}

export function httpErrors({ taskId, total, errors }: FailingTask): Failure {
  const detail = `${errors} of its last ${total} responses through the ingress had a status from 500`
  return { kind: 'http-errors', taskId, detail }
}

/** @param blocker the task that holds the update up, and a phrase for its state, such as "is still starting" */
export function noProgress(timeout: string, blocker?: { readonly taskId: string; readonly state: string }): Failure {
  const detail = `no progress for ${timeout}${blocker === undefined ? '' : `: task ${blocker.taskId} ${blocker.state}`}`
  return { kind: 'no-progress', taskId: blocker?.taskId ?? '', detail }
}

/** Completes "update paused" or "update rolled back". */
export function because({ kind, taskId, detail }: Failure): string {
  if (kind === 'obstacle' || kind === 'not-restarted' || kind === 'dependency') return `because ${detail}`
  if (kind === 'http-errors') return `due to HTTP errors of task ${taskId}: ${detail}`
  return kind === 'no-progress' ? `due to ${detail}` : `due to failure or early termination of task ${taskId}`
}

export function waitForImage(nodes: string): UpdateWait {
  return { kind: 'image', detail: `for ${nodes} ${TO_FETCH}` }
}

/** @param monitor such as "5s" */
export function waitForMonitor(monitor: string): UpdateWait {
  return { kind: 'monitor', detail: `${UNTIL_PASSED} ${monitor}` }
}

export function pausedOnRequest(what: 'update' | 'rollback'): string {
  return `${what} ${ON_REQUEST}`
}

/** The message for a pause that the service's update label asks for. */
export function plannedPause(replaced: number, total: number): string {
  return `${pausedOnRequest('update')} after ${replaced} of ${total} tasks`
}

/** The message that users see. That of a rollback keeps its cause, and adds what it waits for. */
export function shownMessage({ state, message, wait }: UpdateStatus): string {
  return state === 'rollback-started' && wait !== undefined ? `${message}; rollback waits ${wait.detail}` : message
}

export function failureOf(status: UpdateStatus | undefined): Failure | undefined {
  return status?.failure ?? failureIn(status?.message ?? '')
}

export function waitOf(status: UpdateStatus | undefined): WaitKind | undefined {
  return status?.wait?.kind ?? waitIn(status?.message ?? '')
}

export function failureIn(message: string): Failure | undefined {
  const [, stall, blocker = ''] = STALL.exec(message) ?? []
  if (stall !== undefined) return { kind: 'no-progress', taskId: blocker, detail: stall }
  const [, erring, counts = ''] = HTTP_ERRORS.exec(message) ?? []
  if (erring !== undefined) return { kind: 'http-errors', taskId: erring, detail: counts }
  const obstacle = OBSTACLE.exec(message)?.[1]
  if (obstacle !== undefined) return { kind: 'obstacle', taskId: '', detail: obstacle }
  const id = FAILED_TASK.exec(message)?.[1]
  return id === undefined ? undefined : taskEnded({ id })
}

export function waitIn(message: string): WaitKind | undefined {
  if (message.includes(ON_REQUEST)) return message.includes(`${ON_REQUEST} after `) ? 'approval' : 'user'
  if (message.endsWith(TO_FETCH)) return 'image'
  return message.includes(UNTIL_PASSED) ? 'monitor' : undefined
}
