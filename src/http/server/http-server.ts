import { chmod, chown, lstat, unlink } from 'node:fs/promises'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import { connect, type Socket } from 'node:net'
import type { Duplex, Readable } from 'node:stream'
import { LightAbort } from '../../base/async/abort.ts'
import { ShoalError } from '../../base/errors.ts'
import type { Logger } from '../../base/logger.ts'
import type { Clock } from '../../base/clock.ts'
import { isInTlsHandshake } from '../../base/node-internals.ts'
import { TLS_CIPHERS } from '../../base/tls-ciphers.ts'
import { splitVersion, type ApiVersion } from './api-version.ts'
import type { AccessCheck, Caller } from './caller.ts'
import { clientVersion } from './client-version.ts'
import type { ApiRequest } from './api-request.ts'
import { readJsonBody } from './json-body.ts'
import { trackBody } from './lend-body.ts'
import { drainRest, requestBody } from './request-body.ts'
import { Query } from './query.ts'
import type { Reply } from './reply.ts'
import type { Router } from './router.ts'
import type { Exchange, ReplySender } from './send-reply.ts'

/** Large, because X-Registry-Config of a build has credentials for all registries. */
const HEADER_BYTES_MAX = 256 * 1024
/** Limits memory and file descriptors. A dashboard with a stream for each container needs hundreds. */
const CONNECTIONS_MAX = 4096
/** Time limit for a request's headers, against slow clients (slowloris). Node checks it every CHECK_MS. */
const HEADERS_TIMEOUT_MS = 10_000
const CHECK_MS = 2_500
const TLS_HANDSHAKE_TIMEOUT_MS = 10_000
/** Responses to malformed requests. */
const PARSE_ERRORS: Readonly<Record<string, readonly [string, string]>> = {
  HPE_HEADER_OVERFLOW: [
    '431 Request Header Fields Too Large',
    `the request's headers are larger than ${HEADER_BYTES_MAX} bytes`,
  ],
  ERR_HTTP_REQUEST_TIMEOUT: [
    '408 Request Timeout',
    `the request's headers took longer than ${HEADERS_TIMEOUT_MS / 1000} s`,
  ],
}
/** Replies that go on with the connection itself, of which a request's body may be part. */
const TAKES_CONNECTION: ReadonlySet<Reply['kind']> = new Set(['hijack', 'terminal', 'upgrade', 'websocket'])
const MALFORMED = ['400 Bad Request', 'malformed HTTP request'] as const
const UNKNOWN_ADMIN: Caller = { role: 'admin', via: 'socket', name: () => 'unknown' }

export interface TlsFiles {
  readonly certPem: string | Uint8Array
  readonly keyPem: string | Uint8Array
  /** If set, clients must present a certificate from this authority (--tlsverify). */
  readonly clientCaPem?: string | Uint8Array
}

export interface ListenOptions {
  readonly tls?: TlsFiles
  /** Permission bits of a Unix socket. Default 0660. */
  readonly socketMode?: number
  /** Group of a Unix socket, e.g. docker's. */
  readonly socketGroupId?: number
  /** Called before each request is handled. Throws the error to answer with. */
  readonly guard?: RequestGuard
  /** Default: all callers are admins. */
  readonly callerOf?: (incoming: IncomingMessage) => Caller
}

export type RequestGuard = (request: Pick<IncomingMessage, 'method' | 'headers'>) => void

export interface HttpServerParts {
  readonly router: Router
  readonly sender: ReplySender
  readonly logger: Logger
  readonly clock: Clock
  /** On every response. */
  readonly headers: Readonly<Record<string, string>>
  /**
   * Additional headers for one response, read when it is sent. The signal identifies the request; not called if its
   * handler has not used it.
   */
  readonly requestHeaders?: (signal: AbortSignal) => Readonly<Record<string, string>>
  /** Absent: all calls are allowed. */
  readonly access?: AccessCheck
  /** Disposed after the last connection is closed. */
  readonly owned?: readonly AsyncDisposable[]
}

