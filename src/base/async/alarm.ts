import type { Clock } from '../clock.ts'
import { Wakeup } from './wakeup.ts'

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
