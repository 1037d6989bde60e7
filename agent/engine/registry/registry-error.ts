import { STATUS_CODES } from 'node:http'
import { messageOf, ShoalError } from '../../../src/base/errors.ts'
import { retryAfterMsOf } from '../../../src/base/retry-after.ts'

/**
 * An error response of a registry, with its status and first error code, such as "MANIFEST_UNKNOWN". `message` has
 * dockerd's words.
 */
export class RegistryRefusal extends Error {
  override readonly name = 'RegistryRefusal'
  readonly status: number
  readonly registryCode: string
  /** Delay requested by Retry-After. */
  readonly retryAfterMs: number | undefined
  constructor(status: number, registryCode: string, message: string, retryAfterMs?: number) {
    super(message)
    this.status = status
    this.registryCode = registryCode
    this.retryAfterMs = retryAfterMs
  }
}

/** Longest Retry-After that a transfer waits for. */
const WAIT_MAX_MS = 5 * 60_000

/** Delay before a retry: as the registry requests, else `usualMs`. Undefined when the requested delay is too long. */
export function retryDelayMs(error: unknown, usualMs: number): number | undefined {
  const wanted = error instanceof RegistryRefusal ? error.retryAfterMs : undefined
  return wanted === undefined ? usualMs : wanted > WAIT_MAX_MS ? undefined : Math.max(wanted, usualMs)
}

/** The registry could not be reached, or the connection broke. Another endpoint or a retry may succeed. */
export class RegistryUnreachable extends Error {
  override readonly name = 'RegistryUnreachable'
}

/** The registry requires credentials, and there are none. */
export class CredentialsMissing extends Error {
  override readonly name = 'CredentialsMissing'
  /** URL of the request, which dockerd includes in a pull's error. */
  readonly url: string
  constructor(url: string) {
    super('no basic auth credentials')
    this.url = url
  }
}

const QUOTED_BODY_MAX = 500

