import type { Clock } from '../clock.ts'
import { Wakeup } from './wakeup.ts'

/** A Wakeup for one loop that remembers: a ring while the loop works ends its next wait at once. */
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
