import type { Clock } from '../../src/base/clock.ts'

/** Messages that are sent without delay before spacing begins. */
const BURST = 10
/** Spacing under load: the changes of this interval share one message. A small cluster can afford a shorter one. */
const SPACING_MAX_MS = 100
const SPACING_PER_NODE_MS = 5

/** Paces the messages of one stream: an idle cluster reacts within milliseconds, a busy one gathers changes. */
export class SendPacer {
  readonly #clock: Clock
  readonly #nodeCount: () => number
  #tokens = BURST
  #refilledAtMs: number

  constructor(clock: Clock, nodeCount: () => number) {
    this.#clock = clock
    this.#nodeCount = nodeCount
    this.#refilledAtMs = clock.monotonicMs()
  }

  /** Resolves when the next message may be sent. */
  async wait(signal: AbortSignal): Promise<void> {
    this.#refill()
    if (this.#tokens === 0) {
      await this.#clock.sleep(Math.max(1, this.#refilledAtMs + this.#spacingMs - this.#clock.monotonicMs()), signal)
      this.#refill()
    }
    this.#tokens = Math.max(0, this.#tokens - 1)
  }

  get #spacingMs(): number {
    return Math.min(SPACING_MAX_MS, Math.max(1, this.#nodeCount()) * SPACING_PER_NODE_MS)
  }

  #refill(): void {
    const earned = Math.floor((this.#clock.monotonicMs() - this.#refilledAtMs) / this.#spacingMs)
    if (earned <= 0) return
    this.#tokens = Math.min(BURST, this.#tokens + earned)
    this.#refilledAtMs += earned * this.#spacingMs
  }
}
