import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Readable } from 'node:stream'
import { descriptorOf, type LentBody } from '../../base/descriptors.ts'
import { parserBufferOf } from '../../base/node-internals.ts'
import { ChunkPosition, headersEnd } from './chunk-position.ts'
import { startReading, stopReading } from './lend-input.ts'

/** The requests besides PUT that carry one archive. */
const POSTED_ARCHIVE = /^(\/v[\d.]+)?\/(build|images\/create)(\?|$)/

/** A request whose body another process may read directly from the connection. */
export interface Lendable {
  readonly position: ChunkPosition
  readonly response: ServerResponse
}

/**
 * Tracks the read position in an uploaded archive, so that another process can read the rest from the connection. Call
 * it synchronously in the `request` event: Node's parser exposes its buffer only then.
 */
export function trackBody(incoming: IncomingMessage, response: ServerResponse): Lendable | undefined {
  if (incoming.headers['transfer-encoding'] !== 'chunked') return undefined
  const { socket, method, url = '' } = incoming
  if (method !== 'PUT' && !(method === 'POST' && POSTED_ARCHIVE.test(url))) return undefined
  const bytes = descriptorOf(socket) === undefined ? undefined : parserBufferOf(socket)
  // Skip the rare requests whose headers arrived in several reads, or after another request.
  if (bytes?.toString('latin1', 0, method.length + 1) !== `${method} `) return undefined
  const end = headersEnd(bytes)
  if (end === undefined) return undefined
  const position = new ChunkPosition()
  position.take(bytes.subarray(end))
  const take = (chunk: Buffer): void => position.take(chunk)
  socket.on('data', take)
  incoming.once('end', () => socket.off('data', take))
  return { position, response }
}

/** Hands the rest of the body to another process by file descriptor. @param body the result of requestBody() */
export function lendBody(
  incoming: IncomingMessage,
  body: Readable,
  { position, response }: Lendable,
): LentBody | undefined {
  const { socket } = incoming
  const fd = descriptorOf(socket)
  if (fd === undefined || incoming.complete || response.headersSent) return undefined
  // Each read() passes the bytes on, from the connection to the request and from there to the body.
  stopReading(socket)
  while (incoming.read() !== null);
  const contents: Buffer[] = []
  for (let chunk = body.read() as Buffer | null; chunk !== null; chunk = body.read() as Buffer | null)
    contents.push(chunk)
  const whole = Buffer.concat(contents)
  const head = position.bodyFrom(whole)
  if (head === undefined) {
    body.unshift(whole)
    startReading(socket)
    return undefined
  }
  response.setHeader('Connection', 'close')
  socket.removeAllListeners('data')
  socket.removeAllListeners('end')
  // The client may still send after a refusal: closing at once would lose the answer. drainRest() limits the time.
  socket.destroySoon = () => {
    socket.end()
  }
  return {
    fd,
    head,
    giveBack: () => {
      body.destroy()
      socket.on('end', () => socket.destroy())
      socket.resume()
      startReading(socket)
    },
  }
}
