import koffi from 'koffi'
import type { Clock, Timer } from '../../base/clock.ts'
import type { Heap } from './buffer-collector.ts'

/**
 * The delay between a full garbage collection and the trim, so that several collections in a row cause only one trim.
 */
const DELAY_MS = 3_000

/**
 * Returns the C library's free memory to the kernel after full collections. Closed connections keep their native memory
 * until one runs, and the C library holds on to it afterwards: 20 MiB after a flood of TLS handshakes.
 */
export class HeapTrimmer implements AsyncDisposable {
  readonly #heap: Pick<Heap, 'afterFullCollection'>
  readonly #clock: Clock
  readonly #trim: () => void
  #timer: Timer | undefined
  #isDisposed = false

  constructor(heap: Pick<Heap, 'afterFullCollection'>, clock: Clock, trim: () => void) {
    this.#heap = heap
    this.#clock = clock
    this.#trim = trim
    heap.afterFullCollection(this.#collected)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isDisposed = true
    this.#timer?.cancel()
  }

  readonly #collected = (): void => {
    if (this.#isDisposed) return
    this.#timer = this.#clock.after(DELAY_MS, () => {
      this.#trim()
      this.#heap.afterFullCollection(this.#collected)
    })
  }
}

/** malloc_trim(3), which returns the C library's free memory to the kernel. */
export function mallocTrim(): () => void {
  const trim = koffi.load('libc.so.6').func('int malloc_trim(size_t kept)')
  return () => void trim(0)
}
