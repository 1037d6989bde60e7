import { DASHBOARD_RELAY_RPC } from '../../../api/generated/methods.ts'
import type { DashboardVisit } from '../../../api/generated/dashboard-relay.ts'
import { isIngressNode, servedDashboard } from '../../../api/swarm/http/ingress-settings.ts'
import type { SummonRequest, SummonResponse } from '../../../api/generated/relay.ts'
import { channelUntil, type Channel } from '../../../base/async/channel.ts'
import { ShoalError } from '../../../base/errors.ts'
import { unaryHandler, type RpcContext } from '../../../base/rpc.ts'
import type { ManagerFeature } from '../../../../manager/feature/feature.ts'
import { OWN_HOST, rpc, type RpcPolicy } from '../../../../manager/feature/rpc.ts'
import type { StoreView } from '../../../../manager/store/object-store.ts'
import { TaskAccessRelay } from '../../../../manager/task-access/task-access-relay.ts'

/** It needs no leader: the dashboard is wanted most when there is none. */
const ANY_NODE: RpcPolicy = { callers: 'node', answeredBy: 'here' }
/** More than the relay has connections. */
const QUEUE_MAX = 2_000
/** Who answers: this host's daemon, which has no certificate on its socket. */
const OWN_DAEMON = { nodeId: 'own daemon', role: 'manager', clusterId: '' } as const

/** Joins connections from nodes of the HTTP ingress to this host's daemon, which serves the dashboard on them. */
export const DASHBOARD_RELAY: ManagerFeature = {
  name: 'dashboard-relay',
  rpcs: ({ store, clock, random }) => {
    let daemon: Channel<DashboardVisit> | undefined
    const summon = async ({ relayId }: SummonRequest, context: RpcContext): Promise<SummonResponse> => {
      const host = hostFor(store.view(), context)
      if (daemon?.push({ relayId, host }) !== true)
        throw new ShoalError('unavailable', 'dashboard-needs-manager', 'the daemon of this manager is not running')
      return { nodeId: OWN_DAEMON.nodeId, hostname: 'of this manager', containerId: '', here: false }
    }
    const relay = new TaskAccessRelay({ clock, random, summon: unaryHandler(summon) })
    return [
      rpc(DASHBOARD_RELAY_RPC.open, ANY_NODE, (parts, context) => relay.ask(parts, context)),
      rpc(DASHBOARD_RELAY_RPC.listen, OWN_HOST, (_requests, { signal }) => {
        daemon?.close()
        return (daemon = channelUntil<DashboardVisit>(signal, QUEUE_MAX, () => {}))
      }),
      rpc(DASHBOARD_RELAY_RPC.answer, OWN_HOST, (parts, context) =>
        relay.answer(parts, { ...context, identity: OWN_DAEMON }),
      ),
    ]
  },
}

/** The daemon believes what these connections say of their clients, so other nodes get none. */
function hostFor(view: StoreView, { identity }: RpcContext): string {
  const [cluster, node] = [view.cluster(), view.get('node', identity?.nodeId ?? '')]
  const host = servedDashboard(cluster)?.host
  if (host !== undefined && node !== undefined && isIngressNode(cluster, node)) return host
  throw new ShoalError('failed-precondition', 'dashboard-off', 'the cluster serves no dashboard through this node')
}
