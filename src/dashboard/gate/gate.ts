import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { isIP, type AddressInfo } from 'node:net'
import type { Duplex } from 'node:stream'
import { KEY_PROTOCOL_PREFIX, PUBLIC_PATH, SESSION_PATH, SOCKET_PROTOCOL } from '../../api/dashboard/access.ts'
import { SIGN_ON_PATH, TOKEN_PREFIX, TUNNELLED_H2C } from '../../api/engine/access-json.ts'
import { messageOf, ShoalError, type ErrorKind } from '../../base/errors.ts'
import { PageFiles, pageFileAt } from './page-files.ts'
import { SECURITY_HEADERS } from './security-headers.ts'
import type { Sessions, Visitor } from './sessions.ts'

const CONNECTIONS_MAX = 1024
const SIGN_IN_BYTES_MAX = 4096
/** Time limits against slow clients. They end with the request's body, so streams and WebSockets are not affected. */
export const SERVER_OPTIONS = { headersTimeout: 10_000, requestTimeout: 300_000, connectionsCheckingInterval: 2_500 }
const STATUS: Readonly<Partial<Record<ErrorKind, number>>> = {
  'invalid-argument': 400,
  unauthenticated: 401,
  'permission-denied': 403,
  'not-found': 404,
  unavailable: 503,
}
const MISDIRECTED = 421

/** Handles an authenticated request. The session key, origin and cookies have been removed from its headers. */
export type Pass = (incoming: IncomingMessage, response: ServerResponse, visitor: Visitor) => Promise<void>

export interface GateDeps {
  readonly sessions: Sessions
  readonly pageFolder: string
  /** Whether this host name or address is allowed in the Host header (lower case, no port, no brackets). */
  readonly isOwnName: (name: string) => boolean
  readonly pass: Pass
  /** Handles unauthenticated requests below PUBLIC_PATH. Absent: there are no public routes. */
  readonly passPublic?: (incoming: IncomingMessage, response: ServerResponse, address: string) => Promise<void>
  /** An HTTPS server with SERVER_OPTIONS; absent: plain HTTP. */
  readonly tlsServer?: Server
  /** Connections arrive through accept() from the HTTP ingress, which terminates TLS and sets X-Real-IP. */
  readonly isBehindIngress?: boolean
  /** Called for each sign-in, and for each request that is refused for its token, key, origin or host. */
  readonly onAccess?: (access: Access) => void
}

export interface Access {
  readonly address: string
  readonly status: number
  /** Absent: refused. */
  readonly visitor?: Pick<Visitor, 'name' | 'role'>
  /** Set if a refused request had an API token, with the token's name if that is known. */
  readonly token?: { readonly name: string | undefined }
}

/** Serves the dashboard's page, and passes the requests of its sessions to the API. */
export class Gate implements AsyncDisposable {
  readonly #deps: GateDeps
  readonly #files: PageFiles
  readonly #server: Server
  readonly #sockets = new Set<Duplex>()

