import type { BuildCacheRecord } from '../../api/engine/build-request.ts'
import type { ContainerSummary, ImageSummary, Volume } from '../../api/engine/engine-json.ts'
import type { OtherUsage, UsageSum } from '../../api/engine/other-usage-json.ts'
import { humanSize } from '../../base/human-size.ts'
import type { Listing } from './list.ts'

/** The answer of GET /system/df. */
export interface DiskUsage {
  readonly LayersSize?: number
  readonly Images?: readonly ImageSummary[] | null
  readonly Containers?: readonly ContainerSummary[] | null
  readonly Volumes?: readonly Volume[] | null
  readonly BuildCache?: readonly BuildCacheRecord[] | null
  /** Absent from dockerd. */
  readonly ShoalUsage?: OtherUsage
}
type UsageRow = Readonly<Record<'Type' | 'TotalCount' | 'Active' | 'Size' | 'Reclaimable', string>>

const RUNNING = ['running', 'paused', 'restarting']

/**
 * Disk usage by object type, and the reclaimable part.
 * @param format with a template, only Docker's four rows are listed, because scripts rely on that
 */
export function listUsage(usage: DiskUsage, format = 'table'): Listing<UsageRow> {
  return {
    columns: [
      ['TYPE', 'Type'],
      ['TOTAL', 'TotalCount'],
      ['ACTIVE', 'Active'],
      ['SIZE', 'Size'],
      ['RECLAIMABLE', 'Reclaimable'],
    ],
    rows: [
      imagesRow(usage.Images ?? [], usage.LayersSize ?? 0),
      containersRow(usage.Containers ?? []),
      volumesRow(usage.Volumes ?? []),
      buildsRow(usage.BuildCache ?? []),
      ...(format === 'table' || format === 'json' ? otherRows(usage.ShoalUsage) : []),
    ],
  }
}

/** Rows for the disk usage that only Shoal reports. Pruning reclaims none of it. */
export function otherRows(usage: OtherUsage | undefined): readonly UsageRow[] {
  if (usage === undefined) return []
  const sums: readonly (readonly [string, UsageSum])[] = [
    ['Logs (in Containers)', usage.Logs],
    ['Kept Logs', usage.KeptLogs],
    ['Volume Copies', usage.VolumeCopies],
    ['Pushed Images', usage.PushedImages],
  ]
  return sums.map(([Type, { Count, Size }]) => ({
    Type,
    TotalCount: String(Count),
    Active: '-',
    Size: humanSize(Size, 4),
    Reclaimable: '-',
  }))
}

/** The total comes from the daemon, since images share layers. */
function imagesRow(images: readonly ImageSummary[], totalBytes: number): UsageRow {
  const isKnown = ({ Size = -1, SharedSize = -1 }: ImageSummary): boolean => Size !== -1 && SharedSize !== -1
  const used = images.filter(image => image.Containers !== 0 && isKnown(image))
  const usedBytes = sum(used, ({ Size = 0, SharedSize = 0 }) => Size - SharedSize)
  const active = images.filter(({ Containers = 0 }) => Containers > 0).length
  return row('Images', [images.length, active], totalBytes, totalBytes - usedBytes)
}

function containersRow(containers: readonly ContainerSummary[]): UsageRow {
  const running = containers.filter(({ State }) => RUNNING.includes(State ?? ''))
  const bytesOf = ({ SizeRw }: ContainerSummary): number => SizeRw ?? 0
  const bytes = sum(containers, bytesOf)
  return row('Containers', [containers.length, running.length], bytes, bytes - sum(running, bytesOf))
}

function volumesRow(volumes: readonly Volume[]): UsageRow {
  const bytesOf = ({ UsageData }: Volume): number => Math.max(0, UsageData?.Size ?? 0)
  const unused = volumes.filter(({ UsageData }) => (UsageData?.RefCount ?? 0) === 0)
  const active = volumes.filter(({ UsageData }) => (UsageData?.RefCount ?? 0) > 0).length
  return row('Local Volumes', [volumes.length, active], sum(volumes, bytesOf), sum(unused, bytesOf))
}

function buildsRow(records: readonly BuildCacheRecord[]): UsageRow {
  const unshared = records.filter(({ Shared }) => !Shared)
  const bytes = buildCacheBytes(records)
  const usedBytes = sum(
    unshared.filter(({ InUse }) => InUse),
    ({ Size }) => Size,
  )
  const { Reclaimable: _withPercentage, ...rest } = row(
    'Build Cache',
    [records.length, records.filter(({ InUse }) => InUse).length],
    bytes,
    0,
  )
  return { ...rest, Reclaimable: humanSize(bytes - usedBytes, 4) }
}

/** Disk usage of the build cache without layers that images share. */
export function buildCacheBytes(records: readonly BuildCacheRecord[]): number {
  return sum(
    records.filter(({ Shared }) => !Shared),
    ({ Size }) => Size,
  )
}

function row(
  Type: string,
  [total, active]: readonly [number, number],
  bytes: number,
  reclaimableBytes: number,
): UsageRow {
  const share = bytes > 0 ? ` (${Math.trunc((reclaimableBytes * 100) / bytes)}%)` : ''
  return {
    Type,
    TotalCount: String(total),
    Active: String(active),
    Size: humanSize(bytes, 4),
    Reclaimable: `${humanSize(reclaimableBytes, 4)}${share}`,
  }
}

function sum<T>(items: readonly T[], bytesOf: (item: T) => number): number {
  return items.reduce((before, item) => before + bytesOf(item), 0)
}
