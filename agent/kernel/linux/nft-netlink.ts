/** Reads nftables objects from the kernel, where libnftables would crash on them. */
import type { NetnsPath } from '../netns.ts'
import { parseAttributes, readText } from './netlink-message.ts'
import { NetlinkSocket } from './netlink-socket.ts'
import type { NetworkLibc } from './network-libc.ts'

/** linux/netfilter/nfnetlink.h, nf_tables.h */
const NETLINK_NETFILTER = 12
const GET = { tables: (10 << 8) | 1, sets: (10 << 8) | 10 }
const NFGENMSG_BYTES = 4
const FAMILIES: Readonly<Record<number, string>> = { 1: 'inet', 2: 'ip', 3: 'arp', 5: 'netdev', 7: 'bridge', 10: 'ip6' }
const TABLE = { name: 1, flags: 2, handle: 4 }

export interface DumpedObject {
  readonly family: string
  readonly attributes: ReadonlyMap<number, Buffer>
}

export interface KernelTable {
  readonly family: string
  readonly name: string
  readonly handle: number
  /** Such as `dormant`, or firewalld's `owner`. */
  readonly hasFlags: boolean
}

/** @throws if the kernel has no nftables, or the namespace is gone */
export function dumpObjects(libc: NetworkLibc, netns: NetnsPath, kind: keyof typeof GET): readonly DumpedObject[] {
  const socket = libc.inside(netns, () => new NetlinkSocket(libc, NETLINK_NETFILTER))
  try {
    return socket.dump(GET[kind], Buffer.alloc(NFGENMSG_BYTES)).map(body => ({
      family: FAMILIES[body.readUInt8(0)] ?? '',
      attributes: parseAttributes(body.subarray(NFGENMSG_BYTES)),
    }))
  } finally {
    socket.closeLater()
  }
}

export function readTables(libc: NetworkLibc, netns: NetnsPath): readonly KernelTable[] {
  return dumpObjects(libc, netns, 'tables').map(({ family, attributes }) => ({
    family,
    name: readText(attributes.get(TABLE.name) ?? Buffer.alloc(0)),
    handle: Number(attributes.get(TABLE.handle)?.readBigUInt64BE() ?? 0),
    hasFlags: (attributes.get(TABLE.flags)?.readUInt32BE() ?? 0) !== 0,
  }))
}
