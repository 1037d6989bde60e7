import type { BuildCacheRecord } from '../../src/api/engine/build-request.ts'

/** Sizes that the build cache keeps to, as dockerd's `builder.gc` names them. */
export interface CacheLimits {
  /** Garbage collection does not shrink the cache below this size. */
  readonly reservedBytes: number
  readonly maxUsedBytes: number
  /** More records are removed while the disk has less free space than this. */
  readonly minFreeBytes: number
}

export interface GarbageSettings extends Partial<CacheLimits> {
  readonly isEnabled: boolean
}

const HOUR_MS = 3_600_000
/**
 * Record types that are evicted first, because they are easy to recreate: copies of build contexts, and cache mounts.
 */
const TEMPORARY_TYPES: readonly string[] = ['source.local', 'exec.cachemount']
const TEMPORARY_KEEP_MS = 48 * HOUR_MS
const TEMPORARY_BYTES_MAX = 512 * 1024 ** 2
const KEEP_MS = 60 * 24 * HOUR_MS
const LARGE_CACHE_RECORDS = 500
const COLLECTION_INTERVAL_MS = 10_000
const COLLECTION_INTERVAL_BYTES = 256 * 1024 ** 2

/** dockerd's defaults, by the size of the disk. */
export function limitsOf(diskBytes: number, given: Partial<CacheLimits>): CacheLimits {
  return {
    reservedBytes: given.reservedBytes ?? diskBytes * 0.1,
    maxUsedBytes: given.maxUsedBytes ?? diskBytes * 0.8,
    minFreeBytes: given.minFreeBytes ?? diskBytes * 0.2,
  }
}

/** The number of cache records, the time and the free disk space at the start of a garbage collection. */
export interface GarbageCollectionRun {
  readonly records: number
  readonly nowMs: number
  readonly freeBytes: number
}

/** Listing a large cache takes longer than a cached build, so it is not repeated while little can have changed. */
export function isCollectionDue(
  last: GarbageCollectionRun | undefined,
  now: Omit<GarbageCollectionRun, 'records'>,
): boolean {
  if (last === undefined || last.records <= LARGE_CACHE_RECORDS) return true
  return (
    Math.abs(now.nowMs - last.nowMs) >= COLLECTION_INTERVAL_MS ||
    last.freeBytes - now.freeBytes >= COLLECTION_INTERVAL_BYTES
  )
}

/** Least recently used first. */
export function byLastUse(records: readonly BuildCacheRecord[]): readonly BuildCacheRecord[] {
  const dated = records.map(record => ({ record, usedMs: Date.parse(record.LastUsedAt) }))
  return dated.sort((a, b) => a.usedMs - b.usedMs).map(({ record }) => record)
}

/** What to remove after a build, least recently used first. */
export function chooseGarbage(
  records: readonly BuildCacheRecord[],
  limits: CacheLimits,
  { nowMs, freeBytes }: { readonly nowMs: number; readonly freeBytes: number },
): readonly BuildCacheRecord[] {
  const left = new Set(byLastUse(records.filter(({ InUse }) => !InUse)))
  const chosen: BuildCacheRecord[] = []
  // Removing a shared record frees nothing, because an image still uses its layer.
  const sizeOf = ({ Shared, Size }: BuildCacheRecord): number => (Shared ? 0 : Size)
  let usedBytes = records.reduce((sum, record) => sum + sizeOf(record), 0)
  const remove = (toBytes: () => number, isRemovable: (record: BuildCacheRecord) => boolean): void => {
    for (const record of left) {
      if (usedBytes <= toBytes()) return
      if (!isRemovable(record)) continue
      left.delete(record)
      chosen.push(record)
      usedBytes -= sizeOf(record)
    }
  }
  const isOlder = (record: BuildCacheRecord, ageMs: number): boolean => nowMs - Date.parse(record.LastUsedAt) > ageMs
  const totalBytes = usedBytes
  const target = (): number => {
    const missingBytes = limits.minFreeBytes - freeBytes - (totalBytes - usedBytes)
    const keepBytes = missingBytes > 0 ? Math.min(limits.maxUsedBytes, usedBytes - missingBytes) : limits.maxUsedBytes
    return Math.max(limits.reservedBytes, keepBytes)
  }
  remove(
    () => TEMPORARY_BYTES_MAX,
    record => TEMPORARY_TYPES.includes(record.Type) && isOlder(record, TEMPORARY_KEEP_MS),
  )
  remove(
    () => limits.reservedBytes,
    record => isOlder(record, KEEP_MS),
  )
  remove(target, record => !record.Shared)
  return chosen
}
