import { GoList, GoStruct } from '../../base/go-template/value.ts'
import { humanSize } from '../../base/human-size.ts'
import { listBuildCache } from './build-cache-list.ts'
import { listContainers } from './container-list.ts'
import { buildCacheBytes, otherRows, type DiskUsage } from './disk-usage.ts'
import { Format } from './format.ts'
import { listImages } from './image-list.ts'
import { renderList, valueOfRow, type Listing, type ListRow } from './list.ts'
import { listVolumes } from './volume-list.ts'

/**
 * The output of `system df --verbose`: a table per object type, or else `format` rendered once with the lists of
 * images, containers, volumes and build cache.
 */
export function renderUsageDetails(usage: DiskUsage, nowMs: number, format: string | undefined): string {
  const isTable = format === undefined || format === 'table'
  const { images, containers, volumes, builds } = listAll(usage, nowMs, !isTable)
  if (!isTable) {
    const list = <Row extends ListRow>({ rows }: Listing<Row>): GoList =>
      new GoList(
        rows.map(row => valueOfRow(row)),
        'row',
      )
    const all = { Images: list(images), Containers: list(containers), Volumes: list(volumes), BuildCache: list(builds) }
    return new Format(format === 'json' ? '{{json .}}' : format).render(new GoStruct('usage', all))
  }
  return [
    `Images space usage:\n\n${renderList(images, {})}`,
    `Containers space usage:\n\n${renderList(containers, {})}`,
    `Local Volumes space usage:\n\n${renderList(volumes, {})}`,
    `Build cache usage: ${humanSize(buildCacheBytes(usage.BuildCache ?? []), 4)}\n\n${renderList(builds, {})}`,
    ...(usage.ShoalUsage === undefined ? [] : [`Other space usage:\n\n${renderList(listOthers(usage), {})}`]),
  ].join('\n\n')
}

function listOthers({ ShoalUsage }: DiskUsage) {
  const columns = [
    ['TYPE', 'Type'],
    ['TOTAL', 'TotalCount'],
    ['SIZE', 'Size'],
  ] as const
  return { columns, rows: otherRows(ShoalUsage) }
}

function listAll(usage: DiskUsage, nowMs: number, noTrunc: boolean) {
  // One row per image, with its first name.
  const images = (usage.Images ?? []).map(image => ({
    ...image,
    RepoTags: image.RepoTags?.slice(0, 1) ?? null,
    RepoDigests: null,
  }))
  const containers = (usage.Containers ?? []).map(({ SizeRootFs: _virtual, ...container }) => container)
  return {
    images: {
      ...listImages(images, nowMs, { noTrunc, digests: false }),
      columns: [
        ['REPOSITORY', 'Repository'],
        ['TAG', 'Tag'],
        ['IMAGE ID', 'ID'],
        ['CREATED', 'CreatedSince'],
        ['SIZE', 'Size'],
        ['SHARED SIZE', 'SharedSize'],
        ['UNIQUE SIZE', 'UniqueSize'],
        ['CONTAINERS', 'Containers'],
      ] as const,
    },
    containers: {
      ...listContainers(containers, nowMs, { noTrunc }),
      columns: [
        ['CONTAINER ID', 'ID'],
        ['IMAGE', 'Image'],
        ['COMMAND', 'Command'],
        ['LOCAL VOLUMES', 'LocalVolumes'],
        ['SIZE', 'Size'],
        ['CREATED', 'RunningFor'],
        ['STATUS', 'Status'],
        ['NAMES', 'Names'],
      ] as const,
    },
    volumes: {
      ...listVolumes(usage.Volumes ?? []),
      columns: [
        ['VOLUME NAME', 'Name'],
        ['LINKS', 'Links'],
        ['SIZE', 'Size'],
      ] as const,
    },
    builds: listBuildCache(usage.BuildCache ?? [], nowMs, { noTrunc }),
  }
}
