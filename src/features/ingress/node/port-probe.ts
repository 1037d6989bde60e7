import { Socket } from 'node:net'
import type { PortProbe } from '../../../../agent/exec/await-ports.ts'
import type { NetnsSockets } from '../../../../agent/kernel/dns-sockets.ts'
import type { Clock } from '../../../base/clock.ts'
import { Deadline } from '../../../daemon/task-access/deadline.ts'
import { listenersOf } from './listeners.ts'
import { connected } from './probe-socket.ts'

/** Long enough for one lost packet. */
const CONNECT_TIMEOUT_MS = 1_500

export function portProbe(parts: {
  readonly sockets: Pick<NetnsSockets, 'connect'>
  readonly netnsOf: (networkId: string) => string
  readonly clock: Clock
}): PortProbe {
  return {
    accepts: async (networkId, address, port, signal) => {
      using deadline = new Deadline(parts.clock, CONNECT_TIMEOUT_MS, signal)
      try {
        const fd = parts.sockets.connect(parts.netnsOf(networkId), address, port)
        await connected(new Socket({ fd }), deadline.signal)
        return true
      } catch (error) {
        signal.throwIfAborted()
        return (error as NodeJS.ErrnoException).code === 'ECONNRESET'
      }
    },
    listeners: async pid =>
      (await listenersOf(pid).catch(() => [])).map(
        ({ address, port }) => `${address.includes(':') ? `[${address}]` : address}:${port}`,
      ),
  }
}
