import type { PortConflict, TakenPort } from '../../../src/api/engine/port-check.ts'
import { familyOf } from '../../../src/base/ip-address.ts'
import type { Listener, SocketOwner } from '../../kernel/listeners.ts'
import type { NetworkKernel } from '../../kernel/network-kernel.ts'

/** Limit of the conflicts that a node reports. */
const CONFLICTS_MAX = 100
const OWNERS_CACHED_MAX = 100_000

type Kernel = Pick<NetworkKernel, 'listeners' | 'links'>

/** Finds the programs of this host that lose their connections to the rules of published ports. */
export class HostListeners {
  readonly #kernel: Kernel
  /** By inode. The daemon itself listens on every published port, so most sockets are met again and again. */
  readonly #owners = new Map<number, SocketOwner>()

  constructor(kernel: Kernel) {
    this.#kernel = kernel
  }

  /** The other programs that rules for these ports hide, each once for a port. */
  async conflicts(ports: readonly TakenPort[]): Promise<readonly PortConflict[]> {
    const find = () => [...this.#hidden('tcp', ports), ...this.#hidden('udp', ports)]
    let hidden = find()
    if (this.#owners.size > OWNERS_CACHED_MAX) this.#owners.clear()
    const unknown = hidden.map(({ inode }) => inode).filter(inode => !this.#owners.has(inode))
    if (unknown.length > 0) {
      for (const [inode, owner] of await this.#kernel.listeners.owners(unknown)) this.#owners.set(inode, owner)
      // A socket that was closed meanwhile has no owner, and may have been the daemon's.
      const open = new Set(find().map(({ inode }) => inode))
      hidden = hidden.filter(({ inode }) => open.has(inode))
    }
    const conflicts = new Map<string, PortConflict>()
    for (const { inode, protocol, port, owner } of hidden) {
      const { name: program = '', isSelf = false } = this.#owners.get(inode) ?? {}
      if (!isSelf) conflicts.set(`${protocol} ${port} ${program}`, { protocol, port, owner, program })
    }
    return [...conflicts.values()].slice(0, CONFLICTS_MAX)
  }

  #hidden(protocol: 'tcp' | 'udp', ports: readonly TakenPort[]): readonly (TakenPort & Pick<Listener, 'inode'>)[] {
    const byNumber = new Map<number, readonly TakenPort[]>()
    for (const each of ports)
      if (each.protocol === protocol) byNumber.set(each.port, [...(byNumber.get(each.port) ?? []), each])
    if (byNumber.size === 0) return []
    let own: readonly string[] | undefined
    const isLocal = (ip: string): boolean =>
      ip.startsWith('127.') || (own ??= this.#kernel.links.ips(undefined)).includes(ip)
    return this.#kernel.listeners.list(protocol).flatMap(({ address, port, inode }) => {
      const taken = byNumber.get(port)?.find(each => hides(each.address, address, isLocal))
      return taken === undefined ? [] : [{ ...taken, inode }]
    })
  }
}

/** Follows `to_published` in firewall-rules.ts, which translates every local address except ::1. */
function hides(taken: string, listening: string, isLocal: (ip: string) => boolean): boolean {
  if (familyOf(taken) !== familyOf(listening)) return false
  const [single, other = single] = [taken, listening].filter(ip => ip !== '0.0.0.0' && ip !== '::')
  return single === undefined || (single === other && single !== '::1' && isLocal(single))
}
