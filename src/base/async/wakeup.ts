import type { Clock } from '../clock.ts'
import { abortable } from './abort.ts'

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

/**
 * Wakes a single loop. Unlike with Wakeup, a ring() while the loop is busy is remembered, and ends its next wait at
 * once.
 */
export class Alarm {
  readonly #wakeup: Wakeup
  #hasRung = false

  constructor(clock: Clock) {
    this.#wakeup = new Wakeup(clock)
  }

  ring(): void {
    this.#hasRung = true
    this.#wakeup.wake()
  }

  /** @throws signal.reason */
  async wait(limitMs: number, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted()
    if (!this.#hasRung) await this.#wakeup.wait(signal, limitMs)
    this.#hasRung = false
  }
}
