import { Socket } from 'node:net'
import type { Duplex, Readable } from 'node:stream'
import { descriptorOf, takesDescriptors, type DescriptorTaker } from '../../base/descriptors.ts'
import { handleOf } from '../../base/node-internals.ts'

/** Input size at which the socket is handed over. Smaller input is faster to copy through this process. */
const LARGE_INPUT_BYTES = 1 << 18

/**
 * Pipes a client's input into a stream. If the input is large and the stream accepts file descriptors, another process
 * reads the rest directly from the client's connection.
 */
export function pipeInput(input: Readable, stream: Duplex): void {
  input.pipe(stream)
  if (!(input instanceof Socket) || !takesDescriptors(stream)) return
  let bytes = 0
  const count = (chunk: Buffer): void => {
    bytes += chunk.length
    if (bytes < LARGE_INPUT_BYTES) return
    input.off('data', count)
    void lend(input, stream)
  }
  input.on('data', count)
}

async function lend(socket: Socket, stream: Duplex & DescriptorTaker): Promise<void> {
  const fd = descriptorOf(socket)
  if (fd === undefined) return
  socket.unpipe(stream)
  const rest = stopReading(socket)
  await new Promise<void>(resolve => {
    stream.write(rest, () => resolve())
  })
  if (!socket.readableEnded && !stream.destroyed) await stream.takeInput(fd)
  startReading(socket)
  // Output that has ended meanwhile needs no more input: joinOutput() drops it.
  if (!socket.destroyed && !socket.writableEnded) socket.pipe(stream)
}

/** Leaves further bytes in the kernel. Returns those that were read already. */
export function stopReading(socket: Socket): Buffer {
  socket.pause()
  const rest = (socket.read() as Buffer | null) ?? Buffer.alloc(0)
  const handle = handleOf(socket)
  if (handle !== undefined) {
    handle.reading = false
    handle.readStop()
  }
  return rest
}

/** Undoes stopReading(). The socket would not restart by itself: it still waits for its earlier read. */
export function startReading(socket: Socket): void {
  const handle = handleOf(socket)
  if (handle === undefined || handle.reading) return
  handle.reading = true
  handle.readStart()
}
