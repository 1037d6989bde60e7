/** Chooses the backups that have the services of a restore. */
import type { StoreView } from '../../../../manager/store/object-store.ts'
import { backupSecretName } from '../../../../manager/store/volume-records.ts'
import type { BackupEntry, BackupOrder, SavedVolume } from '../../../api/generated/cluster-backups.ts'
import { volumeName } from '../../../api/swarm/volume/volume-labels.ts'
import { timeText } from '../../../api/swarm/volume/volume-state.ts'
import { hasCode } from '../../../base/errors.ts'
import { humanSize } from '../../../base/human-size.ts'
import { shortId } from '../model.ts'
import { servicesByStack } from './coverage.ts'
import { chooseEntry, type OpenBackup } from './manifest.ts'
import { backupError } from './records.ts'
import type { PinnedChoice } from './restore-choice.ts'

export interface ChosenBackups {
  /** The one that names the restore. */
  readonly base: OpenBackup
  /** By stack. */
  readonly sources: ReadonlyMap<string, OpenBackup>
  readonly notes: readonly string[]
}

type Open = (entry: BackupEntry) => Promise<OpenBackup>

/**
 * Takes the named backup for all stacks, or else each stack's newest one.
 * @param entries oldest first
 * @throws ShoalError `cluster-backup-failed`
 */
export async function chooseBackups(
  view: StoreView,
  entries: readonly BackupEntry[],
  order: BackupOrder,
  pinned: PinnedChoice,
  open: Open,
): Promise<ChosenBackups> {
  const { stack } = order
  const entryOf = (backupId: string, only: string): BackupEntry =>
    chooseEntry(view, entries, { ...order, stack: only, backupId })
  const fitting = entries.filter(
    ({ reason, isWhole, stacks }) => reason !== 'restore' && (stack === '' ? isWhole : stacks.includes(stack)),
  )
  const found = await open(entryOf(pinned.backupId, stack))
  const base = pinned.backupId === '' ? await withLostData(found, fitting, stack, open) : found
  const later = entries
    .slice(entries.indexOf(base.entry) + 1)
    .filter(({ series, reason }) => !pinned.isNamed && series === base.entry.series && reason !== 'restore')
  const inBase = [...servicesByStack(base.saved).keys(), ...base.manifest.volumes.map(volume => volume.stack)]
  const names = stack === '' ? new Set([...inBase, ...later.flatMap(({ stacks }) => stacks)]) : [stack]
  const chosen = new Map([...names].map(name => [name, later.findLast(({ stacks }) => stacks.includes(name))?.id]))
  const ids = Object.keys(pinned.stacks).length > 0 ? new Map(Object.entries(pinned.stacks)) : chosen
  if (stack !== '' && [...ids.keys()].some(name => name !== stack))
    throw backupError(`that choice is not of a plan for the stack ${stack}`)
  const sources = new Map<string, OpenBackup>()
  for (const name of [...ids.keys()].sort()) {
    const id = ids.get(name) ?? base.entry.id
    const backup = id === base.entry.id ? base : await open(entryOf(id, name))
    sources.set(name, await withRemovedSecrets(backup, name, entries, open))
  }
  const other = pinned.isNamed ? undefined : fitting.findLast(({ series }) => series !== base.entry.series)
  return { base, sources, notes: other === undefined ? [] : [`another cluster has made ${entryText(other)}`] }
}

/**
 * A removed stack keeps its volumes, but not the secrets of their own repositories. The last backup of the running
 * stack has those. Once the stack is deployed again, that one expires, and a later one has them.
 */
async function withRemovedSecrets(
  backup: OpenBackup,
  stack: string,
  entries: readonly BackupEntry[],
  open: Open,
): Promise<OpenBackup> {
  const { entry, manifest, saved } = backup
  const lacksSecret = (volume: SavedVolume): boolean =>
    volume.stack === stack && volume.secret !== '' && saved.findByName('secret', volume.secret) === undefined
  if (!manifest.volumes.some(lacksSecret)) return backup
  const hasStack = ({ series, stacks }: BackupEntry): boolean => series === entry.series && stacks.includes(stack)
  const at = entries.indexOf(entry)
  const last = entries.slice(0, at).findLast(hasStack) ?? entries.slice(at + 1).find(hasStack)
  if (last === undefined) return backup
  const { saved: earlier } = await open(last)
  const volumes = manifest.volumes.map(volume =>
    lacksSecret(volume) ? { ...volume, secret: backupSecretName(earlier, volume.secret, stack) } : volume,
  )
  return { ...backup, manifest: { ...manifest, volumes }, earlier }
}

/**
 * A cluster that began after another had ended may have started its volumes afresh, instead of restoring them. If they
 * are still empty, the lost cluster's backup wins. If both have data, only the user knows which is the real one.
 */
async function withLostData(
  newest: OpenBackup,
  fitting: readonly BackupEntry[],
  stack: string,
  open: Open,
): Promise<OpenBackup> {
  const start = fitting.findIndex(({ series }) => series === newest.entry.series)
  const goOn = new Set(fitting.slice(start).map(({ series }) => series))
  const entry = fitting.slice(0, start).findLast(({ series }) => !goOn.has(series))
  if (entry === undefined) return newest
  const lost = await open(entry).catch((error: unknown) => {
    // The settings are not that cluster's, since they lack its key.
    if (hasCode(error, 'cluster-backup-failed') && /SHOAL_STATE_KEY/.test(String(error))) return undefined
    throw error
  })
  if (lost === undefined) return newest
  const filled = volumesOf(lost, stack).filter(({ bytes }) => bytes > 0)
  const volumes = volumesOf(newest, stack)
  const afresh = volumes.filter(
    ({ id, name, isChosen }) => !isChosen && filled.some(each => each.name === name && each.id !== id),
  )
  const isBlank = volumes.length === 0 && newest.saved.list('service').length === 0
  if (afresh.length === 0 && !isBlank) return newest
  if (volumes.every(({ bytes }) => bytes === 0)) return withLostData(lost, fitting, stack, open)
  throw backupError(
    `volume ${afresh[0]?.name} was started afresh in ${entryText(newest.entry)}, but another cluster had data in it ` +
      `in ${entryText(entry)}; choose one with --backup`,
  )
}

/** isChosen: the data comes from a restore, or from a user's decision. */
function volumesOf({ manifest, saved }: OpenBackup, stack: string) {
  return manifest.volumes.flatMap(({ id, bytes, stack: own }) => {
    const record = saved.get('volume', id)
    if (record === undefined || (stack !== '' && own !== stack)) return []
    return { id, bytes, name: volumeName(record), isChosen: record.firstEpoch !== undefined }
  })
}

function entryText({ id, atMs, bytes }: BackupEntry): string {
  return `backup ${shortId(id)} of ${timeText(atMs)} (${humanSize(bytes, 3)})`
}
