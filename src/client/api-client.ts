import type http from 'node:http'
import net from 'node:net'
import type { Duplex, Readable } from 'node:stream'
import { TUNNELLED_H2C } from '../api/engine/access-json.ts'
import type { Answer, Path } from '../api/engine/answers.ts'
import { WARNING_HEADER } from '../api/engine/warning-header.ts'
import type { ErrorCode } from '../base/error-code.ts'
import { ShoalError, type ErrorKind } from '../base/errors.ts'
import { connectError } from './connect-error.ts'
import { describeEndpoint, type Endpoint } from './endpoint.ts'
import { hasText } from './error-text.ts'
import { endByEmptyMessage } from './named-pipe.ts'

/** The API version that this client requests, low enough for older daemons. */
export const API_VERSION = '1.50'
/**
 * Connect timeout for each address of a host name: Node's default of 250 ms is too short for intercontinental
 * connections.
 */
const ADDRESS_TIMEOUT_MS = 5000
/** How long an unused connection stays open, as with Node's default agent. */
const IDLE_TIMEOUT_MS = 5000

/** Skips Node's check whether the host is an IP address, whose pattern takes a tenth of a short command's time. */
const NO_SERVER_NAME = { servername: '' }

export type Query = Readonly<Record<string, string | number | boolean | readonly string[] | undefined>>
export interface ApiRequest {
  readonly query?: Query
  /** JSON, unless it is a stream (then a tar). */
  readonly body?: unknown
  /** A list becomes one header for each value. */
  readonly headers?: Readonly<Record<string, string | readonly string[]>>
  readonly signal?: AbortSignal
  /** Uses the daemon's own API version: dockerd before 28.2 refuses API_VERSION. */
  readonly isUnversioned?: boolean
}

/**
 * The Engine API over one endpoint. Failures are ShoalErrors `api-error` with the daemon's text; `cannot-connect` when
 * there is no daemon.
 */
export class ApiClient {
  readonly #find: () => Promise<Endpoint>
  readonly #onWarning: ((text: string) => void) | undefined
  #found: Promise<Transport> | undefined
  #hasWarnedOfStale = false
  /** Set for a client of another API version, which shares the connections of its origin. */
  #derived: { readonly origin: ApiClient; readonly prefix: string } | undefined

  /**
   * @param endpoint the API's endpoint, or a function that resolves it at the first request
   * @param onWarning gets the warnings in the headers of responses
   */
  constructor(endpoint: Endpoint | (() => Promise<Endpoint>), onWarning?: (text: string) => void) {
    this.#onWarning = onWarning
    this.#find = typeof endpoint === 'function' ? endpoint : async () => endpoint
  }

  /** A client that requests another API version, for older daemons; empty: none, which means the daemon's newest. */
  withVersion(version: string): ApiClient {
    const client = new ApiClient(this.#find, this.#onWarning)
    client.#derived = { origin: this, prefix: version === '' ? '' : `/v${encodeURIComponent(version)}` }
    return client
  }

  async endpoint(): Promise<Endpoint> {
    return (await this.#transport()).endpoint
  }

  async get<P extends string>(path: Path<'GET', P>, query?: Query): Promise<Answer<'GET', P>> {
    return this.json<'GET', P>('GET', path, query === undefined ? {} : { query })
  }
  async post<P extends string>(path: Path<'POST', P>, body?: unknown, query?: Query): Promise<Answer<'POST', P>> {
    return this.json<'POST', P>('POST', path, { body, ...(query === undefined ? {} : { query }) })
  }
  async delete<P extends string>(path: Path<'DELETE', P>, query?: Query): Promise<void> {
    await this.json<'DELETE', P>('DELETE', path, query === undefined ? {} : { query })
  }

  /** Parses the response's JSON; an empty body is undefined. */
  async json<M extends string, P extends string>(
    method: M,
    path: Path<M, P>,
    request: ApiRequest = {},
  ): Promise<Answer<M, P>> {
    const transport = await this.#transport()
    // A request that may be aborted needs its own connection, since closing that is the only way to abort it.
    const read = method === 'GET' && request.signal === undefined ? transport.read : undefined
    const text = await readAll(
      await this.#respond({ ...transport, request: read ?? transport.request }, method, path, request),
    )
    return (text === '' ? undefined : JSON.parse(text)) as Answer<M, P>
  }

  /** The response's body as a stream. */
  async stream(method: string, path: string, request: ApiRequest = {}): Promise<http.IncomingMessage> {
    return this.#respond(await this.#transport(), method, path, request)
  }

  async #respond(
    transport: Transport,
    method: string,
    path: string,
    request: ApiRequest,
  ): Promise<http.IncomingMessage> {
    const response = await new Promise<http.IncomingMessage>((resolve, reject) => {
      const outgoing = openRequest(transport, method, path, request, {})
      outgoing.once('response', resolve)
      outgoing.once('error', (error: Error) => reject(connectError(error, transport.endpoint)))
      send(outgoing, request.body)
    })
    if ((response.statusCode ?? 500) >= 400)
      throw apiError(response.statusCode ?? 500, await readAll(response), transport.endpoint, path)
    const warning = response.headers[WARNING_HEADER]
    if (typeof warning === 'string') this.#onWarning?.(warning)
    const staleSeconds = response.headers['shoal-stale']
    if (typeof staleSeconds === 'string' && !this.#hasWarnedOfStale) {
      this.#hasWarnedOfStale = true
      this.#onWarning?.(
        `the cluster has no leader, so this is the state of ${staleSeconds} s ago or earlier; see "shoal status"`,
      )
    }
    return response
  }

