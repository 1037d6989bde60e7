/**
 * Writes and parses the status messages of nodes, tasks and schedules. The store has only the text, which an older
 * version may have written, so the wording must not change.
 */

const TASK_EXIT = /^task: non-zero exit \((\d+)\)/
const AWAITED_SERVICE = /([\w.-]+) to /g

/** The status message of a node that announced its shutdown. */
export const GOING_DOWN = 'the machine is going down'

export function isGoingDown(message: string): boolean {
  return message.includes('going down')
}

/** The cause in the error of a task that was stopped because it failed its health check. */
export const UNHEALTHY = 'dockerexec: unhealthy container'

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

/** Which requirements of a pending task the scheduler's error names as unmet. */
export function unmetRequirementsIn(error: string): { readonly constraints: boolean; readonly resources: boolean } {
  return {
    constraints: error.includes('constraints not satisfied'),
    resources: error.includes('insufficient resources'),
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
