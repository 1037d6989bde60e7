/** The alert state machine: compares the current troubles with the stored alerts to decide what fires or resolves. */
import type { StoreView } from '../../../../manager/store/object-store.ts'
import { resourceKind } from '../../../../manager/store/resource-kind.ts'
import type { Draft } from '../../../api/codec/codec.ts'
import type { Alert, AlertChange, AlertMute } from '../../../api/generated/alerts.ts'
import type { Trouble, TroubleList } from '../../../api/generated/troubles.ts'
import { replicasOf } from '../../../api/swarm/defaults.ts'
import { titleWithoutFigure } from '../../../api/swarm/trouble/new-trouble.ts'
import { delayAfter } from '../../../base/async/backoff.ts'
import type { Notification } from '../model.ts'
import { activeMutes, isMuted } from './mutes.ts'

const ALERTS_MAX = 1_000
/** How long a trouble must stay absent before its alert is resolved. */
const RESOLVE_DELAY_MS = 10_000
/** The resolve delay of a flapping alert, which grows each time the alert fires again. */
const FLAPPING_RESOLVE_DELAY = { baseMs: 10 * 60_000, maxMs: 2 * 3_600_000 }
/** An alert that fires again within this time of being resolved counts as flapping. */
const FLAP_WINDOW_MS = 3_600_000

export const ALERT = resourceKind({ type: 'alert', message: 'Alert', countMax: ALERTS_MAX, bytesMax: 16 * 1024 })
/** Name of the alert record that stores when the last quorum loss ended. It is never deleted. */
export const OUTAGE_ALERT_RECORD_NAME = 'quorum'

/** A change to one stored alert. Its notification (`news`), if any, must be queued in the same transaction. */
export interface Transition {
  /** The name of the alert's record; absent for a new alert. */
  readonly name?: string
  /** The alert's new state; absent to delete the alert. */
  readonly alert?: Draft<Alert>
  readonly news?: Notification
}

interface EvaluationContext {
  readonly nowMs: number
  readonly mutes: readonly AlertMute[]
}

export function isNotificationDue({ sinceMs, tellAfterMs }: Trouble, nowMs: number): boolean {
  return nowMs >= sinceMs + tellAfterMs
}

/**
 * Computes the changes that bring the stored alerts in line with the trouble list. Once they are applied, another call
 * with the same time returns none.
 * @param isFound whether a trouble is detected, even if not listed yet. A new leader lists a trouble that it did not
 * inherit only after a grace period, and must not resolve its alert in the meantime.
 */
export function computeTransitions(
  view: StoreView,
  list: TroubleList,
  nowMs: number,
  isFound: (id: string) => boolean,
): readonly Transition[] {
  const stored = ALERT.list(view).filter(({ name }) => name !== OUTAGE_ALERT_RECORD_NAME)
  const context = { nowMs, mutes: activeMutes(view, nowMs) }
  const byId = new Map(stored.map(each => [each.value.trouble?.id, each]))
  // One slot is reserved for the quorum-loss alert.
  let room = ALERTS_MAX - 1 - stored.length
  const transitions: Transition[] = []
  for (const trouble of list.troubles) {
    const known = byId.get(trouble.id)
    byId.delete(trouble.id)
    const transition = transitionWhenPresent(known?.value, trouble, context)
    if (transition === undefined) continue
    if (known !== undefined) transitions.push({ ...transition, name: known.name })
    else if (room-- > 0) transitions.push(transition)
  }
  const explained = new Set(list.troubles.flatMap(({ explains }) => explains))
  const isComplete = list.isSettled && list.omitted === 0
  for (const [id = '', { name, value }] of byId) {
    if (value.closedMs > 0) {
      if (room < 0 || nowMs >= value.closedMs + FLAP_WINDOW_MS) transitions.push({ name })
    } else if (explained.has(id) || isFound(id) || isFollowStillFailing(value, list) || isUnobserved(view, value)) {
      if (value.goneSinceMs > 0) transitions.push({ name, alert: { ...value, goneSinceMs: 0 } })
    } else if (isComplete) {
      const transition = transitionWhenAbsent(view, value, nowMs)
      if (transition !== undefined) transitions.push({ ...transition, name })
    }
  }
  return transitions
}

