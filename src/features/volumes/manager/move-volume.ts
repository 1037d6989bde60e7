import type { Node, Volume } from '../../../api/generated/objects.ts'
import { stickyMounts } from '../../../api/swarm/volume/sticky-mounts.ts'
import { volumeName } from '../../../api/swarm/volume/volume-labels.ts'
import { whyUnavailable } from '../../../api/swarm/volume/volume-state.ts'
import type { MoveVolumeRequest } from '../../../api/generated/volumes.ts'
import { ShoalError } from '../../../base/errors.ts'
import type { VolumeInventories } from '../../../../manager/store/volume-inventories.ts'
import { applyWrites } from '../../../../manager/store/apply-writes.ts'
import type { StoreTx } from '../../../../manager/store/object-store.ts'
import { hostOf } from '../../../../manager/scheduler/found-data.ts'
import { Targets } from './choose-target.ts'
import { findNode, findVolume } from './find-volume.ts'
import { chooseCopy, takeOver, whyStillWritten } from './take-over.ts'
import { whyNoSource } from './tend-moves.ts'
import { beginMove, failMove, newTransfer, type TransferStart } from './transfers.ts'
import { groupOf, isLeftover, looseTaskOn, type VolumeGroup } from './volume-group.ts'

export interface MoveContext extends TransferStart {
  readonly inventories: VolumeInventories
  readonly leadsSinceMs: number
}

interface Asked extends MoveContext {
  readonly tx: StoreTx
  readonly request: MoveVolumeRequest
  readonly volume: Volume
  readonly group: VolumeGroup
  readonly node: Node | undefined
  readonly to: Node | undefined
}

/**
 * Does what a user asks of a volume and those that belong with it.
 * @returns their ids
 * @throws ShoalError `volume-not-movable` (failed-precondition), and as findVolume()
 */
export function moveVolume(tx: StoreTx, request: MoveVolumeRequest, context: MoveContext): readonly string[] {
  const volume = findVolume(tx, request.name, request.from, context)
  const group = groupOf(tx, volume)
  const to = request.to === '' ? undefined : findNode(tx, request.to)
  const asked = { ...context, tx, request, volume, group, to, node: tx.get('node', volume.nodeId) }
  if (request.action === 'cancel') cancel(asked)
  else if (group.some(({ move }) => move !== undefined)) throw refused(asked, 'it is being moved; --cancel ends that')
  else if (request.action === 'live') moveLive(asked)
  else if (request.action === 'forget') forget(asked)
  else replaceData(asked)
  return group.map(({ id }) => id)
}

function cancel(asked: Asked): void {
  const { tx, group, nowMs } = asked
  const move = group.find(volume => volume.move !== undefined)?.move
  if (move === undefined) throw refused(asked, 'it is not being moved')
  if (move.byDrain) throw refused(asked, 'its node is drained; make the node active again to end the move')
  for (const volume of group) tx.update('volume', failMove(volume, 'cancelled on request', nowMs))
}

function moveLive(asked: Asked): void {
  const { tx, volume, group, node, to } = asked
  if (to?.id === volume.nodeId) return
  if (node?.status?.state !== 'ready' || volume.missing !== undefined)
    throw refused(asked, whyUnavailable(volume, node, false) ?? `node ${volume.hostname} is not ready`)
  const why = whyNoSource(asked, group)
  if (why !== undefined) throw refused(asked, why)
  const [loose] = group.flatMap(each => looseTaskOn(tx, each.nodeId, volumeName(each)) ?? [])
  // A task that is not bound yet gets its record in a moment.
  if (loose !== undefined && stickyMounts(tx.get('service', loose.serviceId), loose).length === 0)
    throw refused(asked, `service ${loose.serviceAnnotations?.name} uses it there, and would not follow; stop it first`)
  const move = newTransfer(asked, targetOf(asked).id)
  for (const each of group) tx.update('volume', beginMove(each, move))
}

function forget(asked: Asked): void {
  checkNoWriter(asked, [asked.volume])
  asked.tx.remove('volume', asked.volume.id)
}

function replaceData(asked: Asked): void {
  const { tx, request, volume, group, node, to, nowMs } = asked
  if (request.action === 'from-copy') {
    const chosen = chooseCopy(tx, new Targets(tx), group, to?.id)
    if (typeof chosen === 'string') throw refused(asked, chosen)
    checkNoWriter(asked, group)
    return applyWrites(tx, takeOver(tx, group, chosen, nowMs))
  }
  const isInPlace =
    node?.status?.state === 'ready' && node.spec?.availability !== 'drain' && (to ?? node).id === node.id
  checkNoWriter(asked, isInPlace ? [volume] : group)
  if (isInPlace) return applyWrites(tx, takeOver(tx, [volume], { node }, nowMs))
  // Where all other nodes have replicas with such a volume, the slot joins one of them.
  const isOneOfSeveral = group.every(each =>
    tx.volumesNamed(volumeName(each)).some(other => other.id !== each.id && !isLeftover(tx, other)),
  )
  if (to === undefined && isOneOfSeveral) for (const { id } of group) tx.remove('volume', id)
  else applyWrites(tx, takeOver(tx, group, { node: targetOf(asked) }, nowMs))
}

/** Refuses while the old node may still write. */
function checkNoWriter(asked: Asked, volumes: VolumeGroup): void {
  const why = whyStillWritten(asked.tx, volumes, { ...asked, force: asked.request.force })
  if (why !== undefined) throw refused(asked, why)
}

function targetOf(asked: Asked): Node {
  const { tx, group, to } = asked
  const targets = new Targets(tx)
  const why = to === undefined ? undefined : targets.whyNot(group, to, 'move')
  if (to !== undefined && why !== undefined) throw refused(asked, `node ${hostOf(to)} cannot take it: ${why}`)
  const target = to ?? targets.choose(group, 'move')
  if (typeof target === 'string') throw refused(asked, target)
  return target
}

function refused({ request }: Asked, why: string): ShoalError {
  const verb = request.action === 'forget' ? 'forget' : request.action === 'cancel' ? 'cancel the move of' : 'move'
  return new ShoalError('failed-precondition', 'volume-not-movable', `cannot ${verb} volume ${request.name}: ${why}`)
}
