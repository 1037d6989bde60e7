import { STATUS_CODES } from 'node:http'
import { isIP } from 'node:net'
import type { Readable } from 'node:stream'
import type { CheckTarget } from '../../../src/api/engine/build-request.ts'
import type { Clock } from '../../../src/base/clock.ts'
import { splitRepository } from '../../../src/api/engine/image-reference.ts'
import { HttpConnections, smallText } from './http-connections.ts'
import type { NameLookup } from './name-lookup.ts'
import type { RegistryConfig, RegistryCredentials } from './registry-config.ts'
import { endpointsOf, HUB_DOMAIN, HUB_URL, type RegistryEndpoint } from './registry-endpoints.ts'
import { RegistryRefusal, RegistryUnreachable } from './registry-error.ts'
import { RegistrySession, type RegistryReplyText } from './registry-session.ts'
import { registryTls } from './registry-tls.ts'

export interface RegistriesOptions {
  readonly config: () => RegistryConfig
  readonly lookup: NameLookup
  readonly clock: Clock
  readonly checkTarget?: CheckTarget
}

export interface EndpointUse {
  /** Whether to try mirrors before the registry; with `last`, only if it refuses or cannot be reached. */
  readonly mirrors: boolean | 'last'
  readonly signal?: AbortSignal | undefined
}

/** Selects the endpoint for a registry domain, among mirrors, TLS and plain HTTP. */
export class Registries {
  readonly #options: RegistriesOptions

  constructor(options: RegistriesOptions) {
    this.#options = options
  }

