import type { NetnsPath } from './netns.ts'

/** WireGuard devices, which encrypt traffic that is routed to them. */
export interface WireGuard {
  /** Why the host does not support WireGuard, and the remedy; undefined if it does. */
  problem(): string | undefined
  /**
   * Creates a device in `into`, while its UDP socket stays in the daemon's namespace. Then call configure() and bring
   * it up.
   * @throws `wireguard-missing` (failed-precondition)
   */
  create(into: string, name: string): Promise<void>
  /**
   * Configures a device. Peers that `settings` does not name are not changed.
   * @throws `address-in-use` (conflict) if the listen port is taken
   */
  configure(netns: NetnsPath, name: string, settings: WireGuardSettings): Promise<void>
  peers(netns: NetnsPath, name: string): Promise<readonly WireGuardPeer[]>
  /** Deletes the device; idempotent. */
  remove(netns: NetnsPath, name: string): Promise<void>
}

/** Keys are base64. */
export interface WireGuardSettings {
  readonly privateKey?: string
  readonly listenPort?: number
  readonly peers: readonly PeerSettings[]
}

export type PeerSettings = DesiredPeer | { readonly publicKey: string; readonly isRemoved: true }

export interface DesiredPeer {
  readonly publicKey: string
  /** Initial endpoint; WireGuard then follows the source of the peer's packets. */
  readonly endpoint: { readonly ip: string; readonly port: number }
  /** The peer's only allowed address, as source and as destination. */
  readonly address: string
  readonly keepaliveSeconds: number
}

export interface WireGuardPeer {
  readonly publicKey: string
  /** 0: never. */
  readonly lastHandshakeMs: number
}
