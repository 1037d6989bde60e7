/** Decides which data each volume of a restore gets, and finds what is newer than that. */
import type { StoreView } from '../../../../manager/store/object-store.ts'
import { managersWithout } from '../../../../manager/store/outdated-managers.ts'
import type { VolumeInventories } from '../../../../manager/store/volume-inventories.ts'
import { hostOfVolume, isNodeAway } from '../../../../manager/store/volume-records.ts'
import { make, type Draft } from '../../../api/codec/codec.ts'
import type { BackupEntry, PlannedVolume, VolumeData, VolumeSnapshot } from '../../../api/generated/cluster-backups.ts'
import type { Volume } from '../../../api/generated/objects.ts'
import { dataEpoch, epochName } from '../../../api/swarm/volume/data-epoch.ts'
import { shortId } from '../model.ts'
import { servicesByStack } from './coverage.ts'
import { backupError, RUN } from './records.ts'
import type { StackCopy, VolumeCopyOrder } from './stack-copy.ts'
import { presentVolumes } from './stage-volumes.ts'

/** Data that expires less than this after a backup was set aside before it. A minute is left for the nodes' clocks. */
const SET_ASIDE_MS = 7 * 24 * 3_600_000 - 60_000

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
  const isUndo =
    entry.reason === 'restore' &&
    (copy.volumes.some(order => wasReplaced(order, present.get(order))) || hasSwitched(view, entry))
  return copy.volumes.map(order => {
    const { record } = order
    const volume = present.get(order)
    const intact = volume !== undefined && isIntact(view, volume) ? volume : undefined
    const same = intact?.id === record.id ? intact : undefined
    const decide = (): Decision => {
      if (same !== undefined && isRemoved && !isNamed)
        return kept(view, same, `that is newer than any backup; --backup ${shortId(entry.id)} replaces it`)
      if (same !== undefined && isUndo && !wasReplaced(order, same))
        return kept(view, same, 'the restore has not replaced it')
      const aside = isUndo ? setAsideOf(facts, order, volume) : undefined
      const isUsable = aside?.hostname === volume?.hostname && managersWithout(view, 'restore-plans').length === 0
      if (aside !== undefined && isUsable) return { data: aside, bytes: order.saved.bytes, newer: onNode(view, intact) }
      const saved = fromRepository(facts, order, intact)
      if (!isUndo || saved.snapshot === undefined) return saved
      const reason = 'it lacks what was written while that restore was downloading'
      return { ...saved, reason, newer: [...(aside === undefined ? [] : [aside]), ...(saved.newer ?? [])] }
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

/** Whether the volume has got other data since the backup. */
function wasReplaced({ record }: VolumeCopyOrder, volume: Volume | undefined): boolean {
  return volume?.id === record.id && (volume.firstEpoch ?? 0) > dataEpoch(record)
}

/** Whether the restore that made this backup went on to replace its stack. */
function hasSwitched(view: StoreView, { id }: BackupEntry): boolean {
  return RUN.list(view).some(({ value }) => value.savedId && id.startsWith(value.savedId) && value.restored.length > 0)
}

/** The data that a restore has set aside at its cutover. Unlike the backup before that, it has every write. */
function setAsideOf(
  { view, inventories, entry }: DataFacts,
  order: VolumeCopyOrder,
  volume: Volume | undefined,
): VolumeData | undefined {
  const { record, source } = order
  if (volume === undefined || !wasReplaced(order, volume)) return undefined
  if (!inventories.hasReported(volume.nodeId) && !isNodeAway(view.get('node', volume.nodeId)))
    throw backupError(`node ${volume.hostname} has not reported its volumes yet; try again in a moment`)
  const wanted = epochName(source, dataEpoch(record))
  const [found] = inventories
    .setAsideFrom(source)
    .filter(({ name }) => name === wanted || name.startsWith(`${wanted}-`))
    .filter(({ expiresAtMs }) => expiresAtMs > entry.atMs + SET_ASIDE_MS)
    .sort((a, b) => b.expiresAtMs - a.expiresAtMs)
  if (found === undefined) return undefined
  const hostname = found.nodeId === volume.nodeId ? volume.hostname : hostOfVolume(view, { ...found, hostname: '' })
  return { place: 'aside', id: found.name, atMs: 0, hostname }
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
  const newer = newest === undefined || newest === chosen ? [] : [dataOf(newest)]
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
