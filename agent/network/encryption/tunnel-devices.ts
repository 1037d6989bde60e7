import type { EncryptionPeer } from '../../../src/api/engine/overlay.ts'
import { sha256Hex } from '../../../src/system/sha256.ts'
import type { NetworkKernel } from '../../kernel/network-kernel.ts'
import type { DesiredPeer, PeerSettings } from '../../kernel/wireguard.ts'
import type { OwnKey } from './own-keys.ts'

/** Keepalive interval: NAT routers drop an idle mapping after 30 s. */
const KEEPALIVE_SECONDS = 25

/**
 * WireGuard devices of this host, one for each of its keys. Their namespace has no other way out, so traffic from it is
 * always encrypted.
 */
export class TunnelDevices {
  readonly #kernel: NetworkKernel
  readonly #netns: string
  readonly #prefix: string
  /** Device -> public key of a peer -> its configured endpoint. */
  readonly #endpoints = new Map<string, Map<string, string>>()

  constructor(kernel: NetworkKernel, netns: string) {
    this.#kernel = kernel
    this.#netns = netns
    // wireguard-go needs device names that are unique on the machine, and tests run several hosts on one.
    this.#prefix = `shw${sha256Hex(netns).slice(0, 8)}`
  }

  nameOf({ generation }: OwnKey): string {
    // Three digits of the generation fit the 15-character limit of interface names, and distinguish a host's two keys
    // even if they are many generations apart after days offline.
    return `${this.#prefix}${generation % 1000}`
  }

  has(key: OwnKey): boolean {
    return this.#kernel.links.names(this.#netns).includes(this.nameOf(key))
  }

  /** Creates the namespace if it does not exist. */
  prepare(): void {
    const { netns } = this.#kernel
    if (netns.exists(this.#netns)) return
    this.#endpoints.clear()
    netns.remove(this.#netns)
    netns.create(this.#netns)
    // Replies may arrive through the device of another key, which reverse path filtering would drop.
    for (const which of ['all', 'default']) netns.writeSysctl(this.#netns, `ipv4/conf/${which}/rp_filter`, '0')
  }

  /**
   * Creates or updates the device of a key, with this host's address and the peers of the same generation.
   * @returns public key of a peer -> time of its last handshake
   */
  async set(
    key: OwnKey,
    address: string,
    peers: readonly EncryptionPeer[],
    mtu: number,
  ): Promise<ReadonlyMap<string, number>> {
    const { wireguard, links } = this.#kernel
    const name = this.nameOf(key)
    const link = links.list(this.#netns).find(each => each.name === name)
    const isUp = link?.up === true
    if (link === undefined) {
      this.#endpoints.delete(name)
      await wireguard.create(this.#netns, name)
    }
    if (!isUp) {
      await wireguard.configure(this.#netns, name, { privateKey: key.privateKey, listenPort: key.port, peers: [] })
      links.apply(this.#netns, [{ kind: 'set-link', name, up: true, mtu }])
    } else if (link.mtu !== mtu) links.apply(this.#netns, [{ kind: 'set-link', name, mtu }])
    this.#setAddress(name, `${address}/32`)
    const existing = new Map(
      (await wireguard.peers(this.#netns, name)).map(each => [each.publicKey, each.lastHandshakeMs]),
    )
    const changes = this.#peerChanges(
      name,
      existing,
      peers.flatMap(peer => desiredPeerOf(peer, key.generation)),
    )
    if (changes.length > 0) await wireguard.configure(this.#netns, name, { peers: changes })
    return existing
  }

  #setAddress(link: string, cidr: string): void {
    const { links } = this.#kernel
    const existing = links.addresses(this.#netns).flatMap(each => (each.link === link ? [each.cidr] : []))
    if (!existing.includes(cidr)) links.apply(this.#netns, [{ kind: 'add-address', link, cidr }])
    for (const old of existing)
      if (old !== cidr) links.apply(this.#netns, [{ kind: 'delete-address', link, cidr: old }])
  }

  /** Routes packets for a peer through the device of this key; without a key, removes the route. */
  route(to: string, from: string, key: OwnKey | undefined): void {
    const cidr = `${to}/32`
    this.#kernel.links.apply(this.#netns, [
      key === undefined
        ? { kind: 'delete-route', to: cidr }
        : { kind: 'add-route', to: cidr, link: this.nameOf(key), source: from },
    ])
  }

  /** Removes the devices of all other keys. */
  async keepOnly(keys: readonly OwnKey[]): Promise<void> {
    const names = new Set(keys.map(key => this.nameOf(key)))
    for (const name of this.#kernel.links.names(this.#netns))
      if (name.startsWith(this.#prefix) && !names.has(name)) {
        await this.#kernel.wireguard.remove(this.#netns, name)
        this.#endpoints.delete(name)
      }
  }

  /** Removes the namespace with its devices. */
  async down(): Promise<void> {
    if (this.#kernel.netns.exists(this.#netns)) await this.keepOnly([])
    this.#kernel.netns.remove(this.#netns)
  }

  /**
   * The peers to remove, add or update. Unchanged peers are left out, so that they keep the endpoint that WireGuard
   * learned from their packets.
   */
  #peerChanges(
    name: string,
    existing: ReadonlyMap<string, number>,
    peers: readonly DesiredPeer[],
  ): readonly PeerSettings[] {
    const before = this.#endpoints.get(name)
    const current = new Map(peers.map(peer => [peer.publicKey, JSON.stringify([peer.endpoint, peer.address])]))
    this.#endpoints.set(name, current)
    const gone = [...existing.keys()].filter(key => !current.has(key))
    const changed = peers.filter(({ publicKey }) => {
      const old = before?.get(publicKey)
      return !existing.has(publicKey) || (old !== undefined && old !== current.get(publicKey))
    })
    return [...gone.map(publicKey => ({ publicKey, isRemoved: true }) as const), ...changed]
  }
}

function desiredPeerOf({ address, dataAddress, keys }: EncryptionPeer, generation: number): readonly DesiredPeer[] {
  const key = keys.find(each => each.generation === generation)
  if (key === undefined || dataAddress === '') return []
  const endpoint = { ip: dataAddress, port: key.port }
  return [{ publicKey: key.publicKey, endpoint, address, keepaliveSeconds: KEEPALIVE_SECONDS }]
}
