/** Validity, renewal times and rate limits of certificates. The leader acts on them, and `shoal ingress` shows them. */
import type { HttpCertificate } from '../../generated/objects.ts'

/** Certificates with a shorter lifetime are renewed halfway through it, as Let's Encrypt advises. */
const SHORT_LIFETIME_MS = 10 * 24 * 3_600_000
/** Part of the lifetime over which the renewals of certificates that were ordered together are spread. */
const SPREAD = 1 / 20
/**
 * Bounds for the CA's suggested renewal time, so that a wrong one causes neither an order loop nor an expiry.
 * WINDOW_MARGIN is a fraction of the lifetime. AGE_MIN_MS allows for CAs backdating certificates by an hour.
 */
const WINDOW_MARGIN = 1 / 10
const AGE_MIN_MS = 2 * 3_600_000
/**
 * Fraction of its lifetime for which a wildcard certificate covers the hosts under it. If it has not been renewed by
 * then, those hosts get certificates of their own before it expires.
 */
const WILDCARD_COVER_FRACTION = 0.85

/** A certificate that was just issued may start a little ahead of this clock. */
const CLOCK_SKEW_MS = 5 * 60_000

/** How early to warn that a user-provided certificate expires, since the user must renew it. */
const EXPIRY_WARNING_MS = 14 * 24 * 3_600_000

/** When to renew: within the CA's suggested window, or else after two thirds (if short-lived, half) of the lifetime. */
export function renewalTimeMs({ host, notBeforeMs, notAfterMs, renewAtMs }: HttpCertificate): number {
  const lifetimeMs = notAfterMs - notBeforeMs
  if (renewAtMs === undefined)
    return notBeforeMs + lifetimeMs * ((lifetimeMs < SHORT_LIFETIME_MS ? 1 / 2 : 2 / 3) + SPREAD * fractionOf(host))
  const marginMs = lifetimeMs * WINDOW_MARGIN
  return Math.min(Math.max(renewAtMs, notBeforeMs + Math.min(marginMs, AGE_MIN_MS)), notAfterMs - marginMs)
}

/** Whether the names under this wildcard need no certificates of their own. */
export function coversNames(wildcard: HttpCertificate | undefined, nowMs: number): boolean {
  if (wildcard === undefined) return false
  return nowMs < wildcard.notBeforeMs + (wildcard.notAfterMs - wildcard.notBeforeMs) * WILDCARD_COVER_FRACTION
}

/** Whether the certificate was ordered from another CA. @param directory the URL of the current ACME directory */
export function isFromOtherDirectory(certificate: HttpCertificate, directory: string): boolean {
  return (certificate.directory ?? directory) !== directory
}

/** Finds an active account-wide rate limit on new orders in the certificates' errors. Renewals are exempt from it. */
export function newOrderLimit(
  certificates: Iterable<HttpCertificate>,
  directory: string,
  nowMs: number,
): { readonly error: string; readonly untilMs: number } | undefined {
  for (const certificate of certificates) {
    const { error } = certificate
    if (!/too many new orders/i.test(error) || isFromOtherDirectory(certificate, directory)) continue
    const untilMs = certificate.limitedUntilMs ?? retryTimeOf(error) ?? 0
    if (nowMs < untilMs) return { error, untilMs }
  }
  return undefined
}

/** Parses the retry time in a Let's Encrypt error: "retry after 2026-12-24 20:00:00 UTC". */
export function retryTimeOf(error: string): number | undefined {
  const [, day, time] = /retry after (\d{4}-\d\d-\d\d)[ T](\d\d:\d\d:\d\d)/i.exec(error) ?? []
  return Date.parse(`${day}T${time}Z`) || undefined
}

/** Hashes a text to a number from 0 to 1, for jitter that is the same on every manager. */
export function fractionOf(text: string): number {
  let sum = 0
  for (const character of text) sum = (sum * 31 + (character.codePointAt(0) ?? 0)) % 1_000_003
  return sum / 1_000_003
}

export interface Validity {
  readonly notBeforeMs: number
  readonly notAfterMs: number
}

export function isNotYetValid({ notBeforeMs }: Validity, nowMs: number): boolean {
  return notBeforeMs > nowMs + CLOCK_SKEW_MS
}

/** Also true once the certificate has expired. */
export function isExpiringSoon({ notBeforeMs, notAfterMs }: Validity, nowMs: number): boolean {
  return notAfterMs - nowMs <= Math.min(EXPIRY_WARNING_MS, (notAfterMs - notBeforeMs) / 3)
}

/** Why a certificate is not valid now, such as "expired at …"; undefined if it is valid. */
export function validityFault(validity: Validity, nowMs: number): string | undefined {
  if (isNotYetValid(validity, nowMs)) return `is not valid before ${new Date(validity.notBeforeMs).toISOString()}`
  return validity.notAfterMs <= nowMs ? `expired at ${new Date(validity.notAfterMs).toISOString()}` : undefined
}
