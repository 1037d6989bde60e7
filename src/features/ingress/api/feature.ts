import { isIngressNode } from '../../../api/swarm/http/ingress-settings.ts'
import { isInScope, overlaps, scopeIn, SHARED_WITH, type StackScope } from '../../../api/swarm/stack-scope.ts'
import { stackOf } from '../../../api/swarm/stack.ts'
import type { FeatureApi, FeatureDeps } from '../../../daemon/feature.ts'
import { ADMIN, ruledRoute, scoped } from '../../../http/access/route-rules.ts'
import { control } from '../../../http/convert/rpc-error.ts'
import { scopeOf } from '../../../http/server/caller.ts'
import { json } from '../../../http/server/reply.ts'
import type { IngressStatus } from '../model.ts'
import { createNodeIngressLookup } from '../node/node-ingress.ts'
import { readAddresses } from './addresses.ts'
import type { CheckDeps } from './check-routes.ts'
import { readListeners } from './listeners.ts'
import { ingressToJson, type IngressObjects } from './status.ts'

/**
 * API routes for the status, check, traffic and access log of the HTTP ingress. They need the admin role: host names
 * come from labels, which other roles cannot see, and the log contains client addresses and paths with tokens.
 * Deployers may list and check their own routes.
 */
export function ingressApi(
  deps: Pick<FeatureDeps, 'control' | 'clock' | 'taskAccess' | 'ingress' | 'swarm'>,
): FeatureApi {
  const { control: backend, clock, taskAccess } = deps
  const ingressOf = createNodeIngressLookup(taskAccess, deps.ingress)
  const checkDeps = (): CheckDeps => ({ ingressOf, clock, selfId: taskAccess.self()?.nodeId })
  const readObjects = async (signal: AbortSignal): Promise<IngressObjects> => {
    const [{ services, statuses }, nodes, secrets, [cluster]] = await control(
      Promise.all([
        backend.listWithStatuses({}, signal),
        backend.list('node', {}, signal),
        backend.list('secret', {}, signal),
        backend.list('cluster', {}, signal),
      ]),
    )
    return { cluster, services, statuses, nodes, secrets }
  }
  return {
    routes: [
      ruledRoute('GET', '/shoal/ingress', scoped(ADMIN), async request => {
        const { query, signal } = request
        const objects = await readObjects(signal)
        const ingress = ingressToJson(objects, clock.nowMs())
        const scope = scopeOf(request)
        if (scope !== undefined) return json(visibleToDeployer(ingress, objects, scope))
        if (!query.flag('connect')) return json(ingress)
        const { findClosedPorts } = await import('./check-routes.ts')
        return json(await findClosedPorts(ingress, objects, checkDeps(), signal))
      }),
      ruledRoute('POST', '/shoal/ingress/check', scoped(ADMIN), async request => {
        const [{ query, signal }, scope] = [request, scopeOf(request)]
        const objects = await readObjects(signal)
        const whole = ingressToJson(objects, clock.nowMs())
        const ingress = scope === undefined ? whole : checkableByDeployer(whole, objects, scope)
        const { checkRoutes } = await import('./check-routes.ts')
        return json(await checkRoutes(ingress, objects, query.text('host'), checkDeps(), signal))
      }),
      ruledRoute('POST', '/shoal/stacks/{name}/addresses', scoped(ADMIN), async request =>
        json(await readAddresses(request, deps.swarm)),
      ),
      // The command line of 0.4.0 checks its deployments with this.
      ruledRoute('GET', '/shoal/ingress/listeners', scoped(ADMIN), async request => {
        const asked = { serviceId: request.query.text('service'), scope: scopeOf(request) }
        return json(await readListeners(asked, { ...checkDeps(), control: backend }, request.signal))
      }),
      ruledRoute('GET', '/shoal/ingress/traffic', ADMIN, async ({ signal }) => {
        const objects = await readObjects(signal)
        const { IsOn, Routes } = ingressToJson(objects, clock.nowMs())
        const nodes = objects.nodes.filter(node => IsOn && isIngressNode(objects.cluster, node))
        const { clusterTraffic } = await import('./cluster-traffic.ts')
        return json(await clusterTraffic(Routes, nodes, { ingressOf, clock }, signal))
      }),
      ruledRoute('GET', '/shoal/ingress/logs', ADMIN, async request => {
        const { accessLogReply } = await import('./cluster-log.ts')
        return accessLogReply(request, { control: backend, ingressOf, clock })
      }),
    ],
  }
}

/** Limits the status to a deployer's own routes and routes shared with them, such as the wildcard for previews. */
function visibleToDeployer(ingress: IngressStatus, { services }: IngressObjects, scope: StackScope): IngressStatus {
  const names = services
    .map(({ spec }) => spec?.annotations)
    .filter(each => isInScope(scope, stackOf(each)) || overlaps(scope, scopeIn(each, SHARED_WITH)))
    .map(each => each?.name)
  const Routes = ingress.Routes.filter(({ Service }) => names.includes(Service))
  const Certificates = ingress.Certificates.filter(({ Host }) => Routes.some(route => route.Host === Host))
  return { IsOn: ingress.IsOn, Authority: ingress.Authority, Routes, Certificates, Nodes: [], Problems: [] }
}

/** Limits a check to a deployer's own routes and their problems. Keeps the nodes' addresses, for the DNS check. */
function checkableByDeployer(ingress: IngressStatus, objects: IngressObjects, scope: StackScope): IngressStatus {
  const own = objects.services.flatMap(({ spec }) =>
    isInScope(scope, stackOf(spec?.annotations)) ? (spec?.annotations?.name ?? []) : [],
  )
  const Routes = ingress.Routes.filter(({ Service }) => own.includes(Service))
  const Problems = ingress.Problems.filter(({ Service, Hosts }) =>
    Service === undefined ? Hosts?.every(host => Routes.some(({ Host }) => Host === host)) : own.includes(Service),
  )
  const Nodes = ingress.Nodes.map(node => ({ ...node, Problem: '' }))
  return { ...visibleToDeployer(ingress, objects, scope), Routes, Problems, Nodes }
}
