import { isIngressNode } from '../../../api/swarm/http/ingress-settings.ts'
import type { FeatureApi, FeatureDeps } from '../../../daemon/feature.ts'
import { ADMIN, ruledRoute, scoped, VIEWER } from '../../../http/access/route-rules.ts'
import { control } from '../../../http/convert/rpc-error.ts'
import { scopeOf } from '../../../http/server/caller.ts'
import { json } from '../../../http/server/reply.ts'
import { createNodeIngressLookup } from '../node/node-ingress.ts'
import { readAddresses } from './addresses.ts'
import type { CheckDeps } from './check-routes.ts'
import { readListeners } from './listeners.ts'
import { ingressToJson, type IngressObjects } from './status.ts'
import { diagnosableStatus, visibleToDeployer } from './visibility.ts'

/** API routes for the status, check, traffic and access log of the HTTP ingress. */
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
      ruledRoute('GET', '/shoal/ingress', scoped(VIEWER), async request => {
        const { query, signal } = request
        const objects = await readObjects(signal)
        const scope = scopeOf(request)
        if (scope !== undefined) return json(visibleToDeployer(ingressToJson(objects, clock.nowMs()), objects, scope))
        const ingress = diagnosableStatus(request, objects, clock.nowMs())
        if (!query.flag('connect')) return json(ingress)
        const { findClosedPorts } = await import('./check-routes.ts')
        return json(await findClosedPorts(ingress, objects, checkDeps(), signal))
      }),
      ruledRoute('POST', '/shoal/ingress/check', scoped(VIEWER), async request => {
        const { query, signal } = request
        const objects = await readObjects(signal)
        const ingress = diagnosableStatus(request, objects, clock.nowMs())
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
      ruledRoute('GET', '/shoal/ingress/traffic', scoped(VIEWER), async request => {
        const { signal } = request
        const objects = await readObjects(signal)
        const { IsOn, Routes } = diagnosableStatus(request, objects, clock.nowMs())
        const nodes = objects.nodes.filter(node => IsOn && isIngressNode(objects.cluster, node))
        const { clusterTraffic } = await import('./cluster-traffic.ts')
        return json(await clusterTraffic(Routes, nodes, { ingressOf, clock }, signal))
      }),
      ruledRoute('GET', '/shoal/ingress/logs', scoped(VIEWER), async request => {
        const { accessLogReply } = await import('./cluster-log.ts')
        return accessLogReply(request, { control: backend, ingressOf, clock })
      }),
    ],
  }
}
