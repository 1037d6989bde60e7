import type { Duplex } from 'node:stream'
import { encodeFrame, FRAME, FrameParser, WANT } from '../runtime/monitor-frames.ts'

/** Notifies followers of new log records, through a connection to the monitor. */
export class LogWatch {
  readonly #connection: Duplex
  #changed = true
  #ended = false
  #waiter: (() => void) | undefined
  #onWrite: () => void = () => undefined

  constructor(connection: Duplex) {
    this.#connection = connection
    const parser = new FrameParser()
    connection.on('data', (chunk: Buffer) => {
      // The monitor announces only what is written after it has attached this connection, so that counts too.
      if (parser.push(chunk).some(({ type }) => type === FRAME.logged || type === FRAME.attach)) {
        this.#changed = true
        this.#onWrite()
      }
      this.#wake()
    })
    connection.on('error', () => connection.destroy())
    connection.on('close', () => {
      this.#ended = true
      this.#wake()
    })
    connection.write(encodeFrame(FRAME.attach, Uint8Array.of(WANT.follow)))
  }

  /**
   * Resolves with true when there may be more records. False: the container has ended (read once more), or the signal
   * aborted.
   */
  async changed(signal: AbortSignal): Promise<boolean> {
    const onAbort = (): void => {
      this.#connection.destroy()
      this.#wake()
    }
    signal.addEventListener('abort', onAbort, { once: true })
    try {
      while (!this.#changed && !this.#ended && !signal.aborted)
        await new Promise<void>(resolve => {
          this.#waiter = resolve
        })
    } finally {
      signal.removeEventListener('abort', onAbort)
    }
    const more = this.#changed && !signal.aborted
    this.#changed = false
    return more
  }

  /** Calls `listener` at each write from now on. */
  onWrite(listener: () => void): void {
    this.#onWrite = listener
  }

  close(): void {
    this.#connection.destroy()
  }

  #wake(): void {
    const waiter = this.#waiter
    this.#waiter = undefined
    waiter?.()
  }
}
