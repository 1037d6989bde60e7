/** Removes this cluster's expired backups. */
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { make } from '../../../api/codec/codec.ts'
import type { BackupEntry } from '../../../api/generated/cluster-backups.ts'
import { groupBy } from '../../../base/group-by.ts'
import { KEEP_ALL } from '../model.ts'
import { coveredVolumes } from './coverage.ts'
import { backupError, backupPlanOf, RESULTS, seriesOf, updatePlan } from './records.ts'
import type { BackupRepository } from './repository-link.ts'
import type { RunContext } from './run-context.ts'

/** Backups outside the schedule, for each reason and stack: the last few stay, and recent ones up to a limit. */
const UNSCHEDULED_KEPT = { last: 5, withinMs: 7 * 24 * 3_600_000, max: 50 }

/**
 * Applies the rules now, or has the runner do so later: beside another run it could remove what a restore reads, or a
 * snapshot whose manifest is yet to be written. A failure is stored, logged and told.
 */
export async function applyRetention(run: RunContext): Promise<void> {
  run.progress = 'Removing old backups'
  const message = await run.attempt(async () => {
    if (!(await run.whileAlone(repository => removeExpired(run, repository)))) return run.deferRetention()
    await run.update(tx => updatePlan(tx, () => ({ retentionFailure: undefined })))
  })
  if (message === '') return
  const retentionFailure = make('VolumeFailure', { message, atMs: run.nowMs })
  await run.update(tx => updatePlan(tx, () => ({ retentionFailure })))
  run.logger.warn('old backups were not removed', { reason: message })
  await run.tell(`Warning: old backups were not removed: ${message}`)
}

async function removeExpired(run: RunContext, repository: BackupRepository): Promise<void> {
  const { keep = KEEP_ALL } = backupPlanOf(run.view) ?? {}
  if (keep === KEEP_ALL) return
  const series = seriesOf(run.view)
  // The next backup falls back on these snapshots for a volume that fails.
  const snapshots = run.view.list('volume').flatMap(({ backups }) => backups?.last?.id ?? [])
  const entry = make('BackupEntry', { series, snapshots })
  const kept = run.view.list('volume').flatMap(({ backups }) => backups?.kept?.ids ?? [])
  const answer = await repository.ask('expire', { entry, keep })
  if (answer.warnings.length > 0) throw backupError(`the list of backups is incomplete: ${answer.warnings.join('; ')}`)
  const own = answer.entries.filter(each => each.series === series)
  const ids = expiredIds(run.view, own, answer.ids, run.expiryNowMs)
  if (ids.length > 0) await repository.ask('forget', { entry, ids })
  const used = new Set(answer.entries.flatMap(each => (ids.includes(each.id) ? [] : each.snapshots)))
  const unused = kept.filter(id => !used.has(id))
  if (unused.length > 0) await run.update(tx => releaseSnapshots(tx, unused))
}

/** Leaves snapshots in volumes' own repositories to the retention there. */
function releaseSnapshots(tx: StoreTx, unused: readonly string[]): void {
  for (const volume of tx.list('volume')) {
    const { backups } = volume
    const ids = backups?.kept?.ids.filter(id => !unused.includes(id))
    if (backups !== undefined && ids !== undefined && ids.length !== backups.kept?.ids.length)
      tx.update('volume', { ...volume, backups: { ...backups, kept: { ids } } })
  }
}

/**
 * The last backup that has passed a stack's test stays. So does a removed stack's last one, while only that has the
 * secret of a volume's own repository.
 * @param entries this cluster's, oldest first
 * @param scheduled those that `--keep` does not keep
 */
export function expiredIds(
  view: StoreView,
  entries: readonly BackupEntry[],
  scheduled: readonly string[],
  nowMs: number,
): readonly string[] {
  const { last, withinMs, max } = UNSCHEDULED_KEPT
  const unscheduled = groupBy(
    entries.filter(({ reason }) => reason !== 'scheduled'),
    ({ reason, isWhole, stacks, failures }) => `${reason} ${isWhole ? '' : stacks.join()} ${failures > 0}`,
  )
  const old = [...unscheduled.values()].flatMap(alike =>
    alike.slice(0, -last).filter(({ atMs }, at) => atMs < nowMs - withinMs || at < alike.length - max),
  )
  const tested = RESULTS.list(view).map(({ value }) => value.testedId)
  const withSecrets = coveredVolumes(view)
    .filter(({ secret }) => secret !== '' && view.findByName('secret', secret) === undefined)
    .map(({ stack }) => entries.findLast(({ stacks }) => stacks.includes(stack))?.id)
  const spared = [...tested, ...withSecrets]
  return [...scheduled, ...old.map(({ id }) => id)].filter(id => !spared.includes(id))
}
