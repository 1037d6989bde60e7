import { hostOf } from '../../../../../manager/scheduler/found-data.ts'
import { findObject } from '../../../../../manager/store/find-object.ts'
import type { StoreView } from '../../../../../manager/store/object-store.ts'
import {
  areVolumesSupported,
  descendsFrom,
  isNodeAway,
  newVolume,
} from '../../../../../manager/store/volume-records.ts'
import type { Backup, RestoreRequest } from '../../../../api/generated/backups.ts'
import type { Node, Volume } from '../../../../api/generated/objects.ts'
import { isVolumeName, volumeName } from '../../../../api/swarm/volume/volume-labels.ts'
import { timeText } from '../../../../api/swarm/volume/volume-state.ts'
import { ShoalError } from '../../../../base/errors.ts'
import { TargetSelector } from '../choose-target.ts'
import { fencedAtMs } from '../failover.ts'
import { findNode, lookUpVolume } from '../find-volume.ts'
import type { VolumeRequestContext } from '../move-volume.ts'
import { groupOf, liveTasksOf } from '../../../../../manager/store/groups/volume-group.ts'

interface RestoreTarget {
  /**
   * The volume to restore; undefined if it does not exist. A non-sticky volume gets a record that is not stored yet.
   */
  readonly volume: Volume | undefined
  readonly node: Node
}

/**
 * Chooses the node to restore on: the volume's current node, unless that node is down or removed.
 * @throws ShoalError `restore-refused`
 */
export function chooseRestoreTarget(
  view: StoreView,
  request: RestoreRequest,
  callerId: string,
  context: VolumeRequestContext,
): RestoreTarget {
  const { name } = request
  if (!isVolumeName(name)) throw restoreRefusedError(name, 'that is not a valid name for a volume')
  if (!areVolumesSupported(view))
    throw restoreRefusedError(name, 'upgrade all managers first: some do not know volumes')
  const volume = lookUpVolume(view, name, request.from, context)
  const requested = request.node === '' ? undefined : findNode(view, request.node)
  if (volume === undefined) {
    if (request.from !== '')
      throw restoreRefusedError(name, `node ${request.from} has no such volume; --node creates one`)
    if (context.inventories.hasCustomDriver(name))
      throw restoreRefusedError(name, 'it has a driver or options; choose another name')
    return { volume, node: requested ?? findObject(view, 'node', callerId) }
  }
  const group = groupOf(view, volume)
  if (group.some(({ move }) => move !== undefined))
    throw restoreRefusedError(name, `it is being moved or restored; \`shoal volume move ${name} --cancel\` ends that`)
  const own = view.get('node', volume.nodeId)
  if (own !== undefined && !isNodeAway(own)) {
    if (requested !== undefined && requested.id !== own.id)
      throw restoreRefusedError(
        name,
        `it is on node ${hostOf(own)}; restore it there and move it, or restore it under another name`,
      )
    return { volume, node: own }
  }
  const isFenced = (fencedAtMs(group, own, context.leadsSinceMs) ?? Infinity) <= context.nowMs
  if (own !== undefined && !isFenced && !request.force && liveTasksOf(view, group).length > 0)
    throw restoreRefusedError(
      name,
      `node ${hostOf(own)} may only be cut off, and still write to it; make sure that it is off, then add --force`,
    )
  const targets = new TargetSelector(view)
  const node =
    requested === undefined ? targets.choose(group, 'move') : (targets.whyNot(group, requested, 'move') ?? requested)
  if (typeof node === 'string')
    throw restoreRefusedError(name, requested === undefined ? node : `node ${hostOf(requested)}: ${node}`)
  return { volume, node }
}

/**
 * Chooses the backup to restore: the newest with the volume's id, or else the newest with its name, provided that all
 * backups with that name belong to one series, and not to another replica's volume.
 * @param found the backups that match the request, oldest first
 * @throws ShoalError `no-such-backup` (not-found), `ambiguous-reference` (invalid-argument)
 */
