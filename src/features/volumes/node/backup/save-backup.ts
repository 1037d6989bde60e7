import { dirname } from 'node:path'
import type { SentFiles } from '../../../../api/engine/sent-files.ts'
import type { Backup } from '../../../../api/generated/backups.ts'
import type { BackupResult } from '../../../../api/generated/objects.ts'
import { keepOptions } from '../../../../api/swarm/volume/volume-labels.ts'
import { hasCode, messageOf, ShoalError } from '../../../../base/errors.ts'
import type { SnapshotOrder, VolumeSnapshot } from '../job-runner.ts'
import {
  COMPLETE_TAG,
  completeSnapshots,
  IN_PLACE_TAG,
  snapshotsCompleteByReceipt,
  RECEIPT_TAG_PREFIX,
  findSnapshots,
  INCOMPLETE_TAG,
  leftoverSnapshots,
  tagsOf,
} from './backup-tags.ts'
import { assertComplete, assertForgotten, type ResticSnapshot } from '../../../../daemon/restic/list-snapshots.ts'
import { clockTags, planRetention } from '../../../../daemon/restic/misdated-snapshots.ts'
import { resticFailedError, resticWarnings } from '../../../../daemon/restic/restic-errors.ts'
import {
  isOnSameDisk,
  LOCKED_ERROR_CODE,
  retryWhileLocked,
  SPARSE_LIST_FILE_NAME,
  type Restic,
} from '../../../../daemon/restic/restic.ts'
import { readSentRecords, SENT_RECORDS_FOLDER, SentRecordsFolder } from './sent-records.ts'
import { scanSparseFiles } from './sparse-files.ts'

/** How often a backup tries to read in place, before it copies everything. */
const IN_PLACE_ATTEMPTS_MAX = 2

export interface SaveBackupRequest {
  readonly labels: Pick<
    Backup,
    'hostname' | 'clusterId' | 'incarnation' | 'series' | 'volumeIds' | 'services' | 'images' | 'hostnames'
  >
  readonly keep: string
  /** Snapshots that stay whatever `keep` says. */
  readonly kept?: readonly string[]
  readonly expectsRepository: boolean
  readonly takeSource: (order: SnapshotOrder) => Promise<VolumeSnapshot>
  /** What `shoal up` has sent to the volume of this name. */
  readonly readSent?: (name: string) => Promise<SentFiles | undefined>
  readonly onProgress: (bytes: number, totalBytes: number) => void
}

export interface SavedBackup extends Partial<Pick<BackupResult, 'pauseMs' | 'isOnSameDisk' | 'volumeBytes'>> {
  readonly id: string
  readonly atMs: number
  readonly bytes: number
  readonly addedBytes: number
  /** Why old backups were not removed; empty if nothing failed. */
  readonly warning: string
}

/** The fields of `restic backup --json` that are used. */
interface ResticBackupOutputLine {
  readonly message_type?: string
  readonly bytes_done?: number
  readonly data_added?: number
  readonly snapshot_id?: string
  readonly during?: string
  readonly item?: string
}

