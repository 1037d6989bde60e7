import { isIP } from 'node:net'
import type { Readable } from 'node:stream'
import type { Agent, buildConnector, Dispatcher } from 'undici'
import type { CheckTarget } from '../../../src/api/engine/build-request.ts'
import { proxyFor } from '../../../src/system/proxy-rules.ts'
import { connectFirst } from './connect-first.ts'
import type { NameLookup } from './name-lookup.ts'
import type { RegistryConfig } from './registry-config.ts'
import { RegistryRefusal, unreachable } from './registry-error.ts'
import type { RegistryTls } from './registry-tls.ts'

const REDIRECTS_MAX = 10

type Undici = typeof import('undici').default

/** Timeout for connecting, as in dockerd. */
const CONNECT_TIMEOUT_MS = 15_000
const SILENCE_TIMEOUT_MS = 60_000
/** Limit for error messages and tokens. */
const SMALL_BODY_BYTES_MAX = 1024 * 1024
const USER_AGENT = 'shoal docker/28.0.0 (linux)'

export interface ConnectionOptions {
  readonly isInsecure: boolean
  readonly tls: RegistryTls
  readonly lookup: NameLookup
  readonly proxies?: RegistryConfig['proxies']
  /** Idle timeout during a transfer. */
  readonly silenceTimeoutMs?: number
  /** Called with a server's host, port and addresses before connecting; throws to forbid the connection. */
  readonly checkTarget?: CheckTarget | undefined
}

export interface HttpRequest {
  readonly headers?: Readonly<Record<string, string>>
  /** Creates the body; called again for each attempt. */
  readonly body?: (() => Readable | Uint8Array) | undefined
  /** Timeout for the response after the request was sent. Default: the idle timeout. */
  readonly answerTimeoutMs?: number | undefined
  readonly signal?: AbortSignal | undefined
}

/** A response. The caller must read or discard its body. */
export interface HttpReply {
  readonly status: number
  readonly headers: ReadonlyMap<string, string>
  readonly body: Dispatcher.ResponseData['body']
  /** URL of the response, after redirects. */ readonly url: string
}

/** An HTTP client with a pool of connections, direct or through the proxy of a URL. Dispose closes them. */
export class HttpConnections implements AsyncDisposable {
  readonly #options: ConnectionOptions
  /** Loaded at the first request, to save 11 MB in daemons that use no registry. */
  #undici: Promise<{ readonly default: Undici }> | undefined
  /** Dispatchers by proxy URL; '' for direct connections. */
  readonly #agents = new Map<string, Dispatcher>()

  constructor(options: ConnectionOptions) {
    this.#options = options
  }

