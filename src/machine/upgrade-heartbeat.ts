/**
 * Daemons before 0.4.0 do not announce their restart, so a busy host would be marked down during its upgrade, and its
 * tasks replaced. A longer heartbeat period is the only way to make those versions wait.
 */
import type { SwarmSpec } from '../api/engine/engine-json.ts'
import { withUnfinishedNote } from '../base/unfinished.ts'
import type { ApiClient } from '../client/api-client.ts'
import { NODE_LIMIT_MS } from './cluster.ts'
import { waitFor, type MachineDeps } from './machine-deps.ts'

const NS_PER_MS = 1e6
/** A node is down after three periods, of which one may have passed when its daemon stops. */
const UPGRADE_PERIOD_NS = 30e9
/** Leaders before 0.4.0 apply a shorter period before the nodes know it, so three new ones must exceed an old one. */
const STEP_FACTOR = 2.5
/** A label of the cluster with its own period, so that a repeated upgrade restores it after an interruption. */
const PERIOD_LABEL = 'shoal.upgrade.heartbeat-ns'

const STILL_LONG_NOTE =
  'The heartbeat period is still lengthened, so lost nodes are noticed late. Repeat the upgrade to restore it.'

type Deps = Pick<MachineDeps, 'clock' | 'signal'>

/**
 * Runs an upgrade under the longer period, and restores the period if it fails. If that is impossible, as after ctrl-C,
 * the error says so.
 * @param reconnect finds a manager again, since the failure may have stopped the one of `api`
 */
export async function withLongHeartbeat(
  api: ApiClient,
  reconnect: () => Promise<AsyncDisposable & { api(): ApiClient }>,
  deps: Deps,
  upgrade: () => Promise<void>,
): Promise<void> {
  const restore = async (): Promise<string> => {
    deps.signal.throwIfAborted()
    await using manager = await reconnect()
    await restoreHeartbeat(manager.api(), deps)
    return ''
  }
  await withUnfinishedNote(
    () => restore().catch(() => STILL_LONG_NOTE),
    async () => {
      await lengthenHeartbeat(api, deps)
      await upgrade()
    },
  )
}

/** Lengthens the heartbeat period, and waits until each node has sent a heartbeat under the new one. */
export async function lengthenHeartbeat(api: ApiClient, deps: Deps): Promise<void> {
  const periodNs = (await api.get('/swarm')).Spec?.Dispatcher?.HeartbeatPeriod ?? 0
  if (periodNs >= UPGRADE_PERIOD_NS) return
  await setPeriod(api, UPGRADE_PERIOD_NS, labels => ({ [PERIOD_LABEL]: String(periodNs), ...labels }), deps)
  await deps.clock.sleep((1.5 * periodNs) / NS_PER_MS, deps.signal)
}

/** Undoes lengthenHeartbeat(), also that of an earlier run. */
export async function restoreHeartbeat(api: ApiClient, deps: Deps): Promise<void> {
  const { Spec } = await waitFor('a leader', NODE_LIMIT_MS, deps, async () => api.get('/swarm'))
  const ownNs = Number(Spec?.Labels?.[PERIOD_LABEL])
  if (!(ownNs > 0)) return
  for (let periodNs = UPGRADE_PERIOD_NS; periodNs / STEP_FACTOR > ownNs; periodNs /= STEP_FACTOR) {
    await setPeriod(api, Math.round(periodNs / STEP_FACTOR), labels => labels, deps)
    await deps.clock.sleep(periodNs / NS_PER_MS, deps.signal)
  }
  await setPeriod(api, ownNs, ({ [PERIOD_LABEL]: _, ...others }) => others, deps)
}

async function setPeriod(
  api: ApiClient,
  periodNs: number,
  changeLabels: (labels: NonNullable<SwarmSpec['Labels']>) => SwarmSpec['Labels'],
  deps: Deps,
): Promise<void> {
  await waitFor('the heartbeat period to change', NODE_LIMIT_MS, deps, async () => {
    const { Spec, Version } = await api.get('/swarm')
    const spec = { ...Spec, Labels: changeLabels(Spec?.Labels ?? {}), Dispatcher: { HeartbeatPeriod: periodNs } }
    await api.post('/swarm/update', spec, { version: Version?.Index })
    return true
  })
}
