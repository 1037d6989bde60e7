/** Turns backups on, and queues the scheduled backups and tests. */
import { parseSchedule } from '../../../../manager/schedule/cron-schedule.ts'
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { managersWithout } from '../../../../manager/store/outdated-managers.ts'
import { make } from '../../../api/codec/codec.ts'
import type { EnableBackupsRequest } from '../../../api/generated/cluster-backups.ts'
import { versionNeeded, withVersions } from '../../../api/swarm/capability.ts'
import { KEEP_SYNTAX, keepOptions } from '../../../api/swarm/volume/volume-labels.ts'
import {
  badSettings,
  CLUSTER_BACKUP_SECRET,
  parseBackupSettings,
  settingsForNodes,
  STATE_KEY_VARIABLE,
} from '../../../api/swarm/volume/backup-settings.ts'
import { delayAfter } from '../../../base/async/backoff.ts'
import { ShoalError } from '../../../base/errors.ts'
import { KEEP_ALL } from '../model.ts'
import { servicesByStack } from './coverage.ts'
import { backupPlanOf, openRuns, putPlan, putSettingsSecret, queueRun, RESULTS, updatePlan } from './records.ts'
import { stateKeyIn } from './repository-link.ts'

const DEFAULTS = { schedule: '0 3 * * *', keep: 'daily=7,weekly=4,monthly=6', testSchedule: '0 5 * * 0' }
const KEY_LENGTH_MIN = 16
/** Each try freezes the healthy volumes again. */
const RETRY = { baseMs: 5 * 60_000, maxMs: 6 * 3_600_000 }

/** @throws ShoalError `bad-backup-settings`, `invalid-spec`, `managers-outdated` */
export function enableBackups(tx: StoreTx, request: EnableBackupsRequest, secretId: string, nowMs: number): void {
  requireManagers(tx)
  const { repository } = parseBackupSettings(request.settings)
  const old = backupPlanOf(tx) ?? make('BackupPlan', DEFAULTS)
  const key = stateKeyIn(request.settings)
  const schedule = request.schedule || old.schedule
  const keep = request.keep || old.keep
  const testSchedule = request.testSchedule === 'never' ? '' : request.testSchedule || old.testSchedule
  if (key.length < KEY_LENGTH_MIN)
    throw badSettings(`${STATE_KEY_VARIABLE} needs at least ${KEY_LENGTH_MIN} characters`)
  if (keep !== KEEP_ALL && !keepOptions(keep)?.length) throw badSettings(`--keep takes ${KEEP_SYNTAX}, or ${KEEP_ALL}`)
  if (repository !== old.repository) putPlan(tx, undefined)
  putSettingsSecret(tx, CLUSTER_BACKUP_SECRET, settingsForNodes(request.settings), secretId)
  putPlan(tx, {
    ...old,
    key,
    repository,
    schedule,
    keep,
    testSchedule,
    enabledAtMs: (repository === old.repository && schedule === old.schedule && old.enabledAtMs) || nowMs,
    nextAtMs: nextTime(schedule, nowMs),
    nextTestAtMs: nextTime(testSchedule, nowMs),
  })
}

/** An older manager that takes the lead would make no backups, and say nothing. */
export function requireManagers(view: StoreView): void {
  const outdated = managersWithout(view, 'cluster-backups')
  if (outdated.length > 0)
    throw new ShoalError(
      'failed-precondition',
      'managers-outdated',
      `backups need ${versionNeeded('cluster-backups')} on all managers: upgrade ${withVersions(outdated)}`,
    )
}

/** When queueDue() has work; Infinity if never. */
export function nextDueMs(view: StoreView): number {
  return Math.min(dueMs(view, 'backup'), dueMs(view, 'test'))
}

/** A scheduled run is not due while the last one is still open. */
function dueMs(view: StoreView, action: 'backup' | 'test'): number {
  const plan = backupPlanOf(view)
  const isOpen = openRuns(view).some(({ order }) => order?.action === action && order.reason === 'scheduled')
  return (!isOpen && (action === 'backup' ? plan?.nextAtMs : plan?.nextTestAtMs)) || Infinity
}

/** Queues one run that is due. Missed runs are caught up as one. */
export function queueDue(tx: StoreTx, id: string, nowMs: number): void {
  if (nextDueMs(tx) > nowMs) return
  const action = dueMs(tx, 'backup') <= nowMs ? 'backup' : 'test'
  queueRun(tx, id, make('BackupOrder', { action, reason: 'scheduled' }), nowMs)
  updatePlan(tx, ({ schedule, testSchedule }) =>
    action === 'backup' ? { nextAtMs: nextTime(schedule, nowMs) } : { nextTestAtMs: nextTime(testSchedule, nowMs) },
  )
}

/** Records how a backup of the whole cluster has ended, and plans another try. */
export function recordBackupEnd(tx: StoreTx, error: string, downNodeIds: readonly string[], nowMs: number): void {
  updatePlan(tx, ({ failure, nextAtMs }) => {
    if (error === '') return { failure: undefined, downNodeIds: [] }
    const count = (failure?.count ?? 0) + 1
    return {
      failure: make('VolumeFailure', { message: error, atMs: nowMs, count }),
      downNodeIds,
      nextAtMs: Math.min(nextAtMs, nowMs + delayAfter(count, RETRY)),
    }
  })
  const stacks = servicesByStack(tx)
  for (const { name, value } of RESULTS.list(tx)) if (!stacks.has(value.stack)) RESULTS.remove(tx, name)
}

/** @returns 0 if never */
export function nextTime(schedule: string, nowMs: number): number {
  return (schedule === '' ? undefined : parseSchedule(schedule)(nowMs)) ?? 0
}
