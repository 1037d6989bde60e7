/** The troubles of the cluster's backups and their tests. */
import type { StoreView } from '../../../../manager/store/object-store.ts'
import {
  EVENT_RETENTION_MS,
  HOUR_MS,
  MINUTE_MS,
  type Finding,
  type DetectionContext,
} from '../../../../manager/troubles/finding.ts'
import { nodeOutageIds } from '../../../../manager/troubles/node-findings.ts'
import { groupByCause, hasDataInUse, volumeSubject } from '../../../../manager/troubles/volume-findings.ts'
import type { BackupRun } from '../../../api/generated/cluster-backups.ts'
import { orReason } from '../../../api/swarm/labels/label-values.ts'
import { safeError, sentence, someNames, troubleId } from '../../../api/swarm/trouble/new-trouble.ts'
import { settingsOf, volumeName } from '../../../api/swarm/volume/volume-labels.ts'
import { timeText } from '../../../api/swarm/volume/volume-state.ts'
import { groupBy } from '../../../base/group-by.ts'
import { KEEP_ALL, stackTitle, testStackOf } from '../model.ts'
import { coveredVolumes, servicesByStack } from './coverage.ts'
import { backupPlanOf, openRuns, orderOf, RESULTS, RUN } from './records.ts'
import { nextTime } from './schedule.ts'

const OVERDUE_MS = 6 * HOUR_MS
const TEST_OVERDUE_MS = 24 * HOUR_MS
/** A cluster that was switched off gets this long to catch up. */
const CATCH_UP_MS = 10 * MINUTE_MS

export function clusterBackupFindings({ view, nowMs }: DetectionContext): readonly Finding[] {
  const plan = backupPlanOf(view)
  if (plan === undefined) return []
  const cluster = {
    key: 'cluster',
    subject: { type: 'cluster', id: view.cluster()?.id ?? '', name: '' },
    holdMs: 0,
    tellAfterMs: 0,
  }
  const backup = {
    ...cluster,
    kind: 'backup-failed',
    remedy: 'See "shoal backup status". Once the cause is removed: "shoal backup create".',
  } as const
  const test = {
    ...cluster,
    kind: 'backup-test-failed',
    key: `cluster@${plan.testsFailSinceMs}`,
    remedy: 'See "shoal backup status". Once the cause is removed: "shoal backup create", then "shoal backup test".',
  } as const
  const findings: Finding[] = []
  const { failure, testFailure, retentionFailure, nextAtMs } = plan
  if (failure !== undefined) {
    findings.push({
      ...backup,
      causedBy: plan.downNodeIds.flatMap(nodeOutageIds),
      // A drained node that is down is not listed at first.
      isSymptom: true,
      title: 'The backup of the cluster has failed',
      cause: safeError(failure.message),
    })
  } else if (nextAtMs > 0 && nowMs > nextAtMs + OVERDUE_MS)
    findings.push({
      ...backup,
      graceMs: MINUTE_MS,
      title: 'The backup of the cluster is overdue',
      cause: `It was due at ${timeText(nextAtMs)}, but an earlier run has not ended.`,
    })
  if (retentionFailure !== undefined)
    findings.push({
      ...backup,
      key: 'retention',
      title: 'Old backups of the cluster were not removed',
      cause: safeError(retentionFailure.message),
      remedy:
        'Once the cause is removed: "shoal backup create". ' +
        `If the key must not delete: "shoal backup enable --keep ${KEEP_ALL} FILE".`,
    })
  for (const [stack, { error, endedAtMs }] of failedStackBackups(view))
    findings.push({
      ...backup,
      key: `stack@${stack}`,
      subject: { type: 'stack', id: stack, name: stack },
      sinceMs: endedAtMs,
      causedBy: [troubleId(backup.kind, backup.key)],
      title: `The backup of ${stack} has failed`,
      cause: safeError(error),
      remedy: `Once the cause is removed: "shoal backup create ${stack}".`,
    })
  for (const [stack, late] of groupBy(overdueVolumes(view, nowMs), each => each.stack))
    findings.push({
      ...backup,
      key: `overdue@${stack}`,
      subject: { type: 'stack', id: stack, name: stack },
      graceMs: CATCH_UP_MS,
      title: `The backup of ${stack || 'volumes outside stacks'} is overdue`,
      cause: sentence(late.map(({ text }) => text).join('; ')),
    })
  const scheduledTest = openRuns(view).find(({ order }) => order?.action === 'test' && order.reason === 'scheduled')
  const testDueMs = scheduledTest?.startedAtMs ?? plan.nextTestAtMs
  if (testDueMs > 0 && nowMs > testDueMs + TEST_OVERDUE_MS)
    findings.push({
      ...test,
      key: 'overdue',
      graceMs: CATCH_UP_MS,
      title: 'The test of the backup is overdue',
      cause: `It was due at ${timeText(testDueMs)}, and has not ended.`,
      remedy: '"shoal backup status" shows what it waits for, and "shoal backup test --cancel" ends it.',
    })
  // A damaged repository may fail many stacks, so all failures are one trouble.
  const failed = RESULTS.list(view)
    .map(({ value }) => value)
    .filter(({ testError }) => testError !== '')
  const cause = testFailure?.message ?? failed[0]?.testError
  const figure = someNames(failed.map(({ stack }) => stackTitle(stack))) || undefined
  if (cause !== undefined && plan.testsFailSinceMs > 0)
    findings.push({ ...test, title: 'The test of the backup has failed', figure, cause: safeError(cause) })
  return findings
}