  /** Turns the connection into a raw two-way stream (attach, exec, BuildKit's API). */
  async hijack(path: string, request: ApiRequest = {}, protocol = 'tcp'): Promise<Duplex> {
    const transport = await this.#transport()
    return new Promise((resolve, reject) => {
      const upgrade = protocol === 'h2c' && 'token' in transport.endpoint ? TUNNELLED_H2C : protocol
      const outgoing = openRequest(transport, 'POST', path, request, { connection: 'Upgrade', upgrade })
      outgoing.once('upgrade', (_response, socket: Duplex, head: Buffer) => {
        if (head.length > 0) socket.unshift(head)
        // Node's HTTP/2 aborts the process when it takes over a TLS connection that is still writing the request.
        if (protocol === 'h2c' && 'encrypted' in socket)
          socket.once('error', reject).write('', error => (error ? reject(error) : resolve(socket)))
        else resolve(transport.endpoint.kind === 'npipe' ? endByEmptyMessage(socket) : socket)
      })
      outgoing.once('response', response => {
        readAll(response).then(
          text => reject(apiError(response.statusCode ?? 500, text, transport.endpoint, path)),
          reject,
        )
      })
      outgoing.once('error', (error: Error) => reject(connectError(error, transport.endpoint)))
      send(outgoing, request.body)
    })
  }

  /**
   * Begins a request for a proxy, with the path as it is. The caller sends the body and handles all events.
   * @returns also a function that turns the request's errors into ShoalErrors
   */
  async open(
    method: string,
    path: string,
    headers: http.OutgoingHttpHeaders,
  ): Promise<{ readonly outgoing: http.ClientRequest; readonly explain: (error: Error) => Error }> {
    const { endpoint, request, agent } = await this.#transport()
    return {
      outgoing: request({
        method,
        path,
        headers: { ...headers, ...headersFor(endpoint) },
        agent,
        ...addressOf(endpoint),
      }),
      explain: error => connectError(error, endpoint),
    }
  }

  /** The raw connection, before any request; each direction can be closed by itself. */
  async dial(): Promise<Duplex> {
    const { endpoint: to } = await this.#transport()
    if (to.kind === 'ssh') return connectBySsh(to)
    const tls = to.kind === 'tcp' && to.tls !== undefined ? await import('node:tls') : undefined
    return new Promise((resolve, reject) => {
      const socket =
        to.kind !== 'tcp'
          ? net.connect({ path: to.path, allowHalfOpen: true })
          : tls === undefined
            ? net.connect({ host: to.host, port: to.port, allowHalfOpen: true })
            : tls.connect({ host: to.host, port: to.port, ...to.tls })
      if (to.kind === 'npipe') endByEmptyMessage(socket)
      socket.once(tls === undefined ? 'connect' : 'secureConnect', () => resolve(socket))
      socket.once('error', (error: Error) => reject(connectError(error, to)))
    })
  }

  #transport(): Promise<Transport> {
    const derived = this.#derived
    return (this.#found ??=
      derived === undefined
        ? this.#find().then(endpoint => answeringTransport(endpoint, this.#onWarning))
        : derived.origin.#transport().then(transport => ({ ...transport, prefix: derived.prefix })))
  }
}

/**
 * The HTTP agent and options for an endpoint. TLS and ssh load on demand, because each takes as long as everything
 * else.
 */
