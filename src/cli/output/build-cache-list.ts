import type { BuildCacheRecord } from '../../api/engine/build-request.ts'
import { humanDuration } from '../../base/duration.ts'
import { humanSize } from '../../base/human-size.ts'
import { shortId } from './human.ts'
import type { Listing } from './list.ts'
import { apiTimeText } from './time-text.ts'

type CacheRow = Readonly<
  Record<
    | 'ID'
    | 'Parent'
    | 'CacheType'
    | 'Size'
    | 'CreatedAt'
    | 'CreatedSince'
    | 'LastUsedAt'
    | 'LastUsedSince'
    | 'UsageCount'
    | 'InUse'
    | 'Shared'
    | 'Description',
    string
  >
>

/** Build cache records, least recently used first. */
export function listBuildCache(
  records: readonly BuildCacheRecord[],
  nowMs: number,
  { noTrunc }: { readonly noTrunc: boolean },
): Listing<CacheRow> {
  const since = (time: string): string => (time === '' ? '' : `${humanDuration(nowMs - Date.parse(time))} ago`)
  return {
    columns: [
      ['CACHE ID', 'ID'],
      ['CACHE TYPE', 'CacheType'],
      ['SIZE', 'Size'],
      ['CREATED', 'CreatedSince'],
      ['LAST USED', 'LastUsedSince'],
      ['USAGE', 'UsageCount'],
      ['SHARED', 'Shared'],
    ],
    rows: records
      .toSorted((a, b) => (a.LastUsedAt + a.ID < b.LastUsedAt + b.ID ? -1 : 1))
      .map(record => ({
        ID: `${noTrunc ? record.ID : shortId(record.ID)}${record.InUse ? '*' : ''}`,
        Parent: '',
        CacheType: record.Type,
        Size: humanSize(record.Size, 3),
        CreatedAt: apiTimeText(record.CreatedAt),
        CreatedSince: since(record.CreatedAt),
        LastUsedAt: apiTimeText(record.LastUsedAt),
        LastUsedSince: since(record.LastUsedAt),
        UsageCount: String(record.UsageCount),
        InUse: String(record.InUse),
        Shared: String(record.Shared),
        Description: record.Description,
      })),
  }
}
