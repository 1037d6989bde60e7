import type { LookupAddress } from 'node:dns'
import { connect, type Socket } from 'node:net'

/** Delay before the next address is tried in parallel (RFC 8305). */
const HEAD_START_MS = 300
/** Error codes for an address family that this host lacks. They are reported only if there is no other error. */
const NO_SUCH_NETWORK: readonly string[] = ['ENETUNREACH', 'EADDRNOTAVAIL', 'EAFNOSUPPORT']

/**
 * Connects to the first address of a host that answers. Slow attempts continue until the timeout. Node's own algorithm
 * drops all but the last address after 250 ms, and the last one may belong to a missing address family (D-811).
 * @throws the most useful error, with `code`; ETIMEDOUT after the timeout
 */
export function connectFirst(addresses: readonly LookupAddress[], port: number, timeoutMs: number): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const waiting = alternating(addresses)
    const connecting = new Set<Socket>()
    const failures: NodeJS.ErrnoException[] = []
    const tryNext = (): void => {
      const target = waiting.shift()
      if (target !== undefined) start(target)
      else if (connecting.size === 0) reject(mostUsefulError(failures))
    }
    const start = ({ address, family }: LookupAddress): void => {
      const socket = connect({ host: address, port, family, timeout: HEAD_START_MS })
      connecting.add(socket)
      const fail = (error: NodeJS.ErrnoException): void => {
        connecting.delete(socket)
        failures.push(error)
        tryNext()
      }
      socket
        .once('error', fail)
        .once('timeout', () => {
          socket.setTimeout(timeoutMs, () => {
            socket.destroy(Object.assign(new Error('connect ETIMEDOUT'), { code: 'ETIMEDOUT', address, port }))
          })
          tryNext()
        })
        .once('connect', () => {
          connecting.delete(socket)
          for (const slower of connecting)
            slower
              .removeAllListeners()
              .on('error', () => undefined)
              .destroy()
          resolve(socket.setTimeout(0).removeAllListeners('timeout').off('error', fail))
        })
    }
    tryNext()
  })
}

/** Alternates address families, beginning with the resolver's first. */
function alternating(addresses: readonly LookupAddress[]): LookupAddress[] {
  const first = addresses.filter(({ family }) => family === addresses[0]?.family)
  const second = addresses.filter(({ family }) => family !== addresses[0]?.family)
  return Array.from({ length: Math.max(first.length, second.length) }, (_, at) => [first[at], second[at]])
    .flat()
    .filter(address => address !== undefined)
}

function mostUsefulError(failures: readonly NodeJS.ErrnoException[]): Error {
  return failures.find(({ code = '' }) => !NO_SUCH_NETWORK.includes(code)) ?? failures[0] ?? new Error('no address')
}
