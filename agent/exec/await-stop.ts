/** An unhealthy task asks the leader before it stops (manager/health/unhealthy-tasks.ts). */
import type { Clock } from '../../src/base/clock.ts'

/** Without an answer the task stops: there is no leader, or one before 0.6.0. */
const ANSWER_MS = 5_000
const ANSWER_POLL_MS = 20
/** A hanging task may hold a lock that keeps the replacements from becoming healthy. */
export const SPARED_MS_MAX = 10 * 60_000
const SPARED_POLL_MS = 1_000

export interface UnhealthyTask {
  /** The leader's present answer. */
  readonly isSpared: () => boolean | undefined
  readonly isUnhealthy: () => Promise<boolean>
  readonly clock: Clock
}

/** @returns true when the task is to stop, and false if its container has recovered or exited before */
export async function awaitStop(task: UnhealthyTask, signal: AbortSignal): Promise<boolean> {
  const { clock } = task
  const startMs = clock.monotonicMs()
  while (await task.isUnhealthy()) {
    const isSpared = task.isSpared()
    if (isSpared === false || clock.monotonicMs() - startMs >= (isSpared ? SPARED_MS_MAX : ANSWER_MS)) return true
    await clock.sleep(isSpared ? SPARED_POLL_MS : ANSWER_POLL_MS, signal)
  }
  return false
}
