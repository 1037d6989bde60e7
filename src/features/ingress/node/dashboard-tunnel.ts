import { createServer, type Server, type Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import type { IngressProxy } from '../../../../agent/exec/feature-hooks.ts'
import type { NetnsSockets } from '../../../../agent/kernel/dns-sockets.ts'
import { ManagerConnectionPool } from '../../../../agent/manager-connection-pool.ts'
import { make } from '../../../api/codec/codec.ts'
import { DASHBOARD_RELAY_RPC } from '../../../api/generated/methods.ts'
import type { RelayPart } from '../../../api/generated/relay.ts'
import { DASHBOARD_ADDRESS, DASHBOARD_PORT } from '../../../api/swarm/http/dashboard-route.ts'
import { createLatch } from '../../../base/async/latch.ts'
import type { Clock } from '../../../base/clock.ts'
import { messageOf, ShoalError } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger.ts'
import type { RpcDialer } from '../../../base/rpc.ts'
import { RelayStream } from '../../../daemon/task-access/relay-stream.ts'

const CONNECTIONS_MAX = 1_024
/** How long HAProxy gets to close its side of a connection after the manager has closed. */
const LINGER_MS = 5_000

/** How long a manager's daemon gets to accept a connection before the next manager is tried. */
const ACCEPT_TIMEOUT_MS = 3_000
/** How long a manager is tried last after it has failed. */
const FAILURE_PENALTY_MS = 60_000
const NO_MANAGER_TEXT = 'No manager of the cluster answers. Try again in a few seconds.\n'
const NO_MANAGER_RESPONSE =
  'HTTP/1.1 503 Service Unavailable\r\nContent-Type: text/plain\r\nCache-Control: no-store\r\nRetry-After: 5\r\n' +
  `Connection: close\r\nContent-Length: ${NO_MANAGER_TEXT.length}\r\n\r\n${NO_MANAGER_TEXT}`

interface DashboardListenerDeps {
  readonly sockets: Pick<NetnsSockets, 'bind'>
  readonly netnsOf: (networkId: string) => string
  /** Opens a connection to a manager. */
  readonly connect: () => Duplex
  readonly logger: Logger
}

/**
 * Accepts dashboard connections from the local HAProxy. Listens on the loopback interface of HAProxy's network
 * namespace, which neither containers nor the host's users can reach.
 */
export class DashboardListener implements Disposable {
  readonly #deps: DashboardListenerDeps
  readonly #sockets = new Set<Socket>()
  #open: { readonly server: Server; readonly networkId: string; readonly host: string } | undefined

  constructor(deps: DashboardListenerDeps) {
    this.#deps = deps
  }

  /** Wraps the proxy, so that the listener is open whenever the applied network table has a dashboard host. */
  observe(proxy: IngressProxy): IngressProxy {
    return {
      apply: async (table, secrets) => {
        try {
          this.#reconcile(table.networkId, table.httpIngress?.dashboard?.host)
        } finally {
          // Apply the services' routes even if the listener failed.
          await proxy.apply(table, secrets)
        }
      },
      stop: async networkId => {
        if (networkId === undefined || networkId === this.#open?.networkId) this[Symbol.dispose]()
        await proxy.stop(networkId)
      },
    }
  }

  /** Stops listening, and disconnects open dashboard pages and terminals. */
  [Symbol.dispose](): void {
    this.#open?.server.close()
    this.#open = undefined
    for (const socket of this.#sockets) socket.destroy()
  }

  #reconcile(networkId: string, host: string | undefined): void {
    if (host === this.#open?.host && networkId === this.#open?.networkId) return
    this[Symbol.dispose]()
    if (host === undefined) return
    const { sockets, netnsOf, logger } = this.#deps
    const { fd } = sockets.bind(netnsOf(networkId), 'tcp', DASHBOARD_ADDRESS, DASHBOARD_PORT)
    const server = createServer({ noDelay: true }, socket => this.#accept(socket))
    server.maxConnections = CONNECTIONS_MAX
    server.on('error', err => logger.warn('cannot accept a connection for the dashboard', { err })).listen({ fd })
    this.#open = { server, networkId, host }
  }

  #accept(socket: Socket): void {
    this.#sockets.add(socket)
    socket.on('error', () => socket.destroy()).on('close', () => this.#sockets.delete(socket))
    // Connect to a manager only once data arrives: HAProxy's health checks send none.
    socket.once('data', (first: Buffer) => {
      const manager = this.#deps.connect()
      manager.on('error', () => socket.destroy())
      socket.on('close', () => manager.destroy())
      socket.on('finish', () => socket.setTimeout(LINGER_MS, () => socket.destroy()))
      manager.write(first)
      socket.pipe(manager).pipe(socket)
    })
  }
}

interface DashboardTunnelDeps {
  readonly dialer: RpcDialer
  /** Manager addresses in order of preference. */
  readonly managers: () => readonly string[]
  readonly clock: Clock
  readonly logger: Logger
}

/**
 * Tunnels dashboard connections from HAProxy to a manager, over the cluster's mutual TLS. Managers authenticate them,
 * so that workers do not need the key that signs invitations.
 */
export class DashboardTunnel implements AsyncDisposable {
  readonly #deps: DashboardTunnelDeps
  readonly #pool: ManagerConnectionPool
  readonly #failedMs = new Map<string, number>()

  constructor(deps: DashboardTunnelDeps) {
    this.#deps = deps
    this.#pool = new ManagerConnectionPool(deps.dialer, deps.clock)
  }

  /** Opens a stream to the first manager that accepts. If none does, the stream yields a 503 response. */
  connect(): Duplex {
    return new RelayStream({ lingers: false, open: (parts, signal) => this.#relay(parts, signal) })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#pool[Symbol.asyncDispose]()
  }

  async *#relay(parts: AsyncIterable<RelayPart>, signal: AbortSignal): AsyncIterable<RelayPart> {
    for (const address of this.#managersByPreference()) {
      const attempt = { isAccepted: false }
      try {
        yield* this.#relayVia(address, parts, attempt, signal)
        if (attempt.isAccepted) return
      } catch (error) {
        if (attempt.isAccepted || signal.aborted) throw error
        this.#deps.logger.debug('a manager does not serve the dashboard', { address, reason: messageOf(error) })
      }
      this.#failedMs.set(address, this.#deps.clock.monotonicMs())
    }
    yield make('RelayPart', { data: Buffer.from(NO_MANAGER_RESPONSE) })
  }

  /** Relays through one manager. Holds back the request until the daemon accepts, so it never reaches two managers. */
  async *#relayVia(
    address: string,
    parts: AsyncIterable<RelayPart>,
    attempt: { isAccepted: boolean },
    outer: AbortSignal,
  ): AsyncIterable<RelayPart> {
    using connection = this.#pool.take(address)
    const [decided, timeout] = [createLatch(), new AbortController()]
    const timer = this.#deps.clock.after(ACCEPT_TIMEOUT_MS, () =>
      timeout.abort(new ShoalError('unavailable', 'node-unreachable', 'it did not answer in time')),
    )
    async function* sent(): AsyncIterable<RelayPart> {
      yield make('RelayPart', {})
      await decided.opened
      if (attempt.isAccepted) yield* parts
    }
    try {
      const signal = AbortSignal.any([outer, timeout.signal])
      for await (const part of connection.client.stream(DASHBOARD_RELAY_RPC.open, sent(), { signal })) {
        if (part.found !== undefined) continue
        attempt.isAccepted = true
        timer.cancel()
        decided.open()
        yield part
      }
    } finally {
      timer.cancel()
      decided.open()
    }
  }

  #managersByPreference(): readonly string[] {
    const nowMs = this.#deps.clock.monotonicMs()
    for (const [address, atMs] of this.#failedMs) if (nowMs - atMs > FAILURE_PENALTY_MS) this.#failedMs.delete(address)
    const failed = (address: string): number => Number(this.#failedMs.has(address))
    return [...new Set(this.#deps.managers())].filter(Boolean).sort((a, b) => failed(a) - failed(b))
  }
}
