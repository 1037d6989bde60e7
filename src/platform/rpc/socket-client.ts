import {
  connect,
  constants,
  type ClientHttp2Session,
  type ClientHttp2Stream,
  type IncomingHttpHeaders,
} from 'node:http2'
import type { Duplex } from 'node:stream'
import { DetailedError } from '../../base/detailed-error.ts'
import { ShoalError, type ErrorKind } from '../../base/errors.ts'
import type { RpcMethod } from '../../base/rpc.ts'
import { percentDecode } from '../../base/text/parse-values.ts'
import { ReadPace } from './read-pace.ts'
import { WINDOW_BYTES } from './rpc-limits.ts'

const MESSAGE_PREFIX_BYTES = 5
/** Limit on received bytes that are not consumed yet. Beyond it, reading pauses. */
const HELD_BYTES_MAX = 1 << 20
/** The metadata size limit of Go's gRPC servers. The patterns of a .dockerignore are sent as metadata. */
const METADATA_BYTES_MAX = 16 << 20
const FIRST_BUFFER_BYTES = 1024
const { HTTP2_HEADER_METHOD, HTTP2_HEADER_PATH } = constants
/** Statuses of gRPC that callers tell apart. */
const KINDS: Readonly<Record<string, ErrorKind>> = {
  1: 'cancelled',
  3: 'invalid-argument',
  5: 'not-found',
  7: 'permission-denied',
  12: 'not-implemented',
  16: 'unauthenticated',
}

export interface SocketCallOptions {
  /** A list becomes one header for each value. */
  readonly metadata?: Readonly<Record<string, string | readonly string[]>>
  readonly signal?: AbortSignal
}

/**
 * A gRPC client on an existing connection, such as one that the peer has opened. grpc-js can only use connections that
 * it opens itself.
 */
export class SocketClient implements Disposable {
  readonly #session: ClientHttp2Session
  readonly #pace: ReadPace

