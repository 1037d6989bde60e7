import type { BuildUsageRecord, PruneBuildsRequest } from '../../../../src/api/generated/buildkit/control.ts'
import { CONTROL_RPC } from '../../../../src/api/generated/buildkit/methods.ts'
import { make } from '../../../../src/api/codec/codec.ts'
import type { BuildCacheRecord } from '../../../../src/api/engine/build-request.ts'
import type { Clock } from '../../../../src/base/clock.ts'
import { unaryHandler, type RpcServer } from '../../../../src/base/rpc.ts'
import type { Builder } from '../../../engine/engine.ts'
import { refuseUnknownFields, keepingUnknownFields } from './known-fields.ts'
import { readFilter, type FilterFields } from './record-filter.ts'

const flag = (isSet: boolean): string | undefined => (isSet ? 'true' : undefined)

export const CACHE_FIELDS: FilterFields<BuildCacheRecord> = {
  id: ({ ID }) => ID,
  description: ({ Description }) => Description,
  type: ({ Type }) => Type,
  inuse: ({ InUse }) => flag(InUse),
  shared: ({ Shared }) => flag(Shared),
  private: ({ Shared }) => flag(!Shared),
  mutable: record => flag(isMutable(record)),
  immutable: record => flag(!isMutable(record)),
  // No record has these.
  label: () => undefined,
  parent: () => undefined,
  parents: () => undefined,
}

/** `docker buildx du` and `prune`. */
export function serveCache(server: Pick<RpcServer, 'handle'>, builder: Builder, clock: Clock): void {
  server.handle(
    keepingUnknownFields(CONTROL_RPC.diskUsage, 'BuildUsageRequest'),
    unaryHandler(async request => {
      refuseUnknownFields(request, 'DiskUsageRequest')
      const { filter, ageLimit } = request
      const matching = (await builder.usage()).filter(readFilter(filter, CACHE_FIELDS))
      const unusedSinceMs = ageLimit > 0 ? clock.nowMs() - ageLimit / 1e6 : Infinity
      return { record: matching.filter(({ LastUsedAt }) => Date.parse(LastUsedAt) <= unusedSinceMs).map(usageRecord) }
    }),
  )
  server.handle(keepingUnknownFields(CONTROL_RPC.prune, 'PruneBuildsRequest'), async function* (requests) {
    for await (const request of requests) {
      yield* await prune(request, builder)
      return
    }
  })
}

async function prune(request: PruneBuildsRequest, builder: Builder): Promise<readonly BuildUsageRecord[]> {
  refuseUnknownFields(request, 'PruneRequest')
  const { all, filter, keepDuration, reservedSpace, maxUsedSpace, minFreeSpace } = request
  const matching = (await builder.usage()).filter(readFilter(filter, CACHE_FIELDS))
  const { CachesDeleted } = await builder.prune({
    all,
    keepBytes: reservedSpace,
    maxUsedBytes: maxUsedSpace,
    minFreeBytes: minFreeSpace,
    filters: {
      id: matching.map(({ ID }) => ID),
      ...(keepDuration > 0 ? { until: [`${Math.ceil(keepDuration / 1e9)}s`] } : {}),
    },
  })
  const deleted = new Set(CachesDeleted)
  return matching.filter(({ ID }) => deleted.has(ID)).map(usageRecord)
}

/** Contexts and cache mounts change; results of steps do not. */
function isMutable({ Type }: BuildCacheRecord): boolean {
  return Type !== 'regular'
}

function usageRecord(record: BuildCacheRecord): BuildUsageRecord {
  const time = (text: string): BuildUsageRecord['createdAt'] => ({
    seconds: Math.floor(Date.parse(text) / 1000),
    nanos: 0,
  })
  return make('BuildUsageRecord', {
    id: record.ID,
    mutable: isMutable(record),
    inUse: record.InUse,
    size: record.Size,
    createdAt: time(record.CreatedAt),
    lastUsedAt: time(record.LastUsedAt),
    usageCount: record.UsageCount,
    description: record.Description,
    recordType: record.Type,
    shared: record.Shared,
  })
}
