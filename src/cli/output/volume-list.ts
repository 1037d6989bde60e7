import type { Volume } from '../../api/engine/engine-json.ts'
import { humanSize } from '../../base/human-size.ts'
import { compareNatural } from './human.ts'
import { Labels } from './labels.ts'
import type { Listing } from './list.ts'

type VolumeRow = Readonly<
  Record<'Name' | 'Driver' | 'Scope' | 'Mountpoint' | 'Links' | 'Size' | 'Group' | 'Availability' | 'Status', string>
> & { readonly Labels: Labels }

export function listVolumes(volumes: readonly Volume[]): Listing<VolumeRow> {
  return {
    columns: [
      ['DRIVER', 'Driver'],
      ['VOLUME NAME', 'Name'],
    ],
    rows: volumes
      .map(volume => ({
        Name: volume.Name ?? '',
        Driver: volume.Driver ?? '',
        Scope: volume.Scope ?? '',
        Mountpoint: volume.Mountpoint ?? '',
        Labels: new Labels(volume.Labels),
        // `Links` is the volume's reference count. Only the response of `system df` has usage data.
        Links: volume.UsageData ? String(volume.UsageData.RefCount ?? 0) : 'N/A',
        Size: volume.UsageData ? humanSize(volume.UsageData.Size ?? 0, 4) : 'N/A',
        Group: volume.ClusterVolume ? (volume.ClusterVolume.Spec?.Group ?? '') : 'N/A',
        Availability: volume.ClusterVolume?.Spec?.Availability ?? 'N/A',
        Status: volume.ClusterVolume ? statusOf(volume) : 'N/A',
      }))
      .sort((a, b) => compareNatural(a.Name, b.Name)),
  }
}

export function listClusterVolumes(volumes: readonly Volume[]): Listing<VolumeRow> {
  return {
    ...listVolumes(volumes.filter(volume => volume.ClusterVolume)),
    columns: [
      ['VOLUME NAME', 'Name'],
      ['GROUP', 'Group'],
      ['DRIVER', 'Driver'],
      ['AVAILABILITY', 'Availability'],
      ['STATUS', 'Status'],
    ],
  }
}

/** A cluster volume's status, worded as by the docker CLI, followed by the plugin's last error. */
function statusOf({ ClusterVolume: volume, Status: status }: Volume): string {
  const nodes = volume?.PublishStatus?.length ?? 0
  const use = nodes === 0 ? 'created' : `in use (${nodes} ${nodes === 1 ? 'node' : 'nodes'})`
  const state = status?.['Deleting'] === true ? 'pending deletion' : volume?.Info?.VolumeID ? use : 'pending creation'
  return typeof status?.['Error'] === 'string' ? `${state}: ${status['Error']}` : state
}
