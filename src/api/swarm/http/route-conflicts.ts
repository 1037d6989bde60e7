import type { HttpRoute } from './http-route.ts'
import { normalPath } from './normal-path.ts'

/** A service with its routes. */
export interface RoutedService {
  readonly name: string
  readonly routes: readonly HttpRoute[]
}

/**
 * Finds the first route whose host and path another service has already. Services share one when both have weights.
 * @returns a text that names the other service and says what to do
 */
export function findRouteConflict(routes: readonly HttpRoute[], others: Iterable<RoutedService>): string | undefined {
  const own = new Map(routes.map(route => [keyOf(route), route]))
  for (const { name, routes: taken } of others)
    for (const other of taken) {
      const route = own.get(keyOf(other))
      if (route === undefined || (hasWeight(route) && hasWeight(other))) continue
      return (
        `service ${name} has the route ${route.host}${route.path} already; choose another host or path, or let both ` +
        'services share it with the label shoal.http.weight'
      )
    }
  return undefined
}

function keyOf({ host, path, exact = false }: HttpRoute): string {
  return `${exact ? '=' : ''}${host}${normalPath(path)}`
}

function hasWeight({ middlewares }: HttpRoute): boolean {
  return middlewares.weight !== undefined
}
