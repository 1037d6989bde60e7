import type { Conntrack } from './conntrack.ts'
import type { NetnsSockets } from './dns-sockets.ts'
import type { Firewalld, LegacyTables } from './host-firewalls.ts'
import type { Echoes } from './icmp-echo.ts'
import type { Links } from './links.ts'
import type { Listeners } from './listeners.ts'
import type { Modules } from './modules.ts'
import type { Netns } from './netns.ts'
import type { Nft } from './nft.ts'
import type { WireGuard } from './wireguard.ts'

/** Linux operations for networking. Real: linux/linux-network-kernel.ts; twin: fake-network-kernel.ts. */
export interface NetworkKernel {
  readonly netns: Netns
  readonly links: Links
  readonly nft: Nft
  readonly legacyTables: LegacyTables
  readonly firewalld: Firewalld
  readonly conntrack: Conntrack
  readonly sockets: NetnsSockets
  readonly listeners: Listeners
  readonly echoes: Echoes
  readonly modules: Modules
  readonly wireguard: WireGuard
  /** Whether the kernel supports IPv6. */
  readonly hasIpv6: boolean
}
