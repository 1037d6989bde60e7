import { Duplex } from 'node:stream'
import { brokenOutput } from '../../../src/api/engine/stream-frame.ts'
import type { DescriptorTaker, OutputGiver } from '../../../src/base/descriptors.ts'
import { DetachScanner } from '../../../src/base/detach-keys.ts'
import { createDeferred } from './deferred.ts'
import { encodeFrame, FRAME, frameHeader, OutputSplitter, STDIN_FRAME_MAX, WANT, type Frame } from './monitor-frames.ts'
import { parseState } from './monitor-process.ts'

const TOO_SLOW =
  'output is missing from here on: it was read too slowly for a container that runs on meanwhile; "docker logs" has it'
const CONNECTION_LOST = 'output may be missing from here on: the connection to the container monitor was lost'

export interface AttachStreamOptions {
  readonly stdin: boolean
  readonly stdout: boolean
  readonly stderr: boolean
  readonly tty: boolean
  /** Whether half-closing the stream ends the process's standard input. If not, other clients may still write. */
  readonly endClosesStdin: boolean
  /** Byte sequence that detaches; empty for none. */
  readonly detachKeys: readonly number[]
}

/** Sends a frame with a descriptor on the stream's connection. Returns false if that is not possible now. */
export type Lend = (frame: Uint8Array, fd: number) => boolean

/**
 * A client's connection to a container's stdio through the monitor. Reads return output, framed as in Docker unless
 * `tty`; writes go to standard input. May be created before the container starts; writes wait until it is connected.
 */
export class AttachStream extends Duplex implements DescriptorTaker, OutputGiver {
  /** Resolves when the monitor has registered the attachment, so that no further output is missed. */
  readonly attached: Promise<void>
  readonly #options: AttachStreamOptions
  readonly #splitter: OutputSplitter
  readonly #detach: DetachScanner
  readonly #attached = createDeferred<void>()
  #connection: Duplex | undefined
  #waiting: (() => void) | undefined
  /** Set when the process has exited, the client has detached, or the loss was reported: the connection may close. */
  #isComplete = false
  #lend: Lend | undefined
  #lent: (() => void) | undefined
  #passedOn: (() => Promise<boolean>) | undefined

  constructor(options: AttachStreamOptions) {
    super({ allowHalfOpen: true })
    this.#options = options
    this.#splitter = new OutputSplitter({ keepsHeaders: !options.tty })
    this.#detach = new DetachScanner(options.detachKeys)
    this.attached = this.#attached.promise
  }

