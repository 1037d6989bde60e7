import { hostOf } from '../../../../manager/scheduler/found-data.ts'
import { applyWrites } from '../../../../manager/store/apply-writes.ts'
import type { StoreTx } from '../../../../manager/store/object-store.ts'
import type { VolumeInventories } from '../../../../manager/store/volume-inventories.ts'
import type { Node, Volume } from '../../../api/generated/objects.ts'
import type { MoveVolumeRequest } from '../../../api/generated/volumes.ts'
import { stickyMounts } from '../../../api/swarm/volume/sticky-mounts.ts'
import { volumeName } from '../../../api/swarm/volume/volume-labels.ts'
import { whyUnavailable } from '../../../api/swarm/volume/volume-state.ts'
import { ShoalError } from '../../../base/errors.ts'
import { TargetSelector } from './choose-target.ts'
import { chooseCopy, failoverWrites, giveUpNode, whyMayStillBeWritten } from './failover.ts'
import { findNode, findOrRegisterVolume } from './find-volume.ts'
import { whyCannotSend } from './reconcile-transfers.ts'
import { beginMove, failMove, newTransfer, type NewTransferDeps } from './transfers.ts'
import {
  groupOf,
  isOrphanedSecondary,
  sameNameVolumeOn,
  unboundTaskOn,
  type VolumeGroup,
} from '../../../../manager/store/groups/volume-group.ts'

export interface VolumeRequestContext extends NewTransferDeps {
  readonly inventories: VolumeInventories
  readonly leadsSinceMs: number
}

interface MoveOperation extends VolumeRequestContext {
  readonly tx: StoreTx
  readonly request: MoveVolumeRequest
  readonly volume: Volume
  readonly group: VolumeGroup
  readonly node: Node | undefined
  readonly to: Node | undefined
}

/**
 * Applies a `volume move` request to a volume and the rest of its group.
 * @returns the ids of the group's volumes
 * @throws ShoalError `volume-not-movable` (failed-precondition), and as findOrRegisterVolume()
 */
export function moveVolume(tx: StoreTx, request: MoveVolumeRequest, context: VolumeRequestContext): readonly string[] {
  const volume = findOrRegisterVolume(tx, request.name, request.from, context)
  const group = groupOf(tx, volume)
  const to = request.to === '' ? undefined : findNode(tx, request.to)
  const operation = { ...context, tx, request, volume, group, to, node: tx.get('node', volume.nodeId) }
  if (request.action === 'cancel') cancelMove(operation)
  else if (group.some(({ move }) => move !== undefined))
    throw notMovableError(operation, 'it is being moved; --cancel ends that')
  else if (request.action === 'live') startLiveMove(operation)
  else if (request.action === 'forget') forgetVolume(operation)
  else replaceDataWithCopyOrEmpty(operation)
  return group.map(({ id }) => id)
}

function cancelMove(operation: MoveOperation): void {
  const { tx, group, nowMs } = operation
  const move = group.find(volume => volume.move !== undefined)?.move
  if (move === undefined) throw notMovableError(operation, 'it is not being moved')
  if (move.byDrain) throw notMovableError(operation, 'its node is drained; make the node active again to end the move')
  for (const volume of group) tx.update('volume', failMove(volume, 'cancelled on request', nowMs))
}

function startLiveMove(operation: MoveOperation): void {
  const { tx, volume, group, node, to } = operation
  if (to?.id === volume.nodeId) return
  if (node?.status?.state !== 'ready' || volume.missing !== undefined)
    throw notMovableError(operation, whyUnavailable(volume, node, false) ?? `node ${volume.hostname} is not ready`)
  const why = whyCannotSend(operation, group)
  if (why !== undefined) throw notMovableError(operation, why)
  const [loose] = group.flatMap(each => unboundTaskOn(tx, each.nodeId, volumeName(each)) ?? [])
  // An unbound task with sticky mounts does not block the move: the reconciler is about to bind it.
  if (loose !== undefined && stickyMounts(tx.get('service', loose.serviceId), loose).length === 0)
    throw notMovableError(
      operation,
      `service ${loose.serviceAnnotations?.name} uses it there, and would not follow; stop it first`,
    )
  const target = chooseTargetNode(operation)
  const [displaced] = group.flatMap(each => sameNameVolumeOn(tx, each, target.id) ?? [])
  if (displaced?.hasData === true && !operation.request.force)
    throw notMovableError(
      operation,
      `node ${hostOf(target)} has the volume ${volumeName(displaced)} of a replica that was scaled away, which would ` +
        'lose its data. Choose another node, or add --force to set that data aside',
    )
  const move = newTransfer(operation, target.id)
  for (const each of group) tx.update('volume', beginMove(each, move))
}

function forgetVolume(operation: MoveOperation): void {
  checkNoWriter(operation, [operation.volume])
  operation.tx.remove('volume', operation.volume.id)
}

function replaceDataWithCopyOrEmpty(operation: MoveOperation): void {
  const { tx, request, volume, group, node, to, nowMs } = operation
  if (request.action === 'from-copy') {
    const chosen = chooseCopy(tx, new TargetSelector(tx), group, to?.id)
    if (typeof chosen === 'string') throw notMovableError(operation, chosen)
    checkNoWriter(operation, group)
    return applyWrites(tx, failoverWrites(tx, group, chosen, nowMs))
  }
  const isInPlace =
    node?.status?.state === 'ready' && node.spec?.availability !== 'drain' && (to ?? node).id === node.id
  checkNoWriter(operation, isInPlace ? [volume] : group)
  if (isInPlace) return applyWrites(tx, failoverWrites(tx, [volume], { node }, nowMs))
  // If other replicas have volumes of these names, just drop the records. The task slot can then share another
  // replica's volume when no node is free.
  const isOneOfSeveral = group.every(each =>
    tx.volumesNamed(volumeName(each)).some(other => other.id !== each.id && !isOrphanedSecondary(tx, other)),
  )
  if (to === undefined && isOneOfSeveral) for (const { id } of group) tx.remove('volume', id)
  else applyWrites(tx, failoverWrites(tx, group, { node: chooseTargetNode(operation) }, nowMs))
}

/** Throws if the volumes' current node may still be writing to them. */
function checkNoWriter(operation: MoveOperation, volumes: VolumeGroup): void {
  const why = whyMayStillBeWritten(operation.tx, volumes, { ...operation, force: operation.request.force })
  if (why !== undefined) throw notMovableError(operation, why)
  if (operation.request.force) giveUpNode(operation.tx, volumes[0].nodeId, operation.nowMs)
}

function chooseTargetNode(operation: MoveOperation): Node {
  const { tx, group, to } = operation
  const targets = new TargetSelector(tx)
  const why = to === undefined ? undefined : targets.whyNot(group, to, 'move')
  if (to !== undefined && why !== undefined)
    throw notMovableError(operation, `node ${hostOf(to)} cannot take it: ${why}`)
  const target = to ?? targets.choose(group, 'move')
  if (typeof target === 'string') throw notMovableError(operation, target)
  return target
}

function notMovableError({ request }: MoveOperation, why: string): ShoalError {
  const verb = request.action === 'forget' ? 'forget' : request.action === 'cancel' ? 'cancel the move of' : 'move'
  return new ShoalError('failed-precondition', 'volume-not-movable', `cannot ${verb} volume ${request.name}: ${why}`)
}
