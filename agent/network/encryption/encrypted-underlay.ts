import type { EncryptionPeer, HostEncryption, OverlayTable } from '../../../src/api/engine/overlay.ts'
import { Mutex } from '../../../src/base/async/mutex.ts'
import { TaskGroup } from '../../../src/base/async/task-group.ts'
import type { Clock, Timer } from '../../../src/base/clock.ts'
import { hasCode, ShoalError } from '../../../src/base/errors.ts'
import type { Logger } from '../../../src/base/logger.ts'
import type { Random } from '../../../src/base/random.ts'
import type { RecordFiles } from '../../disk/record-files.ts'
import type { NetworkKernel } from '../../kernel/network-kernel.ts'
import { mtuOf, VXLAN_BYTES } from '../overlay/overlay-links.ts'
import { firstKeys, newestOf, renewKeys, withOtherPort, type OwnKey, type OwnKeys } from './own-keys.ts'
import { TunnelDevices } from './tunnel-devices.ts'

/** Intervals for checking peers and keys: during a key rotation, and otherwise. */
const BUSY_MS = 1_000
const QUIET_MS = 10_000
/** Time for other hosts to switch to a new key. */
const OVERLAP_MS = 60_000
const RECORD = 'keys'

/** Lifetime of a WireGuard session without a new handshake. Keepalives renew it earlier. */
const SESSION_MS = 180_000

/**
 * Encrypts overlay traffic between hosts with WireGuard. Each host generates its own keys, and the managers distribute
 * the public ones (D-935).
 */
export class EncryptedUnderlay implements AsyncDisposable {
  /** Network namespace without any unencrypted way out: the VXLAN sockets of encrypted overlays are created in it. */
  readonly netns: string
  readonly #kernel: NetworkKernel
  readonly #files: RecordFiles<OwnKeys>
  readonly #devices: TunnelDevices
  readonly #clock: Clock
  readonly #random: Random
  readonly #logger: Logger
  readonly #group: TaskGroup
  readonly #mutex = new Mutex()
  readonly #tables = new Map<string, OverlayTable>()
  /** Address of a peer -> key generation used for sending to it. */
  readonly #sendGenerations = new Map<string, number>()
  /** Ids of the nodes with which this host has a session. */
  readonly #reached = new Set<string>()
  #ownKeys: OwnKeys | undefined
  #timer: Timer | undefined
  #isDisposed = false

  constructor(options: {
    readonly kernel: NetworkKernel
    readonly files: RecordFiles<OwnKeys>
    readonly netns: string
    readonly clock: Clock
    readonly random: Random
    readonly logger: Logger
  }) {
    this.netns = options.netns
    this.#kernel = options.kernel
    this.#files = options.files
    this.#clock = options.clock
    this.#random = options.random
    this.#logger = options.logger
    this.#devices = new TunnelDevices(options.kernel, options.netns)
    this.#ownKeys = options.files.load().get(RECORD)
    this.#group = new TaskGroup(options.logger)
  }

  /** This host's public keys and ports, for the other hosts. */
  describe(): HostEncryption {
    const problem = this.#kernel.wireguard.problem()
    if (problem !== undefined) return { keys: [], problem }
    const keys = this.#keys().keys.map(({ generation, publicKey, port }) => ({ generation, publicKey, port }))
    return { keys, problem: '' }
  }