/**
 * Whether a followed stack still fails. Each failed commit has its own alert, which another failed commit must not
 * resolve.
 */
function isFollowStillFailing({ trouble }: Alert, { troubles }: TroubleList): boolean {
  return (
    trouble?.kind === 'sync-failed' &&
    troubles.some(({ kind, subject }) => kind === trouble.kind && subject?.id === trouble.subject?.id)
  )
}

/** Whether the alert is about a node that is not ready. Its silence does not show that a full disk has room again. */
function isUnobserved(view: StoreView, { trouble }: Alert): boolean {
  const node = trouble?.subject?.type === 'node' ? view.get('node', trouble.subject.id) : undefined
  return node !== undefined && node.status?.state !== 'ready'
}

function transitionWhenPresent(
  known: Alert | undefined,
  trouble: Trouble,
  { nowMs, mutes }: EvaluationContext,
): Transition | undefined {
  const isNewEvent = trouble.isEvent && trouble.sinceMs > (known?.trouble?.sinceMs ?? 0)
  const isOpen = known !== undefined && known.closedMs === 0 && !isNewEvent
  const notify = (change: AlertChange, returns: number, cause = trouble.cause): Transition => ({
    alert: { trouble: withoutCausedTroubleIds(trouble), isTold: true, returns },
    news: {
      change,
      trouble: { ...withoutCausedTroubleIds(trouble), cause },
      endedMs: 0,
      isFlapping: returns > 0,
      logLines: [],
    },
  })
  if (isOpen) {
    const isWorse = trouble.severity === 'critical' && known.trouble?.severity !== 'critical'
    if (isWorse && !trouble.isEvent && isNotificationDue(trouble, nowMs) && !isMuted(trouble, mutes))
      return notify(
        'worse',
        known.returns,
        `${trouble.cause} This is now critical. The earlier warning was: ${known.trouble?.title}.`,
      )
    return known.goneSinceMs > 0 ? { alert: { ...known, goneSinceMs: 0 } } : undefined
  }
  if (!isNotificationDue(trouble, nowMs)) return undefined
  // A mute discards minor events. Lasting troubles and data loss are sent when the mute ends.
  const isMinorEvent = trouble.isEvent && trouble.severity !== 'critical'
  if (isMuted(trouble, mutes))
    return isMinorEvent ? { alert: { trouble: withoutCausedTroubleIds(trouble) } } : undefined
  return notify('firing', known === undefined || trouble.isEvent ? 0 : known.returns + 1)
}

function transitionWhenAbsent(view: StoreView, alert: Alert, nowMs: number): Transition | undefined {
  const { trouble, goneSinceMs, returns } = alert
  if (goneSinceMs === 0) return { alert: { ...alert, goneSinceMs: nowMs } }
  if (nowMs < goneSinceMs + (returns === 0 ? RESOLVE_DELAY_MS : delayAfter(returns, FLAPPING_RESOLVE_DELAY)))
    return undefined
  if (trouble === undefined || trouble.isEvent || !alert.isTold) return {}
  return {
    alert: { ...alert, closedMs: nowMs },
    news: resolutionOf(trouble, goneSinceMs, describeSubjectRemoval(view, trouble)),
  }
}

/** Explains an alert that ended because its subject was removed or scaled to 0. Empty otherwise. */
function describeSubjectRemoval(view: StoreView, { subject }: Trouble): string {
  const { type, id = '' } = subject ?? {}
  if (id === '' || (type !== 'service' && type !== 'node' && type !== 'volume')) return ''
  if (view.get(type, id) === undefined) return `The ${type} was removed.`
  const service = view.get('service', id)
  const isOff =
    service?.spec?.replicated !== undefined && service.schedule === undefined && replicasOf(service.spec) === 0
  return isOff ? 'The service was scaled to 0.' : ''
}

export function resolutionOf(trouble: Trouble, endedMs: number, cause = ''): Notification {
  const ended = { ...trouble, title: titleWithoutFigure(trouble), figure: '', cause, remedy: '', taskId: '' }
  return { change: 'resolved', trouble: ended, endedMs, isFlapping: false, logLines: [] }
}

/** Drops the ids of the troubles that this trouble causes. For a lost node there may be thousands. */
function withoutCausedTroubleIds(trouble: Trouble): Trouble {
  return { ...trouble, explains: [] }
}
