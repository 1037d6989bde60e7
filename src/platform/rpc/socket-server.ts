import { createServer, type ServerHttp2Session, type ServerHttp2Stream } from 'node:http2'
import { Duplex } from 'node:stream'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { messageOf, ShoalError, type ErrorKind } from '../../base/errors.ts'
import type { RpcMethod } from '../../base/rpc.ts'
import { ERROR_TEXT_MAX, MESSAGE_BYTES_MAX, WINDOW_BYTES } from './rpc-limits.ts'

const MESSAGE_PREFIX_BYTES = 5
/** Small messages are written together, up to this size. */
const BATCH_BYTES = 64 * 1024
/** The header limit is high, because builds send each pattern of a .dockerignore as gRPC metadata. */
const HEADERS_MAX = 65_536
const HEADER_LIST_BYTES_MAX = 8 * 1024 * 1024
const SESSION_MEGABYTES_MAX = 256
const UNKNOWN = 2
const STATUSES: Partial<Record<ErrorKind, number>> = {
  'invalid-argument': 3,
  'not-found': 5,
  'already-exists': 6,
  'permission-denied': 7,
  'failed-precondition': 9,
  'not-implemented': 12,
}

/** One call of any kind, for its handler. */
export interface SocketCall<Req, Res> {
  /** Ends when the caller has sent everything, and throws when it has cancelled the call. */
  readonly requests: AsyncIterable<Req>
  /** All values of a header. */
  header(name: string): readonly string[]
  /** Never waits: a handler that sends much awaits `ready()` in between. */
  send(response: Res): void
  /** Resolves when the connection can accept more data. @throws when the call has ended */
  ready(): Promise<void>
}

type Handler = (stream: ServerHttp2Stream, headers: readonly string[]) => Promise<void>

/**
 * Serves gRPC on a connection that this side has opened. Unlike grpc-js it keeps the values of a repeated header apart,
 * writes small messages together, and loads in no time.
 */
export class SocketServer implements Disposable {
  readonly #handlers = new Map<string, Handler>()
  #session: ServerHttp2Session | undefined
  #socket: Duplex | undefined

  /** Such as "/package.Service/Method". */
  get paths(): readonly string[] {
    return [...this.#handlers.keys()]
  }

  /** The call ends with the handler, and fails with what it throws. */
  handle<Req, Res>(method: RpcMethod<Req, Res>, handler: (call: SocketCall<Req, Res>) => Promise<void>): void {
    this.#handlers.set(`/${method.path}`, async (stream, headers) => {
      const writer = new CallWriter(stream)
      try {
        await handler({
          requests: requestsOf(stream, method),
          header: name => headers.filter((_value, at) => at % 2 === 1 && headers[at - 1] === name),
          send: response => writer.send(method.encodeResponse(response)),
          ready: () => writer.ready(),
        })
        writer.end({ 'grpc-status': 0 })
      } catch (error) {
        writer.end(statusOf(error))
      }
    })
  }

  handleUnary<Req, Res>(
    method: RpcMethod<Req, Res>,
    answer: (request: Req, call: Pick<SocketCall<Req, Res>, 'header'>) => Promise<Res>,
  ): void {
    this.handle(method, async call => {
      for await (const request of call.requests) call.send(await answer(request, call))
    })
  }

  serve(socket: Duplex): void {
    const server = createServer({
      maxHeaderListPairs: HEADERS_MAX,
      maxSessionMemory: SESSION_MEGABYTES_MAX,
      settings: { initialWindowSize: WINDOW_BYTES, maxHeaderListSize: HEADER_LIST_BYTES_MAX },
    })
    server.on('session', session => {
      this.#session = session
      session.setLocalWindowSize(WINDOW_BYTES)
    })
    server.on('stream', (stream, { ':path': path = '' }, _flags, headers: readonly string[] = []) => {
      // Reported by the call's reader and writer.
      stream.on('error', () => undefined)
      const handler = this.#handlers.get(path)
      if (handler !== undefined) void handler(stream, headers)
      else new CallWriter(stream).end({ 'grpc-status': STATUSES['not-implemented'], 'grpc-message': 'unknown method' })
    })
    this.#socket = socket
    server.emit('connection', neverBlocked(socket))
  }

  [Symbol.dispose](): void {
    this.#session?.destroy()
    this.#socket?.destroy()
  }
}

/**
 * Wraps a socket so that writes complete immediately. Node's HTTP/2 does not read during a write, so two peers that
 * both send a lot would deadlock. The peer's flow control window bounds the buffered data.
 */
