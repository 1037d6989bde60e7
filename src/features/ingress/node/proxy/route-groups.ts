import type { ProxyServer } from '../../../../../agent/haproxy/proxy-control.ts'
import { normalPath, type HttpRoute, type HttpTarget } from '../../../../api/swarm/http/http-route.ts'
import type { HttpStep, StepOf } from '../../../../api/swarm/http/http-step.ts'
import { sharedSteps } from '../../../../api/swarm/http/own-steps.ts'
import { sha256Hex } from '../../../../system/sha256.ts'
import type { IngressBackend } from './ingress-state.ts'

/** The routes with the same host and path. They form one backend, and split the traffic by weight. */
export interface RouteGroup extends ServerGroup {
  /** Host and path, as the key in HAProxy's map files. */
  readonly key: string
  /** The route of the alphabetically first service, whose settings apply to the whole group. */
  readonly route: HttpRoute
  readonly serviceName: string
  readonly steps: readonly HttpStep[]
  /** Whether this is a route's separate backend for plain HTTP (`route.plain`). */
  readonly isPlain?: boolean
  readonly holdUntilMs?: number | undefined
}

type RouteMatch = Pick<HttpRoute, 'host' | 'path' | 'exact'>

export function routeGroups(backends: readonly IngressBackend[]): readonly RouteGroup[] {
  const groups = new Map<string, IngressBackend[]>()
  for (const backend of backends) {
    const key = routeKey(backend.route)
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
      holdUntilMs: members.find(each => each.holdUntilMs)?.holdUntilMs,
      steps: sharedSteps(members.map(({ route }) => route.middlewares)),
      members: members.map(({ serviceId, route, addresses }) => ({
        serviceId,
        port: route.port,
        weight: route.middlewares.weight,
        addresses,
      })),
    }
    const { plain } = first.route
    return plain === undefined || soleHttpsRedirect(plain) !== undefined
      ? [group]
      : [group, plainHttpGroup(group, plain, first)]
  })
}

/** The names that the backends of a service's route have in the access log. */
export function backendNamesOf(serviceName: string, route: RouteMatch): readonly string[] {
  const name = backendName(serviceName, routeKey(route))
  return [name, plainHttpBackendName(serviceName, name)]
}

function routeKey({ host, path, exact = false }: RouteMatch): string {
  return `${exact ? '=' : ''}${host}${normalPath(path)}`
}

function plainHttpBackendName(serviceName: string, name: string): string {
  return backendName(serviceName, `plain ${name}`)
}

function plainHttpGroup(group: RouteGroup, plain: HttpTarget, { serviceId, addresses }: IngressBackend): RouteGroup {
  return {
    ...group,
    name: plainHttpBackendName(group.serviceName, group.name),
    route: { ...group.route, ...plain },
    steps: plain.middlewares.steps ?? [],
    members: [{ serviceId, port: plain.port, addresses }],
    isPlain: true,
  }
}

/** The redirect to HTTPS, if the target does nothing else. The frontend answers then, and it needs no backend. */
export function soleHttpsRedirect({ middlewares: { steps = [] } }: HttpTarget): StepOf<'redirectScheme'> | undefined {
  const [first] = steps
  return first?.kind === 'redirectScheme' ? first : undefined
}

/** The services that share a route. Managers reject sharing without weights; if it occurs anyway, the first wins. */
function effectiveMembers(members: readonly IngressBackend[]): readonly IngressBackend[] {
  const isShared = members.every(({ route }) => route.middlewares.weight !== undefined)
  return isShared ? [...members].sort(byName) : members.filter(({ serviceId }) => serviceId === members[0]?.serviceId)
}

function byName(a: IngressBackend, b: IngressBackend): number {
  return a.serviceName < b.serviceName ? -1 : a.serviceName > b.serviceName ? 1 : 0
}

/** The name of a backend, and the tasks that become its servers. */
export interface ServerGroup {
  readonly name: string
  readonly members: readonly WeightedService[]
}

/** Tasks of a service, and its share of the requests. */
export interface WeightedService {
  readonly serviceId?: string
  readonly port: number
  readonly weight?: number | undefined
  readonly addresses: readonly string[]
}

const SERVER_SLOTS_MIN = 4
const WEIGHT_MAX = 256
const WEIGHT_DEFAULT = 100

/** The backend name for a route: unique per host and path, and readable in logs and metrics. */
export function backendName(serviceName: string, key: string): string {
  const digest = sha256Hex(key).slice(0, 8)
  return `${serviceName.replaceAll(/[^A-Za-z0-9_.-]/g, '_')}:${digest}`
}

/**
 * Assigns each task a server slot in its backend. Existing tasks keep their slot and new tasks take a free slot, so
 * most changes need no reload. Slots are preallocated because servers added at run time get no sticky cookie.
 */
export function assignServerSlots(group: ServerGroup, before: readonly ProxyServer[] = []): readonly ProxyServer[] {
  const wanted = weightedBackendServers(group)
  const keyOf = ({ address, port }: Pick<ProxyServer, 'address' | 'port'>): string => `${address} ${port}`
  const left = new Map(wanted.map(server => [keyOf(server), server]))
  const kept = before.map(({ name, address, port }) => {
    const same = left.get(keyOf({ address, port }))
    left.delete(keyOf({ address, port }))
    return same === undefined ? undefined : { ...same, name }
  })
  const slots = Math.max(SERVER_SLOTS_MIN, before.length, slotCountFor(wanted.length))
  const free = Array.from({ length: slots }, (_, at) => at).filter(at => kept[at] === undefined)
  // Slots that are vacated now come last: HAProxy would go on using their busy connections, to the old task.
  const isVacated = (at: number): number => Number((before[at]?.address ?? '') !== '')
  const rest = [...left.values()]
  const added = new Map(free.sort((a, b) => isVacated(a) - isVacated(b)).map((at, turn) => [at, rest[turn]]))
  return Array.from({ length: slots }, (_, at) => {
    const name = `s${at + 1}`
    const next = kept[at] ?? added.get(at)
    return next === undefined ? { name, address: '', port: 0, weight: 0 } : { ...next, name }
  })
}

/** Number of server slots: twice the tasks, rounded up to a power of two, since an update runs old and new tasks. */
function slotCountFor(count: number): number {
  return count === 0 ? SERVER_SLOTS_MIN : 2 ** Math.ceil(Math.log2(count * 2))
}

/** One server for each task. A service's weight is divided among its tasks. */
function weightedBackendServers({ members }: ServerGroup): readonly Omit<ProxyServer, 'name'>[] {
  const shares = members.map(({ weight, addresses }) =>
    weight === undefined ? undefined : weight / Math.max(1, addresses.length),
  )
  const highest = Math.max(0, ...shares.map(share => share ?? 0))
  return members.flatMap(({ port, addresses }, at) => {
    const weight = serverWeight(shares[at], highest)
    return [...addresses].sort().map(address => ({ address, port, weight }))
  })
}

/** Scales a task's share of the traffic to HAProxy's weight range, which goes up to 256. */
function serverWeight(share: number | undefined, highest: number): number {
  if (share === undefined || highest === 0) return WEIGHT_DEFAULT
  return share === 0 ? 0 : Math.max(1, Math.round((share / highest) * WEIGHT_MAX))
}
