import koffi from 'koffi'

/** v8::MemoryPressureLevel::kModerate. */
const MODERATE = 1

/**
 * Returns a function that signals memory pressure to V8, which then collects incrementally, compacts, shrinks the young
 * generation and unmaps its pool of free pages. `gc()` would block for the whole collection, and keep those pages. Node
 * has no API for this, but exports V8's function to addons.
 * @returns undefined if this Node does not export it
 */
export function memoryPressure(): (() => void) | undefined {
  try {
    const node = koffi.load(null)
    const isolate: unknown = node.func('_ZN2v87Isolate10GetCurrentEv', 'void *', [])()
    const notify = node.func('_ZN2v87Isolate26MemoryPressureNotificationENS_19MemoryPressureLevelE', 'void', [
      'void *',
      'int',
    ])
    // Call from another thread, so that V8 only schedules the collection. On this thread it would run on koffi's stack.
    return () => void notify.async(isolate, MODERATE, () => {})
  } catch {
    return undefined
  }
}
