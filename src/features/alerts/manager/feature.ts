import type { FeatureParts, FeatureWork, ManagerFeature, ManagerParts } from '../../../../manager/feature/feature.ts'
import { MANAGER_READ, MANAGER_WRITE, unaryRpc, type Rpc } from '../../../../manager/feature/rpc.ts'
import type { AlertState, ListAlertsResponse } from '../../../api/generated/alerts.ts'
import { ALERTS_RPC } from '../../../api/generated/methods.ts'
import type { Trouble } from '../../../api/generated/troubles.ts'
import { createId } from '../../../base/ids.ts'
import { channelFindings, getChannel, putChannel, removeChannel } from './channels.ts'
import { DeliveryWorkers, trySend, type SendAlert, type SenderDeps } from './delivery.ts'
import { AlertEvaluator } from './evaluator.ts'
import { activeMutes, isMuted, MUTE, putMute, removeMute } from './mutes.ts'
import { resolveOutageAlert, QuorumLossAlerter, readOutageNote } from './outage.ts'
import { createMessage, HISTORY, hostnameOf, listHistory } from './outbox.ts'
import { CHANNEL, MESSAGE, receivesMessages, queuedSequencesAfter } from './records.ts'
import { ALERT, isNotificationDue } from './transitions.ts'

const SIGNING_KEY_BYTES = 32
/** Timeout for sending a test message; shorter than the timeout of the RPC to the leader. */
const TEST_MESSAGE_TIMEOUT_MS = 15_000

interface AlertLeaderServices extends FeatureWork {
  readonly dispatcher: DeliveryWorkers
}

/** The manager side of alerts: evaluates the cluster's troubles and notifies the configured channels. */
export function alerts(sendAlert: SendAlert | undefined): ManagerFeature<AlertLeaderServices> {
  return {
    name: 'alerts',
    findTroubles: channelFindings,
    kinds: [ALERT, CHANNEL, HISTORY, MESSAGE, MUTE],
    lead: deps => {
      const dispatcher = new DeliveryWorkers({ ...deps, sendAlert })
      return { dispatcher, services: [dispatcher, new AlertEvaluator(deps, () => dispatcher.refresh())] }
    },
    runOnEveryManager: deps => new QuorumLossAlerter({ ...deps, sendAlert }),
    rpcs: (deps, work) => [
      unaryRpc(ALERTS_RPC.list, { ...MANAGER_READ, withoutLeader: 'stale' }, () =>
        buildAlertsOverview(deps, name => (deps.hasLeader() ? work().dispatcher.workerOf(name).sentAtMs : 0)),
      ),
      unaryRpc(ALERTS_RPC.mute, MANAGER_WRITE, async ({ match, durationMs }, { signal }) => {
        const [name, nowMs] = [createId(deps.random), deps.clock.nowMs()]
        const untilMs = nowMs + durationMs
        await deps.store.update(
          tx => (durationMs === 0 ? removeMute(tx, match, nowMs) : putMute(tx, name, { match, untilMs }, nowMs)),
          signal,
        )
        return { untilMs }
      }),
      ...channelRpcs({ ...deps, sendAlert }, () => work().dispatcher),
      ...quorumLossRpcs(deps, () => work().dispatcher),
    ],
  }
}

function channelRpcs(deps: ManagerParts & SenderDeps, dispatcher: () => DeliveryWorkers): readonly Rpc[] {
  const { store, clock, random, nodeId } = deps
  return [
    unaryRpc(ALERTS_RPC.putChannel, MANAGER_WRITE, async (request, { signal }) => {
      const current = dispatcher()
      const signingKey = request.kind === 'webhook' ? random.bytes(SIGNING_KEY_BYTES) : new Uint8Array()
      await store.update(tx => putChannel(tx, request, signingKey), signal)
      current.stopWorker(request.name)
      current.refresh()
      return { signingKey }
    }),
    unaryRpc(ALERTS_RPC.removeChannel, MANAGER_WRITE, async ({ name }, { signal }) => {
      const current = dispatcher()
      await store.update(tx => removeChannel(tx, name), signal)
      current.stopWorker(name)
      return {}
    }),
    // A test message bypasses the queue and the backoff, because the user wants the channel's current state.
    unaryRpc(ALERTS_RPC.tryChannel, MANAGER_WRITE, async ({ name }, { signal }) => {
      const [channel, origin] = [getChannel(store.view(), name), hostnameOf(store.view(), nodeId)]
      const worker = dispatcher().workerOf(name)
      const message = createMessage(createId(random), clock.nowMs(), origin, [])
      const failure = await trySend(deps, { channel, message, timeoutMs: TEST_MESSAGE_TIMEOUT_MS }, signal)
      await worker.recordAttempt(channel, failure, signal)
      if (failure === undefined) worker.resume()
      return { origin, error: failure?.error ?? '' }
    }),
  ]
}

function quorumLossRpcs(deps: ManagerParts, dispatcher: () => DeliveryWorkers): readonly Rpc[] {
  const { store, clock, random, nodeId, kv } = deps
  return [
    unaryRpc(ALERTS_RPC.askOutage, { callers: 'manager', answeredBy: 'here' }, async () => {
      const note = await readOutageNote(kv)
      return { lacksLeader: !deps.hasLeader(), ...(note && { note }) }
    }),
    unaryRpc(ALERTS_RPC.endOutage, MANAGER_WRITE, async ({ note }, { signal }) => {
      const current = dispatcher()
      const ending = createMessage(createId(random), clock.nowMs(), hostnameOf(store.view(), nodeId), [])
      if (note !== undefined)
        await store.update(
          tx => resolveOutageAlert(tx, note, ending, deps.troubles?.quorumSinceMs() ?? Infinity),
          signal,
        )
      current.refresh()
      return {}
    }),
  ]
}

/**
 * Lists the alerts with up-to-date descriptions, the channels without their addresses, the mutes and the history.
 * @param sentAtMs returns the time of a channel's last delivery that the leader keeps only in memory
 */
export function buildAlertsOverview(
  { store, clock, troubles }: FeatureParts,
  sentAtMs: (channel: string) => number,
): ListAlertsResponse {
  const [view, nowMs] = [store.view(), clock.nowMs()]
  const mutes = activeMutes(view, nowMs)
  const alerts = new Map<string, AlertState>()
  const add = (trouble: Trouble, isClearing: boolean): void => {
    alerts.set(trouble.id, { trouble: { ...trouble, explains: [] }, isMuted: isMuted(trouble, mutes), isClearing })
  }
  for (const { value } of ALERT.list(view))
    if (value.trouble !== undefined && value.closedMs === 0) add(value.trouble, value.goneSinceMs > 0)
  for (const trouble of [troubles?.lostQuorum() ?? [], troubles?.list().troubles ?? []].flat())
    if (alerts.has(trouble.id) || isNotificationDue(trouble, nowMs)) add(trouble, false)
  return {
    alerts: [...alerts.values()].sort((a, b) => (a.trouble?.sinceMs ?? 0) - (b.trouble?.sinceMs ?? 0)),
    channels: CHANNEL.list(view).map(({ name, value }) => ({
      name,
      kind: value.kind,
      wantsLogs: value.wantsLogs,
      waiting: receivesMessages(value) ? queuedSequencesAfter(view, value.delivered).length : 0,
      sentAtMs: Math.max(value.sentAtMs, sentAtMs(name)),
      failingSinceMs: value.failingSinceMs,
      error: value.error,
    })),
    mutes,
    history: listHistory(view),
  }
}
