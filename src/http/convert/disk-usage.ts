import type { BuildCacheRecord } from '../../api/engine/build-request.ts'
import type { ContainerSummary, ImageSummary, Volume } from '../../api/engine/engine-json.ts'

/** Usage of one kind of object in GET /system/df since API 1.52. */
export interface Usage<T> {
  readonly ActiveCount: number
  readonly TotalCount: number
  readonly TotalSize: number
  readonly Reclaimable: number
  readonly Items?: readonly T[]
}

/** An item's size and whether it is in use; 0 bytes for an unknown size. */
interface Counted {
  readonly bytes: number
  readonly isActive: boolean
}

const ACTIVE_STATES: readonly unknown[] = ['running', 'paused', 'restarting']

export function containerUsage(containers: readonly ContainerSummary[]): Usage<ContainerSummary> {
  return usageOf(containers, ({ SizeRw, State }) => ({ bytes: SizeRw ?? 0, isActive: ACTIVE_STATES.includes(State) }))
}

/** @param layersBytes total size of all layers, shared ones counted once */
export function imageUsage(images: readonly ImageSummary[], layersBytes: number): Usage<ImageSummary> {
  const usage = usageOf(images, ({ Size = 0, SharedSize = 0, Containers = 0 }) => ({
    bytes: Math.max(Size, 0) - Math.max(SharedSize, 0),
    isActive: Containers > 0,
  }))
  return { ...usage, TotalSize: layersBytes }
}

export function volumeUsage(volumes: readonly Volume[]): Usage<Volume> {
  return usageOf(volumes, ({ UsageData }) => ({
    bytes: Math.max(UsageData?.Size ?? 0, 0),
    isActive: UsageData?.RefCount !== 0,
  }))
}

export function cacheUsage(records: readonly BuildCacheRecord[]): Usage<BuildCacheRecord> {
  return usageOf(records, ({ Size, InUse }) => ({ bytes: Size, isActive: InUse }))
}

function usageOf<T>(items: readonly T[], count: (item: T) => Counted): Usage<T> {
  const counted = items.map(count)
  const bytesOf = (entries: readonly Counted[]): number => entries.reduce((sum, { bytes }) => sum + bytes, 0)
  return {
    ActiveCount: counted.filter(({ isActive }) => isActive).length,
    TotalCount: items.length,
    TotalSize: bytesOf(counted),
    Reclaimable: bytesOf(counted.filter(({ isActive }) => !isActive)),
    Items: items,
  }
}
