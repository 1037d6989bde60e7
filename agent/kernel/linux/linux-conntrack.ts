import { readFileSync } from 'node:fs'
import { familyOf, ipBytes, ipOfBytes } from '../../../src/base/ip-address.ts'
import type { Conntrack, TcpConnection } from '../conntrack.ts'
import type { NetnsPath } from '../netns.ts'
import { sendKeepalives } from './linux-keepalives.ts'
import { attribute, nested, parseAttributes, u16be } from './netlink-message.ts'
import { netlinkFailure, NetlinkSocket } from './netlink-socket.ts'
import { errnoName, type NetworkLibc } from './network-libc.ts'

const NETLINK_NETFILTER = 12
const CTNETLINK = 1 << 8
const CT_NEW = 0
const CT_GET = 1
const CT_DELETE = 2
const AF_INET = 2
const AF_INET6 = 10
const CTA = { original: 1, reply: 2, protocolInfo: 4, zone: 18, id: 12 }
const TUPLE = { ip: 1, protocol: 2 }
const IP = { source: 1, destination: 2, source6: 3 }
const PROTOCOL = { number: 1, sourcePort: 2, destinationPort: 3 }
const INFO_TCP = 1
const TCP = { state: 1, flagsOriginal: 4, flagsReply: 5 }
/** States of open connections: established to last ACK (enum tcp_conntrack). */
const OPEN = { first: 3, last: 6 }
/** IP_CT_TCP_FLAG_BE_LIBERAL: segments outside of the window are translated too. */
const LIBERAL = Buffer.of(8, 8)
const NUMBERS = { tcp: 6, udp: 17 }
const NLA_F_NESTED = 0x8000

/**
 * ctnetlink (linux/netfilter/nfnetlink_conntrack.h): lists the table and deletes the entries that match, each by its
 * tuple and id.
 */
export class LinuxConntrack implements Conntrack {
  readonly #libc: NetworkLibc

  constructor(libc: NetworkLibc) {
    this.#libc = libc
  }

  async deleteByReplySource(
    netns: NetnsPath,
    addresses: { readonly tcp: ReadonlySet<string>; readonly udp: ReadonlySet<string> },
  ): Promise<readonly TcpConnection[]> {
    const open: TcpConnection[] = []
    for (const family of new Set([...addresses.tcp, ...addresses.udp].map(familyOf))) {
      const isReplying = (entry: ReadonlyMap<number, Buffer>): boolean => {
        const source = tuplePart(entry.get(CTA.reply), TUPLE.ip).get(family === 4 ? IP.source : IP.source6)
        const protocol = protocolOf(entry)
        const wanted = protocol === NUMBERS.tcp ? addresses.tcp : protocol === NUMBERS.udp ? addresses.udp : undefined
        return source !== undefined && wanted?.has(ipOfBytes(source)) === true
      }
      const deleted = await this.#deleteWhere(netns, isReplying, family === 4 ? AF_INET : AF_INET6)
      open.push(...deleted.flatMap(entry => openTranslated(entry) ?? []))
    }
    return open
  }

