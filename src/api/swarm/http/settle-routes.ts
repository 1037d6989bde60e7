import { groupBy } from '../../../base/group-by.ts'
import type { RouteTimes } from '../../generated/objects.ts'
import { normalPath, type HttpRoute } from './http-route.ts'
import {
  canShare,
  certificateKey,
  conflictText,
  routeKey,
  takesOver,
  claimedAtMs,
  type RoutedService,
} from './route-conflicts.ts'

/** A service that asks for routes. */
export interface Claimant extends RoutedService {
  readonly id: string
  readonly times: RouteTimes
  /** The service has a task that accepts requests. */
  readonly isReady: boolean
}

export interface Claim {
  readonly service: Claimant
  readonly route: HttpRoute
}

/** The outcome of conflicts over routes and certificates. The strings are messages that name the other service. */
export interface Settlement {
  /** The claims that the ingress serves, oldest first. */
  readonly served: readonly Claim[]
  /** Routes that another service had first. */
  readonly lost: ReadonlyMap<HttpRoute, string>
  /**
   * Routes that are inactive because of `shoal.takes-routes-from`: the old service's while the new one is ready,
   * otherwise the new service's.
   */
  readonly standby: ReadonlyMap<HttpRoute, string>
  /** For each host, the route whose `tls` setting selects the certificate. */
  readonly certificates: ReadonlyMap<string, HttpRoute>
  /** Routes that are served with another certificate than they ask for. */
  readonly overruled: ReadonlyMap<HttpRoute, string>
}

/**
 * Decides between services with the same route, or with different certificates for a host: the one that had it first
 * keeps it. The order of `services` does not matter, so managers and all nodes agree.
 */
export function settleRoutes(services: readonly Claimant[]): Settlement {
  const claims = oldestFirst(
    services.flatMap(service => service.routes.map(route => ({ service, route }))),
    routeKey,
  )
  const lost = new Map<HttpRoute, string>()
  const standby = new Map<HttpRoute, string>()
  for (const rivals of groupBy(claims, ({ route }) => routeKey(route)).values()) {
    if (rivals.length === 1) continue
    noteTakeovers(rivals, standby)
    const [first, ...others] = rivals.filter(({ route }) => !standby.has(route))
    for (const { service, route } of others)
      if (first !== undefined && service !== first.service && !canShare(route, first.route))
        lost.set(route, conflictText(route, first.service.name))
  }
  const served = claims.filter(({ route }) => !lost.has(route) && !standby.has(route))
  return { served, lost, standby, ...settleCertificates(served) }
}

function noteTakeovers(rivals: readonly Claim[], standby: Map<HttpRoute, string>): void {
  for (const taker of rivals) {
    const giver = rivals.find(({ service }) => service !== taker.service && takesOver(taker.service, service))
    if (giver === undefined || standby.has(taker.route)) continue
    const where = `${taker.route.host}${taker.route.path}`
    if (taker.service.isReady) standby.set(giver.route, `service ${taker.service.name} has taken over ${where}`)
    else standby.set(taker.route, `service ${giver.service.name} serves ${where} until this one has a running task`)
  }
}

function settleCertificates(served: readonly Claim[]): Pick<Settlement, 'certificates' | 'overruled'> {
  const secured = served.filter(({ route }) => route.tls !== 'off')
  const byHost = groupBy(oldestFirst(secured, certificateKey), ({ route }) => route.host)
  const certificates = new Map<string, HttpRoute>()
  const overruled = new Map<HttpRoute, string>()
  for (const [host, claims] of byHost) {
    const wildcard = host.startsWith('*') ? [] : (byHost.get(host.replace(/^[^.]+/, '*')) ?? [])
    const holder = holderOf(claims, wildcard)
    certificates.set(host, holder.route)
    const source = sourceOf(holder.route)
    for (const { route } of claims)
      if (sourceOf(route) !== source)
        overruled.set(
          route,
          `${host} has the certificate of service ${holder.service.name} (${source}), and a host has only one; ` +
            `use shoal.http.tls=${source} too, or change it in ${holder.service.name} first`,
        )
  }
  return { certificates, overruled }
}

/** The oldest claim to a host's certificate. A wildcard's claim counts if the wildcard serves some path of the host. */
function holderOf(claims: readonly Claim[], wildcard: readonly Claim[]): Claim {
  const [first] = claims as [Claim]
  const [wildcardHolder] = wildcard
  if (wildcardHolder === undefined || sourceOf(wildcardHolder.route) === sourceOf(first.route)) return first
  const sinceMs = claimedAtMs(first.service.times, certificateKey(first.route))
  const prefixes = claims.flatMap(({ route }) => (route.exact === true ? [] : [normalPath(route.path)]))
  const wasWildcardFirst = wildcard.some(
    ({ service: { times }, route }) =>
      Math.max(claimedAtMs(times, routeKey(route)), claimedAtMs(times, certificateKey(route))) < sinceMs &&
      !prefixes.some(prefix => normalPath(route.path).startsWith(prefix)),
  )
  return wasWildcardFirst ? wildcardHolder : first
}

/** The certificate source as written in the `tls` label, with secret names in lower case for comparison. */
function sourceOf({ tls }: HttpRoute): string {
  return typeof tls === 'object' ? `secret:${tls.secret.toLowerCase()}` : tls
}

function oldestFirst(claims: readonly Claim[], keyOf: (route: HttpRoute) => string): readonly Claim[] {
  return claims
    .map(claim => ({ claim, id: claim.service.id, atMs: claimedAtMs(claim.service.times, keyOf(claim.route)) }))
    .sort((a, b) => a.atMs - b.atMs || (a.id < b.id ? -1 : Number(a.id > b.id)))
    .map(({ claim }) => claim)
}