/** Creates the repository if need be, saves a backup, marks it as complete, and applies the retention. */
export async function saveBackup(
  restic: Restic,
  request: SaveBackupRequest,
  signal: AbortSignal,
): Promise<SavedBackup> {
  const series = `series=${request.labels.series}`
  const saved = await saveSnapshot(restic, request, signal).catch(async (error: unknown) => {
    await cleanUpAfter(error, restic, series, signal)
    throw error
  })
  const isTagged = await tagComplete(restic, [saved.id], signal)
  if (!isTagged) await saveCompletionReceipt(restic, request.labels, saved.id, signal)
  let list = await findSnapshots(restic, [series], signal)
  const confirmed = snapshotsCompleteByReceipt(list.snapshots).map(each => each.id)
  // Look the snapshot up again: tagging changes its id, and restic reports a failure to tag only as a warning.
  const id = isTagged
    ? list.snapshots.find(each => each.original?.startsWith(saved.id) && each.tags?.includes(COMPLETE_TAG))?.id
    : confirmed.find(each => each.startsWith(saved.id))
  if (id === undefined) throw resticFailedError(`restic could not mark snapshot ${saved.id} as complete`)
  try {
    if (isTagged && confirmed.length > 0 && (await tagComplete(restic, confirmed, signal)))
      list = await findSnapshots(restic, [series], signal)
    assertComplete(list)
    const leftovers = leftoverSnapshots(list.snapshots).map(each => each.id)
    if (leftovers.length > 0 && (await forgetUnlessLocked(restic, leftovers, signal)))
      assertForgotten(leftovers, await findSnapshots(restic, [series], signal))
    await applyRetention(restic, request, completeSnapshots(list.snapshots), signal)
    return { ...saved, id, warning: '' }
  } catch (error) {
    signal.throwIfAborted()
    return { ...saved, id, warning: `old backups were not removed: ${messageOf(error)}` }
  }
}

/** Other backups may use the repository for hours, and the next backup can remove these snapshots as well. */
async function forgetUnlessLocked(restic: Restic, ids: readonly string[], signal: AbortSignal): Promise<boolean> {
  try {
    await restic.run(['forget', '-q', ...ids], signal)
    return true
  } catch (error) {
    if (hasCode(error, LOCKED_ERROR_CODE)) return false
    throw error
  }
}

async function applyRetention(
  restic: Restic,
  { labels, keep, kept: needed = [] }: SaveBackupRequest,
  snapshots: readonly ResticSnapshot[],
  signal: AbortSignal,
): Promise<void> {
  const plan = planRetention(keepOptions(keep) ?? [], snapshots, restic.host.clock)
  if (plan === undefined || plan.rules.length === 0) return
  const { rules, misdated } = plan
  const kept = [...needed, ...plan.backdated]
  const series = `series=${labels.series}`
  const policy = ['--tag', `${series},${COMPLETE_TAG}`, '--group-by', '', ...rules]
  const forget = (args: readonly string[]): Promise<unknown> =>
    retryWhileLocked(restic, () => restic.run(['forget', '-q', '--prune', ...args], signal), signal)
  if (kept.length === 0 && misdated.length === 0) return void (await forget(policy))
  const { stdout, stderr } = await restic.run(['forget', '--dry-run', '--no-lock', '--json', ...policy], signal)
  assertComplete({ warnings: resticWarnings(stderr, restic.settings) })
  const groups = JSON.parse(stdout.toString().trim() || 'null') as
    | readonly { readonly remove: readonly ResticSnapshot[] | null }[]
    | null
  const expired = (groups ?? [])
    .flatMap(({ remove }) => remove ?? [])
    .concat(snapshots.filter(({ id }) => misdated.includes(id)))
    .filter(({ id, original = '' }) => !kept.some(each => id.startsWith(each) || original.startsWith(each)))
    .map(({ id }) => id)
  if (expired.length === 0) return
  await forget(expired)
  assertForgotten(expired, await findSnapshots(restic, [series], signal))
}

/** restic's options that choose the parent: the snapshot by which it skips unchanged files. */
interface ParentOptions {
  readonly inPlace: readonly string[]
  readonly otherwise: readonly string[]
}
const NO_PARENT = ['--force']

async function openOrCreate(
  restic: Restic,
  { labels, expectsRepository }: SaveBackupRequest,
  signal: AbortSignal,
): Promise<ParentOptions> {
  try {
    const { snapshots, warnings } = await findSnapshots(restic, [], signal)
    const wanted = [IN_PLACE_TAG, ...labels.volumeIds.map(id => `volume-id=${id}`)]
    const parent = completeSnapshots(snapshots).findLast(({ tags }) => wanted.every(tag => tags?.includes(tag)))
    // restic's own search for a parent fails on an unreadable snapshot.
    return { inPlace: parent ? ['--parent', parent.id] : NO_PARENT, otherwise: warnings.length > 0 ? NO_PARENT : [] }
  } catch (error) {
    if (!hasCode(error, 'no-backup-repository')) throw error
    if (expectsRepository)
      throw new ShoalError(
        'not-found',
        'no-backup-repository',
        `${messageOf(error)}, though the last backup was stored there; mount its disk, or start a new one with ` +
          '`shoal volume backup --init`',
      )
    await restic.run(['init', '-q'], signal)
    return { inPlace: NO_PARENT, otherwise: [] }
  }
}

