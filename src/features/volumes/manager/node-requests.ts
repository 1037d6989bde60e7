import { bindVolumes } from '../../../../manager/scheduler/bind-volumes.ts'
import { hostOf } from '../../../../manager/scheduler/found-data.ts'
import { applyWrites } from '../../../../manager/store/apply-writes.ts'
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import type { VolumeInventories } from '../../../../manager/store/volume-inventories.ts'
import { descendsFrom, volumesOfTask } from '../../../../manager/store/volume-records.ts'
import type { Node, Task, Volume } from '../../../api/generated/objects.ts'
import type { AcquireVolumesRequest, RenewLeaseRequest, WatchVolumesRequest } from '../../../api/generated/volumes.ts'
import { replicasOf } from '../../../api/swarm/defaults.ts'
import { originOf } from '../../../api/swarm/one-off.ts'
import { isTaskDesired, isTaskLive } from '../../../api/swarm/task-state.ts'
import { dataEpoch, firstEpochOf, incarnationOf } from '../../../api/swarm/volume/data-epoch.ts'
import { isNamedBy } from '../../../api/swarm/volume/sticky-mounts.ts'
import { settingsOf, volumeName } from '../../../api/swarm/volume/volume-labels.ts'
import { isClosedToTasks, requiredCheckpointMs } from '../../../api/swarm/volume/volume-state.ts'
import { ShoalError } from '../../../base/errors.ts'
import { sameNameVolumeOn, volumesOfNode } from '../../../../manager/store/groups/volume-group.ts'
import type { VolumeRequestContext } from './move-volume.ts'

/**
 * Lets a task use its volumes on its node. Every start passes here, so a node that has missed a move cannot start a
 * task on old data.
 * @throws ShoalError `volume-not-ready` (unavailable): the node asks again, until the task is allowed or stopped
 */
export function acquireVolumes(
  tx: StoreTx,
  nodeId: string,
  { taskId, starts }: AcquireVolumesRequest,
  inventories: VolumeInventories,
): readonly Volume[] {
  const known = tx.get('task', taskId)
  if (known?.nodeId !== nodeId || !isTaskDesired(known) || !isTaskLive(known))
    throw volumeNotReadyError('the task is not wanted')
  if (tx.get('node', nodeId)?.status?.state === 'down') throw volumeNotReadyError('the node is marked as down')
  const isBound = volumesOfTask(tx, known).length === known.volumes?.ids.length
  const binding = isBound ? { task: known, writes: [] } : bindVolumes(tx, known, inventories)
  if (binding === undefined)
    throw new ShoalError('failed-precondition', 'volume-elsewhere', 'the data of its volumes is on another node now')
  applyWrites(tx, binding.writes)
  if (binding.task !== known) tx.update('task', binding.task)
  for (const volume of volumesOfTask(tx, binding.task)) {
    if (volume.nodeId !== nodeId || isClosedToTasks(volume))
      throw volumeNotReadyError(`volume ${volumeName(volume)} is being moved`)
    if (!volume.hasData && volume.missing !== undefined && volume.source === undefined)
      throw new ShoalError('failed-precondition', 'volume-elsewhere', `volume ${volumeName(volume)}: ${volume.missing}`)
    if (starts && (!volume.hasData || volume.epoch === 0))
      tx.update('volume', { ...volume, hasData: true, epoch: dataEpoch(volume) })
  }
  return volumesOfTask(tx, binding.task)
}

/**
 * The tasks of its node that a starting task need not wait for: those that keep running, and stopping ones that share
 * its volumes by design, such as a worker that finishes a long job. It waits for any task whose place it may be taking.
 */
export function tasksBeside(view: StoreView, taskId: string): readonly Task[] {
  const task = view.get('task', taskId)
  if (task === undefined) return []
  const names = volumesOfTask(view, task).map(volumeName)
  const sharesByDesign = (other: Task): boolean => {
    const service = view.get('service', other.serviceId)
    if (service === undefined) return false
    if (service.id === originOf(task)) return other.slot !== task.slot && replicasOf(service.spec) > 1
    const mounts = (spec: Task['spec'], name: string): boolean =>
      spec?.container?.mounts.some(mount => isNamedBy(mount, name)) === true
    const keepsVolumes = names.every(name => !mounts(other.spec, name) || mounts(service.spec?.task, name))
    return keepsVolumes && service.spec?.replicated?.replicas !== 0
  }
  return view
    .tasksOfNode(task.nodeId)
    .filter(other => isTaskLive(other) && (isTaskDesired(other) || sharesByDesign(other)))
}

/** Records the lease durations that the node enforces. @returns the ids of the volumes that it may keep writing */
export function renewLeases(tx: StoreTx, nodeId: string, { leases }: RenewLeaseRequest): readonly string[] {
  if ((tx.get('node', nodeId)?.status?.state ?? 'down') === 'down') return []
  return Object.entries(leases).flatMap(([id, leaseMs]) => {
    const volume = tx.get('volume', id)
    if (volume?.nodeId !== nodeId) return []
    if (volume.leaseMs !== leaseMs && settingsOf(volume).failoverMs === leaseMs)
      tx.update('volume', { ...volume, leaseMs })
    return id
  })
}

