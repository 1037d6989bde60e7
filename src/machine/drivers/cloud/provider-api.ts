import { delayAfter } from '../../../base/async/backoff.ts'
import type { Clock } from '../../../base/clock.ts'
import { hasCode, messageOf, type ShoalError } from '../../../base/errors.ts'
import { retryAfterMsOf } from '../../../base/retry-after.ts'
import { fetchOutside, type OutgoingRequest } from '../../../system/outgoing-http.ts'
import { providerError, reasonOfStatus, type Refusal } from './provider-errors.ts'

const ATTEMPTS_MAX = 6
const FIRST_DELAY_MS = 1000
const DELAY_MAX_MS = 60_000
const REQUEST_TIMEOUT_MS = 60_000
const RESPONSE_BYTES_MAX = 32 * 2 ** 20
const PAGES_MAX = 200
const MESSAGE_LENGTH_MAX = 600

/** Renewal interval: access tokens last an hour or longer. */
const TOKEN_AGE_MAX_MS = 30 * 60_000

export interface ApiSettings {
  /** The provider's name in messages. */
  readonly title: string
  /** Without a final slash. */
  readonly endpoint: string
  /** The variables that hold the credentials, for messages. */
  readonly variables: string
  /** Removed from messages: servers may quote a request. */
  readonly secrets: readonly string[]
  readonly clock: Clock
  readonly signal: AbortSignal
  /** Headers for one attempt. */
  authorize(url: URL, body: string): Promise<Record<string, string>>
  /** Parses an error response. May throw on an unexpected body, such as a gateway's error page. */
  readRefusal(body: string): Refusal
}

export interface ApiRequest {
  readonly query?: Readonly<Record<string, string | undefined>>
  readonly json?: unknown
  readonly form?: string
  /** Marks a request that is not idempotent, so it is not retried when its outcome is unknown. See `createOnce`. */
  readonly once?: boolean
}

export interface ApiResponse {
  readonly status: number
  readonly headers: Headers
  readonly body: string
}

export const FORM_TYPE = 'application/x-www-form-urlencoded'

/** HTTP requests to a cloud provider, with time limits, retries, and errors that name a remedy. */
export class ProviderApi {
  readonly #settings: ApiSettings
  readonly #secrets: Set<string>

  constructor(settings: ApiSettings) {
    this.#settings = settings
    this.#secrets = new Set(settings.secrets)
  }

  /** @param target a path below the endpoint, or a URL from a response */
  async send(method: string, target: string, request: ApiRequest = {}): Promise<ApiResponse> {
    const url = this.#urlOf(target, request)
    const body = request.json === undefined ? request.form : JSON.stringify(request.json)
    const type = request.json === undefined ? FORM_TYPE : 'application/json'
    for (let attempt = 1; ; attempt++) {
      const headers = await this.#settings.authorize(url, body ?? '')
      if (headers.authorization !== undefined) this.#secrets.add(headers.authorization.replace(/^Bearer /, ''))
      if (body !== undefined) headers['content-type'] ??= type
      const response = await this.#exchange(url, { method, headers, body })
      const hasNoResponse = typeof response === 'string'
      if (!hasNoResponse && response.status < 300) return response
      const refusal: Refusal = hasNoResponse ? { message: response, reason: 'busy' } : this.#refusalOf(response)
      const isUncertain = hasNoResponse || response.status >= 500
      if (refusal.reason !== 'busy' || attempt === ATTEMPTS_MAX || (isUncertain && request.once === true))
        throw this.error(refusal)
      const retryAfterMs = hasNoResponse
        ? 0
        : retryAfterMsOf(response.headers.get('retry-after'), this.#settings.clock.nowMs())
      await this.#pause(attempt, refusal.waitMs ?? retryAfterMs ?? 0)
    }
  }

  async json<T>(method: string, target: string, request: ApiRequest = {}): Promise<T> {
    return this.parse<T>(await this.send(method, target, request))
  }

  parse<T>({ body }: ApiResponse): T {
    try {
      return JSON.parse(body) as T
    } catch {
      throw this.error({ message: `the response of ${this.#settings.endpoint} is not JSON`, reason: 'busy' })
    }
  }

  /** Collects a paginated list. `read` gets the previous page's cursor. */
  async pages<T>(read: (cursor?: string) => Promise<readonly [readonly T[], string | undefined]>): Promise<T[]> {
    const all: T[] = []
    let cursor: string | undefined
    for (let page = 0; page < PAGES_MAX; page++) {
      const [items, next] = await read(cursor)
      all.push(...items)
      if (next === undefined || next === '') return all
      cursor = next
    }
    throw this.error({ message: `a list has more than ${PAGES_MAX} pages` })
  }

  /** For APIs without idempotency keys: after an unknown outcome, looks for the resource before it creates again. */
  async createOnce<T>(find: () => Promise<T | undefined>, create: () => Promise<T>): Promise<T> {
    for (let attempt = 1; ; attempt++) {
      const found = await find()
      if (found !== undefined) return found
      try {
        return await create()
      } catch (error) {
        const mayExist = hasCode(error, 'provider-unavailable') || hasCode(error, 'provider-conflict')
        if (!mayExist || attempt === ATTEMPTS_MAX) throw error
      }
      // A longer pause than between retries: lists lag behind writes.
      await this.#pause(attempt + 2, 0)
    }
  }

  error(refusal: Refusal): ShoalError {
    let detail = [refusal.code, refusal.message].filter(part => part !== undefined && part !== '').join(': ')
    for (const secret of this.#secrets) detail = detail.replaceAll(secret, '***')
    detail = detail.replace(/\p{Cc}+/gu, ' ').slice(0, MESSAGE_LENGTH_MAX)
    return providerError(this.#settings, refusal, detail)
  }

  #urlOf(target: string, { query = {} }: ApiRequest): URL {
    const { endpoint } = this.#settings
    const url = new URL(target === '' || target.startsWith('/') ? endpoint + target : target)
    if (url.origin !== new URL(endpoint).origin)
      throw this.error({ message: `a response links to ${url.origin}, which must not get the credentials` })
    for (const [name, value] of Object.entries(query)) if (value !== undefined) url.searchParams.set(name, value)
    // Encode spaces as %20, as the providers' SDKs do.
    if (Object.keys(query).length > 0) url.search = url.search.replaceAll('+', '%20')
    return url
  }

  #refusalOf({ status, body }: ApiResponse): Refusal {
    const byStatus = { code: `HTTP ${status}`, reason: reasonOfStatus(status) }
    try {
      const { code = byStatus.code, reason = byStatus.reason, ...rest } = this.#settings.readRefusal(body)
      return { code, reason, ...rest }
    } catch {
      return byStatus
    }
  }

  #pause(attempt: number, retryAfterMs: number): Promise<void> {
    const delayMs = Math.max(delayAfter(attempt, { baseMs: FIRST_DELAY_MS, maxMs: DELAY_MAX_MS }), retryAfterMs || 0)
    return this.#settings.clock.sleep(Math.min(delayMs, DELAY_MAX_MS), this.#settings.signal)
  }