interface Transport {
  readonly endpoint: Endpoint
  readonly request: (options: http.RequestOptions) => http.ClientRequest
  /** Like `request`, for a GET that may share its connection with others. */
  readonly read?: Transport['request']
  readonly agent?: http.Agent
  /** The version in paths, if it is not API_VERSION. */
  readonly prefix?: string
  /** The host of the context, if another manager stands in for it. */
  readonly insteadOf?: string
}

/** Requests that would harm the wrong host if another manager answered them. */
const HOST_CHANGES = [
  /^POST \/(swarm\/(leave|init|join)|\w+\/prune|containers\/[^/]+\/(stop|kill|restart|pause))$/,
  /^DELETE \/(containers|volumes|plugins)\//,
]

/** The first manager of a chain that answers a ping. A request is never repeated, since it may have had its effect. */
async function answeringTransport(first: Endpoint, warn?: (text: string) => void): Promise<Transport> {
  if (first.kind !== 'ssh' || first.fallback === undefined) return transportTo(first)
  let failure: unknown
  for (let next: Endpoint | undefined = first; next?.kind === 'ssh'; next = next.fallback) {
    const transport = await transportTo(next)
    try {
      await new Promise((resolve, reject) => {
        openRequest(transport, 'GET', '/_ping', { isUnversioned: true }, {})
          .on('error', reject)
          .on('response', response => resolve(readAll(response)))
          .end()
      })
    } catch (error) {
      failure ??= error
      continue
    }
    if (next === first) return transport
    warn?.(`${first.host} does not answer, so this command uses the manager ${next.host}`)
    return { ...transport, insteadOf: first.host }
  }
  throw failure
}

async function transportTo(endpoint: Endpoint): Promise<Transport> {
  if (endpoint.kind === 'npipe' && process.platform !== 'win32')
    throw new ShoalError('invalid-argument', 'bad-host', `${describeEndpoint(endpoint)}: only Windows has named pipes`)
  if (endpoint.kind === 'tcp') net.setDefaultAutoSelectFamilyAttemptTimeout(ADDRESS_TIMEOUT_MS)
  if (endpoint.kind === 'tcp' && endpoint.tls !== undefined) {
    const [{ request }, { agentFor }] = await Promise.all([import('node:https'), import('../system/outgoing-http.ts')])
    const url = new URL(describeEndpoint(endpoint).replace(/^tcp:/, 'https:').replace(/%.*\]/, ']'))
    return {
      endpoint,
      request,
      agent: await agentFor(url, undefined, {
        keepAlive: true,
        timeout: IDLE_TIMEOUT_MS,
        ...endpoint.tls,
      }),
    }
  }
  if (endpoint.kind !== 'ssh') return { endpoint, request: (await import('node:http')).request }
  const [{ SshConnection }, { ConnectionPool }] = await Promise.all([
    import('./ssh-connection.ts'),
    import('./connection-pool.ts'),
  ])
  const pool = new ConnectionPool(() => new SshConnection(endpoint))
  return { endpoint, request: options => pool.request(options), read: options => pool.read(options) }
}

async function connectBySsh(endpoint: Extract<Endpoint, { readonly kind: 'ssh' }>): Promise<Duplex> {
  const { SshConnection } = await import('./ssh-connection.ts')
  return new SshConnection(endpoint)
}

function openRequest(
  { endpoint, request: open, agent, insteadOf, prefix = `/v${API_VERSION}` }: Transport,
  method: string,
  path: string,
  request: ApiRequest,
  extra: Readonly<Record<string, string>>,
): http.ClientRequest {
  if (insteadOf !== undefined && HOST_CHANGES.some(pattern => pattern.test(`${method} ${path}`)))
    throw new ShoalError(
      'unavailable',
      'cannot-connect',
      `this command changes one host, and ${insteadOf} does not answer; name another with --context MACHINE`,
    )
  const query = new URLSearchParams(
    Object.entries(request.query ?? {}).flatMap(([key, value]) =>
      (value === undefined ? [] : Array.isArray(value) ? value : [value]).map(
        item => [key, String(item)] as [string, string],
      ),
    ),
  )
  const text = query.toString()
  const headers = { ...headersFor(endpoint), ...request.headers, ...extra } as http.OutgoingHttpHeaders
  if (request.body !== undefined)
    headers['content-type'] ??= isStream(request.body) ? 'application/x-tar' : 'application/json'
  return open({
    method,
    path: `${request.isUnversioned === true ? '' : prefix}${path}${text === '' ? '' : `?${text}`}`,
    headers,
    ...(request.signal === undefined ? {} : { signal: request.signal }),
    ...(agent === undefined ? {} : { agent }),
    ...addressOf(endpoint),
  })
}

