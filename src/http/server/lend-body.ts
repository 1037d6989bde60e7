import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Readable } from 'node:stream'
import { descriptorOf, type LentBody } from '../../base/descriptors.ts'
import { parserBufferOf } from '../../base/node-internals.ts'
import { startReading, stopReading } from './lend-socket.ts'

/** Paths of the POST requests whose body is a single archive. PUT requests count as archive uploads on any path. */
const POSTED_ARCHIVE = /^(\/v[\d.]+)?\/(build|images\/create)(\?|$)/

const CR = 13
const LF = 10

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
  position.advance(bytes.subarray(end))
  const advance = (chunk: Buffer): void => position.advance(chunk)
  socket.on('data', advance)
  incoming.once('end', () => socket.off('data', advance))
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
  // Drain the bytes that are already buffered: from the socket into `incoming`, and from there into `body`.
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
  // Only half-close after the response: the client may still be uploading after an error, and a full close would lose
  // the response. drainRest() limits the wait.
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

/** Where a reader is in a chunked body (RFC 9112, 7.1). */
export class ChunkPosition {
  /** The part of the next chunk-size line read so far. Undefined inside a chunk. */
  #line: string | undefined = ''
  /** Bytes that are left of the chunk, with the line break after it. */
  #left = 0
  #hasReachedLastChunk = false

  advance(bytes: Buffer): void {
    for (let at = 0; at < bytes.length && !this.#hasReachedLastChunk;) {
      if (this.#line === undefined) {
        const step = Math.min(this.#left, bytes.length - at)
        this.#left -= step
        at += step
        if (this.#left === 0) this.#line = ''
        continue
      }
      const end = bytes.indexOf(LF, at)
      this.#line += bytes.toString('latin1', at, end < 0 ? bytes.length : end)
      if (end < 0) return
      at = end + 1
      const size = parseInt(this.#line, 16)
      this.#hasReachedLastChunk = !(size > 0)
      this.#left = size + 2
      this.#line = undefined
    }
  }

  /**
   * Re-encodes the contents read so far as the start of a chunked body that the connection's unread bytes continue.
   * Undefined if there are no contents, or if the last chunk has begun.
   */
  bodyFrom(contents: Buffer): Buffer | undefined {
    if (this.#hasReachedLastChunk || contents.length === 0) return undefined
    const isInsideChunk = this.#line === undefined
    const size = contents.length + (isInsideChunk ? Math.max(this.#left - 2, 0) : 0)
    const after = isInsideChunk ? ([undefined, '\r'][2 - this.#left] ?? '') : `\r\n${this.#line}`
    return Buffer.concat([Buffer.from(`${size.toString(16)}\r\n`), contents, Buffer.from(after, 'latin1')])
  }
}

/** The offset after the HTTP headers that these bytes start with; undefined if the headers are incomplete. */
function headersEnd(bytes: Buffer): number | undefined {
  const at = bytes.indexOf(Buffer.from([CR, LF, CR, LF]))
  return at < 0 ? undefined : at + 4
}
