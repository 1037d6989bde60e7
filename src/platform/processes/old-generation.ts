import { getHeapStatistics, setFlagsFromString } from 'node:v8'
import type { Heap } from './buffer-collector.ts'

const LARGE_HEAP_BYTES = 384 * 2 ** 20
const GROWTH_BYTES = 768 * 2 ** 20
const GROWTH_PERCENT_MIN = 40

/**
 * V8 lets a busy heap grow to four times its objects before the next full collection. That is cheap for a small one,
 * and gigabytes for a large one, which gets a lower factor.
 */
export function limitHeapGrowth(
  heap: Pick<Heap, 'afterFullCollection'>,
  heapBytes = (): number => getHeapStatistics().used_heap_size,
  setFlag = setFlagsFromString,
): void {
  // Zero leaves it to V8.
  let inForce = 0
  const collected = (): void => {
    const bytes = heapBytes()
    const percent =
      bytes < LARGE_HEAP_BYTES ? 0 : Math.max(GROWTH_PERCENT_MIN, Math.round((100 * GROWTH_BYTES) / bytes))
    if (percent !== inForce) setFlag(`--heap-growing-percent=${percent}`)
    inForce = percent
    heap.afterFullCollection(collected)
  }
  heap.afterFullCollection(collected)
}
