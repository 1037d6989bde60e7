/** Downloads volumes beside the present data, so that all of a stack's volumes can switch in one transaction. */
import { hostOf } from '../../../../manager/scheduler/found-data.ts'
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { nameOf } from '../../../../manager/store/stack-objects.ts'
import {
  compareClaims,
  isNodeAway,
  isPrimary,
  isSameUser,
  newVolume,
} from '../../../../manager/store/volume-records.ts'
import { make } from '../../../api/codec/codec.ts'
import type { Node, Volume, VolumeTransfer } from '../../../api/generated/objects.ts'
import { supports, versionNeeded } from '../../../api/swarm/capability.ts'
import { nodeMeetsConstraints } from '../../../api/swarm/constraint.ts'
import { decodeSettings } from '../../../api/swarm/volume/backup-settings.ts'
import { volumeName } from '../../../api/swarm/volume/volume-labels.ts'
import { groupBy } from '../../../base/group-by.ts'
import type { OpenBackup } from './manifest.ts'
import { NodeMap } from './node-map.ts'
import { backupError, putSettingsSecret } from './records.ts'
import { RunContext } from './run-context.ts'
import type { StackCopy, VolumeCopyOrder } from './stack-copy.ts'

/** The prefix of the secrets that give the nodes a repository for the time of a run. */
export const RESTORE_SECRET = 'shoal.restore-'

/** The record that gets a saved volume, and the node that downloads it. */
export interface VolumeTarget extends VolumeCopyOrder {
  readonly id: string
  readonly nodeId: string
}

/**
 * Finds or creates the records for a copy's volumes. A new one counts as missing until it is restored, so no service
 * starts empty. A further replica's volume is left out if every node has one of its name.
 * @throws ShoalError `cluster-backup-failed` if a volume's node is down
 */
export function placeVolumes(
  tx: StoreTx,
  copy: StackCopy,
  nodes: NodeMap,
  nextId: () => string,
): readonly VolumeTarget[] {
  const targets: VolumeTarget[] = []
  const found = presentVolumes(tx, copy)
  for (const order of byClaim(copy)) {
    const { record } = order
    const name = volumeName(record)
    const present = found.get(order)
    const home = tx.get('node', present?.nodeId ?? '')
    if (home !== undefined && isNodeAway(home))
      throw backupError(
        `volume ${name} is on node ${hostOf(home)}, which is down: start it, ` +
          'or make sure that it is off and remove it with "shoal node rm"',
      )
    if (home !== undefined && !supports(home, 'cluster-backups'))
      throw backupError(`node ${hostOf(home)} needs ${versionNeeded('cluster-backups')}`)
    const node = home ?? chooseNode(tx, copy, record, nodes)
    if (node === undefined) continue
    const id = present?.id ?? nextId()
    const { users, isSecondary } = record
    if (present === undefined)
      tx.create('volume', {
        ...newVolume(id, name, node, false),
        users,
        isSecondary,
        epoch: 1,
        missing: 'its restore did not finish',
      })
    targets.push({ ...order, id, nodeId: node.id })
  }
  return targets
}

/** The records that the cluster has now for a copy's volumes. */
export function presentVolumes(view: StoreView, copy: StackCopy): ReadonlyMap<VolumeCopyOrder, Volume> {
  const found = new Map<VolumeCopyOrder, Volume>()
  for (const order of byClaim(copy)) {
    const { record } = order
    const untaken = view.volumesNamed(volumeName(record)).filter(volume => ![...found.values()].includes(volume))
    const alike = isPrimary(record) ? untaken.filter(isPrimary) : untaken
    const present =
      untaken.find(({ id }) => id === record.id) ??
      alike.find(({ users }) => users.some(a => record.users.some(b => isSameUser(a, b)))) ??
      (isPrimary(record) ? alike[0] : undefined)
    if (present !== undefined) found.set(order, present)
  }
  return found
}

function byClaim({ volumes }: StackCopy): readonly VolumeCopyOrder[] {
  return volumes.toSorted((a, b) => compareClaims(a.record, b.record))
}

/** Prefers the node of the service's other volumes, then one that its constraints allow. */
function chooseNode(view: StoreView, copy: StackCopy, record: Volume, nodes: NodeMap): Node | undefined {
  const taken = view.volumesNamed(volumeName(record)).map(({ nodeId }) => nodeId)
  const free = nodes
    .candidatesFor(record.nodeId)
    .flatMap(({ id }) => (taken.includes(id) ? [] : (view.get('node', id) ?? [])))
  const beside = view.list('volume').filter(({ users }) => users.some(a => record.users.some(b => isSameUser(a, b))))
  const specs = copy.content.services.filter(spec => record.users.some(({ service }) => service === nameOf({ spec })))
  return (
    free.find(({ id }) => beside.some(({ nodeId }) => nodeId === id)) ??
    free.find(node => specs.every(({ task }) => nodeMeetsConstraints(task?.placement?.constraints, node))) ??
    free[0]
  )
}

