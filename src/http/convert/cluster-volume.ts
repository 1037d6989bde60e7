import { make } from '../../api/codec/codec.ts'
import type {
  ClusterVolumeSpec as SpecJson,
  Topology as TopologyJson,
  Volume as VolumeJson,
  VolumeCreateOptions,
} from '../../api/engine/engine-json.ts'
import type { ClusterVolumeSpec, Topology } from '../../api/generated/cluster-volumes.ts'
import type { ClusterVolume } from '../../api/generated/objects.ts'
import type { NodeAvailability } from '../../api/generated/specs.ts'
import { invalidSpec } from '../../api/swarm/validate-annotations.ts'
import { ShoalError } from '../../base/errors.ts'
import { annotationsFromJson, metaToJson } from './common.ts'
import { some, wordOf } from './json-value.ts'

/** @throws ShoalError `bad-parameter`, `invalid-spec`, `not-supported` */
export function clusterVolumeSpecFromJson(json: VolumeCreateOptions): ClusterVolumeSpec {
  const spec = json.ClusterVolumeSpec ?? {}
  const { AccessMode: access, AccessibilityRequirements: where, CapacityRange: capacity } = spec
  if (access?.BlockVolume !== undefined)
    throw new ShoalError(
      'not-implemented',
      'not-supported',
      'cluster volumes with block access are not supported: use a file system, with --type mount',
    )
  if (access?.MountVolume === undefined) throw invalidSpec('a cluster volume needs an access type: use --type mount')
  return make('ClusterVolumeSpec', {
    annotations: annotationsFromJson(json),
    driver: { name: json.Driver, options: json.DriverOpts ?? {} },
    group: spec.Group,
    access: {
      scope: wordOf(access.Scope ?? '', ['single', 'multi'], 'the scope must be single or multi, not'),
      sharing: wordOf(
        access.Sharing ?? '',
        ['none', 'readonly', 'onewriter', 'all'],
        'the sharing must be none, readonly, onewriter or all, not',
      ),
      fsType: access.MountVolume?.FsType,
      mountFlags: access.MountVolume?.MountFlags ?? [],
    },
    secrets: Object.fromEntries((spec.Secrets ?? []).map(({ Key = '', Secret = '' }) => [Key, Secret])),
    requisite: topologiesFromJson(where?.Requisite),
    preferred: topologiesFromJson(where?.Preferred),
    requiredBytes: capacity?.RequiredBytes,
    limitBytes: capacity?.LimitBytes,
    availability: availabilityFromJson(spec),
  })
}

/** @throws ShoalError `bad-parameter` */
export function availabilityFromJson(spec: SpecJson | undefined): NodeAvailability | undefined {
  return wordOf(
    spec?.Availability ?? '',
    ['active', 'pause', 'drain'],
    'the availability must be active, pause or drain, not',
  )
}

export function clusterVolumeToJson(volume: ClusterVolume): VolumeJson {
  const { spec = make('ClusterVolumeSpec', {}), info, publications } = volume
  const meta = metaToJson(volume.meta)
  const { Name, Driver, DriverOpts, Labels, ClusterVolumeSpec: Spec } = clusterVolumeSpecToJson(spec)
  const errors = [volume.failure?.message ?? '', ...publications.map(({ error }) => error)].filter(text => text !== '')
  return {
    Name,
    Driver,
    Labels: Labels ?? null,
    Options: DriverOpts ?? null,
    Mountpoint: '',
    Scope: 'global',
    CreatedAt: meta.CreatedAt,
    // Shoal's additions are in the one field whose content the docker CLI does not drop. some() is Go's `omitempty`.
    Status: some({
      ...(volume.isRemoved && { Deleting: true }),
      ...(errors.length > 0 && { Error: [...new Set(errors)].join('; ') }),
    }),
    ClusterVolume: {
      ID: volume.id,
      ...meta,
      Spec,
      PublishStatus: some(
        publications.map(one => ({ NodeID: one.nodeId, State: one.state, PublishContext: some(one.context) })),
      ),
      Info: info && {
        CapacityBytes: some(info.capacityBytes),
        VolumeContext: some(info.context),
        VolumeID: info.volumeId,
        AccessibleTopology: topologiesToJson(info.topology),
      },
    },
  }
}

export function clusterVolumeSpecToJson(spec: ClusterVolumeSpec): VolumeCreateOptions {
  const { access, requisite, preferred, requiredBytes, limitBytes } = spec
  return {
    Name: spec.annotations?.name,
    Driver: spec.driver?.name,
    DriverOpts: some(spec.driver?.options),
    Labels: some(spec.annotations?.labels),
    ClusterVolumeSpec: {
      Group: some(spec.group),
      AccessMode: {
        Scope: access?.scope,
        Sharing: access?.sharing,
        MountVolume: { FsType: some(access?.fsType), MountFlags: some(access?.mountFlags) },
      },
      AccessibilityRequirements: { Requisite: topologiesToJson(requisite), Preferred: topologiesToJson(preferred) },
      CapacityRange: { RequiredBytes: requiredBytes, LimitBytes: limitBytes },
      Secrets: some(Object.entries(spec.secrets).map(([Key, Secret]) => ({ Key, Secret }))),
      Availability: spec.availability,
    },
  }
}

function topologiesFromJson(json: readonly TopologyJson[] | null | undefined): readonly Topology[] {
  return (json ?? []).map(({ Segments }) => ({ segments: Segments ?? {} }))
}

function topologiesToJson(topologies: readonly Topology[]): readonly TopologyJson[] | undefined {
  return some(topologies.map(({ segments }) => ({ Segments: segments })))
}
