import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import type { Clock } from '../../base/clock.ts'
import { descriptorOf, givesOutput } from '../../base/descriptors.ts'

/** Output size at which the socket is handed over. */
const LARGE_OUTPUT_BYTES = 1 << 20

/** Lets another process write the rest of a large output directly to the client's connection. */
export function lendOutput(stream: Duplex, socket: Socket, clock: Clock): void {
  const fd = descriptorOf(socket)
  if (fd === undefined || !givesOutput(stream)) return
  let bytes = 0
  const count = (chunk: Buffer): void => {
    bytes += chunk.length
    if (bytes < LARGE_OUTPUT_BYTES) return
    stream.off('data', count)
    if (!socket.destroyed) stream.giveOutput(fd, () => untilFlushed(stream, socket, clock))
  }
  stream.on('data', count)
}

async function untilFlushed(stream: Duplex, socket: Socket, clock: Clock): Promise<boolean> {
  while (!socket.destroyed && !socket.writableEnded) {
    // The callback of an empty write runs once all earlier writes are flushed.
    await new Promise<void>(resolve => {
      socket.write('', () => resolve())
    })
    if (stream.readableLength === 0 && socket.writableLength === 0) return true
    await clock.sleep(0)
  }
  return false
}
