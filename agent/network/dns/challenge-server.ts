import { createSocket } from 'node:dgram'
import { createServer, isIPv6, type Socket } from 'node:net'
import { networkInterfaces } from 'node:os'
import type { Clock, Timer } from '../../../src/base/clock.ts'
import { messageOf } from '../../../src/base/errors.ts'
import { challengeAnswer, truncatedAnswer, type ChallengeZone } from './challenge-answer.ts'
import { parseQuery } from './dns-answer.ts'
import { takeMessage, withLength } from './dns-forwarder.ts'

const DNS_PORT = 53
/**
 * Limit per second of UDP responses that are larger than their query (amplification). Further clients must use TCP,
 * whose source cannot be spoofed.
 */
const LONG_ANSWERS_MAX = 20
/** The largest UDP response that every client accepts. */
const DATAGRAM_BYTES_MAX = 512
const CONNECTIONS_MAX = 64
const CONNECTION_LIFETIME_MS = 10_000
const QUERIES_OF_CONNECTION_MAX = 32
/** Interval of the search for new addresses, and for ports that have become free. */
const RETRY_MS = 2_000
/** Bridges of containers and virtual machines. Other name servers listen there, and no CA's query arrives. */
const PRIVATE_LINKS = /^(?:docker|shoal_|br-|veth|virbr|lx[cd]br|incusbr|podman|cni)/

export interface ChallengeServerOptions {
  readonly clock: Clock
  /** Absent: port 53 of the host's addresses. */
  readonly listen?: { readonly addresses: readonly string[]; readonly port: number }
}

/**
 * A name server that answers only DNS-01 challenges. It listens only while it has zones. It binds each address
 * separately, because systemd-resolved's 127.0.0.53:53 prevents binding the wildcard address.
 */
export class ChallengeServer implements Disposable {
  readonly #options: ChallengeServerOptions
  /** By address, the function that closes its sockets. */
  readonly #listeners = new Map<string, () => void>()
  readonly #faults = new Map<string, string>()
  #zones: readonly ChallengeZone[] = []
  #timer: Timer | undefined
  #budget = { second: 0, used: 0 }

  constructor(options: ChallengeServerOptions) {
    this.#options = options
  }

  /** An error message for each address that could not be bound. */
  get faults(): readonly string[] {
    return [...this.#faults.values()].sort()
  }

  /** Serves these zones from now on. */
  serve(zones: readonly ChallengeZone[]): void {
    const { clock, listen } = this.#options
    this.#zones = zones
    this.#timer?.cancel()
    const addresses = zones.length === 0 ? [] : (listen?.addresses ?? hostAddresses())
    for (const [address, close] of this.#listeners) if (!addresses.includes(address)) close()
    for (const address of this.#faults.keys()) if (!addresses.includes(address)) this.#faults.delete(address)
    for (const address of addresses) if (!this.#listeners.has(address)) this.#listen(address, listen?.port ?? DNS_PORT)
    if (zones.length > 0) this.#timer = clock.after(RETRY_MS, () => this.serve(zones))
  }

  [Symbol.dispose](): void {
    this.serve([])
  }

  #listen(address: string, port: number): void {
    const udp = createSocket(isIPv6(address) ? 'udp6' : 'udp4')
    const connections = new Set<Socket>()
    const tcp = createServer(connection => {
      connections.add(connection)
      connection.on('close', () => connections.delete(connection))
      this.#serveConnection(connection)
    })
    const isCurrentListener = (): boolean => this.#listeners.get(address) === close
    const close = (): void => {
      this.#listeners.delete(address)
      udp.close()
      tcp.close()
      for (const connection of connections) connection.destroy()
    }
    const fail = (error: Error): void => {
      if (!isCurrentListener()) return
      this.#faults.set(address, `cannot answer DNS-01 challenges on port ${port} of ${address}: ${messageOf(error)}`)
      close()
    }
    this.#listeners.set(address, close)
    tcp.maxConnections = CONNECTIONS_MAX
    tcp.on('error', fail)
    tcp.on('listening', () => (isCurrentListener() ? this.#faults.delete(address) : tcp.close()))
    udp.on('error', fail)
    udp.on('message', (bytes, peer) => {
      const answer = this.#answer(bytes, 'udp')
      // Ignore send errors and port 0: the source may be spoofed.
      if (answer !== undefined && peer.port !== 0) udp.send(answer, peer.port, peer.address, () => {})
    })
    udp.bind(port, address, () => isCurrentListener() && tcp.listen(port, address))
  }

  #serveConnection(connection: Socket): void {
    const timer = this.#options.clock.after(CONNECTION_LIFETIME_MS, () => connection.destroy())
    let received: Buffer = Buffer.alloc(0)
    let queries = 0
    connection.on('error', () => connection.destroy())
    connection.on('close', () => timer.cancel())
    connection.on('data', (bytes: Buffer) => {
      received = Buffer.concat([received, bytes])
      for (let next = takeMessage(received); next !== undefined; next = takeMessage(received)) {
        received = next.rest
        const answer = ++queries > QUERIES_OF_CONNECTION_MAX ? undefined : this.#answer(next.message, 'tcp')
        if (answer === undefined) return void connection.destroy()
        connection.write(withLength(answer))
      }
    })
  }

  #answer(bytes: Buffer, protocol: 'udp' | 'tcp'): Buffer | undefined {
    const query = parseQuery(bytes)
    if (query === undefined) return undefined
    try {
      const answer = challengeAnswer(query, this.#zones)
      if (protocol === 'tcp' || answer.length <= bytes.length) return answer
      if (answer.length <= DATAGRAM_BYTES_MAX && this.#takeLongAnswerBudget()) return answer
      const short = truncatedAnswer(query)
      return short.length <= bytes.length ? short : undefined
    } catch {
      return undefined // a question that can be read, but not written
    }
  }

  #takeLongAnswerBudget(): boolean {
    const second = Math.floor(this.#options.clock.monotonicMs() / 1_000)
    if (this.#budget.second !== second) this.#budget = { second, used: 0 }
    return ++this.#budget.used <= LONG_ANSWERS_MAX
  }
}

function hostAddresses(): readonly string[] {
  return Object.entries(networkInterfaces())
    .flatMap(([link, addresses = []]) => (PRIVATE_LINKS.test(link) ? [] : addresses))
    .map(({ address }) => address)
    .filter(address => !/^(?:127\.|::1$|fe80:)/.test(address))
}