/** Creates the error for a status, body and headers. */
export function refusalOf(
  status: number,
  body: string,
  headers: ReadonlyMap<string, string> = new Map(),
): RegistryRefusal {
  if (status === 401 && /error="?insufficient_scope/.test(headers.get('www-authenticate') ?? ''))
    return new RegistryRefusal(status, 'DENIED', 'denied: requested access to the resource is denied')
  if (status === 429 || status === 503) return busy(status, body, waitOf(headers))
  if (status < 400 || status >= 500)
    return new RegistryRefusal(status, '', `received unexpected HTTP status: ${status} ${STATUS_CODES[status] ?? ''}`)
  const errors = errorsIn(body)
  const [first] = errors
  if (first !== undefined) return new RegistryRefusal(status, first.code, allOf(errors))
  if (status === 401) return new RegistryRefusal(status, 'UNAUTHORIZED', 'unauthorized: authentication required')
  return new RegistryRefusal(
    status,
    '',
    body === ''
      ? `error parsing HTTP ${status} response body: unexpected end of JSON input: ""`
      : `error parsing HTTP ${status} response body: ${JSON.stringify(body.slice(0, QUOTED_BODY_MAX))}`,
  )
}

/** The error for rate limits and overload, with the time after which a retry can succeed. */
function busy(status: number, body: string, waitMs: number | undefined): RegistryRefusal {
  const errors = errorsIn(body)
  const text = /^\s*[<{]/.test(body) ? '' : body.trim().slice(0, QUOTED_BODY_MAX)
  const reason =
    status === 503
      ? `received unexpected HTTP status: 503 ${STATUS_CODES[503] ?? ''}`
      : errors.length > 0
        ? allOf(errors)
        : `toomanyrequests: ${text === '' ? 'the registry limits how much it answers' : text}`
  const advice = waitMs === undefined ? '' : `; it asks to try again in ${durationText(waitMs)}`
  return new RegistryRefusal(status, errors[0]?.code ?? 'TOOMANYREQUESTS', `${reason}${advice}`, waitMs)
}

/** A date counts from the registry's clock, which may differ from ours. */
function waitOf(headers: ReadonlyMap<string, string>): number | undefined {
  return retryAfterMsOf(headers.get('retry-after'), Date.parse(headers.get('date') ?? ''))
}

function durationText(ms: number): string {
  const [amount, unit] =
    ms < 2 * 60_000 ? [ms / 1000, 'second'] : ms < 2 * 3_600_000 ? [ms / 60_000, 'minute'] : [ms / 3_600_000, 'hour']
  const rounded = Math.ceil(amount)
  return `${rounded} ${unit}${rounded === 1 ? '' : 's'}`
}

interface OneError {
  readonly code: string
  readonly message: string
}

function errorsIn(body: string): readonly OneError[] {
  try {
    const { errors, details } = JSON.parse(body) as { errors?: unknown; details?: unknown }
    if (Array.isArray(errors))
      return errors.map(error => ({
        code: String((error as Partial<OneError> | null)?.code ?? 'UNKNOWN'),
        message: String((error as Partial<OneError> | null)?.message ?? ''),
      }))
    return typeof details === 'string' ? [{ code: 'UNAUTHORIZED', message: details }] : []
  } catch {
    return []
  }
}

function allOf(errors: readonly OneError[]): string {
  const texts = errors.map(textOf)
  return texts.length === 1 ? texts.join('') : `errors:\n${texts.map(text => `${text}\n`).join('')}`
}

function textOf({ code, message }: OneError): string {
  const text = code.toLowerCase().replaceAll('_', ' ')
  return message === '' ? text : `${text}: ${message}`
}

/**
 * The error for failures below HTTP, in Go's words, which scripts match: `Get "https://…": dial tcp 127.0.0.1:5000:
 * connect: connection refused`.
 */
export function unreachable(method: string, url: string, error: unknown): RegistryUnreachable {
  const verb = method.charAt(0) + method.slice(1).toLowerCase()
  return new RegistryUnreachable(`${verb} "${url}": ${reasonOf(error, new URL(url))}`, { cause: error })
}

interface SocketError {
  readonly code?: string
  readonly syscall?: string
  readonly address?: string
  readonly port?: number
  readonly errors?: readonly unknown[]
  readonly reason?: string
  readonly cause?: unknown
}

function reasonOf(error: unknown, url: URL): string {
  const { code = '', syscall, address, port, errors, cause } = (error ?? {}) as SocketError
  if (errors !== undefined && errors.length > 0) return reasonOf(errors[0], url)
  const host = address === undefined ? url.host : `${address.includes(':') ? `[${address}]` : address}:${port ?? ''}`
  // Includes EINVAL, for a name that is too long to be looked up.
  if (syscall === 'getaddrinfo' && code !== 'EAI_AGAIN') return `dial tcp: lookup ${url.hostname}: no such host`
  switch (code) {
    case 'ECONNREFUSED':
      return `dial tcp ${host}: connect: connection refused`
    case 'EHOSTUNREACH':
      return `dial tcp ${host}: connect: no route to host`
    case 'ENETUNREACH':
      return `dial tcp ${host}: connect: network is unreachable`
    case 'EAI_AGAIN':
      return `dial tcp: lookup ${url.hostname}: Temporary failure in name resolution`
    case 'UND_ERR_CONNECT_TIMEOUT':
    case 'ETIMEDOUT':
      return `dial tcp ${host}: i/o timeout`
    case 'UND_ERR_HEADERS_TIMEOUT':
    case 'UND_ERR_BODY_TIMEOUT':
      return 'net/http: request canceled (Client.Timeout exceeded while awaiting headers)'
    case 'ERR_SSL_WRONG_VERSION_NUMBER':
    case 'ERR_SSL_PACKET_LENGTH_TOO_LONG':
    case 'EPROTO':
    case 'HPE_INVALID_CONSTANT':
      return 'http: server gave HTTP response to HTTPS client'
    case 'UND_ERR_SOCKET':
    case 'ECONNRESET':
      return cause === undefined ? 'EOF' : reasonOf(cause, url)
    case 'SELF_SIGNED_CERT_IN_CHAIN':
    case 'DEPTH_ZERO_SELF_SIGNED_CERT':
    case 'UNABLE_TO_VERIFY_LEAF_SIGNATURE':
    case 'UNABLE_TO_GET_ISSUER_CERT':
    case 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY':
      return 'x509: certificate signed by unknown authority'
    case 'CERT_HAS_EXPIRED':
      return 'x509: certificate has expired or is not yet valid'
    case 'ERR_TLS_CERT_ALTNAME_INVALID':
      return `x509: certificate is not valid for ${url.hostname}`
    default:
      return messageOf(error)
  }
}

/** Converts an error for clients of the API. */
export function clientError(error: unknown): unknown {
  if (error instanceof RegistryUnreachable)
    return new ShoalError('unknown', 'registry-unreachable', error.message, { cause: error })
  if (error instanceof CredentialsMissing)
    return new ShoalError('unknown', 'registry-refused', error.message, { cause: error })
  if (error instanceof RegistryRefusal)
    return new ShoalError('unknown', 'registry-refused', error.message, { cause: error })
  return error
}
