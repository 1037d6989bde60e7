import type { BlobChunk, ReadBlobRequest } from '../../../api/generated/images.ts'
import { createLatch } from '../../../base/async/latch.ts'
import { Limiter } from '../../../base/async/limiter.ts'
import type { Clock } from '../../../base/clock.ts'
import { ShoalError } from '../../../base/errors.ts'

/** Reads a blob from an offset on. @throws ShoalError `no-such-blob` (not-found) */
export type ReadBlob = (digest: string, offset: number) => AsyncIterable<Uint8Array>

/** Limit on concurrent transfers, each of which buffers about 2 MiB. Further ones wait. */
const CONCURRENT_TRANSFERS_MAX = 16
/** Rate limit for all transfers together, which leaves processor time and bandwidth to Raft. */
export const TOTAL_BYTES_PER_SECOND_MAX = 80 * 1024 * 1024
/** How far transfers may run ahead of the rate: timers are too coarse for a pause after each chunk. */
const RATE_LIMIT_BURST_MS = 10

/** Sends blobs of pushed images to nodes. */
export class BlobServer {
  readonly #clock: Clock
  readonly #read: ReadBlob | undefined
  readonly #transfers = new Limiter(CONCURRENT_TRANSFERS_MAX)
  /** The time at which the bytes sent so far no longer exceed the rate limit. */
  #nextSendMs = 0

  constructor(deps: { readonly clock: Clock; readonly read: ReadBlob | undefined }) {
    this.#clock = deps.clock
    this.#read = deps.read
  }

  async *serve({ digest, offset }: ReadBlobRequest, signal: AbortSignal): AsyncIterable<BlobChunk> {
    if (this.#read === undefined) throw new ShoalError('not-found', 'no-such-blob', 'this manager stores no images')
    const [admitted, finished] = [createLatch(), createLatch()]
    // Free the slot on abort too: the transport may abandon this generator once its reader has gone.
    signal.addEventListener('abort', finished.open, { once: true })
    void this.#transfers.run(async () => {
      admitted.open()
      await finished.opened
    })
    try {
      await admitted.opened
      for await (const data of this.#read(digest, offset)) {
        signal.throwIfAborted()
        await this.#throttle(data.length, signal)
        yield { data }
      }
    } finally {
      signal.removeEventListener('abort', finished.open)
      finished.open()
    }
  }

  async #throttle(bytes: number, signal: AbortSignal): Promise<void> {
    const nowMs = this.#clock.monotonicMs()
    this.#nextSendMs = Math.max(this.#nextSendMs, nowMs) + (bytes * 1000) / TOTAL_BYTES_PER_SECOND_MAX
    if (this.#nextSendMs - nowMs > RATE_LIMIT_BURST_MS) await this.#clock.sleep(this.#nextSendMs - nowMs, signal)
  }
}
