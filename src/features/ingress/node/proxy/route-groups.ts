import type { HttpRoute, HttpTarget } from '../../../../api/swarm/http/http-route.ts'
import type { HttpStep, StepOf } from '../../../../api/swarm/http/http-step.ts'
import { normalPath } from '../../../../api/swarm/http/normal-path.ts'
import { sharedSteps } from '../../../../api/swarm/http/own-steps.ts'
import type { IngressBackend } from './ingress-state.ts'
import { backendName, type ServerGroup } from './proxy-servers.ts'

/** Routes with one host and path, which share the requests by their weights. */
export interface RouteGroup extends ServerGroup {
  /** Host and path, as the proxy's maps have them. */
  readonly key: string
  /** Of the first service by name: its settings count. */
  readonly route: HttpRoute
  readonly serviceName: string
  readonly steps: readonly HttpStep[]
  /** Whether this is the backend for the `plain` of a route. */
  readonly isPlain?: boolean
}

type Place = Pick<HttpRoute, 'host' | 'path' | 'exact'>

export function routeGroups(backends: readonly IngressBackend[]): readonly RouteGroup[] {
  const groups = new Map<string, IngressBackend[]>()
  for (const backend of backends) {
    const key = keyOf(backend.route)
    const members = groups.get(key)
    if (members === undefined) groups.set(key, [backend])
    else members.push(backend)
  }
  return [...groups].flatMap(([key, all]) => {
    const members = sharing(all)
    const [first] = members as [IngressBackend]
    const group: RouteGroup = {
      name: backendName(first.serviceName, key),
      key: key.replace(/^=/, ''),
      route: first.route,
      serviceName: first.serviceName,
      steps: sharedSteps(members.map(({ route }) => route.middlewares)),
      members: members.map(({ route, addresses }) => ({
        port: route.port,
        weight: route.middlewares.weight,
        addresses,
      })),
    }
    const { plain } = first.route
    return plain === undefined || bareRedirect(plain) !== undefined ? [group] : [group, plainGroup(group, plain, first)]
  })
}

/** The names that the backends of a service's route have in the access log. */
export function backendNamesOf(serviceName: string, route: Place): readonly string[] {
  const name = backendName(serviceName, keyOf(route))
  return [name, plainName(serviceName, name)]
}

function keyOf({ host, path, exact = false }: Place): string {
  return `${exact ? '=' : ''}${host}${normalPath(path)}`
}

function plainName(serviceName: string, name: string): string {
  return backendName(serviceName, `plain ${name}`)
}

function plainGroup(group: RouteGroup, plain: HttpTarget, { addresses }: IngressBackend): RouteGroup {
  return {
    ...group,
    name: plainName(group.serviceName, group.name),
    route: { ...group.route, ...plain },
    steps: plain.middlewares.steps ?? [],
    members: [{ port: plain.port, addresses }],
    isPlain: true,
  }
}

/** The redirect to HTTPS, if the target does nothing else. The frontend answers then, and it needs no backend. */
export function bareRedirect({ middlewares: { steps = [] } }: HttpTarget): StepOf<'redirectScheme'> | undefined {
  const [first] = steps
  return first?.kind === 'redirectScheme' ? first : undefined
}

/** Managers refuse a second service without weights. If one is there all the same, the first keeps the route. */
function sharing(members: readonly IngressBackend[]): readonly IngressBackend[] {
  const isShared = members.every(({ route }) => route.middlewares.weight !== undefined)
  return isShared ? [...members].sort(byName) : members.filter(({ serviceId }) => serviceId === members[0]?.serviceId)
}

function byName(a: IngressBackend, b: IngressBackend): number {
  return a.serviceName < b.serviceName ? -1 : a.serviceName > b.serviceName ? 1 : 0
}
