import { ALERTS_RPC } from '../../../api/generated/methods.ts'
import { createId } from '../../../base/ids.ts'
import type { FeatureWork, ManagerFeature, ManagerParts } from '../../../../manager/feature/feature.ts'
import { MANAGER_READ, MANAGER_WRITE, unaryRpc, type Rpc } from '../../../../manager/feature/rpc.ts'
import { channelFindings } from './problems.ts'
import { CHANNEL, MESSAGE } from './records.ts'
import { AlertKeeper } from './alert-keeper.ts'
import { channelNamed, putChannel, removeChannel } from './channels.ts'
import { Deliveries } from './deliveries.ts'
import { HISTORY } from './history.ts'
import { listAlerts } from './list-alerts.ts'
import { MUTE, putMute, removeMute } from './mutes.ts'
import { OutageWatcher } from './outage-watcher.ts'
import { endOutage, readNote } from './outage.ts'
import { createMessage, originOf } from './outbox.ts'
import { ALERT } from './review-alerts.ts'
import type { SendAlert } from './send-alert.ts'
import { attempt, type SenderParts } from './sender.ts'

const SIGNING_KEY_BYTES = 32
/** Less than a call to the leader may take. */
const TEST_TIMEOUT_MS = 15_000

interface AlertWork extends FeatureWork {
  readonly deliveries: Deliveries
}

/** Messages about troubles, and the channels that take them. */
export function alerts(sendAlert: SendAlert | undefined): ManagerFeature<AlertWork> {
  return {
    name: 'alerts',
    findProblems: channelFindings,
    kinds: [ALERT, CHANNEL, HISTORY, MESSAGE, MUTE],
    lead: parts => {
      const deliveries = new Deliveries({ ...parts, sendAlert })
      return { deliveries, services: [deliveries, new AlertKeeper(parts, () => deliveries.refresh())] }
    },
    attend: parts => new OutageWatcher({ ...parts, sendAlert }),
    rpcs: (parts, work) => [
      unaryRpc(ALERTS_RPC.list, { ...MANAGER_READ, withoutLeader: 'stale' }, () =>
        listAlerts(parts, name => (parts.hasLeader() ? work().deliveries.workerOf(name).sentAtMs : 0)),
      ),
      unaryRpc(ALERTS_RPC.mute, MANAGER_WRITE, async ({ match, durationMs }, { signal }) => {
        const [name, nowMs] = [createId(parts.random), parts.clock.nowMs()]
        const untilMs = nowMs + durationMs
        await parts.store.update(
          tx => (durationMs === 0 ? removeMute(tx, match, nowMs) : putMute(tx, name, { match, untilMs }, nowMs)),
          signal,
        )
        return { untilMs }
      }),
      ...channelRpcs({ ...parts, sendAlert }, () => work().deliveries),
      ...outageRpcs(parts, () => work().deliveries),
    ],
  }
}

function channelRpcs(parts: ManagerParts & SenderParts, deliveries: () => Deliveries): readonly Rpc[] {
  const { store, clock, random, nodeId } = parts
  return [
    unaryRpc(ALERTS_RPC.putChannel, MANAGER_WRITE, async (request, { signal }) => {
      const own = deliveries()
      const signingKey = request.kind === 'webhook' ? random.bytes(SIGNING_KEY_BYTES) : new Uint8Array()
      await store.update(tx => putChannel(tx, request, signingKey), signal)
      own.forget(request.name)
      own.refresh()
      return { signingKey }
    }),
    unaryRpc(ALERTS_RPC.removeChannel, MANAGER_WRITE, async ({ name }, { signal }) => {
      const own = deliveries()
      await store.update(tx => removeChannel(tx, name), signal)
      own.forget(name)
      return {}
    }),
    // Past the queue and its pause: the person wants to know how it is now.
    unaryRpc(ALERTS_RPC.tryChannel, MANAGER_WRITE, async ({ name }, { signal }) => {
      const [channel, origin] = [channelNamed(store.view(), name), originOf(store.view(), nodeId)]
      const worker = deliveries().workerOf(name)
      const message = createMessage(createId(random), clock.nowMs(), origin, [])
      const failure = await attempt(parts, { channel, message, timeoutMs: TEST_TIMEOUT_MS }, signal)
      await worker.record(channel, failure, signal)
      if (failure === undefined) worker.resume()
      return { origin, error: failure?.error ?? '' }
    }),
  ]
}

function outageRpcs(parts: ManagerParts, deliveries: () => Deliveries): readonly Rpc[] {
  const { store, clock, random, nodeId, kv } = parts
  return [
    unaryRpc(ALERTS_RPC.askOutage, { callers: 'manager', answeredBy: 'here' }, async () => {
      const note = await readNote(kv)
      return { lacksLeader: !parts.hasLeader(), ...(note && { note }) }
    }),
    unaryRpc(ALERTS_RPC.endOutage, MANAGER_WRITE, async ({ note }, { signal }) => {
      const own = deliveries()
      const ending = createMessage(createId(random), clock.nowMs(), originOf(store.view(), nodeId), [])
      if (note !== undefined)
        await store.update(tx => endOutage(tx, note, ending, parts.troubles?.quorumSinceMs() ?? Infinity), signal)
      own.refresh()
      return {}
    }),
  ]
}
