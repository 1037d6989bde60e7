/**
 * Decides what a node may delete: no volume data and no last copy, unless a user has named it in a command. The
 * scheduler's choose-data.ts is the counterpart, and decides which data a task gets.
 */
import type { StoreView } from '../../../../manager/store/object-store.ts'
import type { Volume } from '../../../api/generated/objects.ts'
import type { CopyFate, JudgeCopyRequest } from '../../../api/generated/volumes.ts'
import { dataEpoch, originOf } from '../../../api/swarm/volume/data-epoch.ts'
import { isNamedBy } from '../../../api/swarm/volume/sticky-mounts.ts'
import type { NodeInventories } from './node-inventories.ts'

/** Returns the volumes that a prune must keep: any that a service mounts, and set-aside data of unavailable volumes. */
export function volumesToKeepOnPrune(view: StoreView, names: readonly string[]): readonly string[] {
  const isMounted = mountedByServices(view)
  const isFallback = (name: string): boolean =>
    originOf(name) !== name && view.volumesNamed(originOf(name)).some(volume => isUnavailable(view, volume))
  return names.filter(name => isMounted(name) || isFallback(name))
}

function mountedByServices(view: StoreView): (name: string) => boolean {
  const mounts = view.list('service').flatMap(({ spec }) => spec?.task?.container?.mounts ?? [])
  const plain = new Set(mounts.filter(({ type }) => type === 'volume').map(({ source }) => source))
  const templates = mounts.filter(({ source }) => source.includes('{{'))
  return name => plain.has(name) || templates.some(mount => isNamedBy(mount, name))
}

/** Whether the volume's node is down or removed, or lacks the data. */
export function isUnavailable(view: StoreView, { nodeId, missing }: Volume): boolean {
  return missing !== undefined || (view.get('node', nodeId)?.status?.state ?? 'down') === 'down'
}

/**
 * Decides whether a node may delete a complete copy that no volume record refers to.
 * @param removedIds the records that were removed under this leader, all on request
 */
export function decideUnreferencedCopyFate(
  view: StoreView,
  nodeId: string,
  { volumeId, epoch }: JudgeCopyRequest,
  { inventories, removedIds }: { readonly inventories: NodeInventories; readonly removedIds: ReadonlySet<string> },
): CopyFate {
  const volume = view.get('volume', volumeId)
  if (volume === undefined) return removedIds.has(volumeId) ? 'given-up' : 'last'
  if (isUnavailable(view, volume)) return 'last'
  if (epoch < (volume.firstEpoch ?? 0)) return 'given-up'
  const isSafe = inventories
    .dataOf(volumeId)
    .some(held => held.nodeId === volume.nodeId && held.epoch === dataEpoch(volume) && held.epoch >= epoch)
  // After a cluster restore, the record may still list an older copy on this node, which this copy has replaced.
  return isSafe && !volume.copies.some(copy => copy.nodeId === nodeId) ? 'superseded' : 'undecided'
}
