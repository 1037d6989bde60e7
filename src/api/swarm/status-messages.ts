/**
 * Writes and parses the status messages of nodes, tasks and schedules. The store has only the text, which an older
 * version may have written, so the wording must not change.
 */
import { hostEndIn } from '../engine/host-end.ts'
import type { Task, UnmetRequirements } from '../generated/objects.ts'

const TASK_EXIT = /^task: non-zero exit \((\d+)\)/
const AWAITED_SERVICE = /([\w.-]+) to /g

/** The status message of a node that announced its shutdown. */
export const GOING_DOWN = 'the machine is going down'

export function isGoingDown(message: string): boolean {
  return message.includes('going down')
}

/** The status message of a node whose daemon announced its restart. */
export const RESTARTING = 'the daemon is restarting'

/** The status message of a node that is down after such an announcement. */
export const NOT_RESTARTED = 'heartbeat failure: the daemon has not returned from its restart'

/** The beginning of the cluster's note about such announcements. */
export const AWAITING_RESTART = 'Waiting for the daemon to restart'

/** The cause in the error of a task that was stopped because it failed its health check. */
export const UNHEALTHY = 'dockerexec: unhealthy container'

/** The status message of a sidecar's task that its node has shut down, and that is to be replaced. */
export const OWNER_STOPPED = 'the container whose namespace it shared has stopped'

/** How its host has ended the task, from the task's error or status message; undefined if it has not. */
export function hostEndOf({ status }: Pick<Task, 'status'>): string | undefined {
  return hostEndIn(status?.err || status?.message || '')
}

export function nonZeroExit(exitCode: number, cause: string): string {
  return `task: non-zero exit (${exitCode})${cause === '' ? '' : `: ${cause}`}`
}

/** Parses a task error that nonZeroExit() wrote; undefined for any other error. */
export function exitIn(error: string): { readonly status: string; readonly isUnhealthy: boolean } | undefined {
  const status = TASK_EXIT.exec(error)?.[1]
  return status === undefined ? undefined : { status, isUnhealthy: error.endsWith('unhealthy container') }
}

/** Reasons in the error of a task that the scheduler cannot place. Each is followed by a number of nodes. */
export const INSUFFICIENT_RESOURCES = 'insufficient resources on'
export const CONSTRAINTS_NOT_SATISFIED = 'scheduling constraints not satisfied on'

/** The requirements for which the scheduler has left a task pending. */
export function unmetRequirementsOf({ status, waitsFor }: Task): UnmetRequirements {
  // `unmet` may be stale: other writers of the status replace the scheduler's error, but keep that field.
  const isCurrent = status?.state === 'pending' && status.err !== '' && waitsFor === undefined
  return (isCurrent ? status.unmet : undefined) ?? unmetRequirementsIn(status?.err ?? '')
}

/**
 * Parses the error text where `status.unmet` does not apply: for errors of versions before 0.4.0, and for errors about
 * volumes, which quote stored reasons.
 */
function unmetRequirementsIn(error: string): UnmetRequirements {
  return {
    constraints: error.includes('constraints not satisfied'),
    resources: error.includes('insufficient resources'),
    disk: /\bdisk\b/.test(error),
  }
}

/** The words after a dependency's name in a task's `waitsFor`, by condition: "db to be healthy". */
export const WAIT_VERBS = { started: 'to start', healthy: 'to be healthy', completed: 'to complete' }

/** The names of the services in a task's `waitsFor`. */
export function awaitedServicesIn(waitsFor: string): readonly string[] {
  return [...waitsFor.matchAll(AWAITED_SERVICE)].map(([, name = '']) => name)
}

/** The status message of a schedule whose run was due while no manager could start it. */
export function missedRun(dueText: string): string {
  return `missed the run of ${dueText}: no manager could start it`
}

export function isMissedRun(message: string): boolean {
  return message.startsWith('missed')
}

const OVERLAPPED = 'the one before still ran'

export function overlappedRun(dueText: string): string {
  return `skipped the run of ${dueText}: ${OVERLAPPED}`
}

export function isOverlappedRun(text: string): boolean {
  return text.endsWith(OVERLAPPED)
}
