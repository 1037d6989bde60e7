import { joinsNetwork } from '../../src/api/swarm/host/sidecars.ts'
import { make } from '../../src/api/codec/codec.ts'
import { supports, versionNeeded, withVersions } from '../../src/api/swarm/capability.ts'
import { dashboardOf, takenByDashboard } from '../../src/api/swarm/http/dashboard-route.ts'
import type { HttpRoutes } from '../../src/api/swarm/http/http-route.ts'
import { hasHttpIngress, HTTP_INGRESS, isIngressNode } from '../../src/api/swarm/http/ingress-settings.ts'
import { isRouted } from '../../src/api/swarm/http/read-http-routes.ts'
import { routeConflicts, TAKES_ROUTES_FROM, takesFromLabel } from '../../src/api/swarm/http/route-conflicts.ts'
import { secretsOf } from '../../src/api/swarm/http/route-parts.ts'
import { UNCOMMITTED_TIME_MS, ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import { settleRoutes, type Claimant } from '../../src/api/swarm/http/settle-routes.ts'
import { EXPOSED_BY_DEFAULT, isExposedByDefault, isHidden } from '../../src/api/swarm/http/traefik/exposure.ts'
import type { Cluster, Service } from '../../src/api/generated/objects.ts'
import type { ClusterSpec, ServiceSpec } from '../../src/api/generated/specs.ts'
import { STACK_LABEL } from '../../src/api/swarm/stack.ts'
import { invalidSpec } from '../../src/api/swarm/validate-annotations.ts'
import type { StoreView } from '../store/object-store.ts'
import { ownCertificateFault } from './check-own-certificates.ts'
import { proxyLoadFaults } from './check-proxy-load.ts'

/** Ports that belong to the HTTP ingress on every node. */
const INGRESS_PORTS = [80, 443]

/** Services by id, as they will be at the end of a stack's deployment. */
export type PlannedServices = ReadonlyMap<string, Service>

/**
 * Validates the labels that define a service's HTTP ingress routes.
 * @param before the current version of the service; faults that it already has are tolerated
 * @throws ShoalError `invalid-spec`
 */
export function checkHttpRoutes(
  view: StoreView,
  spec: ServiceSpec,
  routeCache: ServiceRoutes,
  before: Service | undefined,
  planned: PlannedServices = new Map(),
): void {
  // Routes that this change adds are dated after all stored ones, because the earlier route wins a conflict.
  const service =
    before === undefined
      ? { ...make('Service', {}), spec }
      : routeCache.withTimes({ ...before, spec }, before, view.cluster(), UNCOMMITTED_TIME_MS)
  const found = [...routeFaults(view, service, routeCache, planned), ...unsupportedLabelFaults(view, spec, routeCache)]
  if (found.length === 0) return
  // The faults from before this change.
  const known = new Set([
    ...(before === undefined ? [] : routeFaults(view, before, routeCache, new Map())),
    // Also tolerate the previous spec's unsupported labels, so that a rollback can return to it.
    ...[before?.spec, before?.previousSpec].flatMap(each =>
      each === undefined ? [] : unsupportedLabelFaults(view, each, routeCache),
    ),
  ])
  const reason = found.find(each => !known.has(each))
  if (reason !== undefined) throw invalidSpec(reason)
}

/** @throws ShoalError `invalid-spec` when the HTTP ingress is turned on, but a service has one of its ports */
export function checkIngressPorts(view: StoreView, spec: ClusterSpec): void {
  const { labels } = spec.annotations ?? {}
  if (labels?.[HTTP_INGRESS] !== 'true' || hasHttpIngress(view.cluster())) return
  for (const service of view.list('service')) {
    const [reason] = portFaults(service.spec)
    if (reason !== undefined) throw invalidSpec(`service ${service.spec?.annotations?.name ?? ''}: ${reason}`)
  }
}

/**
 * Checks a cluster update that starts exposing services without `traefik.enable`, whose routes were never validated.
 * @throws ShoalError `invalid-spec` when such a route or its certificate conflicts with an exposed service
 */
export function checkExposure(view: StoreView, next: Cluster): void {
  const cluster = view.cluster()
  if (!hasHttpIngress(cluster) || !hasHttpIngress(next) || isExposedByDefault(cluster) || !isExposedByDefault(next))
    return
  const routeCache = new ServiceRoutes()
  const served = view.list('service').map(service => routeCache.claimant(service, cluster))
  for (const service of view.list('service')) {
    if (!isHidden(service.spec?.annotations?.labels ?? {}, cluster)) continue
    const claimant = { ...routeCache.claimant(service, next), times: { sinceMs: UNCOMMITTED_TIME_MS, laterMs: {} } }
    const [reason] = conflicts(claimant, served)
    if (reason !== undefined)
      throw invalidSpec(
        `${EXPOSED_BY_DEFAULT} would serve service ${claimant.name}, unless it gets traefik.enable=false: ${reason}`,
      )
  }
}

/** Why the ingress cannot serve the service's routes. @param known the cache of all services' parsed route labels */
function routeFaults(
  view: StoreView,
  service: Service,
  known: ServiceRoutes,
  planned: PlannedServices,
): readonly string[] {
  const { spec } = service
  if (spec === undefined) return []
  const cluster = view.cluster()
  if (!hasHttpIngress(cluster))
    // Labels of Traefik may be for a Traefik that runs in the cluster.
    return Object.keys(spec.annotations?.labels ?? {}).some(name => /^shoal\.http(\.|$)/.test(name))
      ? ['the labels shoal.http need the HTTP ingress: turn it on with "shoal swarm update --http-ingress true"']
      : []
  const read = servedRoutes(view, spec, known)
  if (read === undefined) return portFaults(spec)
  if (typeof read === 'string') return [read, ...portFaults(spec)]
  const others = view
    .list('service')
    .filter(({ id }) => id !== service.id)
    .map(other => known.claimant(planned.get(other.id) ?? other, cluster))
  const missing = [...new Set(read.routes.flatMap(secretsOf))].filter(name => !view.findByName('secret', name))
  const usesHostNetwork = [...(spec.task?.networks ?? []), ...spec.networks].some(({ target }) => target === 'host')
  const dashboard = dashboardOf(cluster)?.host
  return [
    ...portFaults(spec),
    ...read.routes.flatMap(({ host }) => (host === dashboard ? [takenByDashboard(host)] : [])),
    ...missing.map(name => missingSecret(view, spec, name)),
    ...(usesHostNetwork
      ? ['a service on the host network cannot have HTTP routes; give it a network of the cluster']
      : []),
    ...(joinsNetwork(spec.task)
      ? ["a service in another's network cannot have HTTP routes; give them to that one"]
      : []),
    ...[ownCertificateFault(view, read.routes) ?? []].flat(),
    ...proxyLoadFaults(view, read.routes),
    ...conflicts(known.claimant(service, cluster), others),
    ...versionFaults(view, [
      // The labels that a node of Shoal 0.1.0 refuses or ignores.
      ...read.newer,
      ...(takesFromLabel(spec.annotations?.labels ?? {}) ? [TAKES_ROUTES_FROM] : []),
    ]),
  ]
}

/** Labels must use a secret's cluster-wide name, so this suggests the stack prefix if that is missing. */
function missingSecret(view: StoreView, spec: ServiceSpec, name: string): string {
  const stack = spec.annotations?.labels[STACK_LABEL]
  const isInStack = stack !== undefined && view.findByName('secret', `${stack}_${name}`) !== undefined
  const hint = isInStack ? `; did you mean ${stack}_${name}?` : ''
  return `secret ${name} does not exist, which a label for HTTP names${hint}`
}

/** The service's routes, or the error in its labels. Undefined if the ingress ignores the service. */
export function servedRoutes(
  view: StoreView,
  spec: ServiceSpec,
  known: ServiceRoutes,
): HttpRoutes | string | undefined {
  const cluster = view.cluster()
  const labels = spec.annotations?.labels ?? {}
  return hasHttpIngress(cluster) && isRouted(labels) && !isHidden(labels, cluster) ? known.read(spec) : undefined
}

function conflicts(claimant: Claimant, others: readonly Claimant[]): readonly string[] {
  const { overruled } = settleRoutes([claimant, ...others])
  return [...routeConflicts(claimant, others), ...claimant.routes.flatMap(route => overruled.get(route) ?? [])]
}

function unsupportedLabelFaults(view: StoreView, spec: ServiceSpec, known: ServiceRoutes): readonly string[] {
  const read = servedRoutes(view, spec, known)
  return typeof read === 'object' ? read.unsupported.map(({ text }) => text) : []
}

/**
 * Refuses these labels while a manager or ingress node is too old for them. Such a node, or such a manager as leader,
 * would ignore the label or drop all routes of the service.
 */
function versionFaults(view: StoreView, labels: readonly string[]): readonly string[] {
  if (labels.length === 0) return []
  const cluster = view.cluster()
  const older = view
    .list('node')
    .filter(node => node.description !== undefined && !supports(node, 'http-labels'))
    .filter(node => node.role === 'manager' || isIngressNode(cluster, node))
  if (older.length === 0) return []
  const needed = `${versionNeeded('http-labels')} on the managers and on the nodes of the HTTP ingress`
  return labels.map(label => `label ${label} needs ${needed}; upgrade ${withVersions(older)}`)
}

function portFaults(spec: ServiceSpec | undefined): readonly string[] {
  return (spec?.endpoint?.ports ?? [])
    .filter(({ protocol, publishedPort }) => protocol === 'tcp' && INGRESS_PORTS.includes(publishedPort))
    .map(
      ({ publishedPort }) =>
        `port ${publishedPort} belongs to the HTTP ingress; give the service a host name with the label ` +
        'shoal.http instead (x-shoal-http in a Compose file), or publish another port',
    )
}