  probeClients(
    netns: NetnsPath,
    connections: readonly TcpConnection[],
    options: { readonly mark: number; readonly isBetween: boolean },
  ): void {
    if (connections.length === 0) return
    if (options.isBetween) {
      const socket = new NetlinkSocket(this.#libc, NETLINK_NETFILTER)
      try {
        // A missing entry means that the connection ended or is not translated.
        for (const connection of connections)
          socket.request(CTNETLINK | CT_NEW, 0, nfHeader(AF_INET), ...liberal(connection))
      } finally {
        socket.closeLater()
      }
    }
    sendKeepalives(this.#libc, netns, connections, options.mark)
  }

  async deleteUdpByDestinationPort(netns: NetnsPath, ports: ReadonlySet<number>): Promise<number> {
    if (ports.size === 0) return 0
    const isSent = (entry: ReadonlyMap<number, Buffer>): boolean => {
      const protocol = tuplePart(entry.get(CTA.original), TUPLE.protocol)
      const port = protocol.get(PROTOCOL.destinationPort)
      return protocolOf(entry) === NUMBERS.udp && port !== undefined && ports.has(port.readUInt16BE(0))
    }
    return (await this.#deleteWhere(netns, isSent)).length + (await this.#deleteWhere(netns, isSent, AF_INET6)).length
  }

  /** Runs on another thread: a dump scans the machine's whole hash table, which takes milliseconds. */
  async #deleteWhere(
    netns: NetnsPath,
    matches: (entry: ReadonlyMap<number, Buffer>) => boolean,
    family = AF_INET,
  ): Promise<readonly ReadonlyMap<number, Buffer>[]> {
    const socket = this.#libc.inside(netns, () =>
      tracksNothing() ? undefined : new NetlinkSocket(this.#libc, NETLINK_NETFILTER),
    )
    if (socket === undefined) return []
    try {
      const bodies = await socket.dumpLater(CTNETLINK | CT_GET, nfHeader(family))
      return bodies
        .map(body => parseAttributes(body.subarray(4)))
        .filter(matches)
        .filter(entry => deleteEntry(socket, entry, family))
    } finally {
      socket.closeLater()
    }
  }
}

/** Whether the calling thread's namespace has no entries. False if that is unknown. */
function tracksNothing(): boolean {
  try {
    return readFileSync('/proc/sys/net/netfilter/nf_conntrack_count', 'utf8').trim() === '0'
  } catch {
    return false
  }
}

function tuplePart(tuple: Buffer | undefined, part: number): ReadonlyMap<number, Buffer> {
  return parseAttributes(parseAttributes(tuple ?? Buffer.alloc(0)).get(part) ?? Buffer.alloc(0))
}

/** Returns the connection with the client's addresses if it is open and translated. */
function openTranslated(entry: ReadonlyMap<number, Buffer>): TcpConnection | undefined {
  if (protocolOf(entry) !== NUMBERS.tcp) return undefined
  const [addresses, ports] = [TUPLE.ip, TUPLE.protocol].map(part => tuplePart(entry.get(CTA.original), part))
  const state = tuplePart(entry.get(CTA.protocolInfo), INFO_TCP).get(TCP.state)?.[0] ?? 0
  const [client, server] = [addresses?.get(IP.source), addresses?.get(IP.destination)]
  const [clientPort, serverPort] = [ports?.get(PROTOCOL.sourcePort), ports?.get(PROTOCOL.destinationPort)]
  const backend = tuplePart(entry.get(CTA.reply), TUPLE.ip).get(IP.source)
  if (client === undefined || server === undefined || clientPort === undefined || serverPort === undefined)
    return undefined
  if (state < OPEN.first || state > OPEN.last || backend?.equals(server) === true) return undefined
  return {
    client: ipOfBytes(client),
    clientPort: clientPort.readUInt16BE(0),
    server: ipOfBytes(server),
    serverPort: serverPort.readUInt16BE(0),
  }
}

/** Selects the entry with this server, and disables its window checks. */
function liberal({ client, clientPort, server, serverPort }: TcpConnection): Buffer[] {
  return [
    nested(
      CTA.reply,
      nested(TUPLE.ip, attribute(IP.source, ipBytes(server)), attribute(IP.destination, ipBytes(client))),
      nested(
        TUPLE.protocol,
        attribute(PROTOCOL.number, Buffer.of(NUMBERS.tcp)),
        attribute(PROTOCOL.sourcePort, u16be(serverPort)),
        attribute(PROTOCOL.destinationPort, u16be(clientPort)),
      ),
    ),
    nested(
      CTA.protocolInfo,
      nested(INFO_TCP, attribute(TCP.flagsOriginal, LIBERAL), attribute(TCP.flagsReply, LIBERAL)),
    ),
  ]
}

function protocolOf(entry: ReadonlyMap<number, Buffer>): number | undefined {
  return tuplePart(entry.get(CTA.original), TUPLE.protocol).get(PROTOCOL.number)?.[0]
}

/** Returns false if the entry no longer existed. */
function deleteEntry(socket: NetlinkSocket, entry: ReadonlyMap<number, Buffer>, family: number): boolean {
  const parts = [attribute(CTA.original | NLA_F_NESTED, entry.get(CTA.original) ?? Buffer.alloc(0))]
  for (const type of [CTA.zone, CTA.id]) {
    const value = entry.get(type)
    if (value !== undefined) parts.push(attribute(type, value))
  }
  const errno = socket.request(CTNETLINK | CT_DELETE, 0, nfHeader(family), ...parts)
  if (errno !== 0 && errnoName(errno) !== 'ENOENT') throw netlinkFailure('delete a connection', errno)
  return errno === 0
}

/** struct nfgenmsg */
function nfHeader(family: number): Buffer {
  return Buffer.of(family, 0, 0, 0)
}