function neverBlocked(socket: Duplex): Duplex {
  const connection = new Duplex({
    read: () => socket.resume(),
    write: (chunk: Buffer, _encoding, done) => {
      socket.write(chunk)
      done()
    },
    writev: (chunks, done) => {
      socket.write(Buffer.concat(chunks.map(({ chunk }) => chunk as Buffer)))
      done()
    },
  })
  socket.on('data', (chunk: Buffer) => connection.push(chunk) || socket.pause())
  for (const event of ['end', 'error', 'close']) socket.on(event, () => connection.destroy())
  return connection.on('close', () => socket.destroy())
}

type Status = Readonly<Record<string, string | number | undefined>>

class CallWriter {
  readonly #stream: ServerHttp2Stream
  #batch: Uint8Array[] = []
  #batchBytes = 0

  constructor(stream: ServerHttp2Stream) {
    this.#stream = stream
    if (!this.#isOver) stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true })
  }

  get #isOver(): boolean {
    return this.#stream.closed || this.#stream.destroyed || this.#stream.writableEnded
  }

  send(message: Uint8Array): void {
    const header = Buffer.allocUnsafe(MESSAGE_PREFIX_BYTES).fill(0)
    header.writeUInt32BE(message.length, 1)
    if (this.#batch.length === 0) setImmediate(() => this.#flush())
    this.#batch.push(header, message)
    this.#batchBytes += MESSAGE_PREFIX_BYTES + message.length
    if (this.#batchBytes >= BATCH_BYTES) this.#flush()
  }

  async ready(): Promise<void> {
    const stream = this.#stream
    if (!this.#isOver && stream.writableLength >= WINDOW_BYTES) {
      await new Promise<void>(resolve => {
        const end = (): void => {
          stream.off('drain', end).off('close', end)
          resolve()
        }
        stream.on('drain', end).on('close', end)
      })
      // Yield to the event loop: writes complete immediately, so this call would otherwise starve the others.
      await nextTurn()
    }
    if (this.#isOver) throw cancelled()
  }

  end(status: Status): void {
    this.#flush()
    if (this.#isOver) return
    const stream = this.#stream
    stream.once('wantTrailers', () => stream.sendTrailers(status))
    stream.end()
    // What the caller still sends must not use up the connection's window.
    stream.resume()
  }

  #flush(): void {
    if (this.#batch.length > 0 && !this.#isOver) this.#stream.write(Buffer.concat(this.#batch, this.#batchBytes))
    this.#batch = []
    this.#batchBytes = 0
  }
}

async function* requestsOf<Req>(stream: ServerHttp2Stream, method: RpcMethod<Req, unknown>): AsyncIterable<Req> {
  let parts: Buffer[] = []
  let bytes = 0
  let wanted = MESSAGE_PREFIX_BYTES
  for await (const chunk of stream.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
    parts.push(chunk)
    bytes += chunk.length
    if (bytes < wanted) continue
    let rest = parts.length === 1 ? chunk : Buffer.concat(parts)
    for (;;) {
      wanted = MESSAGE_PREFIX_BYTES + (rest.length < MESSAGE_PREFIX_BYTES ? 0 : rest.readUInt32BE(1))
      if (wanted > MESSAGE_BYTES_MAX)
        throw new ShoalError('resource-exhausted', 'message-too-large', `a message exceeds ${MESSAGE_BYTES_MAX} bytes`)
      if (rest.length < wanted) break
      yield method.decodeRequest(rest.subarray(MESSAGE_PREFIX_BYTES, wanted))
      rest = rest.subarray(wanted)
    }
    parts = rest.length === 0 ? [] : [rest]
    bytes = rest.length
  }
  // Check for cancellation explicitly, because the stream of a cancelled call also ends without an error.
  if (bytes > 0 || stream.aborted || stream.closed || stream.destroyed) throw cancelled()
}

function statusOf(error: unknown): Status {
  return {
    'grpc-status': (error instanceof ShoalError ? STATUSES[error.kind] : undefined) ?? UNKNOWN,
    // The round trip through a Buffer replaces lone surrogates, on which encodeURIComponent() throws.
    'grpc-message': encodeURIComponent(Buffer.from(messageOf(error).slice(0, ERROR_TEXT_MAX)).toString()),
  }
}

function cancelled(): ShoalError {
  return new ShoalError('cancelled', 'cancelled', 'the caller went away')
}
