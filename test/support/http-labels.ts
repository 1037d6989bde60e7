import { readHttpRoutes } from '../../src/api/swarm/http/read-http-routes.ts'
import type { HttpRoutes } from '../../src/api/swarm/http/http-route.ts'
import type { HttpStep } from '../../src/api/swarm/http/http-step.ts'

/** Labels of Traefik, named without `traefik.http.`. */
export function traefikLabels(options: Readonly<Record<string, string>>): Readonly<Record<string, string>> {
  return Object.fromEntries(Object.entries(options).map(([name, value]) => [`traefik.http.${name}`, value]))
}

/** A router for HTTPS with these options of its own, of its service `s` and of middlewares. */
export function readRouter(options: Readonly<Record<string, string>>): HttpRoutes {
  const router = { 'routers.r.rule': 'Host(`a.example`)', 'routers.r.entrypoints': 'websecure' }
  return readHttpRoutes(traefikLabels({ ...router, 'services.s.loadbalancer.server.port': '80', ...options }))
}

/** A router that has the middlewares named `m`, `n` and `o` that are defined. */
export function readMiddlewares(options: Readonly<Record<string, string>>): HttpRoutes {
  const names = ['m', 'n', 'o'].filter(name => Object.keys(options).some(option => option.startsWith(`${name}.`)))
  const defined = Object.fromEntries(Object.entries(options).map(([name, value]) => [`middlewares.${name}`, value]))
  return readRouter({ 'routers.r.middlewares': names.join(','), ...defined })
}

/** Of the first route. */
export function stepsOf({ routes }: HttpRoutes): readonly HttpStep[] {
  return routes[0]?.middlewares.steps ?? []
}

export function textsOf({ unsupported }: HttpRoutes): string {
  return unsupported.map(({ text }) => text).join('\n')
}

/** Host, path and port of each route, with `=` before a path that stands for itself alone. */
export function placesOf({ routes }: HttpRoutes): readonly string[] {
  return routes.map(({ host, path, exact = false, port }) => `${exact ? '=' : ''}${host}${path} ${port}`)
}