  /** For a caller that is no admin of this host: only checked servers and mirrors, and no client certificate. */
  guarded(checkTarget: CheckTarget): Registries {
    return new Registries({ ...this.#options, checkTarget })
  }

  get config(): RegistryConfig {
    return this.#options.config()
  }

  /**
   * Runs the work with each endpoint until one succeeds. Any error of a mirror moves on to the next; other endpoints
   * are skipped only if unreachable, or for a mirror.
   * @throws the error of the last endpoint
   */
  async at<T>(
    domain: string,
    credentials: RegistryCredentials,
    use: EndpointUse,
    work: (session: RegistrySession) => Promise<T>,
  ): Promise<T> {
    const endpoints = (await endpointsOf(domain, this.config, this.#options.lookup, use.signal)).filter(
      ({ isMirror }) => use.mirrors !== false || !isMirror,
    )
    if (use.mirrors === 'last') endpoints.sort((a, b) => Number(a.isMirror) - Number(b.isMirror))
    for (const [at, endpoint] of endpoints.entries()) {
      const attempt = { hasAnswered: false }
      try {
        return await this.#try(endpoint, credentials, attempt, use.signal, work)
      } catch (error) {
        use.signal?.throwIfAborted()
        const hasFailed = error instanceof RegistryRefusal || error instanceof RegistryUnreachable
        if (hasFailed && endpoints[at + 1]?.isMirror === true) continue
        const mayBeElsewhere = endpoint.isMirror || (!attempt.hasAnswered && error instanceof RegistryUnreachable)
        if (!mayBeElsewhere || at === endpoints.length - 1) throw error
      }
    }
    throw new RegistryUnreachable(`no endpoint for ${domain}`)
  }

  /** As at(), for a repository such as "docker.io/library/busybox". */
  async atRepository<T>(
    repository: string,
    credentials: RegistryCredentials,
    use: EndpointUse,
    work: (session: RegistrySession, path: string) => Promise<T>,
  ): Promise<T> {
    const { domain, path } = splitRepository(repository)
    return this.at(domain, credentials, use, session => work(session, path))
  }

  /** Mirrors do not get the credentials for Docker Hub. */
  async #try<T>(
    endpoint: RegistryEndpoint,
    credentials: RegistryCredentials,
    attempt: { hasAnswered: boolean },
    signal: AbortSignal | undefined,
    work: (session: RegistrySession) => Promise<T>,
  ): Promise<T> {
    await using session = await this.#open(endpoint, endpoint.isMirror ? {} : credentials)
    await session.ping(signal)
    attempt.hasAnswered = true
    return await work(session)
  }

  /**
   * Sends a GET outside the registry protocol to the first reachable URL, and returns the body.
   * @throws RegistryRefusal, RegistryUnreachable
   */
  async get(
    urls: readonly URL[],
    options: {
      readonly headers: Readonly<Record<string, string>>
      readonly isInsecure: boolean
      readonly signal?: AbortSignal | undefined
    },
  ): Promise<RegistryReplyText> {
    for (const [at, url] of urls.entries()) {
      await using session = await this.#open({ url: url.origin, isMirror: false, isInsecure: options.isInsecure }, {})
      try {
        return await session.text(url.href, options.headers, options.signal)
      } catch (error) {
        options.signal?.throwIfAborted()
        if (at === urls.length - 1 || !(error instanceof RegistryUnreachable)) throw error
      }
    }
    throw new RegistryUnreachable('there is nothing to ask')
  }

  /** As get(), but streams the body to `use`. */
  async download<T>(
    url: URL,
    signal: AbortSignal,
    use: (body: Readable, totalBytes: number) => Promise<T>,
  ): Promise<T> {
    await using session = await this.#open({ url: url.origin, isMirror: false, isInsecure: false }, {})
    const reply = await session.raw(url.href, signal)
    if (reply.status >= 400)
      throw new RegistryRefusal(
        reply.status,
        '',
        `failed to GET ${url.href} with status ${reply.status} ${STATUS_CODES[reply.status] ?? ''}: ` +
          `${(await smallText(reply)).trim()}`,
      )
    return await use(reply.body, Number(reply.headers.get('content-length') ?? 0))
  }

  /** A client for other servers than registries, with the daemon's proxies and the host's certificate authorities. */
  async connections(silenceTimeoutMs: number): Promise<HttpConnections> {
    const { lookup, checkTarget } = this.#options
    const { proxies } = this.config
    const tls = await registryTls('', [])
    return new HttpConnections({ isInsecure: false, tls, lookup, proxies, silenceTimeoutMs, checkTarget })
  }

  /** Whether any endpoint's host name resolves within the limit. True behind a proxy, which resolves names itself. */
  async isNameKnown(repository: string, limitMs: number, signal?: AbortSignal): Promise<boolean> {
    const { mirrors, proxies } = this.config
    if (proxies?.http !== undefined || proxies?.https !== undefined) return true
    const { domain } = splitRepository(repository)
    const hosts = (domain === HUB_DOMAIN ? [...mirrors, HUB_URL] : [`https://${domain}`]).map(url =>
      new URL(url).hostname.replace(/^\[|\]$/g, ''),
    )
    if (hosts.some(host => isIP(host) !== 0)) return true
    const limit = new AbortController()
    const timer = this.#options.clock.after(limitMs, () => {
      limit.abort(new RegistryUnreachable('no name server answered in time'))
    })
    const stop = signal === undefined ? limit.signal : AbortSignal.any([signal, limit.signal])
    try {
      for (const host of hosts) if ((await this.#options.lookup.addresses(host, stop)).length > 0) return true
    } catch (error) {
      if (signal?.aborted === true || !limit.signal.aborted) throw error
    } finally {
      timer.cancel()
    }
    return false
  }

  async endpoints(domain: string, signal?: AbortSignal): Promise<readonly RegistryEndpoint[]> {
    return endpointsOf(domain, this.config, this.#options.lookup, signal)
  }

  async #open(endpoint: RegistryEndpoint, credentials: RegistryCredentials): Promise<RegistrySession> {
    const { lookup, clock } = this.#options
    const checkTarget = endpoint.isMirror ? undefined : this.#options.checkTarget
    const tls = await registryTls(new URL(endpoint.url).host, this.config.certificateFolders)
    return new RegistrySession({
      endpoint,
      credentials,
      tls: checkTarget === undefined ? tls : { ca: tls.ca },
      lookup,
      checkTarget,
      proxies: this.config.proxies,
      monotonicMs: () => clock.monotonicMs(),
      sleep: (ms, signal) => clock.sleep(ms, signal),
    })
  }
}
