import { STATUS_CODES } from 'node:http'
import type { CheckTarget } from '../../../src/api/engine/build-request.ts'
import {
  discard,
  followRedirects,
  HttpConnections,
  isSameHost,
  smallText,
  type HttpReply,
  type HttpRequest,
} from './http-connections.ts'
import { HostLogin } from './host-login.ts'
import type { NameLookup } from './name-lookup.ts'
import type { RegistryConfig, RegistryCredentials } from './registry-config.ts'
import type { RegistryEndpoint } from './registry-endpoints.ts'
import { RegistryRefusal, refusalOf } from './registry-error.ts'
import type { RegistryTls } from './registry-tls.ts'

/** Longest Retry-After that a request waits for. A longer one is reported to the user. */
const PATIENCE_MS = 10_000
const ATTEMPTS_MAX = 3

export interface SessionOptions {
  readonly endpoint: RegistryEndpoint
  readonly credentials: RegistryCredentials
  readonly tls: RegistryTls
  readonly lookup: NameLookup
  readonly proxies?: RegistryConfig['proxies']
  readonly monotonicMs: () => number
  /** Absent: Retry-After is not waited for. */
  readonly sleep?: (ms: number, signal?: AbortSignal) => Promise<void>
  /** Idle timeout during a transfer. */
  readonly silenceTimeoutMs?: number
  readonly checkTarget?: CheckTarget | undefined
}

export interface RegistryCall extends HttpRequest {
  /** Scopes such as "repository:library/busybox:pull"; none for /v2/ itself. */
  readonly scopes?: readonly string[]
}

export interface RegistryReplyText {
  readonly status: number
  readonly text: string
}

/**
 * A session with an endpoint and the hosts that it redirects to, with separate authentication for each. Dispose closes
 * its connections.
 */
export class RegistrySession implements AsyncDisposable {
  readonly #options: SessionOptions
  readonly #connections: HttpConnections
  readonly #own: HostLogin
  /** Authentication for other hosts, by host. They never get the user's credentials (D-812). */
  readonly #others = new Map<string, HostLogin>()

  constructor(options: SessionOptions) {
    this.#options = options
    this.#connections = new HttpConnections({ ...options, isInsecure: options.endpoint.isInsecure })
    this.#own = new HostLogin(this.#connections, options.credentials, options.monotonicMs)
  }

  get url(): string {
    return this.#options.endpoint.url
  }

  /** Requests `/v2/` to learn the authentication method. @throws RegistryUnreachable, RegistryRefusal */
  async ping(signal?: AbortSignal): Promise<void> {
    await this.#ping(signal)
  }

  /** Requests `/v2/` with the credentials, for a login. @throws RegistryUnreachable, RegistryRefusal */
  async verify(signal?: AbortSignal): Promise<{ readonly identityToken: string }> {
    const answered = await this.#ping(signal)
    if (!isSameHost(this.url, answered.url))
      throw new RegistryRefusal(
        401,
        '',
        `${new URL(this.url).host} sends its visitors to ${new URL(answered.url).host}: log in to that one, by its ` +
          'name',
      )
    const identityToken = this.#own.kind === 'bearer' ? await this.#own.fetchIdentity(signal) : ''
    try {
      await discard(await this.call('GET', '/v2/', { signal }))
    } catch (error) {
      if (!(error instanceof RegistryRefusal)) throw error
      throw new RegistryRefusal(
        error.status,
        error.registryCode,
        `login attempt to ${this.url}/v2/ failed with status: ${error.status} ${STATUS_CODES[error.status] ?? ''}`,
      )
    }
    return { identityToken }
  }

  /**
   * Sends a request to a path of the endpoint, or to a URL from the registry. Returns responses below 300.
   * @throws RegistryUnreachable, RegistryRefusal
   */
  async call(method: string, path: string, call: RegistryCall): Promise<HttpReply> {
    const url = new URL(path, `${this.url}/`).href
    const isRead = method === 'GET' || method === 'HEAD'
    for (let attempt = 1; ; attempt++) {
      const reply = await followRedirects(method, url, at => this.#ask(method, at, call))
      if (reply.status < 300) return reply
      const refusal = refusalOf(reply.status, await smallText(reply), reply.headers)
      const { retryAfterMs = Infinity } = refusal
      const { sleep } = this.#options
      if (!isRead || sleep === undefined || attempt === ATTEMPTS_MAX || retryAfterMs > PATIENCE_MS) throw refusal
      await sleep(retryAfterMs, call.signal)
    }
  }

  /** Sends a GET without credentials. Returns a response of any status. */
  async raw(url: string, signal?: AbortSignal): Promise<HttpReply> {
    return followRedirects('GET', url, at => this.#connections.send('GET', at, { signal }))
  }

  /** Sends a GET and reads a small response of any status. The headers are sent only to the URL's own host. */
  async text(url: string, headers: Readonly<Record<string, string>>, signal?: AbortSignal): Promise<RegistryReplyText> {
    const reply = await followRedirects('GET', url, at =>
      this.#connections.send('GET', at, isSameHost(url, at) ? { headers, signal } : { signal }),
    )
    return { status: reply.status, text: await smallText(reply) }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#connections[Symbol.asyncDispose]()
  }

  async #ping(signal?: AbortSignal): Promise<HttpReply> {
    const reply = await this.raw(`${this.url}/v2/`, signal)
    await discard(reply)
    if (reply.status === 401) this.#login(reply.url).learn(reply)
    else if (reply.status >= 500) throw refusalOf(reply.status, '', reply.headers)
    return reply
  }

  #login(url: string): HostLogin {
    if (isSameHost(this.url, url)) return this.#own
    const { origin } = new URL(url)
    const login = this.#others.get(origin) ?? new HostLogin(this.#connections, {}, this.#options.monotonicMs)
    this.#others.set(origin, login)
    return login
  }

  /** Sends an authenticated request to one host. */
  async #ask(method: string, url: string, call: RegistryCall): Promise<HttpReply> {
    const login = this.#login(url)
    const scopes = login === this.#own ? (call.scopes ?? []) : scopesThere(url, call.scopes)
    const send = async (): Promise<HttpReply> =>
      this.#connections.send(method, url, {
        ...call,
        headers: { ...call.headers, ...(await login.headers(url, scopes, call.signal)) },
      })
    const first = await send()
    if (first.status !== 401 || !login.learn(first)) return first
    await discard(first)
    return send()
  }
}

/** Adapts the scopes to the repository's name on the redirect target. */
function scopesThere(url: string, scopes: readonly string[] = []): readonly string[] {
  const name = /^\/v2\/(.+)\/(?:manifests|blobs|tags)\//.exec(new URL(url).pathname)?.[1]
  const actions = scopes[0]?.split(':').at(-1)
  return name === undefined || actions === undefined ? scopes : [`repository:${name}:${actions}`]
}
