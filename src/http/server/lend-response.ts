import type { ServerResponse } from 'node:http'
import type { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { descriptorOf, sendsChunks } from '../../base/descriptors.ts'

/**
 * Sends a stream as the body of a response whose headers are flushed. Where it can, the process that makes the stream
 * writes to the client's connection itself.
 */
export async function sendBody(stream: Readable, response: ServerResponse, gone: () => AbortSignal): Promise<void> {
  const { socket } = response
  const isIdle = socket !== null && !socket.destroyed && response.writableLength === 0
  const fd = isIdle && response.chunkedEncoding && response.req.method !== 'HEAD' ? descriptorOf(socket) : undefined
  const sending = fd !== undefined && sendsChunks(stream) ? stream.sendChunks(fd, gone()) : undefined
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
