import { readFileSync, readlinkSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { ipOfBytes } from '../../../src/base/ip-address.ts'
import type { Listener, Listeners, SocketOwner } from '../listeners.ts'
import { parseAttributes } from './netlink-message.ts'
import { NetlinkSocket } from './netlink-socket.ts'
import type { NetworkLibc } from './network-libc.ts'

const NETLINK_SOCK_DIAG = 4
const SOCK_DIAG_BY_FAMILY = 20
const AF_INET = 2
const AF_INET6 = 10
/** The state is TCP_LISTEN, or TCP_CLOSE for a UDP socket without a peer. */
const PROTOCOLS = { tcp: { number: 6, state: 10 }, udp: { number: 17, state: 7 } }
/** Size of struct inet_diag_req_v2. */
const REQUEST_BYTES = 56
/** Offsets in struct inet_diag_msg. */
const MESSAGE = { port: 4, address: 8, inode: 68, attributes: 72 }
const INET_DIAG_SKV6ONLY = 11
const IPV4_MAPPED = Buffer.from('00000000000000000000ffff', 'hex')
/** Time limit of a search for owners. A conflict must be reported even if its program has no name yet. */
const SEARCH_MS = 1_000

/** Asks sock_diag(7). Reading /proc/net/tcp would walk all connections too, and would not show IPV6_V6ONLY. */
export class LinuxListeners implements Listeners {
  readonly #libc: NetworkLibc

  constructor(libc: NetworkLibc) {
    this.#libc = libc
  }

  list(protocol: 'tcp' | 'udp'): readonly Listener[] {
    const { number, state } = PROTOCOLS[protocol]
    const socket = new NetlinkSocket(this.#libc, NETLINK_SOCK_DIAG)
    try {
      return [AF_INET, AF_INET6].flatMap(family => {
        const request = Buffer.alloc(REQUEST_BYTES)
        request.set([family, number])
        request.writeUInt32LE(1 << state, 4)
        return socket.dump(SOCK_DIAG_BY_FAMILY, request).flatMap(parseListener)
      })
    } finally {
      socket.close()
    }
  }

  async owners(inodes: readonly number[]): Promise<ReadonlyMap<number, SocketOwner>> {
    const wanted = new Map(inodes.map(inode => [`socket:[${inode}]`, inode]))
    const owners = new Map<number, SocketOwner>()
    const search = async (pid: string): Promise<void> => {
      for (const fd of await readdir(`/proc/${pid}/fd`).catch(() => [])) {
        const inode = wanted.get(orEmpty(() => readlinkSync(`/proc/${pid}/fd/${fd}`)))
        if (inode === undefined || owners.has(inode)) continue
        const name = orEmpty(() => readFileSync(`/proc/${pid}/comm`, 'utf8')).trim()
        owners.set(inode, { name, isSelf: pid === 'self' })
      }
    }
    await search('self')
    if (owners.size === wanted.size) return owners
    const timeout = AbortSignal.timeout(SEARCH_MS)
    const netns = netnsOf('self')
    // Init comes last: it also holds the sockets of the services that it has activated.
    const pids = (await readdir('/proc')).filter(name => /^\d+$/.test(name) && name !== '1')
    for (const pid of [...pids, '1']) {
      if (owners.size === wanted.size || timeout.aborted) return owners
      if (netnsOf(pid) === netns) await search(pid)
    }
    for (const inode of inodes) if (!owners.has(inode)) owners.set(inode, { name: '', isSelf: false })
    return owners
  }
}

/** Parses a struct inet_diag_msg with its attributes. */
export function parseListener(body: Buffer): readonly Listener[] {
  const [port, inode] = [body.readUInt16BE(MESSAGE.port), body.readUInt32LE(MESSAGE.inode)]
  const bytes = body.subarray(MESSAGE.address, MESSAGE.address + (body[0] === AF_INET ? 4 : 16))
  const isMapped = bytes.subarray(0, IPV4_MAPPED.length).equals(IPV4_MAPPED)
  const address = ipOfBytes(isMapped ? bytes.subarray(IPV4_MAPPED.length) : bytes)
  const isDualStack =
    address === '::' && parseAttributes(body.subarray(MESSAGE.attributes)).get(INET_DIAG_SKV6ONLY)?.[0] !== 1
  return (isDualStack ? ['0.0.0.0', address] : [address]).map(each => ({ address: each, port, inode }))
}

function netnsOf(pid: string): string {
  return orEmpty(() => readlinkSync(`/proc/${pid}/ns/net`))
}

/** Processes and descriptors may vanish during the search. */
function orEmpty(read: () => string): string {
  try {
    return read()
  } catch {
    return ''
  }
}