  /** Sends one request without following redirects. @throws RegistryUnreachable */
  async send(method: string, url: string, request: HttpRequest): Promise<HttpReply> {
    const { body, answerTimeoutMs, signal } = request
    try {
      // In a bundle, a CommonJS package that is loaded on demand has only its default export.
      const { default: undici } = await (this.#undici ??= import('undici'))
      const proxy = proxyFor(new URL(url), this.#options.proxies ?? {}) ?? ''
      if (proxy !== '') await this.#checkProxied(new URL(url), signal)
      const reply = await undici.request(url, {
        method,
        headers: { 'user-agent': USER_AGENT, ...request.headers },
        body: body?.() ?? null,
        headersTimeout: answerTimeoutMs,
        signal,
        dispatcher: this.#agent(undici, proxy),
      })
      return {
        status: reply.statusCode,
        headers: new Map(
          Object.entries(reply.headers).map(([name, value]) => [
            name,
            Array.isArray(value) ? value.join(', ') : (value ?? ''),
          ]),
        ),
        body: reply.body,
        url,
      }
    } catch (error) {
      signal?.throwIfAborted()
      throw unreachable(method, url, error)
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#agents.values()].map(agent => agent.destroy()))
  }

  /**
   * Checks the target of a proxied request. Best effort: the proxy resolves the name again, maybe to other addresses.
   */
  async #checkProxied({ protocol, hostname, port }: URL, signal: AbortSignal | undefined): Promise<void> {
    const { checkTarget, lookup } = this.#options
    if (checkTarget === undefined) return
    const host = hostname.replace(/^\[|\]$/g, '')
    const addresses = isIP(host) === 0 ? await lookup.addresses(host, signal) : [host]
    await checkTarget({ host, port: portOf(protocol, port), addresses })
  }

  #agent(undici: Undici, proxy: string): Dispatcher {
    const known = this.#agents.get(proxy)
    if (known !== undefined) return known
    const { isInsecure, tls, lookup, silenceTimeoutMs = SILENCE_TIMEOUT_MS } = this.#options
    const secure = {
      ca: [...tls.ca],
      cert: tls.cert,
      key: tls.key,
      rejectUnauthorized: !isInsecure,
      timeout: CONNECT_TIMEOUT_MS,
    }
    const timeouts: Agent.Options = { headersTimeout: silenceTimeoutMs, bodyTimeout: silenceTimeoutMs }
    const agent =
      proxy === ''
        ? new undici.Agent({ ...timeouts, connect: connector(undici.buildConnector(secure), this.#options) })
        : new undici.ProxyAgent({
            ...timeouts,
            uri: proxy,
            requestTls: secure,
            proxyTls: {
              timeout: CONNECT_TIMEOUT_MS,
              lookup: lookup.forSockets,
              autoSelectFamilyAttemptTimeout: CONNECT_TIMEOUT_MS / 3,
            },
          })
    this.#agents.set(proxy, agent)
    return agent
  }
}

/** Connects with our own TCP code; undici adds TLS. */
function connector(
  secure: buildConnector.connector,
  { lookup, checkTarget }: ConnectionOptions,
): buildConnector.connector {
  return (target, callback) => {
    const { protocol, hostname } = target
    const port = portOf(protocol, target.port)
    const family = isIP(hostname)
    const found = family === 0 ? lookup.all(hostname) : Promise.resolve([{ address: hostname, family }])
    found
      .then(async addresses => {
        // Checked at connect time, to cover redirects, token servers and the exact addresses that are used.
        await checkTarget?.({ host: hostname, port, addresses: addresses.map(({ address }) => address) })
        return connectFirst(addresses, port, CONNECT_TIMEOUT_MS)
      })
      .then(
        socket => {
          socket.setNoDelay(true).setKeepAlive(true, 60_000)
          if (protocol === 'https:') secure({ ...target, httpSocket: socket }, callback)
          else callback(null, socket)
        },
        (error: unknown) => {
          callback(error as Error, null)
        },
      )
  }
}

function portOf(protocol: string, port: string): number {
  return Number(port) || (protocol === 'https:' ? 443 : 80)
}

export async function discard(reply: HttpReply): Promise<void> {
  await reply.body.dump({ limit: SMALL_BODY_BYTES_MAX })
}

/**
 * Reads a whole body.
 * @throws RegistryRefusal if it exceeds `maxBytes`, RegistryUnreachable when the connection breaks
 */
export async function readBody(reply: HttpReply, maxBytes: number): Promise<Buffer> {
  const chunks: Buffer[] = []
  let bytes = 0
  try {
    for await (const chunk of reply.body) {
      bytes += (chunk as Buffer).length
      if (bytes > maxBytes) break
      chunks.push(chunk as Buffer)
    }
  } catch (error) {
    throw unreachable('GET', reply.url, error)
  }
  if (bytes > maxBytes)
    throw new RegistryRefusal(reply.status, '', `the answer of ${reply.url} is larger than ${maxBytes} bytes`)
  return Buffer.concat(chunks)
}

export async function smallText(reply: HttpReply): Promise<string> {
  return (await readBody(reply, SMALL_BODY_BYTES_MAX)).toString()
}

/**
 * Follows redirects. 307 and 308 apply to any method; the others only to GET and HEAD, because they would turn a write
 * into a GET.
 * @throws RegistryUnreachable after too many
 */
export async function followRedirects(
  method: string,
  url: string,
  send: (url: string) => Promise<HttpReply>,
): Promise<HttpReply> {
  const followed = method === 'GET' || method === 'HEAD' ? [301, 302, 303, 307, 308] : [307, 308]
  let at = url
  for (let redirects = 0; ; redirects++) {
    const reply = await send(at)
    const location = reply.headers.get('location')
    if (!followed.includes(reply.status) || location === undefined) return reply
    await discard(reply)
    if (redirects === REDIRECTS_MAX)
      throw unreachable(method, url, new Error(`stopped after ${REDIRECTS_MAX} redirects`))
    at = new URL(location, at).href
  }
}

/** Whether credentials for `first` may be sent to `second`: the same host, without a downgrade from TLS. */
export function isSameHost(first: string, second: string): boolean {
  const [a, b] = [new URL(first), new URL(second)]
  return a.host === b.host && (a.protocol === b.protocol || b.protocol === 'https:')
}
