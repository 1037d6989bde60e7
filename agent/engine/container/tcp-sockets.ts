import { readFile } from 'node:fs/promises'
import { endianness } from 'node:os'
import { ipOfBytes } from '../../../src/base/ip-address.ts'

/** Matches the local address and port, the remote address and the state of a row of /proc/net/tcp. */
const ROW = /^ *\d+: ([0-9A-F]+):([0-9A-F]{4}) ([0-9A-F]+):[0-9A-F]{4} ([0-9A-F]{2}) /gm
const ESTABLISHED = '01'
const LISTEN = '0A'
/** Address of the embedded DNS server inside containers. */
const EMBEDDED_DNS_ADDRESS = '127.0.0.11'

export interface Listener {
  readonly address: string
  readonly port: number
}

export interface TcpSockets {
  /** In the order of their ports. */
  readonly listeners: readonly Listener[]
  /** Whether there is an open connection to another server, such as a database. */
  readonly isConnected: boolean
}

export const NO_SOCKETS: TcpSockets = { listeners: [], isConnected: false }

/** The TCP sockets in the network namespace of a process. */
export async function readTcpSockets(pid: number): Promise<TcpSockets> {
  // A kernel without IPv6 has no tcp6 file.
  const tables = await Promise.all([
    readFile(`/proc/${pid}/net/tcp`, 'latin1'),
    readFile(`/proc/${pid}/net/tcp6`, 'latin1').catch(() => ''),
  ])
  return parseTcpSockets(tables.join('\n'))
}

export function parseTcpSockets(table: string): TcpSockets {
  const rows = [...table.matchAll(ROW)].map(([, local = '', port = '', remote = '', state]) => {
    return { local, port: parseInt(port, 16), remote, state }
  })
  // With SO_REUSEPORT, each worker of a server has a row.
  const listening = new Map(rows.filter(({ state }) => state === LISTEN).map(row => [`${row.local}:${row.port}`, row]))
  const listeners = [...listening.values()]
    .map(({ local, port }) => ({ address: addressOf(local), port }))
    .filter(({ address }) => address !== EMBEDDED_DNS_ADDRESS)
    .sort((a, b) => a.port - b.port)
  const isConnected = rows.some(
    ({ local, port, remote, state }) =>
      state === ESTABLISHED &&
      !listeners.some(each => each.port === port) &&
      remote !== local &&
      !isLoopback(addressOf(remote)),
  )
  return { listeners, isConnected }
}

export function isLoopback(address: string): boolean {
  return /^(::ffff:)?127\.|^::ffff:7f..:|^::1$/.test(address)
}

function addressOf(hex: string): string {
  const words = Buffer.from(hex, 'hex')
  return ipOfBytes(endianness() === 'LE' ? words.swap32() : words)
}
