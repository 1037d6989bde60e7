import { spawn, type ChildProcess } from 'node:child_process'
import { randomInt } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, request, type IncomingHttpHeaders, type IncomingMessage, type Server } from 'node:http'
import { request as secureRequest } from 'node:https'
import { connect, type AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import type { IngressBackend, DesiredProxyState } from '../../src/features/ingress/node/proxy/ingress-state.ts'
import { renderProxyConfig } from '../../src/features/ingress/node/proxy/proxy-config.ts'
import { ProxyControl, serverCommands } from '../../agent/haproxy/proxy-control.ts'
import type { HttpMiddlewares, HttpRoute } from '../../src/api/swarm/http/http-route.ts'
import { ownMiddlewares, type OwnSettings } from '../../src/api/swarm/http/own-steps.ts'
import { eventually } from './until.ts'

const START_LIMIT_MS = 10_000
const HEADERS_MAX = 200_000
const COOKIE_KEY = 'a key of the cluster'

/** What a task got, as the test's tasks answer it. */
export interface Received {
  readonly task: string
  readonly url: string
  readonly headers: Readonly<Record<string, string>>
}

export interface Answer {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  readonly body: string
}

/** Settings in the order of own labels, and a prefix to add after them. */
export type Settings = OwnSettings & { readonly add?: string }

export function middlewaresOf({ add, ...own }: Settings): HttpMiddlewares {
  const made = ownMiddlewares(own)
  return add === undefined ? made : { ...made, steps: [...(made.steps ?? []), { kind: 'add', prefix: add }] }
}

export function route(options: Partial<HttpRoute> & Pick<HttpRoute, 'host'>): HttpRoute {
  return { path: '/', port: 1, protocol: 'http', tls: 'off', redirect: false, middlewares: {}, ...options }
}

export function stateOf(
  backends: readonly IngressBackend[],
  others: Partial<DesiredProxyState> = {},
): DesiredProxyState {
  return {
    backends,
    certificates: new Map(),
    challenges: new Map(),
    acmeThumbprint: '',
    tlsAlpn: false,
    trustedProxies: [],
    proxyProtocol: [],
    cookieKey: COOKIE_KEY,
    secrets: new Map(),
    services: [],
    faults: [],
    ...others,
  }
}

/** HAProxy with the ingress' own configuration, on a free port of the loopback interface. */
export class LoopbackProxy implements AsyncDisposable {
  readonly port: number
  readonly folder: string
  readonly #process: ChildProcess

  private constructor(port: number, folder: string, process: ChildProcess) {
    this.port = port
    this.folder = folder
    this.#process = process
  }

  static async start(state: DesiredProxyState): Promise<LoopbackProxy> {
    const port = await freePort()
    const folder = mkdtempSync(join(tmpdir(), 'shoal-proxy-'))
    writeConfig(folder, state, port)
    const process = spawn('haproxy', ['-db', '-f', join(folder, 'haproxy.cfg')], { stdio: 'inherit' })
    const proxy = new LoopbackProxy(port, folder, process)
    // It may expect a PROXY protocol header from this host.
    const ask = (): Promise<unknown> =>
      state.proxyProtocol.length > 0 ? proxy.control('show info') : proxy.fetch('http://none.test/')
    await eventually('HAProxy answers', START_LIMIT_MS, ask, 20)
    return proxy
  }

  /** Sends a request for the URL's host to the proxy. The path goes out as it is written. */
  async fetch(
    url: string,
    options: { method?: string; headers?: object; body?: string | Buffer } = {},
  ): Promise<Answer> {
    const [, protocol, host = '', path = ''] = /^(https?):\/\/([^/]*)(.*)$/.exec(url) ?? []
    const isSecure = protocol === 'https'
    const sent = (isSecure ? secureRequest : request)({
      host: '127.0.0.1',
      port: isSecure ? this.port + 1 : this.port,
      // The certificates are self-signed.
      ...(isSecure ? { servername: host, rejectUnauthorized: false } : {}),
      path,
      maxHeaderSize: HEADERS_MAX,
      agent: false,
      method: options.method ?? 'GET',
      headers: { host, ...options.headers },
    })
    sent.end(options.body)
    const [answer] = (await once(sent, 'response')) as [IncomingMessage]
    return { status: answer.statusCode ?? 0, headers: answer.headers, body: await text(answer) }
  }

  async statusOf(...request: Parameters<LoopbackProxy['fetch']>): Promise<number> {
    return (await this.fetch(...request)).status
  }

  /** What the task got of a request that must reach one. */
  async received(url: string, options: Parameters<LoopbackProxy['fetch']>[1] = {}): Promise<Received> {
    const { status, body } = await this.fetch(url, options)
    if (status !== 200) throw new Error(`${url}: ${status} ${body}`)
    return JSON.parse(body) as Received
  }

  /** Brings the tasks of the same routes from one state to another while it runs. */
  async change(before: DesiredProxyState, after: DesiredProxyState): Promise<void> {
    const paths = { folder: this.folder, controlSocket: join(this.folder, 'control.sock') }
    const old = renderProxyConfig(before, paths).servers
    for (const [name, servers] of renderProxyConfig(after, paths, old).servers)
      await this.control(serverCommands(name, old.get(name) ?? [], servers).join(';'))
  }

  /** Runs a command of HAProxy's control socket. */
  async control(command: string): Promise<string> {
    const processes = { connect: async (path: string) => connect(path) }
    return new ProxyControl(processes, join(this.folder, 'control.sock')).run([command])
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const ended = new Promise(resolve => this.#process.once('exit', resolve))
    if (this.#process.kill('SIGKILL')) await ended
    rmSync(this.folder, { recursive: true, force: true })
  }
}

/** Writes the files of a configuration; returns the path of the main one. */
export function writeConfig(folder: string, state: DesiredProxyState, port: number): string {
  mkdirSync(folder, { recursive: true })
  const listen = { http: `127.0.0.1:${port}`, https: `127.0.0.1:${port + 1}` }
  const { files } = renderProxyConfig(state, { folder, controlSocket: join(folder, 'control.sock'), listen })
  for (const [name, content] of Object.entries(files)) writeFileSync(join(folder, name), content)
  return join(folder, 'haproxy.cfg')
}

/** A task that answers with what it got. */
export class EchoTask implements AsyncDisposable {
  readonly #server: Server
  private constructor(server: Server) {
    this.#server = server
  }

  static async start(task: string, address = '127.0.0.1', port = 0): Promise<EchoTask> {
    const server = createServer({ maxHeaderSize: HEADERS_MAX }, (got, answer) => {
      got.resume().on('end', () => {
        answer.setHeader('Server', 'echo')
        answer.end(JSON.stringify({ task, url: got.url, headers: got.headers }))
      })
    })
    await new Promise<void>(resolve => server.listen(port, address, resolve))
    return new EchoTask(server)
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port
  }

  /** A route to this port, of a service with the host's name. */
  serve(
    host: string,
    settings: Settings = {},
    options: Partial<HttpRoute> & { readonly service?: string; readonly addresses?: readonly string[] } = {},
  ): IngressBackend {
    const { service = host, addresses = ['127.0.0.1'], ...others } = options
    const own = route({ host, port: this.port, middlewares: middlewaresOf(settings), ...others })
    return { serviceId: service, serviceName: service, route: own, addresses }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.closeAllConnections()
    await new Promise(resolve => this.#server.close(resolve))
  }
}

/** With the next one free as well. Below the range of outgoing connections, which could take either meanwhile. */
async function freePort(): Promise<number> {
  for (;;) {
    const port = 2 * randomInt(10_000, 16_000)
    if ((await isFree(port)) && (await isFree(port + 1))) return port
  }
}

async function isFree(port: number): Promise<boolean> {
  const server = createServer().listen(port, '127.0.0.1')
  try {
    await once(server, 'listening')
  } catch {
    return false
  }
  await once(server.close(), 'close')
  return true
}

/** Lets requests with a token pass, and tells what it was asked last. */
export class DecidingTask implements AsyncDisposable {
  last: Readonly<Record<string, unknown>> = {}
  readonly #server: Server

  private constructor() {
    this.#server = createServer(({ url, headers }, answer) => {
      const { host, 'x-forwarded-method': method, 'x-forwarded-uri': uri, 'x-forwarded-host': forwardedHost } = headers
      const token = headers['x-token']
      if (token === undefined) {
        answer.writeHead(302, { Location: 'http://auth.test/login' }).end('log in')
        return
      }
      this.last = { url, host, method, uri, forwardedHost }
      answer.writeHead(200, { 'Remote-User': token }).end('not for the task')
    })
  }

  static async start(): Promise<DecidingTask> {
    const made = new DecidingTask()
    await new Promise<void>(resolve => made.#server.listen(0, '127.0.0.1', resolve))
    return made
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.closeAllConnections()
    await new Promise(resolve => this.#server.close(resolve))
  }
}
