import type { Volume } from '../../src/api/generated/objects.ts'
import type { TroubleSubject } from '../../src/api/generated/troubles.ts'
import { diskStateOf } from '../../src/api/swarm/node-disk.ts'
import { safeError, troubleId } from '../../src/api/swarm/trouble/new-trouble.ts'
import { settingsOf, volumeName } from '../../src/api/swarm/volume/volume-labels.ts'
import { newestCopy, timeText } from '../../src/api/swarm/volume/volume-state.ts'
import type { StoreView } from '../store/object-store.ts'
import { HOUR_MS, MINUTE_MS, SECOND_MS, repeatIfOpen, type Finding, type DetectionContext } from './finding.ts'
import { nodeOutageIds } from './node-findings.ts'

/** Number of failed volume copies before a trouble is reported. Copies are retried within seconds. */
const COPY_FAILURES_MIN = 3
/** Recognises interruptions that versions before 0.4.0 stored without `isInterruption`. */
const LEGACY_INTERRUPTION = /^(?:cancelled on request|its node .* is down|it is being moved or restored)$/

/** Failed and overdue copies and backups of the volumes that a service uses. */
export function volumeFindings(context: DetectionContext): readonly Finding[] {
  const { view } = context
  const volumes = view.list('volume').filter(volume => hasDataInUse(view, volume))
  return [
    ...groupByCause(volumes.flatMap(volume => copyFindings(context, volume))),
    ...groupByCause(volumes.flatMap(volume => backupFindings(context, volume))),
  ]
}

/** Groups volumes that fail for the same reason into one trouble. */
export function groupByCause(findings: readonly Finding[]): readonly Finding[] {
  const firstOf = new Map<string, string>()
  return findings.map(finding => {
    const first = firstOf.get(finding.cause)
    if (first !== undefined) return { ...finding, causedBy: [...(finding.causedBy ?? []), first] }
    firstOf.set(finding.cause, troubleId(finding.kind, finding.key))
    return finding
  })
}

export function hasDataInUse(view: StoreView, { hasData, users }: Volume): boolean {
  return hasData && users.some(({ service }) => view.findByName('service', service))
}

export function volumeSubject(volume: Volume): TroubleSubject {
  return { type: 'volume', id: volume.id, name: volumeName(volume) }
}

function copyFindings({ view, nowMs, open }: DetectionContext, volume: Volume): readonly Finding[] {
  const { copies, everyMs } = settingsOf(volume)
  if (copies === 0) return []
  const [newest, { copyFailure: failure }] = [newestCopy(volume), volume]
  // A failure count of 0 means that no node can hold a copy.
  const isFailing =
    failure !== undefined &&
    (failure.count === 0 || failure.count >= COPY_FAILURES_MIN || open.has(troubleId('copy-failed', volume.id)))
  const dueMs = newest === undefined ? Infinity : newest.atMs + 2 * (everyMs + newest.tookMs) + 2 * MINUTE_MS
  if (!isFailing && nowMs < dueMs) return []
  const subject = volumeSubject(volume)
  const targetId = failure?.nodeId ?? ''
  const isTargetFull = diskStateOf(view.get('node', targetId)?.description) !== undefined
  return [
    {
      kind: 'copy-failed',
      key: volume.id,
      subject,
      graceMs: 30 * SECOND_MS,
      tellAfterMs: 75 * SECOND_MS,
      causedBy: [
        ...[
          volume.nodeId,
          targetId,
          volume.failover?.nodeId ?? '',
          ...volume.copies.map(({ nodeId }) => nodeId),
        ].flatMap(nodeOutageIds),
        ...(isTargetFull ? [troubleId('disk-full', targetId)] : []),
      ],
      effect: 'Volumes without a fresh copy',
      title: `The copy of volume ${subject.name} ${isFailing ? 'fails' : 'is overdue'}`,
      cause: failure ? safeError(failure.message) : `Its newest copy is of ${timeText(newest?.atMs ?? 0)}.`,
      remedy: `See "shoal volume status ${subject.name}". A copy needs another active node with room, and port 7946.`,
    },
  ]
}

function backupFindings(context: DetectionContext, volume: Volume): readonly Finding[] {
  const { schedule = '', nextAtMs = 0, failure, job } = volume.backups ?? {}
  if (schedule === '') return []
  const subject = volumeSubject(volume)
  const base = {
    kind: 'backup-failed',
    key: volume.id,
    subject,
    causedBy: nodeOutageIds(volume.nodeId),
    effect: 'Volumes without a fresh backup',
  } as const
  const remedy = `See "shoal volume backup-status". Once the cause is removed: "shoal volume backup ${subject.name}".`
  if (failure !== undefined && !(failure.isInterruption ?? LEGACY_INTERRUPTION.test(failure.message))) {
    const title = `The backup of volume ${subject.name} has failed`
    return [
      { ...base, sinceMs: failure.atMs, tellAfterMs: 30 * SECOND_MS, title, cause: safeError(failure.message), remedy },
    ]
  }
  if (nextAtMs > 0 && context.nowMs > nextAtMs + HOUR_MS) {
    const why = job === undefined ? 'the volume is being moved or restored' : 'the one before it still runs'
    const cause = `It was due at ${timeText(nextAtMs)}, but ${why}.`
    return [{ ...base, title: `The backup of volume ${subject.name} is overdue`, cause, remedy }]
  }
  if (failure === undefined) return []
  const known = repeatIfOpen(context, troubleId('backup-failed', volume.id))
  if (known.length > 0) return known.map(each => ({ ...each, causedBy: base.causedBy }))
  // An interrupted backup is retried automatically. Until then it only shows as an effect of the node's outage.
  return [{ ...base, graceMs: Infinity, title: '', cause: volume.id, remedy: '' }]
}
