/**
 * The calls of many nodes on one Unix socket. It stands in for their gRPC connections, which would take more processor
 * time than a small machine has. Messages are encoded as ever, and reach the handlers of the manager's gRPC server.
 */
import { connect, createServer, type Socket } from 'node:net'
import { LightAbort } from '../../../src/base/async/abort.ts'
import { CallerContext } from '../../../src/base/caller-context.ts'
import { Channel } from '../../../src/base/async/channel.ts'
import { messageOf, ShoalError } from '../../../src/base/errors.ts'
import { UNARY_TIMEOUT_MS } from '../../../src/base/rpc.ts'
import type { RpcCallOptions, RpcClient, RpcHandler, RpcMethod } from '../../../src/base/rpc.ts'
import { FrameReader } from '../../../src/platform/rpc/frames.ts'
import { MESSAGE_BYTES_MAX } from '../../../src/platform/rpc/rpc-limits.ts'

/** Length (4), call id (4), length of the text (2). */
const HEAD_BYTES = 10
const NOTHING = new Uint8Array()
/** Text of a stream's requests after the first. */
const NEXT = '+'

/** The text of a call is "PATH NODE", and empty to cancel it. That of an answer is empty, or the reason for its end. */
type OnFrame = (id: number, text: string, body: Uint8Array) => void
export type Handlers = Map<string, readonly [RpcMethod<unknown, unknown>, RpcHandler<unknown, unknown>]>

/** @returns sends a frame; those of one turn share a write */
function exchangeFrames(socket: Socket, onFrame: OnFrame): OnFrame {
  const reader = new FrameReader(MESSAGE_BYTES_MAX, bytes => {
    const frame = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
    const bodyAt = 6 + frame.readUInt16BE(4)
    onFrame(frame.readUInt32BE(0), frame.toString('latin1', 6, bodyAt), frame.subarray(bodyAt))
  })
  socket.on('data', (chunk: Buffer) => reader.read(chunk)).on('error', () => socket.destroy())
  const unsent: Buffer[] = []
  return (id, text, body) => {
    const frame = Buffer.allocUnsafe(HEAD_BYTES + text.length + body.length)
    frame.writeUInt32BE(frame.length - 4)
    frame.writeUInt32BE(id, 4)
    frame.writeUInt16BE(text.length, 8)
    frame.write(text, HEAD_BYTES, 'latin1')
    frame.set(body, HEAD_BYTES + text.length)
    if (unsent.push(frame) === 1) setImmediate(() => socket.write(Buffer.concat(unsent.splice(0))))
  }
}

/** Serves until the process ends. */
export function serveTrunks(path: string, clusterId: string, handlers: Handlers): void {
  createServer(socket => {
    const calls = new Map<number, LightAbort>()
    const streams = new Map<number, Channel<Uint8Array>>()
    const answer = async (id: number, text: string, body: Uint8Array): Promise<void> => {
      const [name = '', nodeId = ''] = text.split(' ')
      const abort = new LightAbort()
      const identity = { nodeId, role: 'worker', clusterId } as const
      const caller = { identity, remoteAddress: '127.0.0.1', isLocal: false, metadata: {} }
      const context = new CallerContext(caller, abort, abort)
      calls.set(id, abort)
      try {
        const [method, handler] = handlers.get(name) ?? []
        if (method === undefined || handler === undefined) throw new Error(`no method ${name}`)
        const request = method.decodeRequest(body)
        if (handler.unary) return send(id, '', method.encodeResponse(await handler.unary(request, context)))
        const later = new Channel<Uint8Array>(Infinity)
        streams.set(id, later)
        const requests = async function* (): AsyncIterable<unknown> {
          yield request
          for await (const next of later) yield method.decodeRequest(next)
        }
        for await (const value of handler(requests(), context)) send(id, '', method.encodeResponse(value))
        send(id, 'the stream ended', NOTHING)
      } catch (error) {
        send(id, error instanceof ShoalError ? error.code : `failed: ${messageOf(error)}`, NOTHING)
      } finally {
        calls.delete(id)
        streams.delete(id)
      }
    }
    const send = exchangeFrames(socket, (id, text, body) => {
      if (text === NEXT) streams.get(id)?.push(body)
      else if (text !== '') void answer(id, text, body)
      else {
        streams.get(id)?.close()
        calls.get(id)?.abort(new Error('the caller gave up'))
      }
    })
  }).listen(path)
}

