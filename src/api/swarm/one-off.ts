import type { Task } from '../generated/objects.ts'

/** The client of a one-off task counts as gone after this long without contact. */
export const ONE_OFF_LEASE_MS = 30_000

/**
 * A one-off task has a service's spec, but no `serviceId`, so that nothing counts, updates or restarts it with the
 * service's tasks (D-863).
 */
export function isOneOff(task: Pick<Task, 'oneOff'>): boolean {
  return task.oneOff !== undefined
}

/** The id of the service whose spec the task has; empty for a plain container on a network of the cluster. */
export function originOf(task: Pick<Task, 'serviceId' | 'oneOff'>): string {
  return task.oneOff?.serviceId ?? task.serviceId
}
