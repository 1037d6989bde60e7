import type { Node, Volume } from '../../../api/generated/objects.ts'
import { dataEpoch } from '../../../api/swarm/volume/data-epoch.ts'
import { hostOf } from '../../../../manager/scheduler/found-data.ts'
import type { StoreView } from '../../../../manager/store/object-store.ts'
import { namesakeOn } from './volume-group.ts'

/**
 * The record on the node that turns out to have its data: the host has joined again under a new id, or the managers'
 * state was restored from before a move. Undefined if the record is right as it is.
 */
export function reclaimData(
  view: StoreView,
  volume: Volume,
  { nodeId, epoch }: { readonly nodeId: string; readonly epoch: number },
  nowMs: number,
): Volume | undefined {
  const node = view.get('node', nodeId)
  if (node === undefined) return undefined
  const isNewer = epoch > dataEpoch(volume)
  const hasRejoined =
    epoch === dataEpoch(volume) && volume.move === undefined && succeeds(node, view.get('node', volume.nodeId))
  if (!(hasRejoined || isNewer) || namesakeOn(view, volume, nodeId) !== undefined) return undefined
  const { missing: _missing, leaseMs: _leaseMs, copying: _copying, move: _move, source: _source, ...rest } = volume
  const origin = 'found with newer data than the restored state of the cluster knew'
  return {
    ...rest,
    nodeId,
    hostname: hostOf(node),
    epoch,
    hasData: true,
    copies: volume.copies.filter(copy => copy.nodeId !== nodeId),
    ...(isNewer && { origin, epochAtMs: nowMs, pauseMs: 0 }),
  }
}

/** A clone of a host has its data too. So while the old entry exists, only a later one of its name replaces it. */
function succeeds(node: Node, old: Node | undefined): boolean {
  if (old === undefined) return true
  const isLater = (node.meta?.createdAtMs ?? 0) > (old.meta?.createdAtMs ?? 0)
  return isLater && hostOf(node) === hostOf(old) && old.status?.state === 'down'
}
