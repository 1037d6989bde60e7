import { hasHttpIngress, HTTP_INGRESS, targetPorts } from '../../src/api/swarm/http/ingress-settings.ts'
import { isRouted, readHttpRoutes } from '../../src/api/swarm/http/read-http-routes.ts'
import { findRouteConflict } from '../../src/api/swarm/http/route-conflicts.ts'
import type { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import { orReason } from '../../src/api/swarm/label-values.ts'
import type { Service } from '../../src/api/swarm/objects.ts'
import type { ClusterSpec, ServiceSpec } from '../../src/api/swarm/specs.ts'
import { invalidSpec } from '../../src/api/swarm/validate-annotations.ts'
import type { StoreView } from '../store/object-store.ts'
import { ownCertificateFault } from './check-own-certificates.ts'

/** Ports that belong to the HTTP ingress on every node. */
const OWN_PORTS = [80, 443]

/**
 * Checks a service's labels with routes of the HTTP ingress.
 * @param before the present version of the service, whose faults stay allowed
 * @throws ShoalError `invalid-spec`
 */
export function checkHttpRoutes(
  view: StoreView,
  spec: ServiceSpec,
  routes: ServiceRoutes,
  before: Service | undefined,
): void {
  const reason = fault(view, spec, routes, before?.id)
  if (reason === undefined) return
  if (before?.spec !== undefined && reason === fault(view, before.spec, routes, before.id)) return
  throw invalidSpec(reason)
}

/** @throws ShoalError `invalid-spec` when the HTTP ingress is turned on, but a service has one of its ports */
export function checkIngressPorts(view: StoreView, spec: ClusterSpec): void {
  const { labels } = spec.annotations ?? {}
  if (labels?.[HTTP_INGRESS] !== 'true' || hasHttpIngress(view.cluster())) return
  for (const service of view.list('service')) {
    const reason = portFault(service.spec)
    if (reason !== undefined) throw invalidSpec(`service ${service.spec?.annotations?.name ?? ''}: ${reason}`)
  }
}

function fault(
  view: StoreView,
  spec: ServiceSpec,
  known: ServiceRoutes,
  serviceId: string | undefined,
): string | undefined {
  const labels = spec.annotations?.labels ?? {}
  if (!hasHttpIngress(view.cluster()))
    // Labels of Traefik may be for a Traefik that runs in the cluster.
    return Object.keys(labels).some(name => /^shoal\.http(\.|$)/.test(name))
      ? 'the labels shoal.http need the HTTP ingress: turn it on with "shoal swarm update --http-ingress true"'
      : undefined
  if (!isRouted(labels)) return portFault(spec)
  const read = orReason(() => readHttpRoutes(labels, { ports: targetPorts(spec) }))
  if (typeof read === 'string') return read
  const others = view
    .list('service')
    .filter(({ id }) => id !== serviceId)
    .map(other => ({ name: other.spec?.annotations?.name ?? '', routes: known.of(other) }))
  const secrets = read.routes.flatMap(({ tls, middlewares: { auth } }) => [
    ...(typeof tls === 'object' ? [tls.secret] : []),
    ...(auth !== undefined && 'secret' in auth ? [auth.secret] : []),
  ])
  const missing = secrets.find(name => view.findByName('secret', name) === undefined)
  const isOnHost = [...(spec.task?.networks ?? []), ...spec.networks].some(({ target }) => target === 'host')
  return (
    portFault(spec) ??
    (missing === undefined ? undefined : `secret ${missing} does not exist, which a label for HTTP names`) ??
    (isOnHost
      ? 'a service on the host network cannot have HTTP routes; give it a network of the cluster'
      : undefined) ??
    ownCertificateFault(view, read.routes) ??
    findRouteConflict(read.routes, others)
  )
}

function portFault(spec: ServiceSpec | undefined): string | undefined {
  const taken = spec?.endpoint?.ports.find(
    ({ protocol, publishedPort }) => protocol === 'tcp' && OWN_PORTS.includes(publishedPort),
  )
  return taken === undefined
    ? undefined
    : `port ${taken.publishedPort} belongs to the HTTP ingress; give the service a host name with the label ` +
        'shoal.http instead, or publish another port'
}