  constructor(deps: GateDeps) {
    this.#deps = deps
    this.#files = new PageFiles(deps.pageFolder)
    this.#server = deps.tlsServer ?? createServer(SERVER_OPTIONS)
    this.#server.maxConnections = CONNECTIONS_MAX
    // Without an 'upgrade' listener, WebSocket handshakes arrive here too (D-026).
    this.#server.on('request', (incoming, response) => void this.#serve(incoming, response))
    this.#server.on('connection', (socket: Duplex) => {
      this.#sockets.add(socket)
      socket.on('close', () => this.#sockets.delete(socket))
    })
    // Node enforces the timeouts of SERVER_OPTIONS only after 'listening', and this server never calls listen().
    if (deps.isBehindIngress === true) this.#server.emit('listening')
  }

  accept(connection: Duplex): void {
    this.#server.emit('connection', connection)
  }

  /** @returns the bound port @throws ShoalError `address-in-use` (failed-precondition) */
  async listen(host: string, port: number): Promise<number> {
    await new Promise<void>((resolve, reject) => {
      // The listener stays: a failed accept() must not end the process.
      this.#server.on('error', cause => {
        const message = `the dashboard cannot listen on ${host}:${port}: ${cause.message}`
        reject(new ShoalError('failed-precondition', 'address-in-use', message, { cause }))
      })
      this.#server.listen({ host, port }, resolve)
    })
    return (this.#server.address() as AddressInfo).port
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const closed = new Promise(resolve => this.#server.close(resolve))
    for (const socket of this.#sockets) socket.destroy()
    await closed
  }

  /** Never rejects. */
  async #serve(incoming: IncomingMessage, response: ServerResponse): Promise<void> {
    incoming.on('error', () => response.destroy())
    for (const [name, value] of Object.entries(SECURITY_HEADERS)) response.setHeader(name, value)
    try {
      this.#checkSite(incoming)
      const [path = ''] = (incoming.url ?? '').split('?')
      const file = incoming.method === 'GET' || incoming.method === 'HEAD' ? pageFileAt(path) : undefined
      if (file !== undefined) await this.#files.send(file, incoming, response)
      else if (incoming.method === 'POST' && path === SESSION_PATH) await this.#signIn(incoming, response)
      else if (path.startsWith(PUBLIC_PATH)) await this.#passPublic(incoming, response)
      else await this.#admit(incoming, response)
    } catch (error) {
      if (response.headersSent) return void response.destroy()
      const { kind, code } = error instanceof ShoalError ? error : { kind: 'unknown' as const, code: undefined }
      const status = code === 'foreign-host' ? MISDIRECTED : (STATUS[kind] ?? 502)
      if (kind === 'unauthenticated' || kind === 'permission-denied')
        this.#report(incoming, { status, ...this.#apiTokenIn(incoming) })
      if (kind === 'unauthenticated') response.setHeader('WWW-Authenticate', 'Bearer')
      // Closes the connection, so that the rest of a refused body is not read.
      response.setHeader('Connection', 'close')
      sendJson(response, status, { message: messageOf(error), code })
    }
  }

  /**
   * Refuses DNS rebinding (by Host) and cross-origin requests (by Origin). Host may name any port, so that port
   * forwarding works.
   */
  #checkSite({ headers }: IncomingMessage): void {
    const { host = '', origin } = headers
    const { tlsServer, isBehindIngress = false } = this.#deps
    const [, address, name] = /^(?:\[([0-9a-f:.]+)\]|([a-z0-9_.-]+))(?::\d+)?$/.exec(host.toLowerCase()) ?? []
    const requestedHost = address ?? name
    if (requestedHost === undefined || !this.#deps.isOwnName(requestedHost))
      throw new ShoalError('permission-denied', 'foreign-host', 'the dashboard has another name: use that of its link')
    // Defence in depth: the ingress forwards only HTTPS requests to the dashboard.
    if (isBehindIngress && headers['x-forwarded-proto'] !== 'https')
      throw new ShoalError('permission-denied', 'foreign-origin', 'the dashboard is served by HTTPS only')
    const scheme = tlsServer !== undefined || isBehindIngress ? 'https' : 'http'
    if (origin !== undefined && origin !== `${scheme}://${host.toLowerCase()}`)
      throw new ShoalError('permission-denied', 'foreign-origin', 'only the page of the dashboard may use its API')
  }

  async #signIn(incoming: IncomingMessage, response: ServerResponse): Promise<void> {
    const session = this.#deps.sessions.open(await readLinkToken(incoming))
    if (session === undefined)
      throw new ShoalError('unauthenticated', 'bad-link', 'this link is used, expired or revoked: get a new one')
    this.#report(incoming, { status: 200, visitor: { name: session.Name, role: session.Role } })
    sendJson(response, 200, session)
  }

  async #admit(incoming: IncomingMessage, response: ServerResponse): Promise<void> {
    const { headers, socket } = incoming
    const isWebSocket = headers.upgrade?.toLowerCase() === 'websocket'
    const protocols = isWebSocket ? (headers['sec-websocket-protocol'] ?? '').split(',').map(each => each.trim()) : []
    const key =
      protocols.find(each => each.startsWith(KEY_PROTOCOL_PREFIX))?.slice(KEY_PROTOCOL_PREFIX.length) ??
      bearerIn(headers)
    const visitor = key === undefined ? undefined : this.#deps.sessions.find(key)
    if (visitor === undefined) throw notSignedIn(headers)
    if (headers.upgrade === TUNNELLED_H2C) headers.upgrade = 'h2c'
    delete headers.authorization
    delete headers.cookie
    delete headers.origin
    delete headers['sec-websocket-protocol']
    if (protocols.includes(SOCKET_PROTOCOL)) headers['sec-websocket-protocol'] = SOCKET_PROTOCOL
    // Close the connection when the session ends. After an upgrade, the response closes only with the connection.
    if (!isSignOut(incoming)) {
      const stopWatching = visitor.onEnd(() => socket.destroy())
      response.once('close', stopWatching)
    }
    await this.#deps.pass(incoming, response, visitor)
  }

  async #passPublic(incoming: IncomingMessage, response: ServerResponse): Promise<void> {
    const { passPublic } = this.#deps
    // Report that single sign-on is off with a 200, because a 404 would log an error in the browser's console.
    if (passPublic === undefined && incoming.url === SIGN_ON_PATH) return sendJson(response, 200, { IsOn: false })
    if (passPublic === undefined) throw new ShoalError('not-found', 'page-not-found', 'page not found')
    await passPublic(incoming, response, this.#addressOf(incoming))
  }

  #apiTokenIn({ headers }: IncomingMessage): Pick<Access, 'token'> {
    const token = bearerIn(headers)
    return token?.startsWith(TOKEN_PREFIX) === true ? { token: { name: this.#deps.sessions.nameOfToken?.(token) } } : {}
  }

  #report(incoming: IncomingMessage, access: Omit<Access, 'address'>): void {
    this.#deps.onAccess?.({ ...access, address: this.#addressOf(incoming) })
  }

  #addressOf({ socket, headers }: IncomingMessage): string {
    const address = String(this.#deps.isBehindIngress === true ? headers['x-real-ip'] : socket.remoteAddress)
    return isIP(address) === 0 ? '' : address
  }
}