/** Updates the volume records from a node's report of removed, missing and present data. */
export function applyDiskReport(
  tx: StoreTx,
  nodeId: string,
  report: WatchVolumesRequest,
  { nowMs, createId }: Pick<VolumeRequestContext, 'nowMs' | 'createId'>,
): void {
  const { removed, missing, held, checkpoints } = report
  const node = tx.get('node', nodeId)
  if (node === undefined) return
  const { hasUnknownVolumes, ...reported } = node
  if (hasUnknownVolumes === true) tx.update('node', reported)
  for (const volume of volumesOfNode(tx, nodeId)) {
    const { missing: was, source, ...healthy } = volume
    const why = missing[volume.id]
    const knownMs = volume.checkpointMs ?? 0
    // Older nodes report no checkpoints.
    const checkpointMs = checkpoints[volume.id] ?? knownMs
    const isHeld =
      why === undefined && held[volume.id] === dataEpoch(volume) && checkpointMs >= requiredCheckpointMs(volume)
    if (removed.includes(volume.id)) applyRemoval(tx, volume, createId)
    else if (why !== undefined && why !== was) tx.update('volume', { ...volume, missing: why })
    else if (isHeld && checkpointMs > knownMs) tx.update('volume', { ...healthy, checkpointMs })
    else if (isHeld && (was ?? source) !== undefined) tx.update('volume', healthy)
  }
  for (const [id, epoch] of Object.entries(held)) {
    const volume = tx.get('volume', id)
    const corrected =
      volume &&
      (reassignToDataNode(tx, volume, { nodeId, epoch }, nowMs) ?? withConflict(tx, volume, node, epoch, nowMs))
    if (corrected !== undefined) tx.update('volume', corrected)
  }
}

/**
 * Drops the record of a volume that a user has removed on its node. A `volume use --source` may overtake that report,
 * so its choice stays. It gets a new record, because the node provides no data for a removed one.
 */
function applyRemoval(tx: StoreTx, volume: Volume, createId: () => string): void {
  tx.remove('volume', volume.id)
  const { meta: _meta, ...chosen } = volume
  if (chosen.source !== undefined && chosen.source !== volumeName(volume))
    tx.create('volume', { ...chosen, id: createId() })
}

/** Whether the epoch continues the recorded one. One from another restore of the same backup does not. */
function isLaterEpoch(view: StoreView, volume: Volume, epoch: number): boolean {
  const incarnation = incarnationOf(epoch)
  return epoch > dataEpoch(volume) && (incarnation === incarnationOf(volume.epoch) || descendsFrom(view, incarnation))
}

/** Notes data that another incarnation of the cluster has written. Undefined if it is no news. */
function withConflict(view: StoreView, volume: Volume, node: Node, epoch: number, nowMs: number): Volume | undefined {
  const { sharedEpoch = dataEpoch(volume), nextEpochMin = 0, conflict } = volume.history ?? {}
  const isOwn = epoch <= sharedEpoch || incarnationOf(epoch) === incarnationOf(volume.epoch)
  if (isOwn || isLaterEpoch(view, volume, epoch) || conflict?.epoch === epoch) return undefined
  return {
    ...volume,
    history: {
      sharedEpoch: epoch > volume.epoch ? dataEpoch(volume) : sharedEpoch,
      // The node sets that data aside only for a higher epoch.
      nextEpochMin: Math.max(nextEpochMin, firstEpochOf(incarnationOf(epoch) + 1)),
      conflict: { atMs: nowMs, hostname: hostOf(node), epoch },
    },
  }
}

function volumeNotReadyError(message: string): ShoalError {
  return new ShoalError('unavailable', 'volume-not-ready', message)
}

/**
 * Reassigns a volume to the node that turns out to have its data: the host has rejoined under a new id, or the cluster
 * state was restored from before a move. Returns undefined if the record is already correct.
 */
export function reassignToDataNode(
  view: StoreView,
  volume: Volume,
  { nodeId, epoch }: { readonly nodeId: string; readonly epoch: number },
  nowMs: number,
): Volume | undefined {
  const node = view.get('node', nodeId)
  if (node === undefined) return undefined
  const isNewer = isLaterEpoch(view, volume, epoch)
  const hasRejoined =
    epoch === dataEpoch(volume) && volume.move === undefined && isRejoinedHost(node, view.get('node', volume.nodeId))
  if (!(hasRejoined || isNewer) || sameNameVolumeOn(view, volume, nodeId) !== undefined) return undefined
  const { missing: _missing, leaseMs: _leaseMs, copying: _copying, move: _move, source: _source, ...rest } = volume
  const origin = 'found with newer data than the restored state of the cluster knew'
  return {
    ...rest,
    nodeId,
    hostname: hostOf(node),
    epoch,
    hasData: true,
    copies: volume.copies.filter(copy => copy.nodeId !== nodeId),
    ...(isNewer && {
      origin,
      epochAtMs: nowMs,
      pauseMs: 0,
      checkpointMs: undefined,
      history: volume.history && { ...volume.history, sharedEpoch: epoch },
    }),
  }
}

/**
 * Whether `node` is the host of `old` after rejoining. A cloned host has the data too, so while the old entry exists,
 * only a newer node with the same host name qualifies.
 */
function isRejoinedHost(node: Node, old: Node | undefined): boolean {
  if (old === undefined) return true
  const isLater = (node.meta?.createdAtMs ?? 0) > (old.meta?.createdAtMs ?? 0)
  return isLater && hostOf(node) === hostOf(old) && old.status?.state === 'down'
}
