import type { ServerResponse } from 'node:http'
import { Socket } from 'node:net'
import type { Duplex, Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import type { Clock } from '../../base/clock.ts'
import {
  descriptorOf,
  givesOutput,
  sendsChunks,
  takesDescriptors,
  type DescriptorTaker,
} from '../../base/descriptors.ts'
import { handleOf } from '../../base/node-internals.ts'

/** Input size at which the socket is handed over. Smaller input is faster to copy through this process. */
const LARGE_INPUT_BYTES = 1 << 18

/** Output size at which the socket is handed over. */
const LARGE_OUTPUT_BYTES = 1 << 20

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
  // If the output has ended meanwhile, no more input is needed: joinOutput() discards the rest.
  if (!socket.destroyed && !socket.writableEnded) socket.pipe(stream)
}

/**
 * Stops reading the socket, so that further bytes stay in the kernel's buffer. Returns the bytes that Node has already
 * buffered.
 */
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

/**
 * Sends a stream as the body of a response whose headers are flushed. Where it can, the process that makes the stream
 * writes to the client's connection itself.
 */
export async function sendBody(
  stream: Readable,
  response: ServerResponse,
  disconnectSignal: () => AbortSignal,
): Promise<void> {
  const { socket } = response
  const isIdle = socket !== null && !socket.destroyed && response.writableLength === 0
  const fd = isIdle && response.chunkedEncoding && response.req.method !== 'HEAD' ? descriptorOf(socket) : undefined
  const sending = fd !== undefined && sendsChunks(stream) ? stream.sendChunks(fd, disconnectSignal()) : undefined
  // pipeline() destroys the source when the client disconnects, which ends the following of a log.
  if (sending === undefined) return pipeline(stream, response)
  try {
    await sending
    response.end()
  } catch (error) {
    // Without the last chunk, the client knows that the body is incomplete.
    response.destroy()
    throw error
  } finally {
    stream.destroy()
  }
}