export function chooseBackup(
  view: StoreView,
  found: readonly Backup[],
  request: RestoreRequest,
  volume: Volume | undefined,
): Backup {
  const name = request.source || request.name
  // The cluster that this one was restored from may still make backups, and so may a trial that was restored from it.
  const own = found
    .filter(({ volumeIds, incarnation }) => volumeIds.includes(volume?.id ?? '') && descendsFrom(view, incarnation))
    .sort((a, b) => (a.incarnation ?? 0) - (b.incarnation ?? 0))
  const newest = own.at(-1) ?? found.at(-1)
  if (newest === undefined)
    throw new ShoalError(
      'not-found',
      'no-such-backup',
      `the repository has no backup ${request.backupId === '' ? '' : `${request.backupId} `}of volume ${name}; ` +
        '`shoal volume backups` lists those that it has',
    )
  const ambiguous = (why: string): ShoalError =>
    new ShoalError(
      'invalid-argument',
      'ambiguous-reference',
      `${why}; choose one from \`shoal volume backups ${name}\` with --backup`,
    )
  if (request.backupId !== '' && found.length > 1) throw ambiguous(`several backups begin with ${request.backupId}`)
  if (own.length === 0 && found.some(({ series }) => series !== newest.series))
    throw ambiguous(`the backups of ${name} are from different clusters, nodes or services`)
  if (own.length === 0 && request.backupId === '' && newest.volumeIds.includes(volume?.id ?? ''))
    throw ambiguous(`the only backups of ${name} were made by another restore of this cluster`)
  const owner = view.volumesNamed(request.name).find(({ id }) => newest.volumeIds.includes(id))
  if (own.length === 0 && request.backupId === '' && request.source === '' && owner !== undefined)
    throw ambiguous(`the only backups of ${name} are of another volume of that name, on node ${owner.hostname}`)
  return newest
}

/**
 * Warns about backups of an earlier volume with the same name: the current volume may have started empty by mistake.
 */
export function restoreWarnings(view: StoreView, found: readonly Backup[], chosen: Backup): readonly string[] {
  const rival = found.findLast(each => each.clusterId === chosen.clusterId && each.incarnation !== chosen.incarnation)
  if (rival !== undefined && rival.atMs > chosen.atMs)
    return [`another instance of this cluster, such as a trial, has made the newer backup ${rival.id.slice(0, 8)}`]
  const earlier = found.findLast(
    ({ series, volumeIds }) => series !== chosen.series && !volumeIds.some(id => view.get('volume', id)),
  )
  if (earlier === undefined) return []
  return [
    `the repository also has backups of another volume of this name, which no longer exists; ` +
      `--backup ${earlier.id.slice(0, 8)} restores the newest of them, of ${timeText(earlier.atMs)}`,
  ]
}

/**
 * The volumes to restore: the one asked for, and those of the backup that belong with it.
 * @throws ShoalError `restore-refused`
 */
export function volumesToRestore(
  view: StoreView,
  request: RestoreRequest,
  { volume, node }: RestoreTarget,
  backup: Backup,
  context: VolumeRequestContext,
): readonly Volume[] {
  const isAlone = request.only || (request.source !== '' && request.source !== request.name)
  const others = isAlone ? [] : backup.volumes.filter(name => name !== request.name)
  const group = volume === undefined ? [] : groupOf(view, volume)
  // New volumes start as missing, so that after a failed restore services wait instead of starting with no data.
  const create = (name: string): Volume => ({
    ...newVolume(context.createId(), name, node, false),
    epoch: 1,
    missing: 'its restore did not finish',
  })
  // If no service uses the volume, there is no volume group, so the backup determines which volumes to restore.
  const hasServices = volume?.users.some(({ service }) => view.findByName('service', service)) === true
  const companions = others.flatMap(name => {
    if (hasServices) return group.filter(each => volumeName(each) === name)
    const found = lookUpVolume(view, name, volume?.nodeId ?? node.id, context)
    if (found === undefined && view.volumesNamed(name).length === 0) return create(name)
    if (found !== undefined && found.move === undefined && groupOf(view, found).length === 1) return found
    throw restoreRefusedError(
      request.name,
      `its backup also has volume ${name}, which is in use elsewhere; --only leaves that alone`,
    )
  })
  return [volume ?? create(request.name), ...companions]
}

/**
 * The service's other volumes, which must leave their lost node too, but are not in the backup.
 * @throws ShoalError `restore-refused` without --force
 */
export function volumesTakenAlong(
  view: StoreView,
  request: RestoreRequest,
  { volume, node }: RestoreTarget,
  restored: readonly Volume[],
): readonly Volume[] {
  const group = volume === undefined ? [] : groupOf(view, volume)
  const left = group.filter(({ id, nodeId }) => nodeId !== node.id && !restored.some(each => each.id === id))
  if (left[0] === undefined || request.force) return left
  throw restoreRefusedError(
    request.name,
    `volume ${volumeName(left[0])} of its service is not in the backup; --force goes on without its data`,
  )
}

export function takenAlongWarning(volume: Volume): string {
  const fate = volume.backups?.last === undefined ? 'has no backup, and starts empty' : 'waits until you restore it too'
  return `volume ${volumeName(volume)} of the same service ${fate}`
}

function restoreRefusedError(name: string, why: string): ShoalError {
  return new ShoalError('failed-precondition', 'restore-refused', `cannot restore volume ${name}: ${why}`)
}
