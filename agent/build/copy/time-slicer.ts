import { access } from 'node:fs/promises'

/** Work budget for one turn of the event loop (about 3 ms), measured in bytes read. */
const SLICE_BYTES = 1 << 21
/** Cost of the system calls for one file, in bytes of the work budget. */
export const FILE_BYTES = 1 << 14

/**
 * Splits long work into turns of the event loop. Contexts and layers are the daemon's own files, so short synchronous
 * reads are acceptable: through libuv's thread pool, each takes 20 times as much CPU time.
 */
export class TimeSlicer {
  readonly #signal: AbortSignal | undefined
  #bytes = 0

  constructor(signal: AbortSignal | undefined) {
    this.#signal = signal
  }

  /** Counts work. @returns whether the caller must await next() now */
  isOver(bytes = FILE_BYTES): boolean {
    this.#bytes += bytes
    return this.#bytes > SLICE_BYTES
  }

  async next(): Promise<void> {
    this.#bytes = 0
    // A trivial thread pool call yields to the event loop, and resumes sooner than a timer.
    await access('/')
    this.#signal?.throwIfAborted()
  }
}
