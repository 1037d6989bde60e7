import { createSocket, type Socket } from 'node:dgram'
import { createServer, type Server, type Socket as Connection } from 'node:net'
import { poll } from '../../../src/base/async/poll.ts'
import type { Clock } from '../../../src/base/clock.ts'
import type { Logger } from '../../../src/base/logger.ts'
import { randomInt, type Random } from '../../../src/base/random.ts'
import type { BoundSocket } from '../../kernel/dns-sockets.ts'
import type { NetworkKernel } from '../../kernel/network-kernel.ts'
import { answerLocally, failureReply, fitDatagram, parseQuery, type LocalNames } from './dns-answer.ts'
import { DnsForwarder, takeMessage, withLength, type Upstream } from './dns-forwarder.ts'
import { resolverTable } from '../bridge/firewall-rules.ts'

export const RESOLVER_ADDRESS = '127.0.0.11'
const DNS_PORT = 53
/** Limit of open TCP connections for each container. */
const CONNECTIONS_MAX = 64
const IDLE_MS = 10_000
/** How long a stop waits for forwarded queries. A client whose query is lost asks again only after seconds. */
const DRAIN_MS = 1_000
const DRAIN_POLL_MS = 5

interface ResolverKernel extends Pick<NetworkKernel, 'sockets'> {
  readonly nft: Pick<NetworkKernel['nft'], 'run'>
}

export interface ResolverSockets {
  readonly udp: BoundSocket
  readonly tcp: BoundSocket
}

interface Resolver {
  /** nftables rules that redirect to the sockets; undefined if they are bound to port 53 itself. */
  rules?: string
  readonly sockets: ResolverSockets
  readonly udp: Socket
  readonly tcp: Server
  readonly connections: Set<Connection>
}

/** How a container's queries are answered: from local names, or by the upstream servers. */
export interface ResolverView {
  readonly names: LocalNames
  upstreams(): readonly Upstream[]
}

/** Embedded DNS server of containers at 127.0.0.11: sockets in their network namespaces, served by this process. */
export class DnsServer implements AsyncDisposable {
  readonly #kernel: ResolverKernel
  readonly #clock: Clock
  readonly #random: Random
  readonly #logger: Logger
  readonly #forwarder: DnsForwarder
  readonly #resolvers = new Map<string, Resolver>()
  #unanswered = 0

  constructor(options: {
    readonly kernel: ResolverKernel
    readonly clock: Clock
    readonly random: Random
    readonly logger: Logger
  }) {
    this.#kernel = options.kernel
    this.#clock = options.clock
    this.#random = options.random
    this.#logger = options.logger
    this.#forwarder = new DnsForwarder(options.clock, options.kernel.sockets)
  }

  isOpen(netns: string): boolean {
    return this.#resolvers.has(netns)
  }

  socketsOf(netns: string): ResolverSockets | undefined {
    return this.#resolvers.get(netns)?.sockets
  }

  /** nftables rules that redirect a namespace's queries to the resolver; undefined if there are none. */
  rules(netns: string): string | undefined {
    return this.#resolvers.get(netns)?.rules
  }

