import { CertificateRefusal, type RefusalCause } from '../../base/certificate-authority.ts'

/** A problem document (RFC 8555, 6.7). */
export interface Problem {
  readonly type?: string | undefined
  readonly detail?: string | undefined
  readonly status?: number | undefined
}

const CAUSES: Readonly<Record<string, RefusalCause>> = {
  rateLimited: 'limit',
  invalidContact: 'email',
  unsupportedContact: 'email',
  invalidEmail: 'email',
  externalAccountRequired: 'binding',
  invalidProfile: 'profile',
  rejectedIdentifier: 'name',
  unsupportedIdentifier: 'name',
  caa: 'name',
}

/** @param retryAfterMs of the response's header */
export function refusalOf({ type, detail, status = 0 }: Problem, retryAfterMs?: number): CertificateRefusal {
  const message = typeof detail === 'string' ? detail : `HTTP status ${status}`
  if (status === 429 || (status === 503 && retryAfterMs !== undefined))
    return new CertificateRefusal(message, 'limit', retryAfterMs)
  const name = String(type).replace('urn:ietf:params:acme:error:', '')
  const cause = Object.hasOwn(CAUSES, name) ? CAUSES[name] : status >= 500 ? 'unreachable' : undefined
  return new CertificateRefusal(message, cause, cause === 'limit' ? retryAfterMs : undefined)
}

/** The header has seconds or a date. */
export function retryAfterMsOf(header: unknown, nowMs: number): number | undefined {
  if (typeof header !== 'string') return undefined
  const delayMs = /^\d+$/.test(header) ? Number(header) * 1_000 : Date.parse(header) - nowMs
  return Number.isNaN(delayMs) ? undefined : Math.max(0, delayMs)
}
