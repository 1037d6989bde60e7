import type { ManagerFeature, ManagerParts } from '../../../../manager/feature/feature.ts'
import { OWN_HOST, rpc, type Rpc, type RpcPolicy } from '../../../../manager/feature/rpc.ts'
import type { StoreView } from '../../../../manager/store/object-store.ts'
import { TaskAccessRelay } from '../../../../manager/task-access/task-access-relay.ts'
import type { DashboardVisit } from '../../../api/generated/dashboard-relay.ts'
import { DASHBOARD_RELAY_RPC } from '../../../api/generated/methods.ts'
import type { SummonRequest, SummonResponse } from '../../../api/generated/relay.ts'
import { isIngressNode, servedDashboard } from '../../../api/swarm/http/ingress-settings.ts'
import { channelUntil, type Channel } from '../../../base/async/channel.ts'
import type { CertificateAuthority } from '../../../base/certificate-authority.ts'
import { ShoalError } from '../../../base/errors.ts'
import { createId } from '../../../base/ids.ts'
import { unaryHandler, type RpcContext } from '../../../base/rpc.ts'
import { CertificateManager } from './certificate-manager.ts'

/** Any node may call, and any manager responds: the dashboard is needed most when there is no leader. */
const ANY_NODE: RpcPolicy = { callers: 'node', answeredBy: 'here' }
/** Maximum dashboard connections queued for the local daemon; exceeds the relay's connection limit. */
const QUEUED_DASHBOARD_CONNECTIONS_MAX = 2_000
/** Stand-in identity for the local daemon, which presents no certificate on the Unix socket. */
const LOCAL_DAEMON_IDENTITY = { nodeId: 'own daemon', role: 'manager', clusterId: '' } as const

/**
 * The ingress on managers: ACME certificates and the dashboard relay. It has no stored types of its own, since
 * certificates are secrets and routes are service labels.
 */
export function ingress(authority: CertificateAuthority | undefined): ManagerFeature {
  return {
    name: 'ingress',
    rpcs: dashboardRelayRpcs,
    lead: ({ store, clock, random, logger }) => ({
      services:
        authority === undefined
          ? []
          : [new CertificateManager({ store, clock, logger, authority, createId: () => createId(random) })],
    }),
  }
}

/** RPCs that relay dashboard connections from ingress nodes to this manager's daemon, which serves the dashboard. */
function dashboardRelayRpcs({ store, clock, random }: ManagerParts): readonly Rpc[] {
  let daemon: Channel<DashboardVisit> | undefined
  const summon = async ({ relayId }: SummonRequest, context: RpcContext): Promise<SummonResponse> => {
    const host = authorizedDashboardHost(store.view(), context)
    if (daemon?.push({ relayId, host }) !== true)
      throw new ShoalError('unavailable', 'dashboard-needs-manager', 'the daemon of this manager is not running')
    return { nodeId: LOCAL_DAEMON_IDENTITY.nodeId, hostname: 'of this manager', containerId: '', here: false }
  }
  const relay = new TaskAccessRelay({ clock, random, summon: unaryHandler(summon) })
  return [
    rpc(DASHBOARD_RELAY_RPC.open, ANY_NODE, (parts, context) => relay.ask(parts, context)),
    rpc(DASHBOARD_RELAY_RPC.listen, OWN_HOST, (_requests, { signal }) => {
      daemon?.close()
      return (daemon = channelUntil<DashboardVisit>(signal, QUEUED_DASHBOARD_CONNECTIONS_MAX, () => {}))
    }),
    rpc(DASHBOARD_RELAY_RPC.answer, OWN_HOST, (parts, context) =>
      relay.answer(parts, { ...context, identity: LOCAL_DAEMON_IDENTITY }),
    ),
  ]
}

/**
 * Returns the dashboard's host name if the caller is an ingress node. Other nodes are rejected, because the daemon
 * trusts the client information forwarded on these connections.
 */
function authorizedDashboardHost(view: StoreView, { identity }: RpcContext): string {
  const [cluster, node] = [view.cluster(), view.get('node', identity?.nodeId ?? '')]
  const host = servedDashboard(cluster)?.host
  if (host !== undefined && node !== undefined && isIngressNode(cluster, node)) return host
  throw new ShoalError('failed-precondition', 'dashboard-off', 'the cluster serves no dashboard through this node')
}
