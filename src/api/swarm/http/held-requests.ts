/** The HTTP ingress holds a service's requests while its only task is replaced on purpose. */
import type { Task } from '../../generated/objects.ts'
import { isTaskDesired, isTaskLive } from '../task-state.ts'

/** Counted from the decision to stop the old task. Load balancers and CDNs commonly give up after 60 to 100 seconds. */
export const HOLD_MS = 60_000
/** Limit per node. A held request uses three connections and their buffers. */
export const HELD_REQUESTS_MAX = 1_000

/**
 * Until when the requests of a service without a ready task wait; undefined if they do not. A task that waits for its
 * predecessor replaces one that an update, a move or a drain has stopped, rather than one that has failed.
 */
export function holdUntilMs(tasks: readonly Task[]): number | undefined {
  const successor = tasks.find(task => task.restart?.waitForPredecessor && isTaskDesired(task) && isTaskLive(task))
  return successor?.restart && successor.restart.notBeforeMs + HOLD_MS
}
