import { hostname } from 'node:os'
import { make } from '../../api/codec/codec.ts'
import type { HostPortCheckRequest, PortCheckJson, PortCheckRequest, TakenPort } from '../../api/engine/port-check.ts'
import { PORTS_RPC } from '../../api/generated/methods.ts'
import type { ServiceSpec } from '../../api/generated/specs.ts'
import { HTTP_PORTS, portCheckToJson } from '../../api/swarm/host/taken-ports.ts'
import { hasHttpIngress, isIngressNode } from '../../api/swarm/http/ingress-settings.ts'
import { withLastGoodSpec } from '../../api/swarm/last-good.ts'
import { hasCode, ShoalError } from '../../base/errors.ts'
import { deployerControl } from '../../http/access/deployer-control.ts'
import { ADMIN, ruledRoute, scoped } from '../../http/access/route-rules.ts'
import { serviceSpecFromJson } from '../../http/convert/service-spec.ts'
import { list, object, STRING_MAP } from '../../http/json/shape.ts'
import { SERVICE_SPEC } from '../../http/json/swarm-shapes.ts'
import type { ControlBackend } from '../../http/routes/control-backend.ts'
import { scopeOf } from '../../http/server/caller.ts'
import { json } from '../../http/server/reply.ts'
import { readJoinPorts } from '../../node/join-cluster.ts'
import { managerCaller } from '../api/call-manager.ts'
import type { FeatureApi, FeatureDeps } from '../feature.ts'

type Deps = Pick<FeatureDeps, 'swarm' | 'control' | 'engine' | 'clock' | 'logger'>

const CHECK = object({
  Services: list(SERVICE_SPEC),
  Rollback: object({ Service: 'string', To: 'string' }),
  SwarmLabels: STRING_MAP,
  Node: object({ ID: 'string', Labels: STRING_MAP }),
})
const HOST_CHECK = object({ RemoteAddr: 'string', JoinToken: 'string', SwarmLabels: STRING_MAP })

/** Serves the checks that clients make before a change takes ports. They change nothing. */
export function portChecks(deps: Deps): FeatureApi {
  return {
    routes: [
      ruledRoute('POST', '/shoal/ports/check', scoped({ role: 'operator' }), async request => {
        const scope = scopeOf(request)
        const control = scope === undefined ? deps.control : deployerControl(deps.control, scope)
        const body = await request.json<PortCheckRequest>(CHECK)
        return json(await checkCluster({ ...deps, control }, body, request.signal))
      }),
      ruledRoute('POST', '/shoal/ports/check-host', ADMIN, async request =>
        json(await checkHost(deps, await request.json<HostPortCheckRequest>(HOST_CHECK), request.signal)),
      ),
    ],
  }
}

async function checkCluster(
  { swarm, control }: Deps,
  { Services, Rollback, SwarmLabels, Node }: PortCheckRequest,
  signal: AbortSignal,
): Promise<PortCheckJson> {
  const request = {
    services: [...(Services ?? []).map(serviceSpecFromJson), ...(await rollbackSpecs(control, Rollback, signal))],
    nodeId: Node?.ID ?? '',
    ...(SwarmLabels && { cluster: make('Annotations', { labels: SwarmLabels }) }),
    ...(Node && { node: make('Annotations', { labels: Node.Labels ?? {} }) }),
  }
  const call = managerCaller(swarm, () => new ShoalError('not-implemented', 'managers-outdated', 'no port check'))
  try {
    return portCheckToJson(await call(PORTS_RPC.check, request, signal))
  } catch (error) {
    if (!hasCode(error, 'managers-outdated')) throw error
    const nodes = await control.list('node', {}, signal)
    return { Conflicts: [], Unchecked: nodes.map(({ id, description }) => description?.hostname ?? id) }
  }
}

/** Empty if there is nothing to return to, which the rollback itself reports. */
async function rollbackSpecs(
  control: ControlBackend,
  rollback: PortCheckRequest['Rollback'],
  signal: AbortSignal,
): Promise<readonly ServiceSpec[]> {
  if (!rollback) return []
  const service = await control.get('service', rollback.Service ?? '', signal)
  const spec = rollback.To === 'last-good' ? withLastGoodSpec(service)?.spec : service.previousSpec
  return spec === undefined ? [] : [spec]
}

/** A failure leaves the host unchecked: the manager may be too old, and the join itself explains other errors. */
async function checkHost(deps: Deps, request: HostPortCheckRequest, signal: AbortSignal): Promise<PortCheckJson> {
  // A member has taken its ports already, and is refused anyway.
  if (deps.swarm.localState !== 'inactive') return { Conflicts: [], Unchecked: [] }
  const conflicts = await portsOfSwarm(deps, request, signal)
    .then(async ports => deps.engine.networks.portConflicts?.(ports))
    .catch((err: unknown) => void deps.logger.debug("cannot check this host's ports", { err }))
  return portCheckToJson({
    conflicts: conflicts?.map(conflict => ({ hostname: hostname(), conflict })) ?? [],
    unchecked: conflicts === undefined ? [hostname()] : [],
  })
}

async function portsOfSwarm(
  { clock }: Deps,
  { RemoteAddr = '', JoinToken = '', SwarmLabels }: HostPortCheckRequest,
  signal: AbortSignal,
): Promise<readonly TakenPort[]> {
  if (RemoteAddr !== '') return readJoinPorts(RemoteAddr, JoinToken, clock, signal)
  const annotations = make('Annotations', { labels: SwarmLabels ?? {} })
  const cluster = make('Cluster', { spec: make('ClusterSpec', { annotations }) })
  return hasHttpIngress(cluster) && isIngressNode(cluster, undefined) ? HTTP_PORTS : []
}
