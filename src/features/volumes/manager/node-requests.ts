import type { Volume } from '../../../api/generated/objects.ts'
import { dataEpoch } from '../../../api/swarm/volume/data-epoch.ts'
import { isTaskDesired, isTaskLive } from '../../../api/swarm/task-state.ts'
import { settingsOf, volumeName } from '../../../api/swarm/volume/volume-labels.ts'
import { isClosed } from '../../../api/swarm/volume/volume-state.ts'
import type { AcquireVolumesRequest, WatchVolumesRequest, RenewLeaseRequest } from '../../../api/generated/volumes.ts'
import { ShoalError } from '../../../base/errors.ts'
import { bindVolumes } from '../../../../manager/scheduler/bind-volumes.ts'
import type { VolumeInventories } from '../../../../manager/store/volume-inventories.ts'
import { applyWrites } from '../../../../manager/store/apply-writes.ts'
import type { StoreTx } from '../../../../manager/store/object-store.ts'
import { volumesOfTask } from '../../../../manager/store/volume-records.ts'
import { reclaimData } from './reclaim-data.ts'
import { volumesOfNode } from './volume-group.ts'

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
  if (known?.nodeId !== nodeId || !isTaskDesired(known) || !isTaskLive(known)) throw notReady('the task is not wanted')
  if (tx.get('node', nodeId)?.status?.state === 'down') throw notReady('the node is marked as down')
  const isBound = volumesOfTask(tx, known).length === known.volumes?.ids.length
  const binding = isBound ? { task: known, writes: [] } : bindVolumes(tx, known, inventories)
  if (binding === undefined)
    throw new ShoalError('failed-precondition', 'volume-elsewhere', 'the data of its volumes is on another node now')
  applyWrites(tx, binding.writes)
  if (binding.task !== known) tx.update('task', binding.task)
  for (const volume of volumesOfTask(tx, binding.task)) {
    if (volume.nodeId !== nodeId || isClosed(volume)) throw notReady(`volume ${volumeName(volume)} is being moved`)
    if (starts && (!volume.hasData || volume.epoch === 0))
      tx.update('volume', { ...volume, hasData: true, epoch: dataEpoch(volume) })
  }
  return volumesOfTask(tx, binding.task)
}

/** Notes the leases that the node enforces. @returns the ids of the volumes that it may go on writing */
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

/** Applies what a node found on its disk. */
export function noteFindings(tx: StoreTx, nodeId: string, findings: WatchVolumesRequest, nowMs: number): void {
  const { removed, missing, held } = findings
  const node = tx.get('node', nodeId)
  if (node === undefined) return
  const { hasUnknownVolumes, ...heard } = node
  if (hasUnknownVolumes === true) tx.update('node', heard)
  for (const volume of volumesOfNode(tx, nodeId)) {
    const { missing: was, source, ...sound } = volume
    const why = missing[volume.id]
    const isHeld = why === undefined && held[volume.id] === dataEpoch(volume)
    if (removed.includes(volume.id)) tx.remove('volume', volume.id)
    else if (why !== undefined && why !== was) tx.update('volume', { ...volume, missing: why })
    else if (isHeld && (was ?? source) !== undefined) tx.update('volume', sound)
  }
  for (const [id, epoch] of Object.entries(held)) {
    const volume = tx.get('volume', id)
    const reclaimed = volume && reclaimData(tx, volume, { nodeId, epoch }, nowMs)
    if (reclaimed !== undefined) tx.update('volume', reclaimed)
  }
}

function notReady(message: string): ShoalError {
  return new ShoalError('unavailable', 'volume-not-ready', message)
}
