import { closeSync } from 'node:fs'
import { ipBytes } from '../../../src/base/ip-address.ts'
import type { TcpConnection } from '../conntrack.ts'
import type { NetnsPath } from '../netns.ts'
import { checksum, u16be, u32 } from './netlink-message.ts'
import type { NetworkLibc } from './network-libc.ts'

const AF_INET = 2
const SOCK_RAW = 3
/** With this protocol the sender provides the IP header. */
const IPPROTO_RAW = 255
const IPPROTO_TCP = 6
const SOL_SOCKET = 1
const SO_MARK = 36
const ACK = 0x10
/** TCP sequence numbers. At least one of the two is outside the client's window, which makes the client respond. */
const SEQUENCES = [0, 0x80000000]

/**
 * Sends a TCP keepalive to the client of each connection, in the name of the server: an ACK without data. The client
 * answers with its state of the connection.
 */
export function sendKeepalives(
  libc: NetworkLibc,
  netns: NetnsPath,
  connections: readonly TcpConnection[],
  mark: number,
): void {
  libc.inside(netns, () => {
    const fd = libc.openSocket(AF_INET, SOCK_RAW, IPPROTO_RAW)
    try {
      libc.setsockopt(fd, SOL_SOCKET, SO_MARK, u32(mark), 4)
      for (const connection of connections) {
        const client = Buffer.concat([Buffer.of(AF_INET, 0, 0, 0), ipBytes(connection.client), Buffer.alloc(8)])
        // Skip a client to which there is no route.
        if (libc.connect(fd, client, client.length) !== 0) continue
        for (const sequence of SEQUENCES) {
          const packet = keepalive(connection, sequence)
          libc.send(fd, packet, packet.length, 0)
        }
      }
    } finally {
      closeSync(fd)
    }
  })
}

/** The kernel fills in the length and checksum of the IP header. */
export function keepalive({ client, clientPort, server, serverPort }: TcpConnection, sequence: number): Buffer {
  const addresses = Buffer.concat([ipBytes(server), ipBytes(client)])
  const tcp = Buffer.alloc(20)
  tcp.writeUInt16BE(serverPort, 0)
  tcp.writeUInt16BE(clientPort, 2)
  tcp.writeUInt32BE(sequence, 4)
  tcp[12] = (tcp.length / 4) << 4
  tcp[13] = ACK
  tcp.writeUInt16BE(checksum(Buffer.concat([addresses, u16be(IPPROTO_TCP), u16be(tcp.length), tcp])), 16)
  const ttl = 64
  return Buffer.concat([Buffer.of(0x45, 0, 0, 0, 0, 0, 0, 0, ttl, IPPROTO_TCP, 0, 0), addresses, tcp])
}
