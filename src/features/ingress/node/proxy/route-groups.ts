import type { ProxyServer } from '../../../../../agent/haproxy/proxy-control.ts'
import type { HttpRoute, HttpTarget } from '../../../../api/swarm/http/http-route.ts'
import type { HttpStep, StepOf } from '../../../../api/swarm/http/http-step.ts'
import { normalPath } from '../../../../api/swarm/http/normal-path.ts'
import { sharedSteps } from '../../../../api/swarm/http/own-steps.ts'
import { sha256Hex } from '../../../../system/sha256.ts'
import type { IngressBackend } from './ingress-state.ts'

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

type RouteMatch = Pick<HttpRoute, 'host' | 'path' | 'exact'>

export function routeGroups(backends: readonly IngressBackend[]): readonly RouteGroup[] {
  const groups = new Map<string, IngressBackend[]>()
  for (const backend of backends) {
    const key = keyOf(backend.route)
    const members = groups.get(key)
    if (members === undefined) groups.set(key, [backend])
    else members.push(backend)
  }
  return [...groups].flatMap(([key, all]) => {
    const members = effectiveMembers(all)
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
export function backendNamesOf(serviceName: string, route: RouteMatch): readonly string[] {
  const name = backendName(serviceName, keyOf(route))
  return [name, plainName(serviceName, name)]
}

function keyOf({ host, path, exact = false }: RouteMatch): string {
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
function effectiveMembers(members: readonly IngressBackend[]): readonly IngressBackend[] {
  const isShared = members.every(({ route }) => route.middlewares.weight !== undefined)
  return isShared ? [...members].sort(byName) : members.filter(({ serviceId }) => serviceId === members[0]?.serviceId)
}

function byName(a: IngressBackend, b: IngressBackend): number {
  return a.serviceName < b.serviceName ? -1 : a.serviceName > b.serviceName ? 1 : 0
}

/** What the servers of a backend are made of. */
export interface ServerGroup {
  readonly name: string
  readonly members: readonly ServerMember[]
}

/** Tasks of a service, and its share of the requests. */
export interface ServerMember {
  readonly port: number
  readonly weight?: number | undefined
  readonly addresses: readonly string[]
}

const SLOTS_MIN = 4
const WEIGHT_MAX = 256
const WEIGHT_DEFAULT = 100

/** Unique for a host and path, and readable in logs and metrics. */
export function backendName(serviceName: string, key: string): string {
  const digest = sha256Hex(key).slice(0, 8)
  return `${serviceName.replaceAll(/[^A-Za-z0-9_.-]/g, '_')}:${digest}`
}

/**
 * Gives each task a place in its backend. Tasks keep their place, and new ones get a free place, so that most changes
 * need no reload; servers that are added at run time would have no sticky cookie.
 */
export function assignServerSlots(group: ServerGroup, before: readonly ProxyServer[] = []): readonly ProxyServer[] {
  const wanted = wantedServers(group)
  const keyOf = ({ address, port }: Pick<ProxyServer, 'address' | 'port'>): string => `${address} ${port}`
  const left = new Map(wanted.map(server => [keyOf(server), server]))
  const kept = before.map(({ name, address, port }) => {
    const same = left.get(keyOf({ address, port }))
    left.delete(keyOf({ address, port }))
    return same === undefined ? undefined : { ...same, name }
  })
  const slots = Math.max(SLOTS_MIN, before.length, slotCountFor(wanted.length))
  const rest = [...left.values()]
  return Array.from({ length: slots }, (_, at) => {
    const name = `s${at + 1}`
    const next = kept[at] ?? rest.shift()
    return next === undefined ? { name, address: '', port: 0, weight: 0 } : { ...next, name }
  })
}

/** Twice as many as tasks, as a power of two: during an update old and new tasks are there at once. */
function slotCountFor(count: number): number {
  return count === 0 ? SLOTS_MIN : 2 ** Math.ceil(Math.log2(count * 2))
}

/** A service's weight is shared by its tasks, whatever their number. */
function wantedServers({ members }: ServerGroup): readonly Omit<ProxyServer, 'name'>[] {
  const shares = members.map(({ weight, addresses }) =>
    weight === undefined ? undefined : weight / Math.max(1, addresses.length),
  )
  const highest = Math.max(0, ...shares.map(share => share ?? 0))
  return members.flatMap(({ port, addresses }, at) => {
    const weight = serverWeight(shares[at], highest)
    return [...addresses].sort().map(address => ({ address, port, weight }))
  })
}

/** HAProxy's weights end at 256. */
function serverWeight(share: number | undefined, highest: number): number {
  if (share === undefined || highest === 0) return WEIGHT_DEFAULT
  return share === 0 ? 0 : Math.max(1, Math.round((share / highest) * WEIGHT_MAX))
}
