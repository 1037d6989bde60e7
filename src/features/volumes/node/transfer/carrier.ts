import type { VolumeTransfer } from '../../../../api/generated/objects.ts'
import type { VolumeHost } from '../volume-host.ts'
import { LocalSource, type LocalSourceOptions } from './local-source.ts'
import { Replica, type ReplicaOptions } from './replica.ts'
import { requireRsync } from './rsync.ts'
import { RemoteSource, serveCall } from './source-protocol.ts'
import { offerTransfer, sourceDialer } from './transfer-links.ts'

export type Receiver = Pick<Replica, 'bytes' | 'progress' | 'catchUp' | 'finish' | 'complete'>

/** Takes the data of a transfer from node to node. */
export interface Carrier {
  /** @throws if this node cannot take part in transfers */
  require(host: VolumeHost): Promise<void>
  /** Serves the target until the signal aborts. */
  offer(
    options: LocalSourceOptions,
    transfer: VolumeTransfer,
    onReady: (endpoint: string) => Promise<void>,
  ): Promise<void>
  receiver(options: Omit<ReplicaOptions, 'source'>, transfer: VolumeTransfer): Receiver
}

export const RSYNC_CARRIER: Carrier = {
  require: ({ kernel, hostname }) => requireRsync(kernel.processes, hostname),
  offer: async (options, transfer, onReady) => {
    const { host, signal } = options
    await using source = new LocalSource(options)
    await offerTransfer(host, transfer, connection => void serveCall(source, connection, host.clock), onReady, signal)
  },
  receiver: (options, transfer) =>
    new Replica({ ...options, source: new RemoteSource(sourceDialer(options.host, transfer, options.signal)) }),
}
