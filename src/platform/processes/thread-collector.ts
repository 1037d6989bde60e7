import { getHeapStatistics } from 'node:v8'
import { garbageCollector } from './buffer-collector.ts'

const GROWTH_BYTES_MIN = 2 ** 20
/** After this pause new work is unlikely to wait for a collection, which takes some milliseconds. */
const QUIET_MS = 1_000
const INTERVAL_MS_MIN = 10_000

/**
 * Shrinks the heap of a worker thread that blocks instead of returning to its event loop, where V8 would do so. Such a
 * heap otherwise stays at twice or three times its objects. Node 20 collects only the young generation here.
 */
export class ThreadCollector {
  #collect: ReturnType<typeof garbageCollector> | undefined
  #collectedBytes = 0
  #dueAtMs = 0

  /** For how long the thread must have had no work before it calls collectIfGrown(). */
  get quietMs(): number {
    return Math.max(QUIET_MS, this.#dueAtMs - performance.now())
  }

  collectIfGrown(): void {
    if (heldBytes() - this.#collectedBytes < GROWTH_BYTES_MIN) return
    this.#collect ??= garbageCollector()
    this.#collect({ type: 'major', flavor: 'last-resort' })
    this.#collectedBytes = heldBytes()
    this.#dueAtMs = performance.now() + INTERVAL_MS_MIN
  }
}

function heldBytes(): number {
  const heap = getHeapStatistics()
  return heap.total_physical_size + heap.external_memory
}
