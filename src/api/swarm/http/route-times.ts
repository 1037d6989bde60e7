import type { RouteTimes } from '../../generated/objects.ts'
import type { HttpRoute } from './http-route.ts'
import { normalPath } from './normal-path.ts'

/** Equal for routes that get the same requests. */
export function routeKey({ host, path, exact = false }: HttpRoute): string {
  return `${exact ? '=' : ''}${host}${normalPath(path)}`
}

export function certificateKey({ host }: HttpRoute): string {
  return `tls:${host}`
}

export function timeOf({ sinceMs, laterMs }: RouteTimes, key: string): number {
  return laterMs[key] ?? sinceMs
}

/** Updates the times since when a service has had each route: new routes get `nowMs`, and existing ones keep theirs. */
export function changedTimes(
  times: RouteTimes,
  before: readonly HttpRoute[],
  after: readonly HttpRoute[],
  nowMs: number,
): RouteTimes {
  const had = new Set(before.flatMap(keysOf))
  const all = after.flatMap(keysOf).map(key => [key, had.has(key) ? timeOf(times, key) : nowMs] as const)
  return { sinceMs: times.sinceMs, laterMs: Object.fromEntries(all.filter(([, atMs]) => atMs > times.sinceMs)) }
}

function keysOf(route: HttpRoute): readonly string[] {
  return route.tls === 'off' ? [routeKey(route)] : [routeKey(route), certificateKey(route)]
}
