/**
 * Detects changes that would expose a private site: a route that loses its access control, or was meant for an internal
 * proxy.
 */
import { groupBy } from '../../../base/group-by.ts'
import type { Cluster, Service } from '../../generated/objects.ts'
import { flagLabel, orReason } from '../labels/label-values.ts'
import { stackOf } from '../stack.ts'
import type { HttpRoute } from './http-route.ts'
import { hasHttpIngress } from './ingress-settings.ts'
import { hasOwnHost } from './read-http-routes.ts'
import { routeKey, takesOver } from './route-conflicts.ts'
import { lacksVerifyLabel } from './route-parts.ts'
import type { ServiceRoutes } from './service-routes.ts'
import { settleRoutes, type Claim } from './settle-routes.ts'

/** Service label that permits both kinds of exposure. It is outside `shoal.http`, so that older nodes ignore it. */
const DROPS_PROTECTION = 'shoal.drops-protection'
export const VERIFY_REMEDY =
  'name its authority with shoal.http.verify=secret:NAME and its host with shoal.http.server-name, or accept any ' +
  'certificate with shoal.http.verify=false'

/**
 * The labels that Traefik itself reads. Any other `traefik*` label is assumed to select one of several Traefik
 * instances through its `constraints` setting.
 */
const TRAEFIK_OWN = /^traefik\.(?:enable$|(?:http|tcp|udp|tls|docker|swarm|frontend|backend)\b)/i
const PRIVATE_WORD = /intern(?!et)|intranet|private|(?<![a-z])(?:int|lan|vpn|local)(?![a-z])/i

export interface RoutingState {
  readonly cluster: Cluster | undefined
  readonly services: readonly Service[]
}

/**
 * Why the change would expose a site; undefined if it would not, or if the service has DROPS_PROTECTION.
 * @param isRollback ignores that label, because in an old spec it predates the current protection
 */
export function findExposure(
  before: RoutingState,
  after: RoutingState,
  routeCache: ServiceRoutes,
  isRollback: boolean,
): string | undefined {
  const [old, next] = [servedByKey(before, routeCache), servedByKey(after, routeCache)]
  const permittingIds = new Set(isRollback ? [] : after.services.filter(permitsExposure).map(({ id }) => id))
  const claims = [...next.values()].flat()
  const added = claims.filter(({ route }) => !old.has(routeKey(route)))
  const isSuccessorOf = successorTest(before.services, after.services)
  const remedy = isRollback
    ? `If that is intended, first remove the protection in an update with the label ${DROPS_PROTECTION}=true`
    : `Deploy that service with the protection, or give it the label ${DROPS_PROTECTION}=true`
  for (const [key, holders] of old) {
    const oldGuards = guardsOf(holders)
    const [first] = holders
    if (first === undefined || oldGuards.length === 0) continue
    const same = next.get(key)
    for (const heirs of same ? [same] : heirsByHost(first.route, claims, added, each => isSuccessorOf(first, each))) {
      const lost = oldGuards.find(guard => !guardsOf(heirs).includes(guard))
      const heir = heirs.find(({ service, route }) => !permittingIds.has(service.id) && !isWwwRedirect(route))
      if (lost !== undefined && heir !== undefined)
        return (
          `${first.route.host}${first.route.path} would lose its ${lost}: ` +
          `service ${heir.service.name} would serve ${heir.route.host}${heir.route.path} without it. ${remedy}`
        )
    }
  }
  const alreadyFlaggedIds = new Set(
    before.services.filter(each => internalTraefikLabel(each, before.cluster, routeCache)).map(({ id }) => id),
  )
  for (const service of after.services) {
    const label = alreadyFlaggedIds.has(service.id)
      ? undefined
      : internalTraefikLabel(service, after.cluster, routeCache)
    if (label !== undefined)
      return `service ${service.spec?.annotations?.name ?? ''}: ${Object.values(internalNote(label)).join('; ')}`
  }
  return undefined
}

/** Warnings about a service's protection, shown on each change and in `shoal ingress ls`. */
export function protectionNotes(
  service: Service,
  cluster: Cluster | undefined,
  routeCache: ServiceRoutes,
): readonly Note[] {
  const label = internalTraefikLabel(service, cluster, routeCache)
  const served = routeCache.served(service, cluster)
  const notes = [
    ...(label === undefined ? [] : [internalNote(label)]),
    ...bypassNotes(service, served),
    ...dropsProtectionNotes(service, served),
  ]
  if (!served.some(lacksVerifyLabel)) return notes
  const what = 'the certificate of its tasks or its authentication service'
  return notes.concat(
    service.verifiesTls === true
      ? {
          message: `the ingress answers 503 unless the nodes trust ${what}`,
          remedy: `confirm that with shoal.http.verify=true, ${VERIFY_REMEDY}`,
        }
      : { message: `the ingress does not verify ${what}`, remedy: `add shoal.http.verify=true, ${VERIFY_REMEDY}` },
  )
}

interface Note {
  readonly message: string
  readonly remedy: string
}

function bypassNotes({ spec }: Service, served: readonly HttpRoute[]): readonly Note[] {
  return (spec?.endpoint?.ports ?? [])
    .filter(({ protocol }) => protocol === 'tcp')
    .filter(({ targetPort }) => served.some(route => route.port === targetPort && guardsOf([{ route }]).length > 0))
    .map(({ targetPort }) => ({
      message: `its port ${targetPort} is also published, where "allow" and "auth" do not apply`,
      remedy: 'remove the published port, which the ingress does not need',
    }))
}

