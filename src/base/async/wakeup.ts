import { abortable } from './abort.ts'
import type { Clock } from '../clock.ts'

/** A condition variable: waiters check their condition, wait, and check again. */
export class Wakeup {
  readonly #clock: Clock
  readonly #waiters = new Set<() => void>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Ends all present waits. */
  wake(): void {
    for (const waiter of this.#waiters) waiter()
  }

  /** Resolves at the next wake(), or after `timeoutMs`. */
  async wait(signal: AbortSignal, timeoutMs?: number): Promise<void> {
    let waiter = (): void => {}
    const woken = new Promise<void>(resolve => {
      waiter = resolve
    })
    const timer = timeoutMs === undefined ? undefined : this.#clock.after(timeoutMs, waiter)
    this.#waiters.add(waiter)
    try {
      await abortable(woken, signal)
    } finally {
      timer?.cancel()
      this.#waiters.delete(waiter)
    }
  }
}
