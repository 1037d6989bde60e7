import type { Volume, VolumeCreateOptions } from '../../api/engine/engine-json.ts'
import { WARNING_HEADER } from '../../api/engine/warning-header.ts'
import type { ClusterVolume } from '../../api/generated/objects.ts'
import { hasCode } from '../../base/errors.ts'
import { clusterVolumeToJson } from '../convert/cluster-volume.ts'
import { parseFilters } from '../convert/filters.ts'
import { VOLUME_CREATE } from '../json/resource-shapes.ts'
import type { ApiRequest } from '../server/api-request.ts'
import { isAtLeast } from '../server/api-version.ts'
import { empty, json } from '../server/reply.ts'
import { route, type Route } from '../server/route.ts'
import { ClusterVolumes, type ClusterVolumesBackend } from './cluster-volumes.ts'
import { pruneReply } from './prune-reply.ts'
import type { Filters } from '../../api/engine/filters.ts'

/** Implemented by the engine's Volumes. */
export interface VolumesBackend {
  create(options: VolumeCreateOptions): Promise<Volume>
  inspect(name: string): Promise<Volume>
  list(filters?: Filters): Promise<{ readonly Volumes: readonly Volume[]; readonly Warnings: readonly string[] }>
  remove(name: string, force: boolean): Promise<void>
  prune(
    filters: Filters,
    signal?: AbortSignal,
    onDeleted?: (id: string) => void,
  ): Promise<{ readonly VolumesDeleted: readonly string[]; readonly SpaceReclaimed: number }>
}

/** A volume of this host hides a cluster volume of the same name, as in dockerd. */
export function volumeRoutes(backend: VolumesBackend, control: ClusterVolumesBackend): readonly Route[] {
  const cluster = new ClusterVolumes(control)
  /** The request's cluster volume, if `error` says that this host has none of that name. @throws error */
  const orOfCluster = async (request: ApiRequest, error: unknown): Promise<ClusterVolume> => {
    const volume = hasCode(error, 'no-such-volume') ? await cluster.find(request, request.params.name ?? '') : undefined
    if (volume === undefined) throw error
    return volume
  }
  return [
    route('GET', '/volumes', async request => {
      const filters = parseFilters(request.query.text('filters'), ['dangling', 'driver', 'label', 'name'])
      const lists = [await backend.list(filters), await cluster.list(request, filters)]
      const warnings = lists.flatMap(({ Warnings }) => Warnings)
      return json({
        Volumes: lists.flatMap(({ Volumes }) => Volumes),
        Warnings: warnings.length === 0 ? null : warnings,
      })
    }),
    route('POST', '/volumes/create', async request => {
      const options = (await request.optionalJson<VolumeCreateOptions>(VOLUME_CREATE)) ?? {}
      const isOfCluster = options.ClusterVolumeSpec !== undefined
      return json(await (isOfCluster ? cluster.create(options, request.signal) : backend.create(options)), 201)
    }),
    route('POST', '/volumes/prune', request => {
      const given = parseFilters(request.query.text('filters'), ['all', 'label', 'label!'])
      // Before 1.42 a prune included named volumes.
      const filters = isAtLeast(request.version, 42) ? given : { ...given, all: ['true'] }
      return pruneReply(request, onDeleted => backend.prune(filters, request.signal, onDeleted))
    }),
    route('GET', '/volumes/{name}', async request => {
      const ofCluster = async (error: unknown): Promise<Volume> =>
        clusterVolumeToJson(await orOfCluster(request, error))
      return json(await backend.inspect(request.params.name ?? '').catch(ofCluster))
    }),
    route('PUT', '/volumes/{name}', async request => {
      await cluster.update(request, request.params.name ?? '')
      return empty(200)
    }),
    route('DELETE', '/volumes/{name}', async request => {
      const [name, force] = [request.params.name ?? '', request.query.flag('force')]
      // With force the engine does not report a missing volume, so the managers are asked first.
      const [forced, holders = []] = force
        ? await Promise.all([cluster.find(request, name), nodesWithVolume(control, name, request.signal)])
        : []
      if (forced === undefined && holders.length > 0 && !(await isLocal(backend, name))) {
        const warning = `${name} was not removed: it is on ${holders.join(' and ')}. Run this command there`
        return { ...empty(204), headers: { [WARNING_HEADER]: warning } }
      }
      if (forced !== undefined && !(await isLocal(backend, name))) await cluster.remove(forced, true, request.signal)
      else
        await backend
          .remove(name, force)
          .catch(async (error: unknown) => cluster.remove(await orOfCluster(request, error), false, request.signal))
      return empty(204)
    }),
  ]
}

/** The nodes that have a sticky volume of this name. None if this host is no manager. */
async function nodesWithVolume(
  control: ClusterVolumesBackend,
  name: string,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const volumes = await control.list('volume', {}, signal).catch(() => [])
  return volumes.filter(({ spec }) => spec?.annotations?.name === name).map(({ hostname }) => encodeURI(hostname))
}

async function isLocal(backend: VolumesBackend, name: string): Promise<boolean> {
  return (await backend.list({})).Volumes.some(({ Name }) => Name === name)
}
