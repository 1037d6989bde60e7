/** Finds the data that a restore could give each volume: on its node, set aside, and in the repository. */
import type { StoreView } from '../../../../manager/store/object-store.ts'
import { managersWithout } from '../../../../manager/store/outdated-managers.ts'
import type { VolumeInventories } from '../../../../manager/store/volume-inventories.ts'
import { hostOfVolume, isNodeAway } from '../../../../manager/store/volume-records.ts'
import { make } from '../../../api/codec/codec.ts'
import type { BackupEntry, BackupRun, VolumeData, VolumeSnapshot } from '../../../api/generated/cluster-backups.ts'
import type { Volume } from '../../../api/generated/objects.ts'
import { epochName } from '../../../api/swarm/volume/data-epoch.ts'
import { shortId } from '../model.ts'
import { servicesByStack } from './coverage.ts'
import { backupError, isUndoable, RUN } from './records.ts'
import type { StackCopy, VolumeCopyOrder } from './stack-copy.ts'
import { presentVolumes } from './stage-volumes.ts'

/** Data that expires less than this after a backup was set aside before it. A minute is left for the nodes' clocks. */
const SET_ASIDE_MS = 7 * 24 * 3_600_000 - 60_000
const SET_ASIDE_NAMED_MAX = 3

/** What the leader has read of a repository. Without `snapshots` it has failed to, and `error` may say why. */
export interface Listing {
  readonly snapshots?: readonly VolumeSnapshot[]
  readonly error?: string
}

export interface DataFacts {
  readonly view: StoreView
  readonly inventories: VolumeInventories
  /** All backups of the repository, oldest first. */
  readonly entries: readonly BackupEntry[]
  /** The backup that has the stack's services. */
  readonly entry: BackupEntry
  readonly isNamed: boolean
  /** By the name of a volume's own secret; the empty name is for the cluster's repository. */
  readonly listings: ReadonlyMap<string, Listing>
}

/** What there is for one volume. */
export interface VolumeSurvey extends RepositorySurvey {
  readonly order: VolumeCopyOrder
  /** The intact data that its node has now. */
  readonly present: VolumeData | undefined
  /** `present` belongs to the volume that was backed up, and not to a later one of its name. */
  readonly isSameVolume: boolean
  readonly isStackRemoved: boolean
  /** The restore undoes an earlier one, whose replaced data is still there. */
  readonly isUndo: boolean
  /** The backup was made before a restore, which then replaced this volume's data. */
  readonly wasReplaced: boolean
  /** That replaced data, if it can be taken back. */
  readonly setAside: VolumeData | undefined
}

interface RepositorySurvey {
  /** Exactly the snapshot of a named backup, and otherwise the volume's newest. */
  readonly snapshot:
    | { readonly id: string; readonly data: VolumeData; readonly bytes: number; readonly isOfBackup: boolean }
    | undefined
  /** Snapshots and data set aside that are newer than `snapshot`. */
  readonly newer: readonly VolumeData[]
  /** Why the snapshot that the backup names cannot be had. */
  readonly loss: string | undefined
}

/** @returns one for each of the copy's volumes, in their order @throws ShoalError `cluster-backup-failed` */
export function surveyVolumes(facts: DataFacts, copy: StackCopy): readonly VolumeSurvey[] {
  const { view, entry } = facts
  const volumes = presentVolumes(view, copy)
  const isStackRemoved = !servicesByStack(view).has(copy.name)
  const epochs = replacedEpochs(view, entry)
  const asides = copy.volumes.map(order => setAsideOf(facts, order, epochs))
  // Once its data has been taken back or has expired, the backup before a restore is a backup like any other.
  const isUndo = epochs !== undefined && (Object.keys(epochs).length === 0 || asides.some(Boolean))
  const canTakeBack = managersWithout(view, 'restore-plans').length === 0
  return copy.volumes.map((order, at) => {
    const volume = volumes.get(order)
    const intact = volume !== undefined && isIntact(view, volume) ? volume : undefined
    return {
      ...surveyRepository(facts, order, intact),
      order,
      present: intact && dataOnNode(view, intact),
      isSameVolume: intact?.id === order.record.id,
      isStackRemoved,
      isUndo,
      wasReplaced: epochs?.[order.record.id] !== undefined,
      setAside: canTakeBack && asides[at]?.hostname === volume?.hostname ? asides[at] : undefined,
    }
  })
}

export function isIntact(view: StoreView, { hasData, missing, nodeId }: Volume): boolean {
  return hasData && missing === undefined && view.get('node', nodeId) !== undefined
}

export function dataOnNode(view: StoreView, volume: Volume): VolumeData {
  return make('VolumeData', { place: 'node', hostname: hostOfVolume(view, volume) })
}

/**
 * By volume id, the epochs that were replaced by the restore that made this backup.
 * @returns undefined unless that restore is known to have switched its stack
 */
