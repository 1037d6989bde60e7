import koffi from 'koffi'
import { closeSync } from 'node:fs'
import { hasCode } from '../../../src/base/errors.ts'
import { familyOf, ipBytes, ipOfBytes } from '../../../src/base/ip-address.ts'
import type { Echo, Echoes, EchoSocket } from '../icmp-echo.ts'
import type { NetnsPath } from '../netns.ts'
import { checksum, u32 } from './netlink-message.ts'
import type { NetworkLibc } from './network-libc.ts'

const SOCK_RAW = 3
const MSG_DONTWAIT = 0x40
const ICMP_HEADER_BYTES = 8

/** Constants of each address family: linux/in.h, in6.h, icmp.h and icmpv6.h. */
const FAMILIES = {
  4: {
    family: 2,
    protocol: 1,
    /** IP_MTU_DISCOVER, IP_PMTUDISC_PROBE: no fragmentation, and cached path MTUs are ignored. */
    unbroken: { level: 0, name: 10, value: 3 },
    request: 8,
    answer: 0,
    headerBytes: 20,
    /** struct sockaddr_in */
    address: { bytes: 16, at: 4, length: 4 },
  },
  6: {
    family: 10,
    protocol: 58,
    unbroken: { level: 41, name: 23, value: 3 },
    request: 128,
    answer: 129,
    headerBytes: 40,
    /** struct sockaddr_in6 */
    address: { bytes: 28, at: 8, length: 16 },
  },
} as const
type Family = keyof typeof FAMILIES

export class LinuxEchoes implements Echoes {
  readonly #libc: NetworkLibc

  constructor(libc: NetworkLibc) {
    this.#libc = libc
  }

  open(netns: NetnsPath, onEcho: (echo: Echo) => void): EchoSocket {
    const sockets = new Map([[4, this.#openOne(4, netns, onEcho)]])
    try {
      sockets.set(6, this.#openOne(6, netns, onEcho))
    } catch (error) {
      // A kernel without IPv6 has no such addresses to probe.
      if (!hasCode(error, 'socket-failed')) throw error
    }
    return {
      ask: (address, request) => sockets.get(familyOf(address))?.ask(address, request) === true,
      [Symbol.dispose]: () => {
        for (const socket of sockets.values()) socket[Symbol.dispose]()
      },
    }
  }

  #openOne(ipVersion: Family, netns: NetnsPath, onEcho: (echo: Echo) => void): EchoSocket {
    const libc = this.#libc
    const { family, protocol, unbroken, address: sockaddr, headerBytes } = FAMILIES[ipVersion]
    const fd = libc.inside(netns, () => libc.openSocket(family, SOCK_RAW, protocol))
    libc.setsockopt(fd, unbroken.level, unbroken.name, u32(unbroken.value), 4)
    const handle = koffi.node.poll(fd, () => {
      for (;;) {
        const from = Buffer.alloc(sockaddr.bytes)
        const length = Number(
          libc.recvfrom(fd, libc.receiveBuffer, libc.receiveBuffer.length, MSG_DONTWAIT, from, u32(sockaddr.bytes)),
        )
        if (length <= 0) return
        const sender = ipOfBytes(from.subarray(sockaddr.at, sockaddr.at + sockaddr.length))
        const echo = readEcho(ipVersion, libc.receiveBuffer.subarray(0, length), sender)
        if (echo !== undefined) onEcho(echo)
      }
    })
    return {
      ask: (address, { packetBytes, ...echo }) => {
        const packet = echoRequest(ipVersion, echo, packetBytes - headerBytes)
        const to = Buffer.alloc(sockaddr.bytes)
        to.writeUInt16LE(family, 0)
        to.set(ipBytes(address), sockaddr.at)
        return Number(libc.sendto(fd, packet, packet.length, MSG_DONTWAIT, to, to.length)) === packet.length
      },
      [Symbol.dispose]: () => {
        handle.close()
        closeSync(fd)
      },
    }
  }
}

/** RFC 792 and 4443. The kernel adds the IPv6 checksum, which covers the source address. */
function echoRequest(ipVersion: Family, { id, sequence }: Pick<Echo, 'id' | 'sequence'>, bytes: number): Buffer {
  const packet = Buffer.alloc(Math.max(bytes, ICMP_HEADER_BYTES))
  packet.writeUInt8(FAMILIES[ipVersion].request, 0)
  packet.writeUInt16BE(id, 4)
  packet.writeUInt16BE(sequence, 6)
  // The payload is all zeros, which add nothing to the checksum.
  if (ipVersion === 4) packet.writeUInt16BE(checksum(packet.subarray(0, ICMP_HEADER_BYTES)), 2)
  return packet
}

/** Raw sockets receive IPv4 packets with the IP header, IPv6 packets without. */
function readEcho(ipVersion: Family, packet: Buffer, from: string): Echo | undefined {
  const { request, answer } = FAMILIES[ipVersion]
  const start = ipVersion === 4 ? ((packet[0] ?? 0) & 0xf) * 4 : 0
  const type = packet[start]
  if (packet.length < start + ICMP_HEADER_BYTES || (type !== request && type !== answer)) return undefined
  return {
    isAnswer: type === answer,
    from,
    id: packet.readUInt16BE(start + 4),
    sequence: packet.readUInt16BE(start + 6),
  }
}
