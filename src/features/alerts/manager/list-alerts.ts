import type { AlertState, ListAlertsResponse } from '../../../api/generated/alerts.ts'
import type { Trouble } from '../../../api/generated/troubles.ts'
import type { FeatureParts } from '../../../../manager/feature/feature.ts'
import { CHANNEL, sequencesAfter, takesMessages } from './records.ts'
import { listHistory } from './history.ts'
import { isMuted, mutesAt } from './mutes.ts'
import { ALERT, isDue } from './review-alerts.ts'

/**
 * Alerts with the present texts of their troubles, the channels without their addresses, the mutes and the history.
 * @param sentAtMs the last delivery that the leader has not stored
 */
export function listAlerts(
  { store, clock, troubles }: FeatureParts,
  sentAtMs: (channel: string) => number,
): ListAlertsResponse {
  const [view, nowMs] = [store.view(), clock.nowMs()]
  const mutes = mutesAt(view, nowMs)
  const alerts = new Map<string, AlertState>()
  const add = (trouble: Trouble, isClearing: boolean): void => {
    alerts.set(trouble.id, { trouble: { ...trouble, explains: [] }, isMuted: isMuted(trouble, mutes), isClearing })
  }
  for (const { value } of ALERT.list(view))
    if (value.trouble !== undefined && value.closedMs === 0) add(value.trouble, value.goneSinceMs > 0)
  for (const trouble of [troubles?.lostQuorum() ?? [], troubles?.list().troubles ?? []].flat())
    if (alerts.has(trouble.id) || isDue(trouble, nowMs)) add(trouble, false)
  return {
    alerts: [...alerts.values()].sort((a, b) => (a.trouble?.sinceMs ?? 0) - (b.trouble?.sinceMs ?? 0)),
    channels: CHANNEL.list(view).map(({ name, value }) => ({
      name,
      kind: value.kind,
      wantsLogs: value.wantsLogs,
      waiting: takesMessages(value) ? sequencesAfter(view, value.delivered).length : 0,
      sentAtMs: Math.max(value.sentAtMs, sentAtMs(name)),
      failingSinceMs: value.failingSinceMs,
      error: value.error,
    })),
    mutes,
    history: listHistory(view),
  }
}
