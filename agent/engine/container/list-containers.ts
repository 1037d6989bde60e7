import type { ContainerSummary } from '../../../src/api/engine/engine-json.ts'
import type { Clock } from '../../../src/base/clock.ts'
import { namePatterns } from '../../../src/base/text/name-patterns.ts'
import type { ContainerListOptions } from '../engine.ts'
import type { ImageStore } from '../image/image-store.ts'
import { checkContainerFilters, matchesFilters } from './record/container-filters.ts'
import { summarizeContainer } from './record/container-json.ts'
import { isActive } from './record/container-record.ts'
import type { ContainerTable } from './record/container-table.ts'
import type { Container } from './record/container.ts'
import { namesByLinks } from './run/remove-link.ts'

/** The response of `docker ps`. @throws `invalid-filter` (invalid-argument) */
export async function listContainers(
  { table, images, clock }: { readonly table: ContainerTable; readonly images: ImageStore; readonly clock: Clock },
  options: ContainerListOptions,
  sizesOf: (container: Container) => Promise<Partial<ContainerSummary>>,
): Promise<readonly ContainerSummary[]> {
  const filters = options.filters ?? {}
  checkContainerFilters(filters)
  const createdMs = (key: 'before' | 'since'): number | undefined => {
    const ref = filters[key]?.[0]
    return ref === undefined ? undefined : Date.parse(table.get(ref).record.created)
  }
  const ancestors =
    filters['ancestor'] === undefined ? undefined : new Set(filters['ancestor'].map(ref => images.find(ref)?.id ?? ''))
  const fitsName = namePatterns(filters['name'])
  const named = [...table.otherNames()].filter(([name]) => fitsName(`/${name}`) || fitsName(name))
  const facts = {
    ancestors,
    beforeMs: createdMs('before'),
    sinceMs: createdMs('since'),
    fitsName,
    namedIds: new Set(named.map(([, { id }]) => id)),
  }
  const limit = options.limit !== undefined && options.limit > 0 ? options.limit : Infinity
  const all =
    options.all === true ||
    limit !== Infinity ||
    ['status', 'exited', 'before', 'since'].some(key => filters[key] !== undefined)
  // Newest first. Reversing first puts the later of two containers with the same creation time ahead.
  const found = [...table.all()]
    .reverse()
    .filter(container => (all || isActive(container.state)) && matchesFilters(container.record, filters, facts))
    .map(container => ({ container, createdMs: Date.parse(container.record.created) }))
    .sort((a, b) => b.createdMs - a.createdMs)
    .slice(0, limit)
  const linkNames = namesByLinks(table.all(), ref => table.find(ref)?.id)
  return Promise.all(
    found.map(async ({ container }) => {
      const given = container.record.config.Image ?? ''
      const summary = summarizeContainer(
        container.record,
        images.find(given)?.id === container.record.imageId ? given : container.record.imageId,
        clock.nowMs(),
        linkNames.get(container.id),
      )
      return options.size === true ? { ...summary, ...(await sizesOf(container)) } : summary
    }),
  )
}