/** Whether a request ends its own session, and must outlive it to get its answer. */
export function isSignOut({ method, url }: IncomingMessage): boolean {
  return method === 'DELETE' && url === SESSION_PATH
}

function bearerIn({ authorization = '' }: IncomingMessage['headers']): string | undefined {
  return /^Bearer (\S+)$/i.exec(authorization)?.[1]
}

function notSignedIn({ authorization, 'sec-fetch-site': site }: IncomingMessage['headers']): ShoalError {
  const tokenMessage =
    authorization === undefined
      ? 'this address needs a token: set SHOAL_TOKEN'
      : 'the token has expired, was revoked, or is not of this cluster; "shoal token ls" lists the valid ones'
  const message = site === undefined ? tokenMessage : 'there is no session, or it has ended: open a new link'
  return new ShoalError('unauthenticated', 'not-signed-in', message)
}

async function readLinkToken(incoming: IncomingMessage): Promise<string> {
  const invalid = new ShoalError('invalid-argument', 'invalid-json', 'the body must be {"Token": "…"}')
  let text = ''
  for await (const chunk of incoming.iterator({ destroyOnReturn: false })) {
    text += String(chunk)
    if (text.length > SIGN_IN_BYTES_MAX) throw invalid
  }
  let token: unknown
  try {
    token = (JSON.parse(text) as { readonly Token?: unknown }).Token
  } catch {
    throw invalid
  }
  if (typeof token !== 'string') throw invalid
  return token
}

function sendJson(response: ServerResponse, status: number, body: unknown): void {
  response.writeHead(status, { 'Content-Type': 'application/json' }).end(`${JSON.stringify(body)}\n`)
}
