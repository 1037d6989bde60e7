import { isDeepStrictEqual } from 'node:util'
import { groupBy } from '../../../base/group-by.ts'
import type { HttpRoute } from './http-route.ts'
import { badLabelText, shown } from './http-values.ts'
import type { LabelReport } from './label-report.ts'
import { lacksGuardOf } from './route-parts.ts'
import type { RouterBinding } from './traefik/routers.ts'

const NO_HTTPS_ROUTER = 'it redirects to HTTPS, and no router is there; add one with entrypoints=websecure and tls=true'

/**
 * Merges the plain HTTP and HTTPS routers of each host and path into one route. Where Traefik would serve only HTTPS,
 * plain HTTP is redirected.
 * @throws ShoalError `invalid-spec` if routers contradict each other, or all redirect to HTTPS and none serves it
 */
export function mergeRouters(routers: readonly RouterBinding[], report: LabelReport): readonly HttpRoute[] {
  const routes = [...groupBy(routers, ({ host }) => host).values()].flatMap(hostRouters =>
    [...groupBy(hostRouters, ({ path, exact }) => `${exact ? '=' : ''}${path}`).values()].flatMap(
      group => mergeGroup(group, hostRouters, report) ?? [],
    ),
  )
  const [first] = routers
  if (routes.length === 0 && first !== undefined) throw badLabelText(first.label, NO_HTTPS_ROUTER)
  return routes
}

function isSecure({ serves }: RouterBinding): boolean {
  return serves === 'secure'
}

function mergeGroup(
  group: readonly RouterBinding[],
  hostRouters: readonly RouterBinding[],
  report: LabelReport,
): HttpRoute | undefined {
  const isHostSecured = hostRouters.some(isSecure)
  const secure = highestPriority(group.filter(isSecure), report)
  const plainRouters = group.filter(router => !isSecure(router) && !isReplacedByRedirect(router, isHostSecured, report))
  if (secure !== undefined) {
    const plain = highestPriority(plainRouters, report, 'beside HTTPS') ?? coveringRedirect(secure, hostRouters)
    return { ...hostAndPathOf(secure), ...secure.target, tls: 'auto', ...plainPart(secure, plain, report) }
  }
  const [redirecting, serving] = ['redirect', 'plain'].map(kind => plainRouters.filter(({ serves }) => serves === kind))
  const plain = highestPriority(serving ?? [], report)
  if (plain !== undefined || !isHostSecured)
    for (const { label } of redirecting ?? []) report.unsupported(label, NO_HTTPS_ROUTER)
  return plain === undefined ? undefined : { ...hostAndPathOf(plain), ...plain.target, tls: 'off', redirect: false }
}

function hostAndPathOf({ host, path, exact }: RouterBinding): Pick<HttpRoute, 'host' | 'path' | 'exact'> {
  return { host, path, ...(exact ? { exact } : {}) }
}

/** The plain HTTP router with the longest matching prefix, if it redirects. One router often redirects a whole host. */
function coveringRedirect({ path }: RouterBinding, hostRouters: readonly RouterBinding[]): RouterBinding | undefined {
  const [nearest] = hostRouters
    .filter(router => !isSecure(router) && !router.exact && path.startsWith(router.path))
    .sort((a, b) => b.path.length - a.path.length)
  return nearest?.serves === 'redirect' ? nearest : undefined
}

/**
 * Decides how the route treats plain HTTP, which must never bypass the access control of HTTPS. In Traefik, an
 * unprotected HTTP router is usually harmless only because its entry point redirects, which the labels do not show.
 */
function plainPart(
  secure: RouterBinding,
  plain: RouterBinding | undefined,
  report: LabelReport,
): Pick<HttpRoute, 'redirect' | 'plain'> {
  if (plain === undefined) return { redirect: true }
  if (plain.serves === 'redirect') return { redirect: true, plain: plain.target }
  if (isDeepStrictEqual(plain.target, secure.target)) return { redirect: false }
  if (lacksGuardOf(plain.target.middlewares, secure.target.middlewares)) {
    const text = `plain HTTP would lack the protection of ${shown(secure.label.name)}`
    report.unsupported(plain.label, `${text}; give this router the same middlewares, or a redirectscheme`)
    return { redirect: true }
  }
  report.needsNewerNodes(plain.label)
  return { redirect: false, plain: plain.target }
}

/**
 * Whether a router with undefined middlewares is replaced by a redirect to HTTPS. Many stacks define their redirect
 * middleware in the labels of Traefik's own service.
 */
function isReplacedByRedirect({ missing, label }: RouterBinding, isHostSecured: boolean, report: LabelReport): boolean {
  if (missing === undefined) return false
  if (!isHostSecured) throw missing
  report.note(label, 'plain HTTP is redirected to HTTPS, as its middlewares are not in these labels')
  return true
}

/**
 * Picks the router with the highest priority for one host, path and port. Routers with different settings need a
 * priority label: rule length does not settle the conflict.
 * @param place set for plain HTTP routers beside an HTTPS router, whose protection plainPart() checks instead
 */
function highestPriority(
  routers: readonly RouterBinding[],
  report: LabelReport,
  place?: 'beside HTTPS',
): RouterBinding | undefined {
  const isServing = ({ serves }: RouterBinding): number => Number(serves !== 'redirect')
  const [first, ...others] = routers.toSorted(
    (a, b) => b.priority.value - a.priority.value || isServing(a) - isServing(b),
  )
  if (first === undefined) return undefined
  for (const other of others.filter(({ target }) => !isDeepStrictEqual(target, first.target))) {
    const { label, priority } = other
    const priorityLabel = priority.value < first.priority.value ? (first.priority.label ?? priority.label) : undefined
    const text =
      `${first.host}${first.path} has other settings in ${shown(first.label.name)}; leave one of the routers out, ` +
      'or give one a higher priority'
    if (priorityLabel !== undefined) report.needsNewerNodes(priorityLabel)
    else if (place === undefined && lacksGuardOf(first.target.middlewares, other.target.middlewares))
      throw badLabelText(label, text)
    else if (isServing(first) + isServing(other) > 0) report.unsupported(label, text)
  }
  return first
}
