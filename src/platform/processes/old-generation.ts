import { getHeapStatistics, setFlagsFromString } from 'node:v8'
import type { Heap } from './buffer-collector.ts'

const LARGE_HEAP_BYTES = 384 * 2 ** 20
/** Each full collection marks the whole heap, so a host with memory to spare gets fewer of them. */
const GROWTH_BYTES = Math.max(768 * 2 ** 20, getHeapStatistics().heap_size_limit / 8)
const GROWTH_PERCENT_MAX = 300
const GROWTH_PERCENT_MIN = 40
/**
 * Without this flag V8 marks the whole heap each time that buffers have grown by 64 MiB, which a busy log does in
 * seconds. Only for Node 24: an unknown flag prints an error.
 */
const BUFFERS_FLAG = process.versions.v8.startsWith('13.') ? 'external-memory-accounted-in-global-limit' : ''

/**
 * Lowers V8's growth factor for large heaps. By default a busy heap grows to four times its live size before the next
 * full collection, which wastes gigabytes if it is large.
 */
export function limitHeapGrowth(
  heap: Pick<Heap, 'afterFullCollection'>,
  heapBytes = (): number => getHeapStatistics().used_heap_size,
  setFlag = setFlagsFromString,
  buffersFlag = BUFFERS_FLAG,
  growthBytes = GROWTH_BYTES,
): void {
  // Zero means V8's default growth.
  let currentPercent = 0
  const collected = (): void => {
    const bytes = heapBytes()
    const wanted = Math.min(GROWTH_PERCENT_MAX, Math.round((100 * growthBytes) / bytes))
    const percent = bytes < LARGE_HEAP_BYTES ? 0 : Math.max(GROWTH_PERCENT_MIN, wanted)
    if (percent !== currentPercent) setFlag(`--heap-growing-percent=${percent}`)
    if (buffersFlag !== '' && (percent === 0) !== (currentPercent === 0))
      setFlag(`--${percent === 0 ? 'no-' : ''}${buffersFlag}`)
    currentPercent = percent
    heap.afterFullCollection(collected)
  }
  heap.afterFullCollection(collected)
}
