/** The HTTP ingress holds a service's requests while its only task is replaced on purpose. */
import type { Task } from '../../generated/objects.ts'
import { isTaskDesired, isTaskLive } from '../task-state.ts'

/**
 * How long requests are held, from the decision to stop the old task. Load balancers and CDNs commonly give up after 60
 * to 100 seconds.
 */
export const HOLD_MS = 60_000
/** Limit per node. A held request uses three connections and their buffers. */
export const HELD_REQUESTS_MAX = 1_000

/**
 * Until when to hold the requests of a service without a ready task; undefined if they are not held. They are held only
 * if the new task has `waitForPredecessor`, which means that an update, move or drain stopped the old one, not a
 * failure.
 */
export function holdUntilMs(tasks: readonly Task[]): number | undefined {
  const successor = tasks.find(task => task.restart?.waitForPredecessor && isTaskDesired(task) && isTaskLive(task))
  return successor?.restart && successor.restart.notBeforeMs + HOLD_MS
}