/** The failed backups of single stacks that no complete one has followed. Their clients may be long gone. */
function failedStackBackups(view: StoreView): ReadonlyMap<string, BackupRun> {
  const ended = RUN.list(view)
    .map(({ value }) => value)
    .filter(run => orderOf(run).action === 'backup' && run.endedAtMs > 0 && !run.isCancelled)
    .sort((a, b) => a.endedAtMs - b.endedAtMs)
  const failed = new Map<string, BackupRun>()
  for (const run of ended) {
    const { stack, withStacks } = orderOf(run)
    if (run.error !== '') failed.set(stack, run)
    else if (stack === '') failed.clear()
    else for (const saved of [stack, ...withStacks]) failed.delete(saved)
  }
  return new Map([...failed].filter(([stack]) => stack !== '' && servicesByStack(view).has(stack)))
}

/** The volumes that a scheduled backup should have saved hours ago, whatever has kept it from doing so. */
export function overdueVolumes(
  view: StoreView,
  nowMs: number,
): readonly { readonly stack: string; readonly text: string }[] {
  const plan = backupPlanOf(view)
  if (plan === undefined) return []
  return coveredVolumes(view).flatMap(({ volume, stack, secret }) => {
    const { last, schedule = '' } = volume.backups ?? {}
    // A volume's own schedule pauses while it has no service.
    if (schedule !== '' && last !== undefined && !hasDataInUse(view, volume)) return []
    const savedMs = last !== undefined && (secret !== '' || last.repository === plan.repository) ? last.atMs : 0
    const sinceMs = Math.max(savedMs || (volume.meta?.createdAtMs ?? 0), plan.enabledAtMs)
    if (nowMs <= sinceMs + OVERDUE_MS) return []
    const dueMs = orReason(() => nextTime((savedMs > 0 && schedule) || plan.schedule, sinceMs))
    if (typeof dueMs === 'string' || dueMs === 0 || nowMs <= dueMs + OVERDUE_MS) return []
    const state = savedMs === 0 ? 'has never been saved' : `was last saved at ${timeText(savedMs)}`
    return { stack, text: `volume ${volumeName(volume)} on ${volume.hostname} ${state}` }
  })
}

/** The retention of a volume's own repository has failed. */
export function volumeRetentionFindings({ view }: DetectionContext): readonly Finding[] {
  const failed = view.list('volume').filter(volume => volume.backups?.last?.warning && settingsOf(volume).backup.keep)
  return groupByCause(
    failed.map(volume => ({
      kind: 'backup-failed',
      key: `retention@${volume.id}`,
      subject: volumeSubject(volume),
      effect: 'Further volumes',
      title: `Old backups of volume ${volumeName(volume)} were not removed`,
      cause: safeError(volume.backups?.last?.warning ?? ''),
      remedy: 'The next backup tries again. If the key must not delete, remove the label shoal.volume.backup.keep.',
    })),
  )
}

/** The last restore has failed after it had changed something, or on a new cluster. Its client may be long gone. */
export function restoreFindings({ view, nowMs }: DetectionContext): readonly Finding[] {
  const restores = RUN.list(view)
    .map(({ value }) => value)
    .filter(({ order }) => order?.action === 'restore')
    .sort((a, b) => a.startedAtMs - b.startedAtMs)
  return [...new Map(restores.map(run => [run.order?.stack ?? '', run]))].flatMap(
    ([stack, { id, error, endedAtMs, restored }]) => {
      if (error === '' || nowMs > endedAtMs + EVENT_RETENTION_MS || (stack !== '' && restored.length === 0)) return []
      return {
        kind: 'restore-incomplete',
        key: id,
        subject: { type: stack === '' ? 'cluster' : 'stack', id: stack, name: stack },
        sinceMs: endedAtMs,
        holdMs: 0,
        isEvent: true,
        title: `The restore of ${stack || 'the cluster'} has failed`,
        cause: safeError(error),
        remedy: 'Once the cause is removed, run the same "shoal backup restore" again.',
      }
    },
  )
}

/** The services and volumes of a test have no troubles of their own. */
export function withoutTests(findings: readonly Finding[]): readonly Finding[] {
  return findings.filter(({ subject }) => testStackOf(subject.name) === undefined)
}
