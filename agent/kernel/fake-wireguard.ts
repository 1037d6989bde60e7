import { ShoalError } from '../../src/base/errors.ts'
import type { Links } from './links.ts'
import type { NetnsPath } from './netns.ts'
import type { DesiredPeer, WireGuard, WireGuardPeer, WireGuardSettings } from './wireguard.ts'

/** Records the configuration of devices. Tests set the handshakes. */
export class FakeWireGuard implements WireGuard {
  /** Reason why the host does not support WireGuard. */
  missing: string | undefined
  /** UDP ports that other programs use. */
  readonly takenPorts = new Set<number>()
  /** Device -> peers by public key. */
  readonly devices = new Map<string, Map<string, DesiredPeer>>()
  /** Public key of a peer -> time of its last handshake. */
  readonly handshakes = new Map<string, number>()
  readonly #links: Pick<Links, 'apply' | 'remove'>
  /** Device -> configured UDP port. */
  readonly #ports = new Map<string, number>()

  constructor(links: Pick<Links, 'apply' | 'remove'>) {
    this.#links = links
  }

  problem(): string | undefined {
    return this.missing
  }
  async create(into: string, name: string): Promise<void> {
    this.#links.apply(undefined, [{ kind: 'add-wireguard', name, into }])
    this.devices.set(name, new Map())
  }
  async configure(_netns: NetnsPath, name: string, { listenPort, peers }: WireGuardSettings): Promise<void> {
    if (listenPort !== undefined) this.#ports.set(name, listenPort)
    for (const peer of peers)
      if ('isRemoved' in peer) this.devices.get(name)?.delete(peer.publicKey)
      else this.devices.get(name)?.set(peer.publicKey, peer)
  }
  /** Called when a device is brought up: only then does Linux bind its port and report a conflict. */
  goesUp(name: string): void {
    const port = this.#ports.get(name)
    if (port !== undefined && this.takenPorts.has(port))
      throw new ShoalError('conflict', 'address-in-use', `UDP port ${port} is in use`)
  }
  async peers(_netns: NetnsPath, name: string): Promise<readonly WireGuardPeer[]> {
    return [...(this.devices.get(name)?.keys() ?? [])].map(publicKey => ({
      publicKey,
      lastHandshakeMs: this.handshakes.get(publicKey) ?? 0,
    }))
  }
  async remove(netns: NetnsPath, name: string): Promise<void> {
    this.devices.delete(name)
    await this.#links.remove(netns, name)
  }
}
