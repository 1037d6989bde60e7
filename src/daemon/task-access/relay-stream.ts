import { Duplex } from 'node:stream'
import { make } from '../../api/codec/codec.ts'
import type { RelayPart } from '../../api/generated/relay.ts'
import { Pipe } from '../../base/async/pipe.ts'
import type { NodeConnection } from '../../http/task-access/output-error.ts'

/** Limit for outgoing RelayPart messages in flight. Each carries a chunk of the stream, of some 64 KiB. */
const WINDOW = 4
/** Writes are buffered while a part is being sent, and then sent as one. */
const WRITE_AHEAD_BYTES = 256 * 1024

export interface RelayStreamOptions {
  /** Opens the bidirectional streaming RPC: takes this side's messages, and returns the peer's. */
  readonly open: (parts: AsyncIterable<RelayPart>, signal: AbortSignal) => AsyncIterable<RelayPart>
  /** Delivers pending output after the stream is destroyed. Set on the answering side. */
  readonly lingers: boolean
}

/**
 * A connection to another node as a byte stream with two half-closable directions, which Node's HTTP client and server
 * use like a socket.
 */
export class RelayStream extends Duplex implements NodeConnection {
  formatError?: (error: unknown) => Buffer
  readonly #out = new Pipe<RelayPart>(WINDOW)
  readonly #life = new AbortController()
  readonly #lingers: boolean
  #hasEnded = false
  #resumeReceiving: (() => void) | undefined
  /** Resolves when the call is over; never rejects. */
  readonly over: Promise<void>

  constructor({ open, lingers }: RelayStreamOptions) {
    super({ allowHalfOpen: true, writableHighWaterMark: WRITE_AHEAD_BYTES })
    this.#lingers = lingers
    // Without a listener, an error would crash the process.
    this.on('error', () => undefined)
    this.over = this.#receive(open(this.#out, this.#life.signal))
  }

  override _write(data: Buffer, _encoding: BufferEncoding, callback: (error?: Error) => void): void {
    void this.#out.put(make('RelayPart', { data })).then(() => callback())
  }
  /** Merges small writes: containers print little at a time, and each message has a fixed cost. */
  override _writev(
    writes: readonly { readonly chunk: Buffer; readonly encoding: BufferEncoding }[],
    callback: (error?: Error) => void,
  ): void {
    this._write(Buffer.concat(writes.map(({ chunk }) => chunk)), 'utf8', callback)
  }
  override _final(callback: () => void): void {
    this.#out.close()
    callback()
  }
  override _read(): void {
    const wake = this.#resumeReceiving
    this.#resumeReceiving = undefined
    wake?.()
  }
  override _destroy(error: Error | null, callback: (error: Error | null) => void): void {
    if (!this.#lingers || error !== null || !this.writableFinished)
      this.#life.abort(error ?? new Error('the connection was put away'))
    this.#out.close()
    this._read()
    callback(error)
  }

  // Socket methods that Node's HTTP code calls.
  setTimeout(): this {
    return this
  }
  setNoDelay(): this {
    return this
  }
  setKeepAlive(): this {
    return this
  }
  destroySoon(): void {
    if (this.writableFinished) this.destroy()
    else this.once('finish', () => this.destroy()).end()
  }

  async #receive(parts: AsyncIterable<RelayPart>): Promise<void> {
    try {
      for await (const { data, end } of parts) {
        if (this.destroyed) continue
        if (end) this.#end()
        else if (data.length > 0 && !this.push(data))
          await new Promise<void>(resolve => {
            this.#resumeReceiving = resolve
          })
      }
      this.#end()
    } catch (error) {
      if (this.formatError === undefined || this.destroyed) return void this.destroy(error as Error)
      this.push(this.formatError(error))
      this.#end()
    }
  }

  #end(): void {
    if (this.#hasEnded || this.destroyed) return
    this.#hasEnded = true
    this.push(null)
  }
}