/** A gate answers only under its own name. */
function headersFor(to: Endpoint): Readonly<Record<string, string>> {
  if (to.kind !== 'tcp' || to.token === undefined) return { host: 'shoal' }
  return { host: new URL(describeEndpoint(to)).host, ...(to.token !== '' && { authorization: `Bearer ${to.token}` }) }
}

function addressOf(to: Endpoint): http.RequestOptions & { readonly port?: number } {
  if (to.kind === 'unix' || to.kind === 'npipe') return { socketPath: to.path, ...NO_SERVER_NAME }
  if (to.kind === 'ssh') return {}
  // By default the certificate would be checked against the Host header.
  const name = net.isIP(to.host) === 0 ? { servername: to.host } : NO_SERVER_NAME
  return { host: to.host, port: to.port, ...name, ...to.tls }
}

function isStream(body: unknown): body is Readable {
  return typeof (body as { pipe?: unknown } | null)?.pipe === 'function'
}

function send(outgoing: http.ClientRequest, body: unknown): void {
  if (isStream(body)) {
    body.once('error', error => outgoing.destroy(error))
    body.pipe(outgoing)
  } else {
    outgoing.end(body === undefined ? undefined : JSON.stringify(body))
  }
}

async function readAll(stream: Readable): Promise<string> {
  const chunks: Buffer[] = []
  for await (const chunk of stream) chunks.push(chunk as Buffer)
  return Buffer.concat(chunks).toString('utf8')
}

/** An error response of the daemon. Its own code is always `api-error`. */
class RemoteError extends ShoalError {
  /** The `code` in the response. dockerd sends none. */
  readonly remoteCode: string | undefined

  constructor(kind: ErrorKind, remoteCode: string | undefined, message: string) {
    super(kind, 'api-error', message)
    this.remoteCode = remoteCode
  }
}

const KIND_BY_STATUS: Readonly<Record<number, ShoalError['kind']>> = {
  403: 'permission-denied',
  404: 'not-found',
  409: 'conflict',
}
const RPC_PREFIX = /^rpc error: code = \w+ desc = /

/** The error for an answer with this status and body. */
export function apiError(status: number, text: string, from: Endpoint, path: string): ShoalError {
  // The answer of a proxy before the gate, or of a gate whose manager is starting.
  if ('token' in from && [502, 503, 504].includes(status) && /^(?!\{)|"dashboard-needs-manager"/.test(text))
    return new ShoalError(
      'unavailable',
      'cannot-connect',
      `No manager answers at ${describeEndpoint(from)} (${status})`,
    )
  let message = text.trim()
  let code: unknown
  try {
    const body = JSON.parse(text) as { message?: string; code?: unknown }
    message = body.message ?? message
    code = body.code
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
  }
  // Docker has neither roles nor these routes, so no script expects its prefixes before their refusals.
  const isOwnRefusal = (status === 403 || (status < 500 && path.startsWith('/shoal/'))) && RPC_PREFIX.test(message)
  return new RemoteError(
    KIND_BY_STATUS[status] ?? 'unknown',
    typeof code === 'string' ? code : undefined,
    isOwnRefusal
      ? message.replace(RPC_PREFIX, '')
      : `Error response from daemon: ${message || `HTTP status ${status}`}`,
  )
}

/** Whether the daemon answered with this error code. Also looks through an `api-error` that rewords its cause. */
export function hasRemoteCode(error: unknown, code: ErrorCode): boolean {
  if (error instanceof RemoteError) return error.remoteCode === code
  return error instanceof ShoalError && error.code === 'api-error' && hasRemoteCode(error.cause, code)
}

/** Whether the daemon lacks the requested route, because it is dockerd or an older version. */
export function isUnknownRoute(error: unknown): boolean {
  if (hasRemoteCode(error, 'page-not-found')) return true
  return error instanceof ShoalError && error.kind === 'not-found' && hasText(error, 'unknownRoute')
}

/** Whether Shoal or dockerd refused an update because the object has changed since it was read. */
export function isOutOfSequence(error: unknown): boolean {
  return hasRemoteCode(error, 'out-of-sequence') || hasText(error, 'outOfSequence')
}

/** The command needs Shoal's managers, and the server is another engine. */
export class NeedsShoalError extends ShoalError {
  constructor(message: string) {
    super('not-implemented', 'not-supported', message)
  }
}