interface Call {
  push(body: Uint8Array): void
  fail(error: unknown): void
}

/** The nodes' end of a trunk. */
export class Trunk {
  readonly #socket: Socket
  readonly #send: OnFrame
  readonly #calls = new Map<number, Call>()
  #lastId = 0

  constructor(path: string) {
    this.#socket = connect(path).on('close', () => {
      for (const call of this.#calls.values()) call.fail(new Error('the manager is gone'))
    })
    this.#send = exchangeFrames(this.#socket, (id, text, body) => {
      if (text === '') this.#calls.get(id)?.push(body)
      else this.#calls.get(id)?.fail(new Error(text))
    })
  }

  clientOf(nodeId: string): RpcClient {
    return {
      address: 'trunk',
      unary: (method, request, options = {}) => this.#unary(nodeId, method, request, options),
      stream: (method, requests, options = {}) => this.#stream(nodeId, method, requests, options),
      [Symbol.asyncDispose]: async () => {},
    }
  }

  async #unary<Req, Res>(
    nodeId: string,
    method: RpcMethod<Req, Res>,
    request: Req,
    options: RpcCallOptions,
  ): Promise<Res> {
    const { signal, timeoutMs = UNARY_TIMEOUT_MS } = options
    let end: ((isCancelled: boolean) => void) | undefined
    let timer: NodeJS.Timeout | undefined
    let body: Uint8Array | undefined
    try {
      body = await new Promise<Uint8Array>((push, fail) => {
        end = this.#begin(`${method.path} ${nodeId}`, method.encodeRequest(request), { push, fail }, signal)
        timer = setTimeout(() => fail(new Error(`${method.path} timed out`)), timeoutMs)
      })
      return method.decodeResponse(body)
    } finally {
      clearTimeout(timer)
      end?.(body === undefined)
    }
  }

  async *#stream<Req, Res>(
    nodeId: string,
    method: RpcMethod<Req, Res>,
    requests: AsyncIterable<Req>,
    { signal }: RpcCallOptions,
  ): AsyncIterable<Res> {
    const pending = requests[Symbol.asyncIterator]()
    const first = await pending.next()
    if (first.done === true) return
    const bodies = new Channel<Uint8Array>(Infinity)
    const end = this.#begin(`${method.path} ${nodeId}`, method.encodeRequest(first.value), bodies, signal)
    const id = this.#lastId
    const sendRest = async (): Promise<void> => {
      for (let next = await pending.next(); next.done !== true; next = await pending.next())
        this.#send(id, NEXT, method.encodeRequest(next.value))
    }
    sendRest().catch((error: unknown) => bodies.fail(error))
    try {
      for await (const body of bodies) yield method.decodeResponse(body)
    } finally {
      end(true)
    }
  }

  #begin(text: string, body: Uint8Array, call: Call, signal?: AbortSignal): (isCancelled: boolean) => void {
    signal?.throwIfAborted()
    if (this.#socket.destroyed) throw new Error('the manager is gone')
    const id = ++this.#lastId
    const onAbort = (): void => call.fail(signal?.reason)
    signal?.addEventListener('abort', onAbort)
    this.#calls.set(id, call)
    this.#send(id, text, body)
    return isCancelled => {
      signal?.removeEventListener('abort', onAbort)
      this.#calls.delete(id)
      if (isCancelled) this.#send(id, '', NOTHING)
    }
  }
}