  constructor(socket: Duplex) {
    this.#pace = new ReadPace(socket)
    this.#session = connect('http://client', {
      createConnection: () => socket,
      maxSendHeaderBlockLength: METADATA_BYTES_MAX,
      settings: { initialWindowSize: WINDOW_BYTES, enablePush: false },
    })
    this.#session.once('connect', () => this.#session.setLocalWindowSize(WINDOW_BYTES))
    // Session errors are ignored here, because each call reports them too.
    this.#session.on('error', () => undefined)
    // Sockets from an HTTP server stay half open when the peer disconnects.
    socket.once('end', () => this.#session.destroy())
    this.#session.once('close', () => socket.destroy())
  }

  /** Called once, when the connection has ended. */
  onClose(action: () => void): void {
    this.#session.once('close', action)
  }

  [Symbol.dispose](): void {
    this.#session.destroy()
  }

  /** @throws ShoalError `peer-call-failed` with the kind of the answer's status */
  async unary<Req, Res>(method: RpcMethod<Req, Res>, request: Req, options: SocketCallOptions = {}): Promise<Res> {
    const requests = async function* (): AsyncIterable<Req> {
      yield request
    }
    for await (const response of this.stream(method, requests(), options)) return response
    throw failure(method.path, '13', 'it ended without an answer')
  }

  /** Ends when the other side does. @throws as `unary` */
  async *stream<Req, Res>(
    method: RpcMethod<Req, Res>,
    requests: AsyncIterable<Req>,
    options: SocketCallOptions = {},
  ): AsyncGenerator<Res, void, undefined> {
    const singly = async function* (): AsyncIterable<readonly Req[]> {
      for await (const request of requests) yield [request]
    }
    for await (const messages of this.batches(method, singly(), options))
      for (const message of messages) yield method.decodeResponse(message)
  }

  /** Like stream(), for many small messages: sends requests in batches, and yields batches of undecoded responses. */
  async *batches<Req>(
    method: RpcMethod<Req, unknown>,
    requests: AsyncIterable<readonly Req[]>,
    { metadata = {}, signal }: SocketCallOptions = {},
  ): AsyncGenerator<Iterable<Uint8Array>, void, undefined> {
    if (this.#session.destroyed) throw failure(method.path, '14', 'the connection has ended')
    const call = this.#session.request(
      {
        [HTTP2_HEADER_METHOD]: 'POST',
        [HTTP2_HEADER_PATH]: `/${method.path}`,
        'content-type': 'application/grpc',
        te: 'trailers',
        ...(metadata as Readonly<Record<string, string | string[]>>),
      },
      { signal },
    )
    let status: { readonly code: string; readonly message: string; readonly details?: string } | undefined
    const recordStatus = (headers: IncomingHttpHeaders): void => {
      const { 'grpc-status': code, 'grpc-message': message = '', 'grpc-status-details-bin': details } = headers
      if (code === undefined) return
      status = { code: code.toString(), message: percentDecode(message.toString()), details: details?.toString() }
    }
    // Reported by the reader below. Without a listener, the error would crash the process.
    call.on('error', () => undefined)
    call.on('response', recordStatus)
    call.on('trailers', recordStatus)
    send(call, method, requests, this.#pace).catch((error: unknown) => call.destroy(error as Error))
    try {
      yield* messagesOf(call, this.#pace)
    } catch (error) {
      signal?.throwIfAborted()
      throw failure(method.path, '14', (error as Error).message)
    } finally {
      if (!call.closed) call.close(constants.NGHTTP2_CANCEL)
    }
    if (status !== undefined && status.code !== '0')
      throw failure(method.path, status.code, status.message, status.details)
  }
}

async function send<Req>(
  call: ClientHttp2Stream,
  method: RpcMethod<Req, unknown>,
  batches: AsyncIterable<readonly Req[]>,
  pace: ReadPace,
): Promise<void> {
  for await (const requests of batches) {
    if (call.destroyed) return
    const bodies = requests.map(request => method.encodeRequest(request))
    const frames = Buffer.allocUnsafe(bodies.reduce((sum, body) => sum + MESSAGE_PREFIX_BYTES + body.length, 0))
    let at = 0
    for (const body of bodies) {
      frames.writeUInt8(0, at)
      frames.writeUInt32BE(body.length, at + 1)
      frames.set(body, at + MESSAGE_PREFIX_BYTES)
      at += MESSAGE_PREFIX_BYTES + body.length
    }
    pace.sent()
    if (!call.write(frames)) await drained(call)
  }
  if (!call.destroyed) call.end()
}

async function drained(call: ClientHttp2Stream): Promise<void> {
  await new Promise<void>(resolve => {
    const end = (): void => {
      call.off('drain', end)
      call.off('close', end)
      resolve()
    }
    call.on('drain', end)
    call.on('close', end)
  })
}

/** Splits the stream into gRPC messages. Each is prefixed with a compression flag (unused) and its length. */
async function* messagesOf(call: ClientHttp2Stream, pace: ReadPace): AsyncIterable<Iterable<Uint8Array>> {
  let rest: Buffer = Buffer.alloc(0)
  for await (const bytes of arrivals(call)) {
    rest = rest.length === 0 ? bytes : Buffer.concat([rest, bytes])
    pace.arrived(rest.length)
    let at = 0
    while (rest.length >= at + MESSAGE_PREFIX_BYTES && rest.length >= endOfMessage(rest, at))
      at = endOfMessage(rest, at)
    const whole = rest.subarray(0, at)
    rest = rest.subarray(at)
    if (at > 0) yield splitMessages(whole)
  }
}

/** Yields messages lazily: thousands at once would outlive the young generation, and make the heap grow. */
function* splitMessages(bytes: Buffer): Iterable<Uint8Array> {
  for (let at = 0; at < bytes.length; at = endOfMessage(bytes, at))
    yield bytes.subarray(at + MESSAGE_PREFIX_BYTES, endOfMessage(bytes, at))
}

function endOfMessage(bytes: Buffer, at: number): number {
  return at + MESSAGE_PREFIX_BYTES + bytes.readUInt32BE(at + 1)
}

/**
 * Yields all data that arrives in one turn of the event loop as one buffer. The stream's own iterator costs promises
 * for each HTTP/2 frame, and most messages have a frame of their own.
 */
async function* arrivals(call: ClientHttp2Stream): AsyncIterable<Buffer> {
  const arrived = {
    buffer: Buffer.alloc(0),
    bytes: 0,
    end: undefined as { readonly error?: Error } | undefined,
    isWaking: false,
    wake: (): void => undefined,
  }
  const changed = (): void => {
    if (arrived.isWaking) return
    arrived.isWaking = true
    setImmediate(() => {
      arrived.isWaking = false
      arrived.wake()
    })
  }
  const end = (error?: Error): void => {
    arrived.end ??= error === undefined ? {} : { error }
    changed()
  }
  call.on('data', (chunk: Buffer) => {
    // Copy each chunk into one buffer immediately: thousands of retained chunks would outlive V8's young generation,
    // and make the heap grow.
    const { buffer, bytes } = arrived
    if (bytes + chunk.length > buffer.length) {
      arrived.buffer = Buffer.allocUnsafe(Math.max(2 * buffer.length, bytes + chunk.length, FIRST_BUFFER_BYTES))
      buffer.copy(arrived.buffer, 0, 0, bytes)
    }
    arrived.buffer.set(chunk, bytes)
    arrived.bytes += chunk.length
    if (arrived.bytes >= HELD_BYTES_MAX) call.pause()
    changed()
  })
  call.on('end', () => end())
  call.on('error', end)
  call.on('close', () => end(new Error('the connection has ended')))
  for (;;) {
    if (arrived.bytes > 0) {
      const taken = Buffer.from(arrived.buffer.subarray(0, arrived.bytes))
      arrived.bytes = 0
      call.resume()
      yield taken
    } else if (arrived.end === undefined) await new Promise<void>(resolve => (arrived.wake = resolve))
    else if (arrived.end.error === undefined) return
    else throw arrived.end.error
  }
}

/** @param code a gRPC status, such as 13 (INTERNAL) or 14 (UNAVAILABLE) @param details base64 of a google.rpc.Status */
function failure(path: string, code: string, message: string, details?: string): ShoalError {
  const [kind, text] = [KINDS[code] ?? 'unavailable', `${path}: ${message}`]
  if (details === undefined) return new ShoalError(kind, 'peer-call-failed', text)
  return new DetailedError(kind, 'peer-call-failed', text, {
    code: Number(code),
    bytes: Buffer.from(details, 'base64'),
  })
}
