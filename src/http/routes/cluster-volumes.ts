import type { ClusterVolumeSpec, Volume, VolumeCreateOptions } from '../../api/engine/engine-json.ts'
import type { Filters } from '../../api/engine/filters.ts'
import type { ClusterVolume } from '../../api/generated/objects.ts'
import { isSwarmStateError } from '../../api/swarm/swarm-state-error.ts'
import { hasCode, messageOf, ShoalError } from '../../base/errors.ts'
import { namePatterns } from '../../base/text/name-patterns.ts'
import { availabilityFromJson, clusterVolumeSpecFromJson, clusterVolumeToJson } from '../convert/cluster-volume.ts'
import { objectVersion } from '../convert/object-version.ts'
import { control } from '../convert/rpc-error.ts'
import { VOLUME_UPDATE } from '../json/resource-shapes.ts'
import type { ApiRequest } from '../server/api-request.ts'
import { isAtLeast } from '../server/api-version.ts'
import type { ControlBackend } from './control-backend.ts'

export type ClusterVolumesBackend = Pick<ControlBackend, 'list' | 'create' | 'update' | 'remove'>

/** The part of the volume routes that concerns cluster volumes, which exist on managers and from API 1.42 on. */
export class ClusterVolumes {
  readonly #backend: ClusterVolumesBackend

  constructor(backend: ClusterVolumesBackend) {
    this.#backend = backend
  }

  /** A failure of the managers is a warning, since the host's own volumes can still be listed. */
  async list(
    request: ApiRequest,
    filters: Filters,
  ): Promise<{ Volumes: readonly Volume[]; Warnings: readonly string[] }> {
    // The `dangling` filter never matches cluster volumes: scripts remove what it lists, to clean up only this host.
    if (filters['dangling'] !== undefined) return { Volumes: [], Warnings: [] }
    try {
      const fitsName = namePatterns(filters['name'])
      const volumes = (await this.#list(request, { label: filters['label'] ?? [] }))
        .map(clusterVolumeToJson)
        .filter(({ Name = '', Driver = '' }) => fitsName(Name) && (filters['driver']?.includes(Driver) ?? true))
      return { Volumes: volumes, Warnings: [] }
    } catch (error) {
      return { Volumes: [], Warnings: [`cluster volumes are not listed: ${messageOf(error)}`] }
    }
  }

  /** By exact name or id. No prefixes: clients ask for a local volume by name to see whether it exists. */
  async find(request: ApiRequest, ref: string): Promise<ClusterVolume | undefined> {
    try {
      return named(await this.#list(request, {}), ref)
    } catch {
      return undefined // The caller reports that this host has no such volume.
    }
  }

  async create(options: VolumeCreateOptions, signal: AbortSignal): Promise<Volume> {
    // control() gives errors Docker's "rpc error: …" prefix.
    const { object } = await control(this.#backend.create('clustervolume', clusterVolumeSpecFromJson(options), signal))
    return clusterVolumeToJson(object)
  }

  /** @throws ShoalError `swarm-…` (unavailable) when this node is no manager; `no-such-volume` */
  async update(request: ApiRequest, ref: string): Promise<void> {
    const { signal } = request
    const all = await this.#backend.list('clustervolume', {}, signal).catch((cause: unknown) => {
      if (!(cause instanceof ShoalError) || !isSwarmStateError(cause)) throw cause
      const message = 'volume update only valid for cluster volumes, but swarm is unavailable'
      throw new ShoalError('unavailable', cause.code, message, { cause })
    })
    const version = objectVersion(request.query.text('version'), 'volume')
    const volume = named(all, ref)
    if (volume?.spec === undefined) throw new ShoalError('not-found', 'no-such-volume', `volume ${ref} not found`)
    const { Spec } = await request.json<{ readonly Spec?: ClusterVolumeSpec }>(VOLUME_UPDATE)
    const spec = { ...volume.spec, availability: availabilityFromJson(Spec) ?? volume.spec.availability }
    await control(this.#backend.update({ kind: 'clustervolume', id: volume.id, version, spec }, signal))
  }

  async remove({ id }: ClusterVolume, force: boolean, signal: AbortSignal): Promise<void> {
    await this.#backend.remove('clustervolume', id, { force }, signal)
  }

  async #list({ version, signal }: ApiRequest, filters: Filters): Promise<readonly ClusterVolume[]> {
    try {
      return isAtLeast(version, 42) ? await this.#backend.list('clustervolume', filters, signal) : []
    } catch (error) {
      if (hasCode(error, 'swarm-inactive', 'swarm-worker', 'swarm-locked', 'swarm-not-loaded')) return []
      throw error
    }
  }
}

function named(volumes: readonly ClusterVolume[], ref: string): ClusterVolume | undefined {
  return volumes.find(({ id, spec }) => id === ref || spec?.annotations?.name === ref)
}
