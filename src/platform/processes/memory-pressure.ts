import koffi from 'koffi'

/** v8::MemoryPressureLevel::kModerate. */
const MODERATE = 1

/**
 * Tells V8 of memory pressure, upon which it collects in steps, compacts, shrinks the young generation and unmaps its
 * pool of free pages. `gc()` stops the process for the whole collection, and keeps those pages. Node has no function
 * for this, but exports V8's to addons.
 * @returns undefined if this Node does not
 */
export function memoryPressure(): (() => void) | undefined {
  try {
    const node = koffi.load(null)
    const isolate: unknown = node.func('_ZN2v87Isolate10GetCurrentEv', 'void *', [])()
    const notify = node.func('_ZN2v87Isolate26MemoryPressureNotificationENS_19MemoryPressureLevelE', 'void', [
      'void *',
      'int',
    ])
    // From another thread V8 only schedules the work. On this one it would begin it, on koffi's stack.
    return () => void notify.async(isolate, MODERATE, () => {})
  } catch {
    return undefined
  }
}