function replacedEpochs(view: StoreView, { id }: BackupEntry): BackupRun['epochs'] | undefined {
  const runs = RUN.list(view).map(({ value }) => value)
  const run = runs.find(each => isUndoable(each) && id.startsWith(each.savedId))
  if (run === undefined) return undefined
  // If its cutover failed, a later restore may have set that epoch aside, with further writes.
  const later = runs.filter(({ startedAtMs }) => startedAtMs > run.startedAtMs)
  const isRepeated = Object.entries(run.epochs).some(([key, epoch]) => later.some(each => each.epochs[key] === epoch))
  return isRepeated ? undefined : run.epochs
}

/** The data that a restore has set aside at its cutover. Unlike the backup before that, it has every write. */
function setAsideOf(
  facts: DataFacts,
  { record, source }: VolumeCopyOrder,
  epochs: BackupRun['epochs'] | undefined,
): VolumeData | undefined {
  const { view, inventories, entry } = facts
  const epoch = epochs?.[record.id]
  const volume = view.get('volume', record.id)
  if (epoch === undefined || volume === undefined) return undefined
  if (!inventories.hasReported(volume.nodeId) && !isNodeAway(view.get('node', volume.nodeId)))
    throw backupError(`node ${volume.hostname} has not reported its volumes yet; try again in a moment`)
  const wanted = epochName(source, epoch)
  return setAsideSince(facts, source, entry.atMs).find(({ id }) => id === wanted || id.startsWith(`${wanted}-`))
}

/** The data of a volume that nodes have set aside after a time, the latest first. */
function setAsideSince({ view, inventories }: DataFacts, name: string, sinceMs: number): readonly VolumeData[] {
  return inventories
    .setAsideFrom(name)
    .filter(({ expiresAtMs }) => expiresAtMs > sinceMs + SET_ASIDE_MS)
    .sort((a, b) => b.expiresAtMs - a.expiresAtMs)
    .map(each => ({ place: 'aside', id: each.name, atMs: 0, hostname: hostOfVolume(view, { ...each, hostname: '' }) }))
}

function surveyRepository(facts: DataFacts, order: VolumeCopyOrder, intact: Volume | undefined): RepositorySurvey {
  const { entry, entries, isNamed } = facts
  const { saved } = order
  const { snapshots, error } = snapshotsOf(facts, order, intact)
  const own = snapshots.find(each => isSnapshot(each, saved.snapshot))
  const usersOf = (snapshot: VolumeSnapshot): readonly BackupEntry[] =>
    entries.filter(each => each.snapshots.some(id => isSnapshot(snapshot, id)))
  // What only a restore has saved is the data that somebody wanted to be rid of.
  const isReplaced = (snapshot: VolumeSnapshot): boolean => usersOf(snapshot)[0]?.reason === 'restore'
  const chosen = isNamed
    ? own
    : snapshots.findLast(each => each === own || (each.series === entry.series && !isReplaced(each)))
  const dataOf = (snapshot: VolumeSnapshot): VolumeData => {
    const backup = snapshot === own ? entry : usersOf(snapshot)[0]
    return { place: backup ? 'backup' : 'snapshot', id: (backup ?? snapshot).id, atMs: snapshot.atMs, hostname: '' }
  }
  const newest = snapshots.at(-1)
  const newer = [
    ...(newest === undefined || newest === chosen ? [] : [dataOf(newest)]),
    ...setAsideSince(facts, order.source, chosen?.atMs ?? 0).slice(0, SET_ASIDE_NAMED_MAX),
  ]
  const isLost = saved.snapshot !== '' && own === undefined
  return {
    snapshot: chosen && {
      id: chosen.id,
      data: dataOf(chosen),
      bytes: chosen === own || chosen.volumeIds.length > 1 ? saved.bytes : chosen.bytes,
      isOfBackup: chosen === own,
    },
    newer,
    loss: isLost
      ? (error ?? `its repository no longer has the snapshot ${shortId(saved.snapshot)} of this backup`)
      : undefined,
  }
}

/** The volume's snapshots, oldest first. If only its node can read the repository, its record names them. */
function snapshotsOf(
  { listings, entry }: DataFacts,
  { saved }: VolumeCopyOrder,
  intact: Volume | undefined,
): { readonly snapshots: readonly VolumeSnapshot[]; readonly error?: string } {
  const { snapshots: all, error } = listings.get(saved.secret) ?? {}
  const snapshots = (all ?? []).filter(({ volumeIds }) => volumeIds.includes(saved.id)).sort((a, b) => a.atMs - b.atMs)
  const mayBeOnNode = saved.secret !== '' && intact !== undefined
  if (snapshots.length > 0 || ((all ?? error) !== undefined && !mayBeOnNode))
    return { snapshots, error: error && `its own repository cannot be read: ${error}` }
  const last = mayBeOnNode && intact.id === saved.id ? intact.backups?.last : undefined
  const known = [{ ...saved, id: saved.snapshot }, ...(last !== undefined && last.atMs > saved.atMs ? [last] : [])]
  return {
    snapshots: known
      .filter(({ id }) => id !== '')
      .map(({ id, atMs, bytes }) => ({ id, atMs, bytes, original: '', series: entry.series, volumeIds: [saved.id] })),
  }
}

function isSnapshot({ id, original }: VolumeSnapshot, wanted: string): boolean {
  return wanted !== '' && (id.startsWith(wanted) || original.startsWith(wanted))
}