  /**
   * Opens the resolver of a namespace; idempotent.
   * @param isAgain an earlier daemon's rules may still be there
   * @param inherited the sockets of that daemon
   */
  async open(netns: string, view: ResolverView, isAgain: boolean, inherited?: ResolverSockets): Promise<void> {
    if (this.#resolvers.has(netns)) return
    const sockets = inherited ?? this.#bind(netns, 0)
    const [udpPort, tcpPort] = [sockets.udp.port, sockets.tcp.port]
    this.serve(netns, view, sockets)
    if (udpPort === DNS_PORT) return
    try {
      await this.#kernel.nft.run(netns, resolverTable(udpPort, tcpPort, isAgain))
      const resolver = this.#resolvers.get(netns)
      if (resolver !== undefined) resolver.rules = resolverTable(udpPort, tcpPort, false)
    } catch (err) {
      // Without NAT in the kernel the resolver binds port 53 itself. A DNS server in the container then cannot listen
      // on all addresses.
      this.#logger.warn('the resolver of a container takes port 53 itself', { netns, err })
      this.close(netns)
      this.serve(netns, view, this.#bind(netns, DNS_PORT))
    }
  }

  /** Answers on sockets that the namespace's queries already reach. It owns them from now on. */
  serve(netns: string, view: ResolverView, sockets: ResolverSockets): void {
    const resolver: Resolver = { sockets, udp: createSocket('udp4'), tcp: createServer(), connections: new Set() }
    this.#serveUdp(resolver.udp, view)
    this.#serveTcp(resolver, view)
    resolver.udp.bind({ fd: sockets.udp.fd })
    resolver.tcp.listen({ fd: sockets.tcp.fd })
    this.#resolvers.set(netns, resolver)
  }

  #bind(netns: string, port: number): ResolverSockets {
    const { sockets } = this.#kernel
    return {
      udp: sockets.bind(netns, 'udp', RESOLVER_ADDRESS, port),
      tcp: sockets.bind(netns, 'tcp', RESOLVER_ADDRESS, port),
    }
  }

  close(netns: string): void {
    const resolver = this.#resolvers.get(netns)
    if (resolver === undefined) return
    this.#resolvers.delete(netns)
    resolver.udp.close()
    resolver.tcp.close()
    for (const connection of resolver.connections) connection.destroy()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await poll(() => this.#unanswered === 0, { clock: this.#clock, intervalMs: DRAIN_POLL_MS, timeoutMs: DRAIN_MS })
    for (const netns of [...this.#resolvers.keys()]) this.close(netns)
  }

  #serveUdp(socket: Socket, view: ResolverView): void {
    socket.on('error', err => this.#logger.warn('a resolver socket failed', { err }))
    socket.on('message', (bytes, peer) => {
      this.#answer(bytes, view, 'udp').then(
        answer => {
          if (answer !== undefined) trySend(socket, answer, peer)
        },
        (err: unknown) => this.#logger.warn('a name question failed', { err }),
      )
    })
  }

  #serveTcp({ tcp, connections }: Resolver, view: ResolverView): void {
    tcp.maxConnections = CONNECTIONS_MAX
    tcp.on('error', err => this.#logger.warn('a resolver socket failed', { err }))
    tcp.on('connection', connection => {
      let received: Buffer = Buffer.alloc(0)
      connections.add(connection)
      connection.setTimeout(IDLE_MS, () => connection.destroy())
      connection.on('error', () => connection.destroy())
      connection.on('close', () => connections.delete(connection))
      connection.on('data', (bytes: Buffer) => {
        received = Buffer.concat([received, bytes])
        for (let next = takeMessage(received); next !== undefined; next = takeMessage(received)) {
          received = next.rest
          this.#answer(next.message, view, 'tcp').then(
            answer => {
              if (answer !== undefined && !connection.destroyed) connection.write(withLength(answer))
            },
            (err: unknown) => this.#logger.warn('a name question failed', { err }),
          )
        }
      })
    })
  }

  async #answer(bytes: Buffer, view: ResolverView, protocol: 'tcp' | 'udp'): Promise<Buffer | undefined> {
    const query = parseQuery(bytes)
    if (query === undefined) return undefined
    const local = answerLocally(query, view.names, addresses => this.#shuffle(addresses))
    if (local !== undefined) return protocol === 'udp' ? fitDatagram(query, local) : local
    this.#unanswered += 1
    try {
      return (await this.#forwarder.forward(bytes, view.upstreams(), protocol)) ?? failureReply(query)
    } finally {
      this.#unanswered -= 1
    }
  }

  #shuffle(addresses: readonly string[]): readonly string[] {
    const shuffled = [...addresses]
    for (let at = shuffled.length - 1; at > 0; at -= 1) {
      const other = randomInt(this.#random, at + 1)
      const moved = shuffled[at] as string
      shuffled[at] = shuffled[other] as string
      shuffled[other] = moved
    }
    return shuffled
  }
}

/** The container may have stopped before the answer arrived. */
function trySend(socket: Socket, answer: Buffer, peer: { readonly port: number; readonly address: string }): void {
  try {
    socket.send(answer, peer.port, peer.address)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ERR_SOCKET_DGRAM_NOT_RUNNING') throw error
  }
}
