/** The addresses that `shoal up` prints for a stack's services, and the nodes that can send a request along each. */
import { portSources } from '../../src/api/engine/port-sources.ts'
import type { AddressProbe } from '../../src/api/generated/addresses.ts'
import type { Node, Observation, ObservedAddress, Service, Task } from '../../src/api/generated/objects.ts'
import type { PortConfig } from '../../src/api/generated/specs.ts'
import { portKey } from '../../src/api/swarm/address-report.ts'
import { replicasOf } from '../../src/api/swarm/defaults.ts'
import { hostIpsOf } from '../../src/api/swarm/host/endpoint-options.ts'
import type { HttpRoute } from '../../src/api/swarm/http/http-route.ts'
import { hasHttpIngress, isIngressNode } from '../../src/api/swarm/http/ingress-settings.ts'
import { routeKey } from '../../src/api/swarm/http/route-conflicts.ts'
import type { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import { portLabelsOf } from '../../src/api/swarm/labels/container-labels.ts'
import { orReason } from '../../src/api/swarm/labels/label-values.ts'
import { LISTEN_TIMEOUT_LABEL, updateLabelsOf } from '../../src/api/swarm/labels/update-labels.ts'
import { hasRuns } from '../../src/api/swarm/service-lifetime.ts'
import { isTaskDesired, isTaskServing } from '../../src/api/swarm/task-state.ts'
import { withoutMask } from '../../src/base/ip-address.ts'
import type { StoreView } from '../store/object-store.ts'
import { nameOf, stackObjects } from '../store/stack-objects.ts'

/** Of a service. Ranges of ports can have thousands, and each revision stores what was observed. */
const CHECKED_ADDRESSES_MAX = 50

/** An address to send a request along. It needs none if `seen` is set. */
export interface StackAddress extends ObservedAddress {
  readonly probe: AddressProbe
  /** The nodes on which visitors reach it. */
  readonly nodes: readonly Node[]
}

export function servicesNamed(view: StoreView, stack: string, names: readonly string[]): readonly Service[] {
  const wanted = new Set(names)
  return stackObjects(view, stack).services.filter(service => wanted.has(nameOf(service)))
}

export function hasAddresses(view: StoreView, service: Service, routes: ServiceRoutes): boolean {
  return routes.served(service, view.cluster()).length + portsOf(service).length > 0
}

export function listAddresses(
  view: StoreView,
  services: readonly Service[],
  routes: ServiceRoutes,
): readonly StackAddress[] {
  const [cluster, nodes] = [view.cluster(), view.list('node').filter(({ status }) => status?.state !== 'down')]
  const proxies = hasHttpIngress(cluster) ? nodes.filter(node => isIngressNode(cluster, node)) : []
  return services.flatMap(service => {
    const skipped = whySkipped(view, service)
    return [
      ...routes.served(service, cluster).map(route => routeAddress(service, route, proxies)),
      ...portsOf(service).map(port => portAddress(view, service, port, nodes)),
    ]
      .slice(0, CHECKED_ADDRESSES_MAX + 1)
      .map((address, at) => {
        // One more is listed, so that the service does not count as silent on all its ports.
        const reason = skipped ?? (at === CHECKED_ADDRESSES_MAX ? 'too many addresses' : undefined)
        return reason === undefined ? address : { ...address, seen: unchecked(reason) }
      })
  })
}

/** The IP addresses of the services' tasks that are being stopped. */
export function outgoingAddresses(view: StoreView, services: readonly Service[]): ReadonlySet<string> {
  const tasks = services.flatMap(({ id }) => view.tasksOfService(id))
  const addressesOf = (some: readonly Task[]): readonly string[] =>
    some.flatMap(({ networks }) => networks.flatMap(({ addresses }) => addresses.map(withoutMask)))
  // A new task may have got the address of one that has ended.
  const inUse = new Set(addressesOf(tasks.filter(isTaskDesired)))
  return new Set(addressesOf(tasks).filter(address => !inUse.has(address)))
}

export function unchecked(note: string): Observation {
  return { state: 'unchecked', note }
}

function whySkipped(view: StoreView, service: Service): string | undefined {
  const { spec, id } = service
  if (updateLabelsOf(spec?.annotations).listenTimeoutMs === 0) return `${LISTEN_TIMEOUT_LABEL} is 0`
  if (hasRuns(service)) return 'it is a job'
  const isIdle = spec?.replicated === undefined ? !view.tasksOfService(id).some(isTaskDesired) : replicasOf(spec) === 0
  return isIdle ? 'it has no task' : undefined
}

function portsOf({ endpoint }: Service): readonly PortConfig[] {
  return (endpoint?.ports ?? []).filter(({ publishedPort }) => publishedPort > 0)
}

function routeAddress(service: Service, route: HttpRoute, nodes: readonly Node[]): StackAddress {
  const key = routeKey(route)
  const probe = { route: { serviceId: service.id, key, port: route.port, protocol: route.protocol } }
  return { service: nameOf(service), key, isRoute: true, probe, nodes }
}

function portAddress(view: StoreView, service: Service, config: PortConfig, nodes: readonly Node[]): StackAddress {
  const { publishedPort: port, publishMode, protocol } = config
  const isOfHost = publishMode === 'host'
  const hostIps = hostIpsOf(service.spec?.task?.container?.host?.hostIps, config)
  const tasks = isOfHost
    ? view.tasksOfService(service.id).filter(each => isTaskServing(each) && isTaskDesired(each))
    : []
  const hosts = new Set(tasks.map(({ nodeId }) => nodeId))
  const isLimited = orReason(() => portSources(portLabelsOf(service.spec), port)) !== undefined
  return {
    ...{ service: nameOf(service), key: portKey(port, protocol), isRoute: false },
    probe: { port: { port, hostIps, isOfHost } },
    nodes: isOfHost ? nodes.filter(({ id }) => hosts.has(id)) : nodes,
    ...(isOfHost && hosts.size === 0 && { seen: { state: 'silent', note: 'no task runs' } }),
    ...(isLimited && { seen: unchecked('open to certain sources only') }),
    ...(protocol !== 'tcp' && { seen: unchecked(protocol.toUpperCase()) }),
  }
}