/** The API's HTTP server. No client input may crash the process. */
export class HttpServer implements AsyncDisposable {
  readonly #parts: HttpServerParts
  readonly #servers: Server[] = []
  readonly #sockets = new Set<Socket>()
  readonly #stop = new AbortController()
  /** Of the requests in progress. */
  readonly #aborts = new Set<LightAbort>()
  readonly #headers: readonly (readonly [string, string])[]
  /** One for all requests: each ends so, and the stack of a new error would cost more than a short request. */
  readonly #clientGone = new ShoalError('cancelled', 'client-gone', 'the client closed the connection')

  constructor(parts: HttpServerParts) {
    this.#parts = parts
    this.#headers = Object.entries(parts.headers)
  }

  /** Method and path of each route. */
  get routes(): readonly string[] {
    return this.#parts.router.declared
  }

  /**
   * @param address "unix:///path", "tcp://host:port" (without a host: 127.0.0.1), "/path", or "fd://N" for a socket
   * that is already listening. May be called several times.
   * @returns the bound port, 0 for Unix sockets
   * @throws ShoalError `bad-listen-address` (invalid-argument), `address-in-use` (failed-precondition)
   */
  async listen(address: string, options: ListenOptions = {}): Promise<number> {
    const server = this.#createServer(options)
    const target = parseAddress(address)
    if ('path' in target) await removeStaleSocket(target.path)
    await new Promise<void>((resolve, reject) => {
      server.once('error', (cause: NodeJS.ErrnoException) =>
        reject(
          new ShoalError('failed-precondition', 'address-in-use', `cannot listen on ${address}: ${cause.message}`, {
            cause,
          }),
        ),
      )
      // A Unix socket with a full backlog refuses the docker CLI at once, and Node's default is only 511.
      server.listen(target, CONNECTIONS_MAX, resolve)
    })
    this.#servers.push(server)
    if ('path' in target) {
      await chmod(target.path, options.socketMode ?? 0o660)
      if (options.socketGroupId !== undefined) await chown(target.path, -1, options.socketGroupId)
    }
    const bound = server.address()
    return typeof bound === 'object' && bound !== null ? bound.port : 0
  }

  /**
   * Accepts connections, but delays all responses until `ready` resolves. At startup the daemon still adopts running
   * containers, and starts some that mount the socket.
   */
  holdUntil(ready: Promise<void>): void {
    this.#ready = ready
  }
  #ready: Promise<void> = Promise.resolve()

  /** Serves a connection that was not accepted by listen(). */
  accept(connection: Duplex): void {
    if (this.#inner === undefined) {
      this.#inner = this.#createServer({})
      this.#servers.push(this.#inner)
    }
    this.#inner.emit('connection', connection)
  }
  #inner: Server | undefined

