/** A timer may fire this much before its time. */
const EARLY_MS = 2

/**
 * Time until the next multiple of the period. Periodic checks that wait this long share one wake-up of the process, and
 * a wake-up costs more than the checks themselves.
 */
export function untilAligned(monotonicMs: number, periodMs: number): number {
  return periodMs - (Math.floor(monotonicMs + EARLY_MS) % periodMs) + EARLY_MS
}
