import { useCommand } from '../../../../manager/scheduler/choose-data.ts'
import { hostOf, whyVolumeBlocked } from '../../../../manager/scheduler/found-data.ts'
import { VolumeHomes } from '../../../../manager/scheduler/volume-homes.ts'
import type { StoreView } from '../../../../manager/store/object-store.ts'
import type { Volume } from '../../../api/generated/objects.ts'
import type {
  ListVolumesResponse,
  LooseVolume,
  TransferProgress,
  UndecidedVolume,
  UnusedVolume,
} from '../../../api/generated/volumes.ts'
import { isTaskDesired } from '../../../api/swarm/task-state.ts'
import { dataEpoch, originOf } from '../../../api/swarm/volume/data-epoch.ts'
import { isSticky, mountSettings, plainVolumeMounts } from '../../../api/swarm/volume/sticky-mounts.ts'
import {
  isClosedToTasks,
  newestCopy,
  timeText,
  volumeState,
  withoutKeys,
} from '../../../api/swarm/volume/volume-state.ts'
import { FOLLOW_LABEL, settingsOf, volumeName } from '../../../api/swarm/volume/volume-labels.ts'
import type { NodeInventories } from './node-inventories.ts'
import { prospectiveTasksOf, unboundTaskOn } from '../../../../manager/store/groups/volume-group.ts'

interface ListContext {
  readonly nowMs: number
  readonly inventories: NodeInventories
  readonly progressOf: (transferId: string) => TransferProgress | undefined
}

export function listVolumes(view: StoreView, { nowMs, inventories, progressOf }: ListContext): ListVolumesResponse {
  const volumes = view.list('volume').map(volume => {
    const progress = progressOf((volume.move ?? volume.copying)?.id ?? '')
    const state = volumeState(volume, view.get('node', volume.nodeId))
    return {
      volume: withoutKeys(volume),
      state,
      ...(state === 'here' && awaitsDataOnNode(volume, inventories) && { installing: true }),
      services: [...new Set(volume.users.map(user => user.service))].filter(name => view.findByName('service', name)),
      problem: describeVolumeProblem(view, volume, nowMs, inventories),
      ...(progress !== undefined && { progress }),
    }
  })
  const hostnames = Object.fromEntries(view.list('node').map(node => [node.id, hostOf(node)]))
  return {
    volumes,
    hostnames,
    loose: nonStickyVolumes(view).filter(({ name }) => !inventories.hasCustomDriver(name)),
    unused: unusedVolumes(view, inventories),
    undecided: volumesAwaitingDataChoice(view, inventories),
  }
}

/**
 * Whether the node has yet to put the data in place. A move or restore commits in the store before the node does so.
 */
function awaitsDataOnNode(volume: Volume, inventories: NodeInventories): boolean {
  if (volume.epoch === 0 || !volume.hasData) return false
  return !inventories.dataOf(volume.id).some(held => held.nodeId === volume.nodeId && held.epoch === dataEpoch(volume))
}

function describeVolumeProblem(view: StoreView, volume: Volume, nowMs: number, inventories: NodeInventories): string {
  if (volume.move !== undefined || isClosedToTasks(volume)) return ''
  const unavailable = whyVolumeBlocked(view, inventories, volume) ?? conflictingDataWarning(view, volume, inventories)
  if (unavailable !== undefined) return unavailable
  const { copyFailure, backups } = volume
  if (backups?.failure !== undefined && backups.schedule !== '')
    return `the last backup failed: ${backups.failure.message}`
  if (copyFailure !== undefined) return `${copyFailure.count > 0 ? 'the last copy failed: ' : ''}${copyFailure.message}`
  const { copies, everyMs } = settingsOf(volume)
  const newest = newestCopy(volume)
  const isLate = copies > 0 && newest !== undefined && nowMs - newest.atMs > everyMs
  return isLate && prospectiveTasksOf(view, [volume]).length > 0
    ? `the newest copy is of ${timeText(newest.atMs)}: copying takes longer than shoal.volume.every allows`
    : ''
}

/** Warns if another node turns out to have different data under the volume's name, which a service has used. */
function conflictingDataWarning(view: StoreView, volume: Volume, inventories: NodeInventories): string | undefined {
  const name = volumeName(volume)
  for (const nodeId of volume.isSecondary === true ? [] : inventories.holdersOf(name)) {
    const [node, id] = [view.get('node', nodeId), inventories.of(nodeId)?.marks[name]]
    if (node === undefined || typeof id !== 'string' || view.get('volume', id) !== undefined) continue
    if (nodeId === volume.nodeId || inventories.isEmpty(name, nodeId)) continue
    return (
      `node ${hostOf(node)} has other data of that name, which a service has used; ` +
      `\`${useCommand(name, hostOf(node))}\` switches to it, and \`docker volume rm ${name}\` on that node discards it`
    )
  }
  return undefined
}

/**
 * Lists volumes that have no record but survive a prune: set-aside data, volumes that a service once used, and volumes
 * with the same name as a service's volume.
 */
function unusedVolumes(view: StoreView, inventories: NodeInventories): readonly UnusedVolume[] {
  const sticky = stickyNames(view)
  return view.list('node').flatMap(({ id: nodeId }) => {
    const { plain = [], marks = {}, setAside = {} } = inventories.of(nodeId) ?? {}
    return plain.flatMap(name => {
      const records = view.volumesNamed(name)
      if (records.some(volume => volume.nodeId === nodeId)) return []
      if (Object.hasOwn(setAside, name)) return { name, of: originOf(name), nodeId, expiresAtMs: setAside[name] ?? 0 }
      const isKnown = records.length > 0 || Object.hasOwn(marks, name) || sticky.has(name)
      return isKnown && !inventories.isEmpty(name, nodeId) && !unboundTaskOn(view, nodeId, name)
        ? { name, of: name, nodeId }
        : []
    })
  })
}

function stickyNames(view: StoreView): ReadonlySet<string> {
  const mounts = view
    .list('service')
    .flatMap(service => plainVolumeMounts(service, service.spec?.task).filter(mount => isSticky(service, mount)))
  return new Set(mounts.map(({ source }) => source))
}

function volumesAwaitingDataChoice(view: StoreView, inventories: NodeInventories): readonly UndecidedVolume[] {
  const homes = new VolumeHomes(view, inventories)
  const needs = [...view.waitingTasks('pending')].filter(isTaskDesired).flatMap(task => homes.needsOf(task))
  const doubts = new Map(needs.flatMap(({ name, doubt }) => (doubt === undefined ? [] : [[name, doubt] as const])))
  return [...doubts].map(([name, problem]) => ({ name, problem }))
}

/**
 * Lists the writable, non-sticky volumes of services created by an older version, unless they are pinned to one node.
 */
function nonStickyVolumes(view: StoreView): readonly LooseVolume[] {
  return view.list('service').flatMap(service => {
    const { task, annotations } = service.spec ?? {}
    if (task?.placement?.constraints.some(text => /^\s*node\.(?:id|hostname)\s*==/i.test(text)) === true) return []
    return plainVolumeMounts(service, task)
      .filter(mount => !mount.readOnly && !isSticky(service, mount) && !(FOLLOW_LABEL in mountSettings(service, mount)))
      .map(({ source }) => ({ service: annotations?.name ?? '', name: source }))
  })
}
