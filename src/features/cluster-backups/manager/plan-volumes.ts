/** Decides which data each volume of a restore gets, and finds what is newer than that. */
import type { StoreView } from '../../../../manager/store/object-store.ts'
import { managersWithout } from '../../../../manager/store/outdated-managers.ts'
import type { VolumeInventories } from '../../../../manager/store/volume-inventories.ts'
import { hostOfVolume, isNodeAway } from '../../../../manager/store/volume-records.ts'
import { make, type Draft } from '../../../api/codec/codec.ts'
import type {
  BackupEntry,
  BackupRun,
  PlannedVolume,
  VolumeData,
  VolumeSnapshot,
} from '../../../api/generated/cluster-backups.ts'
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

type Decision = Draft<PlannedVolume>

/** @returns a row for each of the copy's volumes, in their order @throws ShoalError `cluster-backup-failed` */
export function planVolumes(facts: DataFacts, copy: StackCopy): readonly PlannedVolume[] {
  const { view, entry, isNamed } = facts
  const present = presentVolumes(view, copy)
  const isRemoved = !servicesByStack(view).has(copy.name)
  const epochs = replacedEpochs(view, entry)
  const asides = new Map(copy.volumes.map(order => [order, setAsideOf(facts, order, epochs)]))
  // Once its data has been taken back or has expired, the backup before a restore is a backup like any other.
  const isUndo = epochs !== undefined && (Object.keys(epochs).length === 0 || [...asides.values()].some(Boolean))
  return copy.volumes.map(order => {
    const { record, source, saved } = order
    const volume = present.get(order)
    const intact = volume !== undefined && isIntact(view, volume) ? volume : undefined
    const same = intact?.id === record.id ? intact : undefined
    const wasReplaced = epochs?.[record.id] !== undefined
    const decide = (): Decision => {
      if (same !== undefined && isRemoved && !isNamed)
        return kept(view, same, `that is newer than any backup; --backup ${shortId(entry.id)} replaces it`)
      if (same !== undefined && isUndo && !wasReplaced) {
        const hint = `; "shoal volume restore ${source} --only --backup ${shortId(saved.snapshot)}" takes the backup's`
        return kept(view, same, `the restore that this undoes has not replaced it${saved.snapshot && hint}`)
      }
      const aside = asides.get(order)
      const isUsable = aside?.hostname === volume?.hostname && managersWithout(view, 'restore-plans').length === 0
      if (aside !== undefined && isUsable) return { data: aside, bytes: saved.bytes, newer: onNode(view, intact) }
      const chosen = fromRepository(facts, order, intact)
      if (!wasReplaced || chosen.snapshot === undefined) return chosen
      return { ...chosen, reason: 'it lacks what was written while that restore was downloading' }
    }
    return rowOf(copy, order, decide())
  })
}

/** The rows of a stack that has been restored or deployed already, and may have taken writes. */
export function untouchedVolumes(view: StoreView, copy: StackCopy): readonly PlannedVolume[] {
  const present = presentVolumes(view, copy)
  return copy.volumes.map(order => {
    const volume = present.get(order)
    if (volume === undefined) return rowOf(copy, order, { step: 'remove', reason: 'its stack runs without it' })
    const { missing } = volume
    return rowOf(copy, order, missing === undefined ? kept(view, volume, '') : { step: 'wait', reason: missing })
  })
}

export function rowOf(copy: StackCopy, { record, source }: VolumeCopyOrder, decision: Decision): PlannedVolume {
  return make('PlannedVolume', { ...decision, id: record.id, stack: copy.name, name: source })
}

export function isIntact(view: StoreView, { hasData, missing, nodeId }: Volume): boolean {
  return hasData && missing === undefined && view.get('node', nodeId) !== undefined
}

function kept(view: StoreView, volume: Volume, reason: string): Decision {
  return { step: 'keep', data: onNode(view, volume)[0], hostname: hostOfVolume(view, volume), reason }
}

function onNode(view: StoreView, volume: Volume | undefined): readonly VolumeData[] {
  return volume === undefined ? [] : [make('VolumeData', { place: 'node', hostname: hostOfVolume(view, volume) })]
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

/** Takes exactly the snapshot of a named backup, and otherwise the volume's newest. */
function fromRepository(facts: DataFacts, order: VolumeCopyOrder, intact: Volume | undefined): Decision {
  const { view, entry, entries, isNamed } = facts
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
  const lack = isLost
    ? (error ?? `its repository no longer has the snapshot ${shortId(saved.snapshot)} of this backup`)
    : `the backup lacks it: ${saved.error}`
  if (chosen === undefined)
    return { ...(intact === undefined ? { step: 'wait', reason: lack } : kept(view, intact, lack)), isLost, newer }
  const stale = saved.error === '' || chosen !== own ? '' : `the backup failed to save it anew: ${saved.error}`
  return {
    snapshot: chosen.id,
    data: dataOf(chosen),
    bytes: chosen === own || chosen.volumeIds.length > 1 ? saved.bytes : chosen.bytes,
    newer: [...newer, ...onNode(view, intact)],
    reason: isLost && chosen.atMs < saved.atMs ? lack : stale,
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