  /** @param lend only for monitors of this daemon's own version */
  connect(connection: Duplex, lend?: Lend): void {
    if (this.destroyed) {
      connection.destroy()
      this.#attached.resolve()
      return
    }
    this.#connection = connection
    this.#lend = lend
    const { stdin, stdout, stderr } = this.#options
    connection.write(
      encodeFrame(
        FRAME.attach,
        Uint8Array.of((stdout ? WANT.stdout : 0) | (stderr ? WANT.stderr : 0) | (stdin ? WANT.stdin : 0)),
      ),
    )
    connection.on('data', (chunk: Buffer) => this.#take(chunk))
    connection.on('error', () => connection.destroy())
    connection.on('close', () => {
      if (!this.#isComplete && !this.destroyed) this.push(brokenOutput(CONNECTION_LOST, !this.#options.tty))
      this.#lent?.()
      this.endOutput()
    })
    this.#waiting?.()
    this.#waiting = undefined
  }

  /** Ends the output after the process exited or failed to start. */
  endOutput(): void {
    this.#attached.resolve()
    this.push(null)
    this.#waiting?.()
    this.#waiting = undefined
  }

  /** Ends the output with the reason of a failed start. */
  endWith(reason: string): void {
    const body = Buffer.from(`${reason}\r\n`)
    this.push(this.#options.tty ? body : encodeFrame(FRAME.stdout, body))
    this.endOutput()
  }

  /** Adds earlier output, from the log. */
  replay(bytes: Uint8Array): void {
    this.push(bytes)
  }

  giveOutput(fd: number, passedOn: () => Promise<boolean>): void {
    if (this.#options.tty || this.#connection?.destroyed !== false) return
    if (this.#lend?.(encodeFrame(FRAME.output), fd) === true) this.#passedOn = passedOn
  }

  takeInput(fd: number): Promise<void> {
    return new Promise(resolve => {
      const { stdin, tty, detachKeys } = this.#options
      const isPlain = stdin && !tty && detachKeys.length === 0 && this.#connection?.destroyed === false
      if (isPlain && this.#lend?.(encodeFrame(FRAME.lend), fd) === true) this.#lent = resolve
      else resolve()
    })
  }

  override _read(): void {
    this.#connection?.resume()
  }

  override _write(chunk: Buffer, _: BufferEncoding, callback: (error?: Error | null) => void): void {
    if (!this.#options.stdin) {
      callback()
      return
    }
    if (this.#connection === undefined && !this.readableEnded) {
      this.#waiting = () => this._write(chunk, 'utf8', callback)
      return
    }
    const { bytes, detached } = this.#detach.push(chunk)
    this.#send(bytes, () => {
      if (detached) {
        this.#isComplete = true
        this.#connection?.destroy()
      }
      callback()
    })
  }

  override _final(callback: (error?: Error | null) => void): void {
    if (this.#options.stdin && this.#options.endClosesStdin && this.#connection === undefined && !this.readableEnded) {
      this.#waiting = () => this._final(callback)
      return
    }
    if (this.#options.stdin && this.#options.endClosesStdin && this.#connection?.destroyed === false)
      this.#connection.write(encodeFrame(FRAME.stdinClose))
    callback()
  }

  override _destroy(error: Error | null, callback: (error?: Error | null) => void): void {
    this.#connection?.destroy()
    this.#attached.resolve()
    callback(error)
  }

  /** Lets the monitor write to the client, after all output that came through this process. */
  async #goOn(): Promise<void> {
    if ((await this.#passedOn?.()) === true && this.#connection?.destroyed === false)
      this.#connection.write(encodeFrame(FRAME.output))
  }

  #send(bytes: Buffer, done: () => void): void {
    const connection = this.#connection
    if (connection === undefined || connection.destroyed || bytes.length === 0) {
      done()
      return
    }
    for (let at = 0; at < bytes.length; at += STDIN_FRAME_MAX) {
      const body = bytes.subarray(at, at + STDIN_FRAME_MAX)
      const last = at + STDIN_FRAME_MAX >= bytes.length
      connection.cork()
      connection.write(frameHeader(FRAME.stdin, body.length))
      connection.write(body, last ? () => done() : undefined)
      connection.uncork()
    }
  }

  #take(chunk: Buffer): void {
    let hasRoom = true
    for (const part of this.#splitter.take(chunk)) {
      const output = Buffer.isBuffer(part) ? part : this.#takeFrame(part)
      if (output !== undefined) hasRoom = this.push(output)
    }
    if (!hasRoom) this.#connection?.pause()
  }

  /** Returns what the reader is told. */
  #takeFrame({ type, body }: Pick<Frame, 'type' | 'body'>): Buffer | undefined {
    if (type === FRAME.attach) this.#attached.resolve()
    if (type === FRAME.lend) this.#lent?.()
    if (type === FRAME.output) void this.#goOn()
    if (type === FRAME.attach || type === FRAME.start || type === FRAME.exit) {
      const { code, failed } = parseState(body)
      if (code !== undefined || failed !== undefined) this.#isComplete = true
    }
    if (type !== FRAME.cut) return undefined
    this.#isComplete = true
    this.#connection?.end()
    return brokenOutput(TOO_SLOW, !this.#options.tty)
  }
}
