import { Socket } from 'node:net'
import type { OverlayTable } from '../../../src/api/engine/overlay.ts'
import type { Clock } from '../../../src/base/clock.ts'
import { withoutMask } from '../../../src/base/ip-address.ts'
import type { Logger } from '../../../src/base/logger.ts'
import { abortable } from '../../../src/base/async/abort.ts'
import { afterRunning } from '../../../src/base/async/patient-timer.ts'
import { TaskGroup } from '../../../src/base/async/task-group.ts'
import type { NetnsSockets } from '../../kernel/dns-sockets.ts'
import { addressesIn } from '../dns/all-addresses.ts'
import type { OverlayNetwork } from './overlay-network.ts'

/** Discard port, which is closed: a running host refuses the connection at once. */
const DISCARD_PORT = 9
/** Covers a second SYN, which the kernel sends after one second. */
const CONNECT_TIMEOUT_MS = 2_500
const PROBE_INTERVAL_MS = 5_000
/** Addresses that one probe tries at once. */
const PROBED_ADDRESSES_MAX = 4

/**
 * Closes connections to containers on dead hosts. A missing heartbeat may only mean that the daemon is down while its
 * containers still serve, so the host itself is probed first (D-946).
 */
export class LostHosts implements AsyncDisposable {
  readonly #sockets: NetnsSockets
  readonly #clock: Clock
  readonly #find: (networkId: string) => OverlayNetwork | undefined
  readonly #group: TaskGroup
  readonly #watched = new Set<string>()

  constructor(options: {
    readonly sockets: NetnsSockets
    readonly clock: Clock
    readonly logger: Logger
    readonly find: (networkId: string) => OverlayNetwork | undefined
  }) {
    this.#sockets = options.sockets
    this.#clock = options.clock
    this.#find = options.find
    this.#group = new TaskGroup(options.logger)
  }

  /**
   * Starts probing if the table has endpoints on hosts that have lost contact with the managers. Call it with each new
   * table.
   */
  look({ networkId, endpoints }: OverlayTable): void {
    if (this.#watched.has(networkId) || !endpoints.some(endpoint => endpoint.lost === true)) return
    this.#watched.add(networkId)
    this.#group.run('look for lost hosts', async signal => {
      try {
        await this.#watch(networkId, signal)
      } finally {
        this.#watched.delete(networkId)
      }
    })
  }

  /**
   * Whether the node's host answers on one of these networks.
   * @param nodeId absent: any other node
   * @returns undefined if it is on none of them, or no probe can be sent
   */
  async probe(networks: readonly OverlayNetwork[], nodeId: string | undefined): Promise<boolean | undefined> {
    const { signal } = this.#group
    const answers = networks
      .flatMap(({ sandboxPath, table }) =>
        table.nodes.filter(node => node.nodeId === (nodeId ?? node.nodeId)).map(node => ({ sandboxPath, node })),
      )
      .slice(0, PROBED_ADDRESSES_MAX)
      .map(({ sandboxPath, node }) => this.#isAlive(sandboxPath, withoutMask(addressesIn(node)[0] ?? ''), signal))
    return new Promise(resolve => {
      for (const answer of answers) void answer.then(isAlive => isAlive === true && resolve(true))
      void Promise.all(answers).then(all => resolve(signal.aborted ? undefined : all.find(each => each !== undefined)))
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#group[Symbol.asyncDispose]()
  }

  /** Runs until each missing host has returned or is confirmed dead. */
  async #watch(networkId: string, signal: AbortSignal): Promise<void> {
    const deadNodeIds = new Set<string>()
    for (;;) {
      const network = this.#find(networkId)
      const lost = network === undefined ? [] : lostHosts(network.table).filter(host => !deadNodeIds.has(host.nodeId))
      if (network === undefined || lost.length === 0) return
      const alive = await Promise.all(lost.map(host => this.#isAlive(network.sandboxPath, host.address, signal)))
      for (const [at, host] of lost.entries()) {
        if (alive[at] === true || this.#find(networkId) !== network || signal.aborted) continue
        deadNodeIds.add(host.nodeId)
        await network.endConnections(new Set(host.endpoints))
      }
      await this.#clock.sleep(PROBE_INTERVAL_MS, signal)
    }
  }

  /** @returns undefined if no probe can be sent */
  async #isAlive(netns: string, address: string, signal: AbortSignal): Promise<boolean | undefined> {
    let socket: Socket
    try {
      socket = new Socket({ fd: this.#sockets.connect(netns, address, DISCARD_PORT) })
    } catch {
      return undefined
    }
    const answered = new Promise<boolean>(resolve => {
      socket.once('error', error => resolve((error as NodeJS.ErrnoException).code === 'ECONNREFUSED'))
      socket.once('connect', () => resolve(true))
    })
    // A write reports an error of the connection attempt.
    socket.write('')
    const timer = afterRunning(this.#clock, CONNECT_TIMEOUT_MS, () => socket.destroy(new Error('no answer')))
    try {
      return await abortable(answered, signal).catch(() => false)
    } finally {
      timer.cancel()
      socket.destroy()
    }
  }
}

interface LostHost {
  readonly nodeId: string
  readonly address: string
  /** Addresses of the host's containers. */
  readonly endpoints: readonly string[]
}

function lostHosts({ endpoints, nodes }: OverlayTable): LostHost[] {
  const lost = endpoints.filter(endpoint => endpoint.lost === true)
  return nodes
    .map(node => ({
      nodeId: node.nodeId,
      address: withoutMask(addressesIn(node)[0] ?? ''),
      endpoints: lost.filter(endpoint => endpoint.nodeId === node.nodeId).flatMap(addressesIn),
    }))
    .filter(host => host.endpoints.length > 0)
}
