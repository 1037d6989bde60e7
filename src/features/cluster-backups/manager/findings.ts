/** The troubles of the cluster's backups and their tests. */
import {
  EVENT_RETENTION_MS,
  HOUR_MS,
  MINUTE_MS,
  type Finding,
  type DetectionContext,
} from '../../../../manager/troubles/finding.ts'
import { nodeOutageIds } from '../../../../manager/troubles/node-findings.ts'
import { safeError, someNames } from '../../../api/swarm/trouble/new-trouble.ts'
import { timeText } from '../../../api/swarm/volume/volume-state.ts'
import { stackTitle, testStackOf } from '../model.ts'
import { backupPlanOf, RESULTS, RUN } from './records.ts'

const OVERDUE_MS = 6 * HOUR_MS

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
  const { failure, testFailure, nextAtMs } = plan
  if (failure !== undefined) {
    const causedBy = view
      .list('volume')
      .filter(({ backups }) => backups?.failure)
      .flatMap(({ nodeId }) => nodeOutageIds(nodeId))
    findings.push({
      ...backup,
      causedBy,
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
