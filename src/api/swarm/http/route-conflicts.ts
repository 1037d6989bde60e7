import type { RouteTimes } from '../../generated/objects.ts'
import type { Labels } from '../labels/label-values.ts'
import { normalPath, type HttpRoute } from './http-route.ts'

/**
 * Service label whose value names another service. The labelled service may declare the same routes as that one, and
 * serves them instead while it has a ready task.
 */
export const TAKES_ROUTES_FROM = 'shoal.takes-routes-from'

export interface RoutedService {
  readonly name: string
  readonly routes: readonly HttpRoute[]
  /** Value of TAKES_ROUTES_FROM. */
  readonly takesFrom?: string | undefined
}

export function takesFromLabel(labels: Labels): string | undefined {
  return labels[TAKES_ROUTES_FROM]?.trim() || undefined
}

export function takesOver({ takesFrom }: RoutedService, other: RoutedService): boolean {
  return takesFrom?.toLowerCase() === other.name.toLowerCase()
}

/**
 * A message for each route that conflicts with another service's. There is no conflict if both have weights, or one
 * takes over.
 */
export function routeConflicts(service: RoutedService, others: Iterable<RoutedService>): readonly string[] {
  const routesByKey = new Map(service.routes.map(route => [routeKey(route), route]))
  return [...others].flatMap(other => {
    if (takesOver(service, other) !== takesOver(other, service)) return []
    return other.routes.flatMap(taken => {
      const route = routesByKey.get(routeKey(taken))
      if (route === undefined || canShare(route, taken)) return []
      return takesOver(other, service)
        ? `service ${other.name} takes ${route.host}${route.path} from this one; to take it back, remove ${other.name}`
        : conflictText(route, other.name)
    })
  })
}

export function canShare(route: HttpRoute, other: HttpRoute): boolean {
  return route.middlewares.weight !== undefined && other.middlewares.weight !== undefined
}

export function conflictText({ host, path }: HttpRoute, holder: string): string {
  return (
    `service ${holder} has the route ${host}${path} already; choose another host or path, take it over with the ` +
    `label ${TAKES_ROUTES_FROM}, or let both services share it with the label shoal.http.weight, ` +
    `which is not for Traefik's routers. If the service was renamed, deploy with --prune`
  )
}

/** Equal for routes that get the same requests. */
export function routeKey({ host, path, exact = false }: Pick<HttpRoute, 'host' | 'path' | 'exact'>): string {
  return `${exact ? '=' : ''}${host}${normalPath(path)}`
}

export function certificateKey({ host }: HttpRoute): string {
  return `tls:${host}`
}

/**
 * When a service first claimed a route or certificate: the key's time in `laterMs`, which lists only the claims made
 * after `sinceMs`, or else `sinceMs`.
 */
export function claimedAtMs({ sinceMs, laterMs }: RouteTimes, key: string): number {
  return laterMs[key] ?? sinceMs
}

/** Updates the times since when a service has had each route: new routes get `nowMs`, and existing ones keep theirs. */
export function updatedClaimTimes(
  times: RouteTimes,
  before: readonly HttpRoute[],
  after: readonly HttpRoute[],
  nowMs: number,
): RouteTimes {
  const had = new Set(before.flatMap(keysOf))
  const all = after.flatMap(keysOf).map(key => [key, had.has(key) ? claimedAtMs(times, key) : nowMs] as const)
  return { sinceMs: times.sinceMs, laterMs: Object.fromEntries(all.filter(([, atMs]) => atMs > times.sinceMs)) }
}

function keysOf(route: HttpRoute): readonly string[] {
  return route.tls === 'off' ? [routeKey(route)] : [routeKey(route), certificateKey(route)]
}