  /** The response, or why none arrived. */
  async #exchange(url: URL, init: OutgoingRequest): Promise<ApiResponse | string> {
    const { clock, signal } = this.#settings
    const timeout = new AbortController()
    const timer = clock.after(REQUEST_TIMEOUT_MS, () => timeout.abort(new Error('no response in time')))
    try {
      const response = await fetchOutside(url, {
        ...init,
        signal: AbortSignal.any([signal, timeout.signal]),
      })
      return { status: response.status, headers: response.headers, body: await readBody(response) }
    } catch (error) {
      signal.throwIfAborted()
      return `${url.host}: ${messageOf((error as Error).cause ?? error)}`
    } finally {
      timer.cancel()
    }
  }
}

async function readBody({ body }: Response): Promise<string> {
  const chunks: Uint8Array[] = []
  let bytes = 0
  for await (const chunk of (body ?? []) as AsyncIterable<Uint8Array>) {
    bytes += chunk.length
    if (bytes > RESPONSE_BYTES_MAX) throw new Error(`the response has more than ${RESPONSE_BYTES_MAX} bytes`)
    chunks.push(chunk)
  }
  return Buffer.concat(chunks).toString()
}

/** Returns `authorize` for an API whose bearer tokens come from the OAuth 2 token endpoint in `settings`. */
export function oauthBearer(
  settings: Omit<ApiSettings, 'authorize' | 'readRefusal'>,
  grant: () => Record<string, string>,
): ApiSettings['authorize'] {
  const api = new ProviderApi({
    ...settings,
    authorize: async () => ({}),
    readRefusal: body => {
      const { error, error_description } = JSON.parse(body) as { error: string; error_description?: string }
      const isBusy = error === 'temporarily_unavailable' || error === 'server_error'
      const reason = typeof error !== 'string' ? undefined : isBusy ? 'busy' : 'credentials'
      return { code: reason === undefined ? undefined : error, message: error_description, reason }
    },
  })
  let token: { readonly value: string; readonly atMs: number } | undefined
  return async () => {
    const atMs = settings.clock.monotonicMs()
    if (token === undefined || atMs - token.atMs > TOKEN_AGE_MAX_MS) {
      const form = new URLSearchParams(grant()).toString()
      token = { value: (await api.json<{ access_token: string }>('POST', '', { form })).access_token, atMs }
    }
    return { authorization: `Bearer ${token.value}` }
  }
}