  reachesAll({ nodes }: OverlayTable): boolean {
    return nodes.every(({ nodeId }) => this.#reached.has(nodeId))
  }

  /**
   * Call it before creating or changing the network's tunnel.
   * @throws `overlay-encryption-unsupported` (not-implemented), `overlay-keys-missing` (unavailable)
   */
  async apply(table: OverlayTable): Promise<void> {
    const problem = this.#kernel.wireguard.problem()
    if (problem !== undefined)
      throw new ShoalError(
        'not-implemented',
        'overlay-encryption-unsupported',
        `network ${table.name} is encrypted, which this host cannot do: ${problem}`,
      )
    if ((table.encryption?.address ?? '') === '')
      throw new ShoalError(
        'unavailable',
        'overlay-keys-missing',
        `network ${table.name} is encrypted, and the managers have not told this host how`,
      )
    this.#tables.set(table.networkId, table)
    await this.#mutex.run(() => this.#reconcileAndSchedule())
  }

  /** Call it after the network's tunnel was removed. */
  async remove(networkId: string): Promise<void> {
    if (!this.#tables.delete(networkId)) return
    await this.#mutex.run(() => (this.#tables.size > 0 ? this.#reconcileAndSchedule() : this.#down()))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isDisposed = true
    this.#timer?.cancel()
    await this.#group[Symbol.asyncDispose]()
  }

  #scheduleReconcile(delayMs: number): void {
    this.#timer?.cancel()
    if (this.#isDisposed || this.#tables.size === 0) return
    this.#timer = this.#clock.after(delayMs, () =>
      this.#group.run('look after encrypted networks', async () => {
        await this.#mutex.run(async () => (this.#tables.size === 0 ? undefined : this.#reconcileAndSchedule()))
      }),
    )
  }

  async #reconcileAndSchedule(): Promise<void> {
    let isSettled = false
    try {
      isSettled = await this.#reconcile()
    } finally {
      this.#scheduleReconcile(isSettled ? QUIET_MS : BUSY_MS)
    }
  }

  /**
   * Updates keys, devices, peers and routes from the tables and the last handshakes.
   * @returns whether traffic to every reachable peer uses the newest key
   */
  async #reconcile(): Promise<boolean> {
    const { address, peers, renewBeforeMs } = this.#wanted()
    const nowMs = this.#clock.nowMs()
    const seen = Math.max(0, ...peers.flatMap(peer => peer.keys.map(key => key.generation)))
    const ownKeys = renewKeys(this.#keys(), { random: this.#random, nowMs, seen, renewBeforeMs })
    this.#save({ ...ownKeys, keys: ownKeys.keys.map(key => ({ ...key, usedSinceMs: key.usedSinceMs || nowMs })) })
    this.#devices.prepare()
    await this.#devices.keepOnly(this.#keys().keys)
    const handshakes = new Map<number, ReadonlyMap<string, number>>()
    for (const { generation } of this.#keys().keys)
      handshakes.set(generation, await this.#configureDevice(generation, address, peers))
    const isSettled = this.#updateRoutes(address, peers, handshakes)
    const newest = newestOf(this.#keys())
    if (isSettled && this.#keys().keys.length > 1 && nowMs - newest.usedSinceMs > OVERLAP_MS) {
      this.#save({ ...this.#keys(), keys: [newest] })
      await this.#devices.keepOnly([newest])
    }
    return isSettled
  }

  async #configureDevice(
    generation: number,
    address: string,
    peers: readonly EncryptionPeer[],
  ): Promise<ReadonlyMap<string, number>> {
    const mtu = Math.max(...[...this.#tables.values()].map(mtuOf)) + VXLAN_BYTES
    for (const tried = new Set<number>(); ;) {
      const key = this.#keyOf(generation)
      // The device was missing, and its routes with it.
      if (!this.#devices.has(key))
        for (const [address, entry] of this.#sendGenerations)
          if (entry === generation) this.#sendGenerations.delete(address)
      try {
        return await this.#devices.set(key, address, peers, mtu)
      } catch (error) {
        if (!hasCode(error, 'address-in-use') || tried.has(key.port)) throw error
        tried.add(key.port)
        const next = withOtherPort(this.#keys(), key)
        this.#logger.warn('another program has the port of encrypted networks: the next one is taken', {
          port: key.port,
        })
        this.#save(next)
      }
    }
  }

  /** @returns whether every reachable peer is sent to with the newest key */
  #updateRoutes(
    address: string,
    peers: readonly EncryptionPeer[],
    handshakes: ReadonlyMap<number, ReadonlyMap<string, number>>,
  ): boolean {
    const nowMs = this.#clock.nowMs()
    const newest = newestOf(this.#keys()).generation
    let isSettled = true
    this.#reached.clear()
    for (const peer of peers) {
      const peerKeys = peer.keys.flatMap(({ generation, publicKey }) => {
        const deviceHandshakes = handshakes.get(generation)
        return deviceHandshakes === undefined
          ? []
          : [{ generation, lastHandshakeMs: deviceHandshakes.get(publicKey) ?? 0 }]
      })
      const previousGeneration = this.#sendGenerations.get(peer.address)
      const chosenGeneration = chooseGeneration(peerKeys, previousGeneration, nowMs)
      if (chosenGeneration !== previousGeneration)
        this.#devices.route(
          peer.address,
          address,
          chosenGeneration === undefined ? chosenGeneration : this.#keyOf(chosenGeneration),
        )
      if (chosenGeneration === undefined) this.#sendGenerations.delete(peer.address)
      else this.#sendGenerations.set(peer.address, chosenGeneration)
      if (peerKeys.some(entry => hasLiveSession(entry, nowMs))) this.#reached.add(peer.nodeId)
      if (chosenGeneration !== newest && this.#reached.has(peer.nodeId)) isSettled = false
    }
    const known = new Set(peers.map(peer => peer.address))
    for (const gone of [...this.#sendGenerations.keys()].filter(each => !known.has(each))) {
      this.#devices.route(gone, address, undefined)
      this.#sendGenerations.delete(gone)
    }
    return isSettled
  }

  /** Peers of all networks. If several tables name a peer, the newest entry applies. */
  #wanted(): NonNullable<OverlayTable['encryption']> {
    const tables = [...this.#tables.values()]
      .sort((a, b) => a.revision - b.revision)
      .flatMap(each => each.encryption ?? [])
    const peers = new Map(tables.flatMap(table => table.peers.map(peer => [peer.nodeId, peer] as const)))
    return {
      address: tables.at(-1)?.address ?? '',
      peers: [...peers.values()],
      renewBeforeMs: Math.max(0, ...tables.map(table => table.renewBeforeMs)),
    }
  }

  async #down(): Promise<void> {
    this.#sendGenerations.clear()
    await this.#devices.down()
  }

  #keys(): OwnKeys {
    if (this.#ownKeys === undefined) this.#save(firstKeys(this.#random, this.#clock.nowMs()))
    return this.#ownKeys as OwnKeys
  }
  #keyOf(generation: number): OwnKey {
    return this.#keys().keys.find(key => key.generation === generation) ?? newestOf(this.#keys())
  }
  #save(ownKeys: OwnKeys): void {
    if (JSON.stringify(ownKeys) === JSON.stringify(this.#ownKeys)) return
    this.#ownKeys = ownKeys
    this.#files.write(RECORD, ownKeys)
  }
}

/** The WireGuard session with a peer under one key generation. */
export interface PeerSession {
  readonly generation: number
  /** 0: never. */
  readonly lastHandshakeMs: number
}

function hasLiveSession(key: PeerSession, nowMs: number): boolean {
  return nowMs - key.lastHandshakeMs < SESSION_MS
}

/**
 * Chooses the key generation for sending to a peer: the newest one with a live session in both directions. Without any,
 * the current generation stays, or the newest that both hosts have.
 */
function chooseGeneration(
  keys: readonly PeerSession[],
  current: number | undefined,
  nowMs: number,
): number | undefined {
  const newest = (candidates: readonly PeerSession[]): number | undefined =>
    candidates.length === 0 ? undefined : Math.max(...candidates.map(key => key.generation))
  return (
    newest(keys.filter(key => hasLiveSession(key, nowMs))) ??
    (keys.some(key => key.generation === current) ? current : newest(keys))
  )
}