function dropsProtectionNotes(service: Service, served: readonly HttpRoute[]): readonly Note[] {
  if (!permitsExposure(service) || served.every(route => guardsOf([{ route }]).length === 0)) return []
  return [
    {
      message: `its label ${DROPS_PROTECTION} lets any later change drop its "allow" or "auth" unasked`,
      remedy: 'remove the label once the change that needed it is deployed',
    },
  ]
}

function internalNote(label: string): Note {
  return {
    message: `its label ${label} suggests an internal Traefik, but the ingress serves everybody`,
    remedy: `add an ipallowlist middleware or traefik.enable=false, or agree with the label ${DROPS_PROTECTION}=true`,
  }
}

/** The label that assigns a served, unguarded service to an internal Traefik. */
function internalTraefikLabel(
  service: Service,
  cluster: Cluster | undefined,
  routeCache: ServiceRoutes,
): string | undefined {
  const labels = service.spec?.annotations?.labels ?? {}
  const isUnprotected = (route: HttpRoute): boolean => guardsOf([{ route }]).length === 0 && !isWwwRedirect(route)
  if (
    !hasHttpIngress(cluster) ||
    !routeCache.served(service, cluster).some(isUnprotected) ||
    hasOwnHost(labels) ||
    permitsExposure(service)
  )
    return undefined
  return Object.entries(labels)
    .filter(([name, value]) => /^traefik/i.test(name) && !TRAEFIK_OWN.test(name) && value !== 'false')
    .map(entry => entry.join('='))
    .find(text => PRIVATE_WORD.test(text))
}

function permitsExposure({ spec }: Service): boolean {
  return orReason(() => flagLabel(spec?.annotations?.labels ?? {}, DROPS_PROTECTION, false)) === true
}

/** The claims (a service and its route) that are served once all services are ready, grouped by host and path. */
function servedByKey(
  { cluster, services }: RoutingState,
  routeCache: ServiceRoutes,
): ReadonlyMap<string, readonly Claim[]> {
  const claimants = hasHttpIngress(cluster) ? services.map(service => routeCache.claimant(service, cluster)) : []
  return groupBy(settleRoutes(claimants).served, ({ route }) => routeKey(route))
}

/**
 * The claims that now serve a removed route's content: one group for the route's host, and one for each host on which
 * the application has a new route.
 * @param isSuccessor whether a claim leads to the same application
 */
function heirsByHost(
  gone: HttpRoute,
  claims: readonly Claim[],
  added: readonly Claim[],
  isSuccessor: (claim: Claim) => boolean,
): readonly (readonly Claim[])[] {
  const moved = added.filter(isSuccessor)
  return [...new Set([gone.host, ...moved.map(({ route }) => route.host)])].flatMap(host => {
    const wider = widerClaim({ ...gone, host }, claims)
    if (wider === undefined || !isSuccessor(wider)) return [moved.filter(({ route }) => route.host === host)]
    return [claims.filter(({ route }) => routeKey(route) === routeKey(wider.route))]
  })
}

/** The route that gets the requests of one that was removed, as `/` gets those of `/admin`. */
function widerClaim(gone: HttpRoute, claims: readonly Claim[]): Claim | undefined {
  const hosts = [gone.host, gone.host.replace(/^[^.]+/, '*')]
  const covers = ({ exact, path }: HttpRoute): boolean =>
    exact === true ? gone.exact === true && gone.path === path : gone.path.startsWith(path)
  return claims
    .filter(({ route }) => hosts.includes(route.host) && covers(route))
    .sort(
      ({ route: a }, { route: b }) => hosts.indexOf(a.host) - hosts.indexOf(b.host) || b.path.length - a.path.length,
    )[0]
}

/**
 * Returns a test for whether a later claim reaches the same application as an earlier one. The port must match, and the
 * service must be the same, take over the earlier one's routes, or replace it in its stack, as in a rename.
 */
function successorTest(
  before: readonly Service[],
  after: readonly Service[],
): (earlier: Claim, later: Claim) => boolean {
  const stacksOf = (services: readonly Service[]): ReadonlyMap<string, string | undefined> =>
    new Map(services.map(({ id, spec }) => [id, stackOf(spec?.annotations)]))
  const [old, next] = [stacksOf(before), stacksOf(after)]
  const replaces = (gone: string, added: string): boolean =>
    !next.has(gone) && !old.has(added) && old.get(gone) === next.get(added)
  return ({ service: earlier, route }, { service: later, route: { port } }) =>
    route.port === port && (earlier.id === later.id || takesOver(later, earlier) || replaces(earlier.id, later.id))
}

/**
 * Names the access controls of a route, from all services that share it. `auth` and `forwardAuth` count as the same.
 */
function guardsOf(claims: readonly Pick<Claim, 'route'>[]): readonly string[] {
  return claims
    .flatMap(({ route }) => route.middlewares.steps ?? [])
    .flatMap(({ kind }) =>
      kind === 'allow' ? '"allow" list' : kind === 'auth' || kind === 'forwardAuth' ? '"auth" login' : [],
    )
}

function isWwwRedirect({ middlewares }: HttpRoute): boolean {
  return middlewares.steps?.[0]?.kind === 'www'
}
