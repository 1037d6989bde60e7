/** Whether a user's own certificate is valid at a time. */

/** A certificate that was just issued may start a little ahead of this clock. */
const CLOCK_SKEW_MS = 5 * 60_000

export interface Validity {
  readonly notBeforeMs: number
  readonly notAfterMs: number
}

export function isNotYetValid({ notBeforeMs }: Validity, nowMs: number): boolean {
  return notBeforeMs > nowMs + CLOCK_SKEW_MS
}

/** Such as "expired at …"; undefined for a valid one. */
export function validityFault(validity: Validity, nowMs: number): string | undefined {
  if (isNotYetValid(validity, nowMs)) return `is not valid before ${new Date(validity.notBeforeMs).toISOString()}`
  return validity.notAfterMs <= nowMs ? `expired at ${new Date(validity.notAfterMs).toISOString()}` : undefined
}
