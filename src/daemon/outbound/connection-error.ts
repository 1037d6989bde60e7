import { messageOf } from '../../base/errors.ts'

const UNKNOWN_CA =
  'has a certificate from an unknown authority: add that to the trusted ones of every manager (update-ca-certificates)'
const NO_TLS = 'does not speak TLS on this port'
const TIMEOUT = 'has not accepted the connection in time: a firewall may drop it, or the manager needs a proxy'

/** Descriptions of Node's error codes. Node's own messages contain the host name, which may be secret. */
const REASONS: Readonly<Record<string, string>> = {
  ENOTFOUND: 'has a name that is not in DNS',
  EAI_AGAIN: 'has a name that cannot be looked up now: no name server answers',
  ECONNREFUSED: 'refuses the connection: nothing listens on that port',
  EHOSTUNREACH: 'cannot be reached: no route to the host',
  ENETUNREACH: 'cannot be reached: the manager has no route to its network',
  ETIMEDOUT: TIMEOUT,
  ECONNRESET: 'has closed the connection without an answer',
  EPIPE: 'has closed the connection without an answer',
  EPROTO: NO_TLS,
  ERR_SSL_WRONG_VERSION_NUMBER: NO_TLS,
  ERR_SSL_PACKET_LENGTH_TOO_LONG: NO_TLS,
  HPE_INVALID_CONSTANT: 'does not speak HTTP on this port',
  SELF_SIGNED_CERT_IN_CHAIN: UNKNOWN_CA,
  DEPTH_ZERO_SELF_SIGNED_CERT: UNKNOWN_CA,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: UNKNOWN_CA,
  UNABLE_TO_GET_ISSUER_CERT: UNKNOWN_CA,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: UNKNOWN_CA,
  CERT_HAS_EXPIRED: 'has a certificate that has expired',
  CERT_NOT_YET_VALID: "has a certificate that is not valid yet: check the manager's clock",
  ERR_TLS_CERT_ALTNAME_INVALID: 'has a certificate for another name',
}

export interface RequestFailure {
  /** Shoal's own description, without any part of the address. */
  readonly error: string
  /** The server's error text, which may quote the secret address. */
  readonly serverMessage?: string
  readonly remedy?: string | undefined
  /** The delay that the server asks for. */
  readonly retryAfterMs?: number
  /** The server understood the request and refused it, so a quick retry would fail too. */
  readonly isRefusal?: boolean
  /** The server refused the body, so another body may succeed. */
  readonly isContentRejected?: boolean
}

/** The proxy is at fault, not the server behind it. */
export class ProxyError extends Error {
  override readonly name = 'ProxyError'
}

export function connectionFailure(error: unknown, peer = 'the server'): RequestFailure {
  if (error instanceof ProxyError)
    return error.cause === undefined ? { error: error.message } : connectionFailure(error.cause, 'the proxy')
  const reason = REASONS[(error as NodeJS.ErrnoException).code ?? '']
  return reason === undefined
    ? { error: `the connection to ${peer} has failed`, serverMessage: messageOf(error) }
    : { error: `${peer} ${reason}` }
}
