import type { Clock } from '../../src/base/clock.ts'

/** Wakes a loop before its interval is over. A ring while the loop works ends its next wait at once. */
export class Alarm {
  readonly #clock: Clock
  #rung = new AbortController()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  ring(): void {
    this.#rung.abort()
  }

  /** @throws signal.reason */
  async wait(limitMs: number, signal: AbortSignal): Promise<void> {
    const ring = (): void => this.ring()
    signal.throwIfAborted()
    signal.addEventListener('abort', ring, { once: true })
    await this.#clock.sleep(limitMs, this.#rung.signal).catch(() => undefined)
    signal.removeEventListener('abort', ring)
    this.#rung = new AbortController()
    signal.throwIfAborted()
  }
}
