import { hostOf } from '../../../../manager/scheduler/found-data.ts'
import type { StoreTx } from '../../../../manager/store/object-store.ts'
import { areVolumesSupported, compareClaims, isPrimary, newVolume } from '../../../../manager/store/volume-records.ts'
import type { Node, Service, Volume } from '../../../api/generated/objects.ts'
import type { UseVolumeRequest } from '../../../api/generated/volumes.ts'
import { isNamedBy } from '../../../api/swarm/volume/sticky-mounts.ts'
import { isVolumeName } from '../../../api/swarm/volume/volume-labels.ts'
import { ShoalError } from '../../../base/errors.ts'
import { giveUpNode, whyMayStillBeWritten } from './failover.ts'
import { findNode } from './find-volume.ts'
import type { VolumeRequestContext } from './move-volume.ts'
import { beginEpoch } from './transfers.ts'
import { liveTasksOf } from '../../../../manager/store/groups/volume-group.ts'

/**
 * Implements `volume use`: makes the chosen data the primary volume of its name. Nodes set the replaced data aside.
 * @returns the id of its record
 * @throws ShoalError `volume-not-usable` (failed-precondition)
 */
export function switchVolumeData(tx: StoreTx, request: UseVolumeRequest, context: VolumeRequestContext): string {
  const { name } = request
  const node = findNode(tx, request.node)
  const all = tx.volumesNamed(name).toSorted(compareClaims)
  const local = all.find(({ nodeId }) => nodeId === node.id)
  const source = request.isEmpty ? undefined : request.source || name
  const why = whyRefused(tx, request, node, context)
  if (why !== undefined) throw notUsableError(name, why)
  const primary = local !== undefined && isPrimary(local) ? local : (all.find(isPrimary) ?? local)
  const isConfirmed = primary !== undefined && primary === local && source === name && primary.missing === undefined
  const replaced = isConfirmed ? [] : [...new Set([primary ?? [], local ?? []].flat())]
  for (const volume of replaced) {
    const writer = whyMayStillBeWritten(tx, [volume], { ...context, force: request.force })
    if (writer !== undefined) throw notUsableError(name, writer)
    if (request.force) giveUpNode(tx, volume.nodeId, context.nowMs)
  }
  for (const other of all.filter(volume => volume !== primary)) {
    if (other === local) tx.remove('volume', other.id)
    // Clear the users of an idle volume, so that their task slots are not scheduled back to it.
    else
      tx.update('volume', {
        ...other,
        isSecondary: true,
        users: liveTasksOf(tx, [other]).length > 0 ? other.users : [],
      })
  }
  const { isSecondary: _promoted, ...record } = primary ?? newVolume(context.createId(), name, node, false)
  const next = isConfirmed ? withoutUnreportedCopies(tx, record) : withDataReplaced(record, node, source, context.nowMs)
  if (primary === undefined) tx.create('volume', next)
  else tx.update('volume', next)
  return next.id
}

function whyRefused(
  tx: StoreTx,
  { name, source, isEmpty }: UseVolumeRequest,
  node: Node,
  { inventories }: VolumeRequestContext,
): string | undefined {
  const host = hostOf(node)
  const from = source || name
  if (!isVolumeName(name)) return 'that is not a valid name for a volume'
  if (!areVolumesSupported(tx)) return 'upgrade all managers first: some do not know volumes'
  if (node.status?.state !== 'ready') return `node ${host} is ${node.status?.state ?? 'unknown'}`
  if (inventories.hasCustomDriver(name)) return 'it has a driver or options, so its data is not kept by a node'
  if ([name, from].some(each => tx.volumesNamed(each).some(({ move }) => move !== undefined)))
    return 'it is being moved or restored; `shoal volume move --cancel` ends that'
  if (isEmpty) return source === '' ? undefined : 'give either a source or --empty'
  if (!inventories.holdersOf(from).includes(node.id))
    return `node ${host} has no volume ${from}; \`shoal volume status ${name}\` lists what there is`
  const mounts = ({ spec }: Service): boolean =>
    spec?.task?.container?.mounts.some(each => isNamedBy(each, from)) === true
  const user = from === name ? undefined : tx.list('service').find(mounts)?.spec?.annotations?.name
  return user === undefined
    ? undefined
    : `service ${user} still mounts volume ${from}; first change that mount, with 0 replicas in the same update`
}

function withDataReplaced(volume: Volume, node: Node, source: string | undefined, nowMs: number): Volume {
  const origin =
    source === undefined ? 'started empty on request' : `took the data of volume ${source} on its node on request`
  const next = beginEpoch(volume, { node, treeId: '', origin, keepsCopies: false, nowMs })
  return source === undefined ? next : { ...next, source, hasData: true }
}

/**
 * Drops the copies on nodes that have not reported since a cluster restore. Tasks would otherwise keep waiting for
 * those nodes, in case the volume had failed over to one of them.
 */
function withoutUnreportedCopies(tx: StoreTx, volume: Volume): Volume {
  return { ...volume, copies: volume.copies.filter(({ nodeId }) => tx.get('node', nodeId)?.hasUnknownVolumes !== true) }
}

function notUsableError(name: string, why: string): ShoalError {
  return new ShoalError('failed-precondition', 'volume-not-usable', `cannot use volume ${name}: ${why}`)
}
