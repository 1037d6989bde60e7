import { hostOf } from '../../../../manager/scheduler/found-data.ts'
import { findObject } from '../../../../manager/store/find-object.ts'
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import type { VolumeInventories } from '../../../../manager/store/volume-inventories.ts'
import { areVolumesSupported, newVolume } from '../../../../manager/store/volume-records.ts'
import type { Node, Volume } from '../../../api/generated/objects.ts'
import { versionNeeded } from '../../../api/swarm/capability.ts'
import { ShoalError } from '../../../base/errors.ts'
import { isOrphanedSecondary } from '../../../../manager/store/groups/volume-group.ts'

/**
 * Finds a volume's record, and creates one for a local volume that so far appears only in a node's inventory.
 * @param from the volume's node, by name or id; may be '' if only one node has the volume, not counting volumes left by
 * removed replicas
 * @throws ShoalError `no-such-volume` (not-found), `ambiguous-reference` (invalid-argument), `volume-not-movable`
 */
export function findOrRegisterVolume(tx: StoreTx, name: string, from: string, lookup: VolumeLookupDeps): Volume {
  const volume = lookUpVolume(tx, name, from, lookup)
  if (volume === undefined) {
    const isForeign = lookup.inventories.hasCustomDriver(name)
    const why = isForeign ? ': it has a driver or options, so its data is not kept by a node' : ''
    throw new ShoalError(
      'not-found',
      'no-such-volume',
      `${from === '' ? 'no node has a' : `node ${from} has no`} local volume ${name}${why}`,
    )
  }
  if (tx.get('volume', volume.id) !== undefined) return volume
  // The operation needs a volume record, but storing that would stop a manager of an older version.
  if (!areVolumesSupported(tx))
    throw new ShoalError(
      'failed-precondition',
      'volume-not-movable',
      `upgrade all managers first: volumes need ${versionNeeded('sticky-volumes')}`,
    )
  tx.create('volume', volume)
  return tx.get('volume', volume.id) as Volume
}

interface VolumeLookupDeps {
  readonly inventories: VolumeInventories
  readonly createId: () => string
}

/**
 * Read-only variant of findOrRegisterVolume(): does not store a new record, and returns undefined for an unknown
 * volume.
 */
export function lookUpVolume(
  tx: StoreView,
  name: string,
  from: string,
  { inventories, createId }: VolumeLookupDeps,
): Volume | undefined {
  const hostnameOf = ({ nodeId, hostname }: Volume): string => tx.get('node', nodeId)?.description?.hostname ?? hostname
  // Host names take precedence over id prefixes: `--from a` must not find a node whose id begins with "a".
  const isNamed = (hostname: string): boolean => hostname.toLowerCase() === from.toLowerCase()
  const isHostname = tx.findByName('node', from) !== undefined || tx.volumesNamed(name).map(hostnameOf).some(isNamed)
  const isOn = (nodeId: string, hostname: string): boolean =>
    from === '' || (isHostname ? isNamed(hostname) : nodeId.startsWith(from))
  const named = tx.volumesNamed(name).filter(volume => isOn(volume.nodeId, hostnameOf(volume)))
  const current = named.filter(volume => !isOrphanedSecondary(tx, volume))
  const known = current.length > 0 ? current : named
  const found = inventories
    .holdersOf(name)
    .flatMap(id => tx.get('node', id) ?? [])
    .filter(node => isOn(node.id, hostOf(node)))
  const filled = found.filter(({ id }) => !inventories.isEmpty(name, id))
  const holders = filled.length > 0 ? filled : found
  const hosts = known.length > 0 ? known.map(hostnameOf) : holders.map(hostOf)
  if (hosts.length > 1)
    throw new ShoalError(
      'invalid-argument',
      'ambiguous-reference',
      `several nodes have a volume ${name} (${hosts.slice(0, 5).join(', ')}); name one with --from`,
    )
  return known[0] ?? (holders[0] && newVolume(createId(), name, holders[0], true))
}

/** Finds a node by id or name. Prefers the ready node, since a rejoined host shares its name with its stale entry. */
export function findNode(view: StoreView, ref: string): Node {
  const [ready, other] = view.list('node').filter(node => hostOf(node) === ref && node.status?.state === 'ready')
  return ready !== undefined && other === undefined ? ready : findObject(view, 'node', ref)
}