/** Has the nodes download the volumes. @throws ShoalError `cluster-backup-failed`; nothing is replaced then */
export async function stageVolumes(
  run: RunContext,
  backup: OpenBackup,
  targets: readonly VolumeTarget[],
): Promise<void> {
  const unsaved = targets.find(({ saved, setAside }) => saved.snapshot === '' && setAside === undefined)
  if (unsaved !== undefined) throw backupError(`the backup lacks volume ${unsaved.source}: ${unsaved.saved.error}`)
  await run.update((tx, nextId) => {
    for (const group of groupBy(
      targets,
      ({ saved, nodeId, setAside }) => `${nodeId} ${setAside ?? saved.snapshot}`,
    ).values())
      beginDownload(tx, run, backup, group, nextId)
  })
  await run.until(view => targets.every(target => heldMoveOf(view, target).restore?.isStaged))
}

function beginDownload(
  tx: StoreTx,
  run: RunContext,
  backup: OpenBackup,
  group: readonly VolumeTarget[],
  nextId: () => string,
): void {
  const [first] = group
  if (first === undefined) return
  const { saved, nodeId, setAside } = first
  const held = tx.get('volume', first.id)?.move?.restore
  // An earlier leader has begun it.
  if (held?.isHeld === true && held.backupId === saved.snapshot) return
  const id = run.ownId(nextId())
  const settings = saved.secret === '' ? backup.repository.settings : ownSettings(tx, backup, saved.secret)
  putSettingsSecret(tx, RESTORE_SECRET + id, settings, nextId())
  const restore = {
    secret: RESTORE_SECRET + id,
    backupId: saved.snapshot,
    names: Object.fromEntries(group.map(target => [target.id, target.source])),
    hostnames: group.flatMap(({ record }) => record.hostnames),
    annotations: Object.fromEntries(group.map(target => [target.id, { name: '', labels: target.labels }])),
    isHeld: true,
    isTest: run.order.action === 'test',
    ...(setAside !== undefined && { source: setAside, isStaged: true }),
  }
  const move = make('VolumeTransfer', { id, toNodeId: nodeId, startedAtMs: run.nowMs, isRestore: true, restore })
  for (const volume of group.flatMap(target => tx.get('volume', target.id) ?? [])) {
    if (volume.move !== undefined)
      throw backupError(`volume ${volumeName(volume)} is being moved or restored; try again afterwards`)
    tx.update('volume', { ...volume, move, copying: undefined, moveFailure: undefined })
  }
}

/** The settings of a volume's own repository, whose present secret wins; empty if there is none. */
export function ownSettings(view: StoreView, { saved, earlier }: OpenBackup, name: string): string {
  const secret = [view, saved, earlier].map(store => store?.findByName('secret', name)).find(Boolean)
  return decodeSettings(secret?.spec?.data ?? new Uint8Array())
}

function heldMoveOf(view: StoreView, target: VolumeTarget): VolumeTransfer {
  const volume = view.get('volume', target.id)
  if (volume?.move?.restore?.isHeld !== true) throw restoreFailure(target, volume)
  return volume.move
}

/** Starts the cutover of staged volumes: their tasks stop, and the nodes set the present data aside. */
export function releaseVolumes(tx: StoreTx, targets: readonly VolumeTarget[], nowMs: number): void {
  for (const target of targets) {
    const move = heldMoveOf(tx, target)
    const volume = tx.get('volume', target.id)
    if (volume !== undefined)
      tx.update('volume', { ...volume, stoppedAtMs: nowMs, move: { ...move, phase: 'stopping' } })
  }
}

export async function awaitCutover(run: RunContext, targets: readonly VolumeTarget[]): Promise<void> {
  await run.until(view => targets.every(({ id }) => view.get('volume', id)?.move?.isRestore !== true))
  const failed = targets.find(({ id }) => run.view.get('volume', id)?.moveFailure !== undefined)
  if (failed !== undefined) throw restoreFailure(failed, run.view.get('volume', failed.id))
}

function restoreFailure({ source }: VolumeTarget, volume: Volume | undefined): Error {
  return backupError(`volume ${source} was not restored: ${volume?.moveFailure?.message ?? 'it was removed'}`)
}

/** Drops a run's downloads that were not released, and the secrets of all its downloads. */
export function dropDownloads(tx: StoreTx, run: RunContext): void {
  // The ids of a download that an earlier version began name no run.
  const isOwn = (id: string): boolean => run.owns(id) || run.isOnlyRun(tx)
  for (const volume of tx.list('volume'))
    if (volume.move?.restore?.isHeld === true && volume.move.phase === 'copying' && isOwn(volume.move.id))
      tx.update('volume', { ...volume, move: undefined })
  for (const secret of tx.list('secret')) {
    const name = nameOf(secret)
    if (name.startsWith(RESTORE_SECRET) && isOwn(name.slice(RESTORE_SECRET.length))) tx.remove('secret', secret.id)
  }
}
