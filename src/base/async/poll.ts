import type { Clock } from '../clock.ts'

export interface PollOptions {
  readonly clock: Clock
  /** The pause between two calls. */
  readonly intervalMs: number
  /**
   * No limit if absent. The timeout is only tested after each `check`, so a running one is not interrupted, and the
   * last one ends past the deadline.
   */
  readonly timeoutMs?: number
  readonly signal?: AbortSignal
}

/**
 * Calls `check` at once and then at intervals, until it returns something other than undefined or false.
 * @returns that value; undefined on a timeout
 * @throws what `check` throws, or the signal's reason
 */
export async function poll<T>(
  check: () => T | false | undefined | Promise<T | false | undefined>,
  { clock, intervalMs, timeoutMs = Infinity, signal }: PollOptions,
): Promise<T | undefined> {
  const endMs = clock.monotonicMs() + timeoutMs
  for (;;) {
    const value = await check()
    if (value !== undefined && value !== false) return value
    if (clock.monotonicMs() >= endMs) return undefined
    await clock.sleep(intervalMs, signal)
  }
}
