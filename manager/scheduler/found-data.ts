/** Uses the nodes' volume reports to find data that has no record in the store. */
import { supports } from '../../src/api/swarm/capability.ts'
import type { Node, Volume } from '../../src/api/generated/objects.ts'
import { volumeName } from '../../src/api/swarm/volume/volume-labels.ts'
import { volumeState, whyUnavailable } from '../../src/api/swarm/volume/volume-state.ts'
import type { StoreView } from '../store/object-store.ts'
import type { VolumeInventories } from '../store/volume-inventories.ts'
import { hostOfVolume, withReachableCopies } from '../store/volume-records.ts'
import { useCommand } from './choose-data.ts'

const ALTERNATIVES_MAX = 2

export function hostOf(node: Node): string {
  return node.description?.hostname ?? node.id
}

/**
 * Nodes that may have volumes unknown to this leader. A down node counts only if it has not reported its volumes since
 * the cluster was restored (`hasUnknownVolumes`).
 */
export function unheardNodes(view: StoreView, inventories: VolumeInventories): readonly Node[] {
  const nodes = view.list('node').filter(node => supports(node, 'sticky-volumes'))
  // If a host has rejoined as a new node, its report also covers its old node entry.
  const heard = new Set(nodes.filter(({ id }) => inventories.hasReported(id)).map(hostOf))
  return nodes.filter(
    node =>
      !inventories.hasReported(node.id) &&
      (node.status?.state === 'ready' ||
        (!heard.has(hostOf(node)) && (node.hasUnknownVolumes === true || node.status?.state !== 'down'))),
  )
}

/**
 * Finds a node that holds a copy of the volume and has not reported since the cluster was restored. Its copy may have
 * become the live data after the backup was made.
 */
export function unheardCopyHolder(view: StoreView, inventories: VolumeInventories, volume: Volume): Node | undefined {
  const holders = volume.copies.flatMap(({ nodeId }) => view.get('node', nodeId) ?? [])
  const suspects = holders.filter(({ hasUnknownVolumes }) => hasUnknownVolumes === true)
  return suspects.length === 0 ? undefined : unheardNodes(view, inventories).find(node => suspects.includes(node))
}

/** Why no task may have the volume now, with what a user can do; undefined if one may. */
export function whyVolumeBlocked(view: StoreView, inventories: VolumeInventories, volume: Volume): string | undefined {
  const name = volumeName(volume)
  const node = view.get('node', volume.nodeId)
  const why = whyUnavailable(withReachableCopies(view, volume), node, view.volumesNamed(name).length > 1)
  if (why !== undefined)
    return ['away', 'lost'].includes(volumeState(volume, node))
      ? [why, ...alternatives(view, inventories, volume)].join('; ')
      : why
  const holder = unheardCopyHolder(view, inventories, volume)
  if (holder === undefined) return undefined
  return (
    `node ${hostOf(holder)}, not seen since the cluster was restored, may have newer data of volume ${name}; ` +
    `bring it back, or confirm the data with \`${useCommand(name, hostOfVolume(view, volume))}\``
  )
}

/** Hints for the user about other data that could replace an unavailable volume. */
function alternatives(view: StoreView, inventories: VolumeInventories, volume: Volume): readonly string[] {
  const name = volumeName(volume)
  const recorded = new Set(view.volumesNamed(name).map(({ nodeId }) => nodeId))
  const same = inventories.holdersOf(name).filter(id => !recorded.has(id) && !inventories.isEmpty(name, id))
  // Data that nodes have set aside, newest first. If the volume has copies, skip data with an expiry: it was replaced,
  // and is older. Data without an expiry may be a former copy.
  const earlier = inventories
    .setAsideFrom(name)
    .filter(({ expiresAtMs }) => expiresAtMs === 0 || volume.copies.length === 0)
    .toSorted((a, b) => (b.expiresAtMs || Number.MAX_SAFE_INTEGER) - (a.expiresAtMs || Number.MAX_SAFE_INTEGER))
  return [...same.map(nodeId => ({ nodeId, name })), ...earlier]
    .flatMap(found => {
      const node = view.get('node', found.nodeId)
      if (node?.status?.state !== 'ready') return []
      const what = found.name === name ? 'a volume of that name' : 'earlier data'
      return `node ${hostOf(node)} has ${what}, which \`${useCommand(name, hostOf(node), found.name)}\` takes instead`
    })
    .slice(0, ALTERNATIVES_MAX)
}
