import { readFile } from 'node:fs/promises'
import { endianness } from 'node:os'
import { ipOfBytes } from '../../../base/ip-address.ts'
import type { Listener } from './node-ingress.ts'

const LISTENERS_MAX = 20
/** The address of a row of /proc/net/tcp whose state is LISTEN. */
const LISTENING = /^ *\d+: ([0-9A-F]+):([0-9A-F]{4}) \S+ 0A /gm
/** Where containers find the daemon's name server. */
const NAME_SERVER = '127.0.0.11'

/** The TCP sockets that listen in the network namespace of a process. */
export async function listenersOf(pid: number): Promise<readonly Listener[]> {
  // A kernel without IPv6 has no second file.
  const tables = await Promise.all([
    readFile(`/proc/${pid}/net/tcp`, 'latin1'),
    readFile(`/proc/${pid}/net/tcp6`, 'latin1').catch(() => ''),
  ])
  return [...tables.join('\n').matchAll(LISTENING)]
    .map(([, address = '', port = '']) => {
      const words = Buffer.from(address, 'hex')
      return { address: ipOfBytes(endianness() === 'LE' ? words.swap32() : words), port: parseInt(port, 16) }
    })
    .filter(({ address }) => address !== NAME_SERVER)
    .sort((a, b) => a.port - b.port)
    .slice(0, LISTENERS_MAX)
}
