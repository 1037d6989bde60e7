import { Socket, type Server } from 'node:net'
import koffi from 'koffi'
import { handleOf } from '../../base/node-internals.ts'

/** Maximum connections accepted per event loop turn. Their TLS handshakes take about a tenth of a second in total. */
const PER_TURN_MAX = 32
/** SOCK_NONBLOCK and SOCK_CLOEXEC. */
const FLAGS = 0o4000 | 0o2000000

/**
 * Makes a TCP server accept many connections per event loop turn. Node accepts only one, so with a thousand waiting
 * nodes a busy manager would accept each after its timeout, and none would ever connect.
 */
export function acceptWaiting(server: Server): void {
  const accept = koffi.load('libc.so.6').func('int accept4(int fd, void *address, void *length, int flags)')
  const acceptOthers = (): void => {
    const listening = handleOf(server)?.fd ?? -1
    for (let count = 1; count < PER_TURN_MAX; count++) {
      const fd = accept(listening, null, null, FLAGS) as number
      // Ignore errors here: Node reports them when its own accept fails.
      if (fd < 0) break
      server.emit('connection', new Socket({ fd }).setNoDelay())
    }
    server.once('connection', acceptOthers)
  }
  server.once('connection', acceptOthers)
}
