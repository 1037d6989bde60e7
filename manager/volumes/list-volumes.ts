import type { Volume } from '../../src/api/swarm/objects.ts'
import { isSticky, mountSettings, plainVolumeMounts } from '../../src/api/swarm/volume/sticky-mounts.ts'
import { withoutKeys } from '../../src/api/swarm/volume/transfer-keys.ts'
import { FOLLOW_LABEL, settingsOf, volumeName } from '../../src/api/swarm/volume/volume-labels.ts'
import { isClosed, newestCopy, timeText, volumeState, whyUnavailable } from '../../src/api/swarm/volume/volume-state.ts'
import type { ListVolumesResponse, LooseVolume, TransferProgress } from '../../src/api/swarm/volumes.ts'
import type { VolumeInventories } from '../scheduler/volume-homes.ts'
import type { StoreView } from '../store/object-store.ts'
import { hostOf } from './choose-target.ts'
import { nextTasksOf } from './volume-group.ts'

export interface ListContext {
  readonly nowMs: number
  readonly inventories: VolumeInventories
  readonly progressOf: (transferId: string) => TransferProgress | undefined
}

export function listVolumes(view: StoreView, { nowMs, inventories, progressOf }: ListContext): ListVolumesResponse {
  const volumes = view.list('volume').map(volume => {
    const progress = progressOf((volume.move ?? volume.copying)?.id ?? '')
    return {
      volume: withoutKeys(volume),
      state: volumeState(volume, view.get('node', volume.nodeId)),
      services: [...new Set(volume.users.map(user => user.service))].filter(name => view.findByName('service', name)),
      problem: problemOf(view, volume, nowMs),
      ...(progress !== undefined && { progress }),
    }
  })
  const hostnames = Object.fromEntries(view.list('node').map(node => [node.id, hostOf(node)]))
  return { volumes, hostnames, loose: looseVolumes(view).filter(({ name }) => !inventories.isForeign(name)) }
}

function problemOf(view: StoreView, volume: Volume, nowMs: number): string {
  if (volume.move !== undefined || isClosed(volume)) return ''
  const isOneOfSeveral = view.volumesNamed(volumeName(volume)).length > 1
  const unavailable = whyUnavailable(volume, view.get('node', volume.nodeId), isOneOfSeveral)
  if (unavailable !== undefined) return unavailable
  const { copyFailure, backups } = volume
  if (backups?.failure !== undefined && backups.schedule !== '')
    return `the last backup failed: ${backups.failure.message}`
  if (copyFailure !== undefined) return `${copyFailure.count > 0 ? 'the last copy failed: ' : ''}${copyFailure.message}`
  const { copies, everyMs } = settingsOf(volume)
  const newest = newestCopy(volume)
  const isLate = copies > 0 && newest !== undefined && nowMs - newest.atMs > everyMs
  return isLate && nextTasksOf(view, [volume]).length > 0
    ? `the newest copy is of ${timeText(newest.atMs)}: copying takes longer than shoal.volume.every allows`
    : ''
}

/** Volumes that services of an older build write to, unless a constraint keeps them on one node. */
function looseVolumes(view: StoreView): readonly LooseVolume[] {
  return view.list('service').flatMap(service => {
    const { task, annotations } = service.spec ?? {}
    if (task?.placement?.constraints.some(text => /^\s*node\.(?:id|hostname)\s*==/i.test(text)) === true) return []
    return plainVolumeMounts(service, task)
      .filter(mount => !mount.readOnly && !isSticky(service, mount) && !(FOLLOW_LABEL in mountSettings(service, mount)))
      .map(({ source }) => ({ service: annotations?.name ?? '', name: source }))
  })
}
