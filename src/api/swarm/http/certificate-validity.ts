/** A certificate that was just issued may start a little ahead of this clock. */
const CLOCK_SKEW_MS = 5 * 60_000

/** How early to warn that a user-provided certificate expires, since the user must renew it. */
const OWN_WARNING_MS = 14 * 24 * 3_600_000

export interface Validity {
  readonly notBeforeMs: number
  readonly notAfterMs: number
}

export function isNotYetValid({ notBeforeMs }: Validity, nowMs: number): boolean {
  return notBeforeMs > nowMs + CLOCK_SKEW_MS
}

/** Also true once the certificate has expired. */
export function isExpiringSoon({ notBeforeMs, notAfterMs }: Validity, nowMs: number): boolean {
  return notAfterMs - nowMs <= Math.min(OWN_WARNING_MS, (notAfterMs - notBeforeMs) / 3)
}

/** Such as "expired at …"; undefined for a valid one. */
export function validityFault(validity: Validity, nowMs: number): string | undefined {
  if (isNotYetValid(validity, nowMs)) return `is not valid before ${new Date(validity.notBeforeMs).toISOString()}`
  return validity.notAfterMs <= nowMs ? `expired at ${new Date(validity.notAfterMs).toISOString()}` : undefined
}