/** Takes a snapshot and uploads it, and does so again if files that were read in place have changed meanwhile. */
async function saveSnapshot(
  restic: Restic,
  request: SaveBackupRequest,
  signal: AbortSignal,
): Promise<Omit<SavedBackup, 'warning'>> {
  const opened = openOrCreate(restic, request, signal)
  const settled = Promise.allSettled([opened])
  let addedBytes = 0
  try {
    for (let attempt = 0; ; attempt++) {
      await using source = await request.takeSource({ opened, mayReadInPlace: attempt < IN_PLACE_ATTEMPTS_MAX })
      const isIntact = async (): Promise<boolean> => (await source.isIntact?.()) ?? true
      const saved = await upload(restic, request, source, opened, signal).catch(async (error: unknown) => {
        // restic also fails on a file or folder that has vanished.
        const mayBeChange = hasCode(error, 'backup-incomplete') || hasCode(error, 'restic-failed')
        if (!mayBeChange || (await isIntact())) throw error
      })
      addedBytes += saved?.addedBytes ?? 0
      if (saved !== undefined && (await isIntact())) return { ...saved, addedBytes }
    }
  } finally {
    await settled
  }
}

async function upload(
  restic: Restic,
  { labels, readSent, onProgress }: SaveBackupRequest,
  { volumes, layers, inPlace = new Map<string, string>(), atMs, pauseMs }: VolumeSnapshot,
  opened: Promise<ParentOptions>,
  signal: AbortSignal,
): Promise<Omit<SavedBackup, 'warning'>> {
  const scanned = new Map([...volumes, ...inPlace])
  const { bytes, volumeBytes, sparseList } = await scanSparseFiles(restic.host, scanned, signal)
  const parent = await opened
  const hasHoles = sparseList.length > 0
  const names = [...volumes.keys()]
  const records = readSent && (await readSentRecords(names, readSent))
  await using sent = records?.size
    ? await SentRecordsFolder.create(dirname(restic.host.folders.stage), records)
    : undefined
  const sources = sent === undefined ? volumes : new Map([...volumes, [SENT_RECORDS_FOLDER, sent.path]])
  const args = [
    ...['backup', '--json', '--host', labels.hostname],
    ...['--time', new Date(atMs).toISOString().slice(0, -1).replace('T', ' ')],
    ...['--tag', [...tagsOf({ ...labels, volumes: names, bytes, hasHoles }), INCOMPLETE_TAG].join(',')],
    ...clockTags(restic.host.clock).flatMap(tag => ['--tag', tag]),
    ...(inPlace.size === 0 ? parent.otherwise : ['--tag', IN_PLACE_TAG, ...parent.inPlace]),
    ...['--', ...sources.keys(), ...(hasHoles ? [SPARSE_LIST_FILE_NAME] : [])],
  ]
  let summary: ResticBackupOutputLine | undefined
  const unread = { count: 0, first: '' }
  const onLine = (line: string): void => {
    const message = parseMessage(line)
    if (message.message_type === 'summary') summary = message
    if (message.message_type === 'status') onProgress(message.bytes_done ?? 0, bytes)
    if (message.message_type === 'error' && message.during !== 'scan' && unread.count++ === 0)
      unread.first = message.item ?? ''
  }
  const options = { volumes: sources, layers, sparseList, onLine, onErrorLine: onLine, allowsIncomplete: true }
  const { code } = await retryWhileLocked(restic, () => restic.run(args, signal, options), signal)
  if (code !== 0) throw incompleteBackupError(unread.count, unread.first.replace(`${restic.host.folders.stage}/`, ''))
  if (summary?.snapshot_id === undefined) throw resticFailedError('restic did not report a snapshot')
  return {
    id: summary.snapshot_id,
    atMs,
    pauseMs,
    bytes,
    volumeBytes,
    addedBytes: summary.data_added ?? 0,
    isOnSameDisk: await isOnSameDisk(restic),
  }
}

