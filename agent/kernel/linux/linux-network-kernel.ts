import { existsSync } from 'node:fs'
import type { NetworkKernel } from '../network-kernel.ts'
import { loadLibc } from './libc.ts'
import { LinuxConntrack } from './linux-conntrack.ts'
import { LinuxFirewalld } from './linux-firewalld.ts'
import { LinuxEchoes } from './linux-icmp-echo.ts'
import { LinuxLegacyTables } from './linux-legacy-tables.ts'
import { LinuxLinks } from './linux-links.ts'
import { LinuxListeners } from './linux-listeners.ts'
import { LinuxModules } from './linux-modules.ts'
import { LinuxNetns } from './linux-netns.ts'
import { LinuxNetnsSockets } from './linux-netns-sockets.ts'
import { LinuxNft } from './linux-nft.ts'
import { LinuxProcesses } from './linux-processes.ts'
import { LinuxWireGuard } from './linux-wireguard.ts'
import { NetworkLibc } from './network-libc.ts'
import { UserNamespaces } from './user-namespaces.ts'

/**
 * Creates the interface to this machine's networking. The calling thread's namespace becomes the default. Call it once,
 * on the main thread.
 */
export function createLinuxNetworkKernel(): NetworkKernel {
  const libc = new NetworkLibc()
  const links = new LinuxLinks(libc)
  return {
    netns: new LinuxNetns(libc, new UserNamespaces(new LinuxProcesses(loadLibc()))),
    links,
    nft: new LinuxNft(libc),
    legacyTables: new LinuxLegacyTables(libc),
    firewalld: new LinuxFirewalld(),
    conntrack: new LinuxConntrack(libc),
    sockets: new LinuxNetnsSockets(libc),
    listeners: new LinuxListeners(libc),
    echoes: new LinuxEchoes(libc),
    modules: new LinuxModules(),
    wireguard: new LinuxWireGuard(libc, links),
    hasIpv6: existsSync('/proc/sys/net/ipv6'),
  }
}
