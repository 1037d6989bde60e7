import { setImmediate as nextTurn, setTimeout as delay } from 'node:timers/promises'
import type { Clock, Timer } from '../../base/clock.ts'

/** Node turns a longer delay into one millisecond. */
const TIMER_MS_MAX = 2 ** 31 - 1

/** The real clock. */
export class SystemClock implements Clock {
  nowMs(): number {
    return Date.now()
  }
  monotonicMs(): number {
    return performance.now()
  }

  async sleep(delayMs: number, signal?: AbortSignal): Promise<void> {
    signal?.throwIfAborted()
    try {
      const options = signal === undefined ? {} : { signal }
      // sleep(0) yields to other work. A timer would not, because all due timers run before anything else.
      if (!(delayMs > 0)) await nextTurn(undefined, options)
      for (let leftMs = delayMs; leftMs > 0; leftMs -= TIMER_MS_MAX)
        await delay(Math.min(leftMs, TIMER_MS_MAX), undefined, options)
    } catch (error) {
      signal?.throwIfAborted()
      throw error
    }
  }

  after(delayMs: number, callback: () => void): Timer {
    const wait = (leftMs: number): NodeJS.Timeout =>
      leftMs > TIMER_MS_MAX
        ? setTimeout(() => (timer = wait(leftMs - TIMER_MS_MAX)), TIMER_MS_MAX)
        : setTimeout(callback, leftMs)
    let timer = wait(delayMs)
    return { cancel: () => clearTimeout(timer) }
  }
}