/**
 * Tags snapshots as complete. `restic tag` needs an exclusive lock, which another long backup or restore would block.
 * That process's shared lock already prevents a prune, so `--no-lock` is safe, but restic 0.17 and newer ignore the
 * flag here.
 * @returns false if a shared lock prevents it
 */
async function tagComplete(restic: Restic, ids: readonly string[], signal: AbortSignal): Promise<boolean> {
  const args = ['tag', '-q', '--remove', INCOMPLETE_TAG, '--add', COMPLETE_TAG, ...ids]
  const areTagged = async (): Promise<boolean> => {
    const complete = await findSnapshots(restic, [COMPLETE_TAG], signal)
    return ids.every(id => complete.snapshots.some(({ original }) => original?.startsWith(id)))
  }
  const tag = async (attempt: number): Promise<boolean> => {
    for (const options of [[], ['--no-lock']]) {
      try {
        await restic.run([...args, ...options], signal)
        return true
      } catch (error) {
        // A key that may not delete fails only after the tagged snapshot is saved.
        if (!hasCode(error, LOCKED_ERROR_CODE) && (await areTagged().catch(() => false))) return true
        // No `--no-lock` on the first attempt: the lock may be a dead process's, and would not prevent a prune.
        if (attempt === 0 || !hasCode(error, LOCKED_ERROR_CODE) || messageOf(error).includes('locked exclusively'))
          throw error
      }
    }
    return false
  }
  return retryWhileLocked(restic, tag, signal)
}

/**
 * Saves a receipt: an empty snapshot that marks snapshot `id` as complete. Unlike tagging, this needs only a shared
 * lock. restic requires a file to save, so it gets the empty list of sparse files.
 */
async function saveCompletionReceipt(
  restic: Restic,
  { hostname, series }: SaveBackupRequest['labels'],
  id: string,
  signal: AbortSignal,
): Promise<void> {
  const args = [
    'backup',
    '-q',
    ...NO_PARENT,
    '--host',
    hostname,
    '--tag',
    `shoal,series=${series},${RECEIPT_TAG_PREFIX}${id}`,
    SPARSE_LIST_FILE_NAME,
  ]
  await retryWhileLocked(restic, () => restic.run(args, signal), signal)
}

/** Removes what the failed backup has left, if the repository still answers. Its own errors are dropped. */
async function cleanUpAfter(error: unknown, restic: Restic, series: string, signal: AbortSignal): Promise<void> {
  try {
    if (hasCode(error, 'backup-repository-full')) {
      await restic.run(['unlock', '-q'], signal)
      await restic.run(['prune', '-q', '--max-repack-size', '0'], signal)
    } else if (hasCode(error, 'backup-incomplete')) {
      const list = await findSnapshots(restic, [series], signal)
      assertComplete(list)
      const ids = leftoverSnapshots(list.snapshots).map(({ id }) => id)
      if (ids.length > 0) await restic.run(['forget', '-q', ...ids], signal)
    }
  } catch {
    signal.throwIfAborted()
  }
}

function parseMessage(line: string): ResticBackupOutputLine {
  try {
    return line.startsWith('{') ? (JSON.parse(line) as ResticBackupOutputLine) : {}
  } catch {
    return {}
  }
}

function incompleteBackupError(count: number, first: string): ShoalError {
  return new ShoalError(
    'failed-precondition',
    'backup-incomplete',
    `the backup was discarded, because restic could not read ${count === 1 ? 'a file' : `${count} files`}, such as ` +
      `${JSON.stringify(first.slice(0, 200))}; with shoal.volume.freeze=0 files must not vanish during a backup`,
  )
}
