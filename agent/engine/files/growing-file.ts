import type { FileHandle } from 'node:fs/promises'
import { Readable } from 'node:stream'
import { abortable } from '../../../src/base/async/abort.ts'
import { createLatch } from '../../../src/base/async/latch.ts'

const READ_BYTES = 1 << 18

/** A file that is read while it is written. The writer reports its length, and never waits for the reader. */
export class GrowingFile {
  /** Opens the file for reading, under its current name. */
  readonly open: () => Promise<FileHandle>
  #length = 0
  #path: string | undefined
  #change = createLatch()

  constructor(open: () => Promise<FileHandle>) {
    this.open = open
  }

  get length(): number {
    return this.#length
  }

  /** The finished file's path; undefined while it grows. */
  get path(): string | undefined {
    return this.#path
  }

  grow(length: number): void {
    this.#length = length
    this.#change.open()
    this.#change = createLatch()
  }

  end(path: string, length: number): void {
    this.#path = path
    this.grow(length)
  }

  /** Waits until the file has `length` bytes, or has ended with fewer. */
  async reach(length: number, signal: AbortSignal): Promise<void> {
    while (this.#length < length && this.#path === undefined) await abortable(this.#change.opened, signal)
  }

  /**
   * Streams one line with the file's length whenever it grows, for agent/trees/follow.c. A slow reader misses
   * intermediate lengths, but never the final one.
   */
  lengths(signal: AbortSignal): Readable {
    let reported = 0
    const lines: Readable = new Readable({
      highWaterMark: 0,
      read: () => {
        this.reach(reported + 1, signal).then(
          () => lines.push(this.#length > reported ? `${(reported = this.#length)}\n` : null),
          (error: unknown) => lines.destroy(error as Error),
        )
      },
    })
    return lines
  }

  async *chunks(handle: FileHandle, onRead: (bytes: number) => void, signal: AbortSignal): AsyncIterable<Uint8Array> {
    for (let at = 0; ;) {
      await this.reach(at + 1, signal)
      if (at >= this.#length) return
      const buffer = Buffer.allocUnsafeSlow(Math.min(READ_BYTES, this.#length - at))
      const { bytesRead } = await handle.read(buffer, 0, buffer.length, at)
      if (bytesRead === 0) throw new Error('unexpected EOF')
      onRead((at += bytesRead))
      yield buffer.subarray(0, bytesRead)
    }
  }
}
