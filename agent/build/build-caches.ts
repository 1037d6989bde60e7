import { statfs } from 'node:fs/promises'
import type { BuildCacheRecord } from '../../src/api/engine/build-request.ts'
import { untilMs } from '../../src/api/engine/filters.ts'
import type { Clock } from '../../src/base/clock.ts'
import type { BuildPruneOptions } from '../engine/engine.ts'
import { checkFilters } from '../engine/filters.ts'
import type { CacheMounts } from './run/cache-mounts.ts'
import type { KeptFolders } from './contexts/kept-folders.ts'
import {
  byLastUse,
  chooseGarbage,
  isCollectionDue,
  limitsOf,
  type GarbageCollectionRun,
  type GarbageSettings,
} from './garbage.ts'
import type { StepRecords } from './solver/step-records.ts'

/** The whole build cache: step results, folders of RUN --mount=type=cache, and copies of clients' contexts. */
export class BuildCaches {
  readonly #mounts: CacheMounts
  readonly #steps: StepRecords
  readonly #folders: KeptFolders
  readonly #clock: Clock
  #lastCollection: GarbageCollectionRun | undefined

  constructor(mounts: CacheMounts, steps: StepRecords, folders: KeptFolders, clock: Clock) {
    this.#mounts = mounts
    this.#steps = steps
    this.#folders = folders
    this.#clock = clock
  }

  async list(): Promise<readonly BuildCacheRecord[]> {
    return [...(await this.#mounts.list()), ...this.#steps.list(), ...this.#folders.list()]
  }

  /** Keeps the cache within its limits. @param folder any folder on the cache's disk */
  async collectGarbage(folder: string, settings: GarbageSettings): Promise<void> {
    if (!settings.isEnabled) return
    const { bsize, blocks, bavail } = await statfs(folder)
    const now = { nowMs: this.#clock.nowMs(), freeBytes: bavail * bsize }
    if (!isCollectionDue(this.#lastCollection, now)) return
    const records = await this.list()
    this.#lastCollection = { ...now, records: records.length }
    await this.#remove(chooseGarbage(records, limitsOf(blocks * bsize, settings), now))
  }

  async #remove(records: readonly BuildCacheRecord[]): Promise<void> {
    if (records.length === 0) return
    const ids = records.map(({ ID }) => ID)
    await this.#mounts.remove(new Set(ids))
    await this.#steps.remove(new Set(ids))
    await this.#folders.remove(new Set(ids))
  }

  /** @param folder any folder on the cache's disk */
  async prune(
    folder: string,
    options: BuildPruneOptions,
  ): Promise<{ readonly CachesDeleted: readonly string[] | null; readonly SpaceReclaimed: number }> {
    const { filters } = options
    checkFilters(filters, ['until', 'id', 'unused-for', 'label', 'label!'])
    // `docker system prune --filter label=…` prunes the build cache too, but cache records have no labels.
    if (filters['label'] !== undefined) return { CachesDeleted: null, SpaceReclaimed: 0 }
    const until = filters['until']?.[0] ?? filters['unused-for']?.[0]
    const unusedSinceMs = until === undefined ? Infinity : untilMs(until, this.#clock.nowMs())
    const { bsize, bavail } = await statfs(folder)
    const given = { ...options, ids: filters['id'], unusedSinceMs, freeBytes: bavail * bsize }
    const removed = chooseRecordsToPrune(await this.list(), given)
    await this.#remove(removed)
    return {
      CachesDeleted: removed.length === 0 ? null : removed.map(({ ID }) => ID),
      SpaceReclaimed: removed.reduce((sum, { Size, Shared }) => sum + (Shared ? 0 : Size), 0),
    }
  }
}

interface PruneCriteria extends Omit<BuildPruneOptions, 'filters'> {
  /** Ids or id prefixes; undefined selects all records. */
  readonly ids: readonly string[] | undefined
  readonly unusedSinceMs: number
  readonly freeBytes: number
}

/** The records to remove, least recently used first. */
export function chooseRecordsToPrune(
  records: readonly BuildCacheRecord[],
  criteria: PruneCriteria,
): readonly BuildCacheRecord[] {
  const { all, unusedSinceMs } = criteria
  const ids = criteria.ids === undefined ? undefined : new Set(criteria.ids)
  // Removing a shared record frees nothing, because an image still uses its layer.
  const sizeOf = ({ Shared, Size }: BuildCacheRecord): number => (Shared ? 0 : Size)
  let usedBytes = records.reduce((sum, record) => sum + sizeOf(record), 0)
  const targetBytes = targetOf(usedBytes, criteria)
  const chosen: BuildCacheRecord[] = []
  for (const record of byLastUse(records)) {
    if (usedBytes <= targetBytes) break
    if (record.InUse || (record.Shared && !all) || Date.parse(record.LastUsedAt) > unusedSinceMs) continue
    if (ids !== undefined && !ids.has(record.ID) && criteria.ids?.some(id => record.ID.startsWith(id)) !== true)
      continue
    chosen.push(record)
    usedBytes -= sizeOf(record)
  }
  return chosen
}

/** The cache size at which a prune stops; negative if there is no such limit. */
function targetOf(
  usedBytes: number,
  { keepBytes, maxUsedBytes = 0, minFreeBytes = 0, freeBytes }: PruneCriteria,
): number {
  const limits = [
    ...(maxUsedBytes > 0 ? [maxUsedBytes] : []),
    ...(minFreeBytes > 0 ? [usedBytes - Math.max(0, minFreeBytes - freeBytes)] : []),
  ]
  return Math.max(keepBytes > 0 ? keepBytes : -1, limits.length === 0 ? -1 : Math.min(...limits))
}
