import { namePatterns } from '../../base/text/name-patterns.ts'
import type { BuildCacheRecord } from './build-request.ts'
import type { Filters } from './filters.ts'

/** Build cache prune filters that match a record's attributes, other than its age. */
export const CACHE_FILTERS = ['description', 'id', 'inuse', 'label', 'label!', 'parent', 'private', 'shared', 'type']

/**
 * Whether the cache of a RUN --mount=type=cache matches all filters. Such caches have neither labels nor parents. A
 * filter without a value matches if the attribute exists.
 */
export function matchesCache(cache: BuildCacheRecord, filters: Filters): boolean {
  const attributes: Readonly<Record<string, string>> = {
    description: cache.Description,
    inuse: String(cache.InUse),
    private: String(!cache.Shared),
    shared: String(cache.Shared),
    type: cache.Type,
  }
  return Object.entries(filters).every(([name, values]) => {
    if (name === 'label!') return true
    if (name === 'id') return namePatterns(values)(cache.ID)
    const attribute = attributes[name]
    return attribute !== undefined && attribute !== 'false' && (values.length === 0 || values.includes(attribute))
  })
}
