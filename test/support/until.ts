import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { messageOf } from '../../src/base/errors.ts'

const STEP_MS = 1
const LIMIT_MS = 20_000
const POLL_MS = 100
const POLL_MS_MAX = 1000
/** Of the time waited so far. Most probes start a program, which takes CPU time from the tests that run beside. */
const POLL_SHARE = 0.1
/** Of the error that an attempt ended with. */
const LAST_SHOWN = 1000

/**
 * Waits for what sockets, files or processes bring about.
 * @param elapse lets time pass: real time, or that of a test's own clock
 * @throws AssertionError after 20 s, with the condition's text
 */
export async function until(
  condition: () => boolean | Promise<boolean>,
  elapse: (ms: number) => Promise<void> = sleep,
): Promise<void> {
  for (let waitedMs = 0; !(await condition()); waitedMs += STEP_MS) {
    assert(waitedMs < LIMIT_MS, `not so: ${condition.toString()}`)
    await elapse(STEP_MS)
  }
}

/**
 * Calls `probe` until it returns a value; what it throws until then does not matter.
 * @param pollMs a fixed pause between calls. Without it, pauses grow with the wait.
 * @throws Error after `timeoutMs`, with `what` and the last error
 */
export async function eventually<T>(
  what: string,
  timeoutMs: number,
  probe: () => Promise<T | undefined>,
  pollMs?: number,
): Promise<T> {
  const beganMs = performance.now()
  for (;;) {
    let last: unknown
    try {
      const value = await probe()
      if (value !== undefined) return value
    } catch (error) {
      last = error
    }
    // What a runner's report says of an error leaves out its cause.
    const reason = last === undefined ? '' : `; last: ${messageOf(last).slice(0, LAST_SHOWN)}`
    const waitedMs = performance.now() - beganMs
    if (waitedMs > timeoutMs) throw new Error(`not within ${timeoutMs} ms: ${what}${reason}`, { cause: last })
    await sleep(pollMs ?? Math.min(Math.max(POLL_MS, waitedMs * POLL_SHARE), POLL_MS_MAX))
  }
}
