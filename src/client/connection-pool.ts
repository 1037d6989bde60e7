import {
  request,
  type ClientRequest,
  type IncomingMessage,
  type OutgoingHttpHeaders,
  type RequestOptions,
} from 'node:http'
import { Duplex } from 'node:stream'

/** The first byte of every response. */
const RESPONSE_START = 'H'.charCodeAt(0)

/**
 * Keeps connections that are costly to open, as those that need an SSH login. Unlike Node's agent, it can pipeline:
 * concurrent reads share one connection and one round trip.
 */
export class ConnectionPool {
  readonly #connect: () => Duplex
  readonly #idle = new Set<Duplex>()
  #pipeline: Pipeline | undefined

  constructor(connect: () => Duplex) {
    this.#connect = connect
  }

  /** Begins a request that has a connection to itself until its response ends. */
  request(options: RequestOptions): ClientRequest {
    return requestOn(() => this.#take(), options)
  }

  /** Begins a pipelined GET. The caller ends it at once, never aborts it, and reads its whole response. */
  read(options: RequestOptions): ClientRequest {
    if (this.#pipeline?.isBusy !== true) this.#pipeline = new Pipeline(this.#take())
    return this.#pipeline.add(options)
  }

  #take(): Duplex {
    for (const connection of this.#idle) {
      this.#idle.delete(connection)
      if (connection.writable) return connection
    }
    const connection = this.#connect()
    // Node's client emits `free` when a connection can take another request. Errors are reported by the requests.
    return connection.on('free', () => this.#idle.add(connection)).on('error', () => undefined)
  }
}

function requestOn(createConnection: () => Duplex, options: RequestOptions): ClientRequest {
  const headers = { connection: 'keep-alive', ...(options.headers as OutgoingHttpHeaders) }
  return request({ ...options, headers, createConnection })
}

interface PendingRead {
  /** What Node's client takes for the request's own socket. */
  readonly socket: Duplex
  response?: IncomingMessage
}

/** The unanswered reads on one connection, which is freed after the last response. */
class Pipeline {
  readonly #connection: Duplex
  readonly #pending: PendingRead[] = []

  constructor(connection: Duplex) {
    this.#connection = connection.on('data', this.#receive).on('close', this.#fail)
  }

  get isBusy(): boolean {
    return this.#pending.length > 0
  }

  add(options: RequestOptions): ClientRequest {
    const socket = new Duplex({
      read: () => undefined,
      write: (chunk: Buffer, _encoding, done) => {
        this.#connection.write(chunk)
        done()
      },
    })
    const read: PendingRead = { socket }
    const outgoing = requestOn(() => socket, options)
    this.#pending.push(read)
    // After a malformed response, the start of the next one is unknown.
    return outgoing.on('error', () => this.#connection.destroy()).on('response', response => (read.response = response))
  }

  /** Node's parser tells where a response ends: it gets pieces that stop wherever the next one could start. */
  readonly #receive = (chunk: Buffer): void => {
    for (let start = 0; start < chunk.length;) {
      const [read] = this.#pending
      if (read === undefined) return void this.#connection.destroy()
      const next = chunk.indexOf(RESPONSE_START, start + 1)
      const end = next < 0 ? chunk.length : next
      // Unlike push(), this has the piece parsed at once.
      read.socket.emit('data', chunk.subarray(start, end))
      start = end
      if (read.response?.complete !== true) continue
      this.#pending.shift()
      if (read.response.headers.connection === 'close') return void this.#connection.destroy()
    }
    if (!this.isBusy) this.#connection.off('data', this.#receive).off('close', this.#fail).emit('free')
  }

  readonly #fail = (): void => {
    for (const { socket } of this.#pending.splice(0)) socket.destroy(this.#connection.errored ?? undefined)
  }
}
