/** The election timeout grows to this multiple of the configured one at most. */
const FACTOR_MAX = 4
/** The timeout is kept at this multiple of the longest recent delay. */
const MARGIN = 4
/** How long a delay counts. */
const DELAY_WINDOW_MS = 30_000
/** A full garbage collection stalls a manager for up to a second per this many objects. */
const OBJECTS_PER_FACTOR = 100_000
const FACTOR_OF_LARGE_MAX = 10

/** The minimum election timeout multiplier for a state of this size, whose GC pauses come without warning. */
export function factorOfState(objectCount: number): number {
  return Math.min(FACTOR_OF_LARGE_MAX, 1 + Math.floor(objectCount / OBJECTS_PER_FACTOR))
}

/**
 * Stretches the election timeout while managers run late, so that a busy leader stays the leader (D-744). Only delays
 * within the timeout count: a longer silence is an outage, which must not slow the next failover.
 */
export class AdaptiveElectionTimeout {
  #factor = 1
  #untilMs = 0

  /** @param delay.timeoutMs the configured election timeout */
  note(delay: { readonly lateMs: number; readonly timeoutMs: number; readonly nowMs: number }): void {
    const { lateMs, timeoutMs, nowMs } = delay
    const factor = this.factor(nowMs)
    const needed = Math.min(FACTOR_MAX, Math.ceil((MARGIN * lateMs) / timeoutMs))
    if (lateMs > factor * timeoutMs || needed < factor) return
    this.#factor = needed
    this.#untilMs = nowMs + DELAY_WINDOW_MS
  }

  /** The multiple of the configured timeout that is in force. */
  factor(nowMs: number): number {
    return nowMs < this.#untilMs ? this.#factor : 1
  }
}
