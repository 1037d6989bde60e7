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

/** The error of axios for a request without a response. */
export interface RequestError {
  readonly message: string
  readonly code?: string | undefined
  readonly config?: { readonly url?: string | undefined } | undefined
}

const NETWORK_CAUSES: readonly (readonly [code: RegExp, text: string])[] = [
  [/^ECONNREFUSED$/, 'connection refused'],
  [/^(?:ENOTFOUND|EAI_AGAIN)$/, 'name not found'],
  [/^(?:ECONNABORTED|ETIMEDOUT)$/, 'timed out'],
  [/^E(?:HOST|NET)UNREACH$/, 'no route to host'],
  [/^(?:ECONNRESET|EPIPE)$/, 'connection reset'],
  [/^EPROTO$/, 'TLS handshake failed'],
]

export function unreachable({ message, code = '', config }: RequestError): CertificateRefusal {
  const known = NETWORK_CAUSES.find(([pattern]) => pattern.test(code))?.[1]
  const cause = known ?? (/CERT|SIGNATURE/.test(code) ? `certificate not trusted (${message})` : message || code)
  return new CertificateRefusal(`cannot reach ${config?.url ?? 'the authority'}: ${cause}`, 'unreachable')
}

/** @param retryAfterMs from the response's Retry-After header */
export function refusalOf({ type, detail, status = 0 }: Problem, retryAfterMs?: number): CertificateRefusal {
  const message = typeof detail === 'string' ? detail : `HTTP status ${status}`
  if (status === 429 || (status === 503 && retryAfterMs !== undefined))
    return new CertificateRefusal(message, 'limit', retryAfterMs)
  const name = String(type).replace('urn:ietf:params:acme:error:', '')
  const cause = Object.hasOwn(CAUSES, name) ? CAUSES[name] : status >= 500 ? 'unreachable' : undefined
  return new CertificateRefusal(message, cause, cause === 'limit' ? retryAfterMs : undefined)
}
