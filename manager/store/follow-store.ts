import type { Clock } from '../../src/base/clock.ts'
import { hasCode } from '../../src/base/errors.ts'
import type { Logger } from '../../src/base/logger.ts'
import type { ObjectStore, StoreCommit } from './object-store.ts'

/** Delay before following again after `lagged` or a failure. */
const FOLLOW_AGAIN_DELAY_MS = 1000
/** Tasks that readSlice() goes through: some tens of milliseconds. */
export const TASKS_PER_SLICE = 20_000

/**
 * Calls `onCommit` with the present state (`changes: 'all'`), then with each commit, until the signal aborts. Starts
 * again with 'all' when the reader fell behind or onCommit threw. No commit between two calls is missed.
 */
export async function followStore(
  { store, clock, logger }: { readonly store: ObjectStore; readonly clock: Clock; readonly logger: Logger },
  onCommit: (commit: StoreCommit) => void,
  signal: AbortSignal,
): Promise<void> {
  for (;;) {
    try {
      await followOnce(store, onCommit, signal)
    } catch (err) {
      signal.throwIfAborted()
      if (!hasCode(err, 'lagged')) logger.warn('watch failed, starting again', { err })
    }
    await clock.sleep(FOLLOW_AGAIN_DELAY_MS, signal)
  }
}

/**
 * Reads the tasks of some keys, and removes those keys from `unread`. A follower of the store catches up with 'all' in
 * such slices, since reading a million tasks at once would block a new leader for longer than an election timeout.
 * @param read returns the number of tasks that it has read
 * @returns whether all keys are read
 */
export function readSlice(unread: Set<string>, read: (key: string) => number): boolean {
  let tasks = 0
  for (const key of unread) {
    if (tasks >= TASKS_PER_SLICE) return false
    unread.delete(key)
    tasks += read(key)
  }
  return true
}

async function followOnce(
  store: ObjectStore,
  onCommit: (commit: StoreCommit) => void,
  signal: AbortSignal,
): Promise<void> {
  const commits = store.watch(signal)[Symbol.asyncIterator]()
  try {
    // Read the view only after the first next(), which opens the watch: a commit in between would be missed.
    let next = commits.next()
    onCommit({ view: store.view(), changes: 'all' })
    for (let result = await next; result.done !== true; result = await next) {
      onCommit(result.value)
      next = commits.next()
    }
  } finally {
    await commits.return?.()
  }
}
