import { createRemoteJWKSet, customFetch, decodeJwt, errors, jwtVerify, type JWTVerifyGetKey } from 'jose'
import type { ServerMetadata } from 'openid-client'
import type { Clock } from '../../../base/clock.ts'
import { messageOf, ShoalError } from '../../../base/errors.ts'
import { connectionFailure } from '../../../daemon/outbound/connection-error.ts'
import { sendRequest } from '../../../daemon/outbound/http-request.ts'
import { Network, type NetworkSettings } from '../../../daemon/outbound/network.ts'
import type { Claims } from './claims.ts'

const TIMEOUT_MS = 10_000
/**
 * How long OIDC discovery results are cached. Failures are cached too, so that unauthenticated callers cannot make the
 * daemon flood the issuer.
 */
const DISCOVERY_CACHE_TTL_MS = { answer: 3_600_000, failure: 2_000 }
const CLOCK_TOLERANCE_S = 60

interface DiscoveredIssuer {
  readonly metadata: ServerMetadata
  readonly keys: JWTVerifyGetKey
}
interface OidcRequestInit {
  readonly headers: Headers | Readonly<Record<string, string>>
  readonly body?: unknown
}

/** Fetches and caches the discovery documents and signing keys of the configured OIDC providers. */
export class OidcIssuers {
  readonly #network: Network
  readonly #clock: Clock
  readonly #cache = new Map<string, { untilMs: number; readonly issuer: Promise<DiscoveredIssuer> }>()

  constructor(settings: NetworkSettings, clock: Clock) {
    this.#network = new Network(settings)
    this.#clock = clock
  }

  /**
   * Returns the discovery document. Its `issuer` is spelled exactly as in tokens.
   * @throws ShoalError `issuer-failed`
   */
  async describe(url: string): Promise<ServerMetadata> {
    return (await this.#find(url)).metadata
  }

  /** Reads a token's `iss` claim without verifying it. @throws ShoalError `bad-id-token` */
  issuerOf(token: string): string {
    try {
      return String(decodeJwt(token).iss)
    } catch {
      throw badToken('it is not a JWT')
    }
  }

  /** Checks signature, issuer and times; the caller checks the audience. @throws `bad-id-token`, `issuer-failed` */
  async verify(token: string, issuer: string): Promise<Claims> {
    const { keys } = await this.#find(issuer)
    const currentDate = new Date(this.#clock.nowMs())
    const options = { issuer, currentDate, clockTolerance: CLOCK_TOLERANCE_S, requiredClaims: ['exp'] }
    try {
      return (await jwtVerify(token, keys, options)).payload
    } catch (error) {
      if (error instanceof errors.JWTExpired) throw badToken('it has expired')
      throw error instanceof errors.JOSEError ? badToken(messageOf(error)) : error
    }
  }

  /** The `fetch` for the OIDC libraries. Uses the host's CA certificates and proxies, and follows no redirects. */
  readonly fetch = async (address: string, { headers, body }: OidcRequestInit): Promise<Response> => {
    const url = new URL(address)
    if (url.protocol !== 'https:') throw issuerError(url.origin, 'is not served by HTTPS')
    const transport = { network: this.#network, signal: AbortSignal.timeout(TIMEOUT_MS) }
    const content = {
      headers: Object.fromEntries(new Headers(headers)),
      ...(body instanceof URLSearchParams && { body: body.toString() }),
    }
    const answer = await sendRequest(transport, url, content).catch((error: unknown) => {
      if (transport.signal.aborted) throw issuerError(url.origin, `has not answered in ${TIMEOUT_MS / 1000} s`)
      const { error: reason, serverMessage = '' } = connectionFailure(error, url.origin)
      throw new ShoalError('unavailable', 'issuer-failed', `${reason} ${serverMessage}`.trim(), { cause: error })
    })
    const type = { 'content-type': answer.headers['content-type'] ?? '' }
    return new Response(answer.text || null, { status: answer.status, headers: type })
  }

  #find(url: string): Promise<DiscoveredIssuer> {
    const nowMs = this.#clock.monotonicMs()
    for (const [key, { untilMs }] of this.#cache) if (untilMs < nowMs) this.#cache.delete(key)
    const known = this.#cache.get(url)
    if (known !== undefined) return known.issuer
    const entry = { untilMs: nowMs + DISCOVERY_CACHE_TTL_MS.answer, issuer: this.#discover(url) }
    entry.issuer.catch(() => (entry.untilMs = this.#clock.monotonicMs() + DISCOVERY_CACHE_TTL_MS.failure))
    this.#cache.set(url, entry)
    return entry.issuer
  }

  async #discover(url: string): Promise<DiscoveredIssuer> {
    const bare = url.replace(/\/$/, '')
    const address = `${bare}/.well-known/openid-configuration`
    const response = await this.fetch(address, { headers: { accept: 'application/json' } })
    if (!response.ok) throw issuerError(address, `answers with the status ${response.status}`)
    const metadata = (await response.json().catch(() => undefined)) as ServerMetadata | undefined
    const { issuer, jwks_uri: keysUrl = '' } = metadata ?? {}
    if (metadata === undefined || !URL.canParse(keysUrl)) throw issuerError(address, 'is not a discovery document')
    if (issuer !== bare && issuer !== `${bare}/`)
      throw issuerError(address, `is that of the issuer ${issuer}; use that`)
    const options = {
      [customFetch]: this.fetch,
      timeoutDuration: TIMEOUT_MS,
      cooldownDuration: DISCOVERY_CACHE_TTL_MS.failure,
    }
    return { metadata, keys: createRemoteJWKSet(new URL(keysUrl), options) }
  }
}

export function badToken(why: string): ShoalError {
  return new ShoalError('unauthenticated', 'bad-id-token', `the OIDC token is refused: ${why}`)
}

function issuerError(who: string, what: string): ShoalError {
  return new ShoalError('unavailable', 'issuer-failed', `${who} ${what}`)
}
