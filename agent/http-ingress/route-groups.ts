import type { HttpMiddlewares, HttpRoute } from '../../src/api/swarm/http/http-route.ts'
import { normalPath } from '../../src/api/swarm/http/normal-path.ts'
import type { IngressBackend } from './ingress-state.ts'
import { backendName, type ServerGroup } from './proxy-servers.ts'

/** Routes with one host and path, which share the requests by their weights. */
export interface RouteGroup extends ServerGroup {
  /** Host and path, as the proxy's maps have them. */
  readonly key: string
  /** Of the first service by name: its settings count. */
  readonly route: HttpRoute
  readonly serviceName: string
  /** What each of the services does to requests; equal ones are there once. */
  readonly middlewares: readonly HttpMiddlewares[]
}

export function routeGroups(backends: readonly IngressBackend[]): readonly RouteGroup[] {
  const groups = new Map<string, IngressBackend[]>()
  for (const backend of backends) {
    const { host, path, exact = false } = backend.route
    const key = `${exact ? '=' : ''}${host}${normalPath(path)}`
    const members = groups.get(key)
    if (members === undefined) groups.set(key, [backend])
    else members.push(backend)
  }
  return [...groups].map(([key, all]) => {
    const members = sharing(all)
    const [first] = members as [IngressBackend]
    const different = new Map(
      members.map(({ route: { middlewares } }) => [JSON.stringify({ ...middlewares, weight: 0 }), middlewares]),
    )
    return {
      name: backendName(first.serviceName, key),
      key: key.replace(/^=/, ''),
      route: first.route,
      serviceName: first.serviceName,
      middlewares: [...different.values()],
      members: members.map(({ route, addresses }) => ({
        port: route.port,
        weight: route.middlewares.weight,
        addresses,
      })),
    }
  })
}

/** Managers refuse a second service without weights. If one is there all the same, the first keeps the route. */
function sharing(members: readonly IngressBackend[]): readonly IngressBackend[] {
  const isShared = members.every(({ route }) => route.middlewares.weight !== undefined)
  return isShared ? [...members].sort(byName) : members.filter(({ serviceId }) => serviceId === members[0]?.serviceId)
}

function byName(a: IngressBackend, b: IngressBackend): number {
  return a.serviceName < b.serviceName ? -1 : a.serviceName > b.serviceName ? 1 : 0
}
