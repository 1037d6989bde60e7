import type { ClusterVolumeSpec, VolumeCreateOptions } from '../../api/engine/engine-json.ts'
import { GROUP_PREFIX } from '../../api/swarm/validate-cluster-volume.ts'
import type { VolumeModel } from '../model.ts'
import { faultAt, keyText, nameOf, placeText, withNamespace, type Scope } from './scope.ts'

const KEY = 'x-cluster-spec'
const UNUSED_REASON = 'it needs a mount with "type: cluster", and a volume that is not external'
type AccessMode = NonNullable<ClusterVolumeSpec['AccessMode']>

/** The cluster volumes that a deployment creates. Undefined if there are none, and always with Docker's managers. */
export function convertClusterVolumes(scope: Scope): readonly VolumeCreateOptions[] | undefined {
  const used = volumesWithClusterSpec(scope).filter(([key, volume]) => shouldCreate(scope, key, volume))
  return used.length === 0 ? undefined : used.map(([key, volume]) => convertVolume(scope, key, volume))
}

export function clusterVolumeWarnings(scope: Scope): readonly string[] {
  return volumesWithClusterSpec(scope)
    .filter(([key, volume]) => !shouldCreate(scope, key, volume))
    .map(([key]) => ['volumes', key, KEY])
    .map(path => `${placeText(scope.model, path)}${keyText(path)} has no effect: ${UNUSED_REASON}`)
}

function volumesWithClusterSpec({ model, isShoal }: Scope): readonly (readonly [string, VolumeModel])[] {
  return isShoal ? Object.entries(model.volumes).filter(([, volume]) => volume[KEY] !== undefined) : []
}

function shouldCreate({ model }: Scope, key: string, volume: VolumeModel): boolean {
  const sources = [key, GROUP_PREFIX + (volume[KEY]?.group ?? '')]
  return (
    volume.external !== true &&
    Object.values(model.services).some(({ volumes = [] }) =>
      volumes.some(({ type, source = '' }) => type === 'cluster' && sources.includes(source)),
    )
  )
}

/** Enumerated values, such as the availability, are cast unchecked: the managers validate them. */
function convertVolume(scope: Scope, key: string, volume: VolumeModel): VolumeCreateOptions {
  const {
    group,
    availability,
    access_mode: access,
    capacity_range: capacity,
    accessibility_requirements: where,
  } = volume[KEY] ?? {}
  // KEY_RULES cannot refuse `block_volume`: findKeys() skips empty sections, and this one is always empty.
  if (access?.block_volume !== undefined)
    throw faultAt(
      scope,
      ['volumes', key, KEY, 'access_mode', 'block_volume'],
      'is not possible here: block access is not supported; use mount_volume',
    )
  return {
    Name: nameOf(scope, key, volume),
    Driver: volume.driver,
    DriverOpts: volume.driver_opts,
    Labels: withNamespace(scope, volume.labels),
    ClusterVolumeSpec: {
      Group: group,
      Availability: availability as ClusterVolumeSpec['Availability'],
      AccessMode: {
        Scope: access?.scope as AccessMode['Scope'],
        Sharing: access?.sharing as AccessMode['Sharing'],
        MountVolume: { FsType: access?.mount_volume?.fs_type, MountFlags: access?.mount_volume?.mount_flags },
      },
      AccessibilityRequirements: {
        Requisite: where?.requisite?.map(({ segments }) => ({ Segments: segments })),
        Preferred: where?.preferred?.map(({ segments }) => ({ Segments: segments })),
      },
      CapacityRange: { RequiredBytes: capacity?.required_bytes, LimitBytes: capacity?.limit_bytes },
    },
  }
}