  /** Answers a request that another server has read, and whose caller it has identified. Never rejects. */
  async serve(incoming: IncomingMessage, response: ServerResponse, caller: Caller): Promise<void> {
    await this.#serve(incoming, response, { callerOf: () => caller })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort(new ShoalError('unavailable', 'server-stopping', 'the daemon is stopping'))
    for (const gone of this.#aborts) gone.abort(this.#stop.signal.reason)
    const closed = this.#servers.splice(0).map(server => new Promise<void>(resolve => server.close(() => resolve())))
    for (const socket of this.#sockets) socket.destroy()
    await Promise.all(closed)
    for (const each of this.#parts.owned ?? []) await each[Symbol.asyncDispose]()
  }

  #createServer(options: ListenOptions): Server {
    const { tls } = options
    const onRequest = (incoming: IncomingMessage, response: ServerResponse): void => {
      void this.#serve(incoming, response, options)
    }
    const server: Server =
      tls === undefined
        ? createServer({ maxHeaderSize: HEADER_BYTES_MAX, connectionsCheckingInterval: CHECK_MS }, onRequest)
        : createTlsServer(
            {
              maxHeaderSize: HEADER_BYTES_MAX,
              connectionsCheckingInterval: CHECK_MS,
              handshakeTimeout: TLS_HANDSHAKE_TIMEOUT_MS,
              cert: asPem(tls.certPem),
              key: asPem(tls.keyPem),
              minVersion: 'TLSv1.2',
              ciphers: TLS_CIPHERS,
              // As for HTTP: the docker CLI half-closes with a bare FIN, and keeps reading.
              allowHalfOpen: true,
              ...(tls.clientCaPem === undefined
                ? {}
                : { ca: asPem(tls.clientCaPem), requestCert: true, rejectUnauthorized: true }),
            },
            onRequest,
          )
    // Image uploads may take any time, and Docker's clients keep idle connections in a pool.
    server.requestTimeout = 0
    server.headersTimeout = HEADERS_TIMEOUT_MS
    server.keepAliveTimeout = 0
    server.maxConnections = CONNECTIONS_MAX
    server.on('connection', (socket: Socket) => {
      this.#sockets.add(socket)
      socket.on('close', () => this.#sockets.delete(socket))
    })
    server.on('clientError', (error: NodeJS.ErrnoException, socket) => {
      const [status, message] = PARSE_ERRORS[error.code ?? ''] ?? MALFORMED
      const isHandshaking = isInTlsHandshake(socket) || (error.code ?? '').startsWith('ERR_TLS_')
      if (socket.writable && !isHandshaking)
        socket.end(
          `HTTP/1.1 ${status}\r\nContent-Type: application/json\r\nConnection: close\r\n\r\n{"message":"${message}"}\n`,
          () => socket.destroy(),
        )
      else socket.destroy()
    })
    server.on('error', err => this.#parts.logger.error('the API listener failed', { err }))
    return server
  }

  /** Never rejects: handles the errors of all requests. */
  async #serve(incoming: IncomingMessage, response: ServerResponse, { guard, callerOf }: ListenOptions): Promise<void> {
    const { sender, logger, clock } = this.#parts
    const lendable = trackBody(incoming, response)
    drainRest(incoming, response, clock)
    const gone = new LightAbort()
    this.#aborts.add(gone)
    response.on('error', () => response.destroy())
    incoming.on('error', () => response.destroy())
    const onClose = (): void => {
      this.#aborts.delete(gone)
      gone.abort(this.#clientGone)
    }
    response.on('close', onClose)
    // A pipelined response emits no `close` while it waits for its turn on the socket.
    if (response.socket === null) {
      incoming.socket.once('close', onClose)
      response.once('socket', (socket: Socket) => socket.off('close', onClose))
    }
    const exchange: Exchange = { incoming, response, gone, lendable }
    // Omits the query, which may have build passwords.
    const asked = { method: incoming.method, url: splitUrl(incoming.url ?? '/')[0] }
    try {
      for (const [name, value] of this.#headers) response.setHeader(name, value)
      guard?.(incoming)
      await this.#ready
      gone.throwIfAborted()
      await this.#answer(exchange, callerOf?.(incoming) ?? UNKNOWN_ADMIN)
      logger.debug('a request was answered', { ...asked, status: response.statusCode })
    } catch (err) {
      if (gone.aborted) {
        response.destroy()
      } else if (response.headersSent) {
        logger.warn('a response broke off', { ...asked, err })
        response.destroy()
      } else {
        sender.sendError(response, err)
        const fields = { ...asked, status: response.statusCode, err }
        if (response.statusCode >= 500) logger.warn('a request failed', fields)
        else logger.debug('a request was refused', fields)
      }
    }
  }

  async #answer(exchange: Exchange, caller: Caller): Promise<void> {
    const { router, sender, access } = this.#parts
    const { incoming, gone } = exchange
    const [pathname = '/', search = ''] = splitUrl(incoming.url ?? '/')
    const { version: inPath, path } = splitVersion(pathname)
    if (incoming.method === 'OPTIONS') return sender.send(exchange, { kind: 'empty', status: 200 })
    const match = router.find(incoming.method ?? 'GET', path)
    if (match === undefined) throw new ShoalError('not-found', 'page-not-found', 'page not found')
    const request = new IncomingRequest(exchange, this.#parts.clock, {
      params: match.params,
      query: new Query(search),
      caller,
      ...clientVersion(inPath, incoming.headers),
      stopping: this.#stop.signal,
    })
    const { params, query } = request
    const call = { caller, route: match.route, params, query, signal: gone, nameInBody: () => request.nameInBody }
    const handle = (allowed = query): Promise<Reply> | Reply => {
      request.query = allowed
      return match.handler(request)
    }
    const reply = await (access === undefined ? handle() : access(call, handle))
    if (gone.hasSignal)
      for (const [name, value] of Object.entries(this.#parts.requestHeaders?.(gone.signal) ?? {}))
        exchange.response.setHeader(name, value)
    // A paused request does not tell when its client has gone, and a reply may go on for days.
    if (!request.isBodyUsed && !TAKES_CONNECTION.has(reply.kind)) incoming.resume()
    await sender.send(exchange, reply)
  }
}

class IncomingRequest implements ApiRequest {
  readonly params: Readonly<Record<string, string>>
  query: Query
  readonly caller: Caller | undefined
  readonly version: ApiVersion
  readonly writtenFor: ApiVersion
  readonly stopping: AbortSignal
  readonly #exchange: Exchange
  readonly #clock: Clock
  #body: Readable | undefined
  /** For the audit log. */
  nameInBody: string | undefined

  constructor(
    exchange: Exchange,
    clock: Clock,
    parts: Pick<ApiRequest, 'params' | 'query' | 'caller' | 'version' | 'writtenFor' | 'stopping'>,
  ) {
    this.#exchange = exchange
    this.#clock = clock
    this.params = parts.params
    this.query = parts.query
    this.caller = parts.caller
    this.version = parts.version
    this.writtenFor = parts.writtenFor
    this.stopping = parts.stopping
  }

  get isBodyUsed(): boolean {
    return this.#body !== undefined
  }
  get body(): ApiRequest['body'] {
    return (this.#body ??= requestBody(this.#exchange.incoming, this.#exchange.lendable))
  }
  get signal(): AbortSignal {
    return this.#exchange.gone.signal
  }

  header(name: string): string | undefined {
    const value = this.#exchange.incoming.headers[name]
    return Array.isArray(value) ? value[0] : value
  }

  async json<T>(shape: Parameters<ApiRequest['json']>[0], bytesMax?: number): Promise<T> {
    const value = await this.optionalJson<T>(shape, bytesMax)
    if (value === undefined)
      throw new ShoalError('invalid-argument', 'invalid-json', 'invalid JSON: got EOF while reading request body')
    return value
  }

  async optionalJson<T>(shape: Parameters<ApiRequest['json']>[0], bytesMax?: number): Promise<T | undefined> {
    const contentType = this.header('content-type')
    const value: unknown = await readJsonBody(this.body, { contentType, shape, clock: this.#clock, bytesMax })
    const { Name, Stack } = (value ?? {}) as { readonly Name?: unknown; readonly Stack?: unknown }
    const name = Name ?? Stack
    if (typeof name === 'string' && name !== '') this.nameInBody = name
    return value as T | undefined
  }
}

function splitUrl(url: string): readonly [string, string] {
  const path = url.startsWith('/') ? url : url.replace(/^[a-z]+:\/\/[^/?]*/i, '')
  const at = path.indexOf('?')
  return at < 0 ? [path, ''] : [path.slice(0, at), path.slice(at + 1)]
}

function parseAddress(
  address: string,
): { readonly path: string } | { readonly fd: number } | { readonly host: string; readonly port: number } {
  if (address.startsWith('unix://')) return { path: address.slice('unix://'.length) }
  if (address.startsWith('/')) return { path: address }
  if (/^fd:\/\/\d+$/.test(address)) return { fd: Number(address.slice('fd://'.length)) }
  const match = /^tcp:\/\/(?:\[([0-9a-f:.]+)\]|([^:/]*)):(\d{1,5})$/i.exec(address)
  if (match === null || Number(match[3]) > 65_535) {
    throw new ShoalError(
      'invalid-argument',
      'bad-listen-address',
      `cannot listen on "${address}": use unix:///path, tcp://host:port or fd://N`,
    )
  }
  return { host: match[1] ?? (match[2] || '127.0.0.1'), port: Number(match[3]) }
}

/** Removes a stale socket file. A live one is kept, and listening then fails. */
async function removeStaleSocket(path: string): Promise<void> {
  const stat = await lstat(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return undefined
    throw error
  })
  if (stat?.isSocket() !== true) return
  const isLive = await new Promise<boolean>(resolve => {
    const probe = connect(path)
    probe.on('connect', () => {
      probe.destroy()
      resolve(true)
    })
    probe.on('error', () => resolve(false))
  })
  if (!isLive) await unlink(path)
}

function asPem(pem: string | Uint8Array): string | Buffer {
  return typeof pem === 'string' ? pem : Buffer.from(pem)
}
