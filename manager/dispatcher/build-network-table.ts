import type { NetworkEndpoint, NetworkNode, NetworkService, NetworkTable } from '../../src/api/generated/dispatcher.ts'
import type { Network, NetworkAttachment, Node, Service, Task } from '../../src/api/generated/objects.ts'
import type { NetworkAttachmentConfig } from '../../src/api/generated/specs.ts'
import { supports } from '../../src/api/swarm/capability.ts'
import { holdUntilMs } from '../../src/api/swarm/http/held-requests.ts'
import { readAffinityLabel, readEarlyNamesLabel } from '../../src/api/swarm/labels/network-labels.ts'
import { closesPorts } from '../../src/api/swarm/labels/closed-ports.ts'
import { MTU_OPTION } from '../../src/api/swarm/defaults.ts'
import { hasHttpIngress, isIngressNode, proxySettings } from '../../src/api/swarm/http/ingress-settings.ts'
import { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import { hostIpsOf } from '../../src/api/swarm/host/endpoint-options.ts'
import { orReason } from '../../src/api/swarm/labels/label-values.ts'
import { isOneOff, originOf } from '../../src/api/swarm/one-off.ts'
import { portSources } from '../../src/api/engine/port-sources.ts'
import { portLabelsOf } from '../../src/api/swarm/labels/container-labels.ts'
import { isComposeReplica, isComposeService } from '../../src/api/swarm/stack.ts'
import { hostnameOf } from '../../src/api/swarm/task-context.ts'
import { isTaskDesired, isTaskLive, isTaskServing, stateOf } from '../../src/api/swarm/task-state.ts'
import { withoutMask } from '../../src/base/ip-address.ts'
import type { StoreView } from '../store/object-store.ts'
import { whenCompleted } from '../start-order/condition.ts'
import { countedServices } from '../start-order/responders.ts'
import { encryptionFor, networkEncryption } from './network-encryption.ts'
import { groupOf, publicAliases, publicReplicaNames, removedServices, withReach } from './network-services.ts'
import { servedPorts } from './served-ports.ts'

/** The part of the store that tables are built from. */
export type NetworkObjects = Pick<
  StoreView,
  'version' | 'get' | 'list' | 'cluster' | 'nodesOnNetwork' | 'servicesOnNetwork' | 'tasksOfService'
>

const VXLAN_PORT_DEFAULT = 4789
const SHORT_ID_LENGTH = 12

/** The part of a network's table that is the same for all nodes. */
export type SharedTable = Omit<NetworkTable, 'nodeAddress' | 'nodeAddress6' | 'nodeDataAddress'> & {
  /** Ids of the nodes that do not serve the HTTP ingress. Not sent; a change gives the table a new revision. */
  readonly withoutHttp?: ReadonlySet<string>
}

/** Entries of a network's earlier tables. Most do not change, and tables that share them are compared quickly. */
export interface KnownEntries {
  readonly endpoints: WeakMap<Task, { readonly node: Node; readonly endpoint: NetworkEndpoint }>
  readonly nodes: WeakMap<Node, NetworkNode | undefined>
}

export function createKnownEntries(): KnownEntries {
  return { endpoints: new WeakMap(), nodes: new WeakMap() }
}

/**
 * Builds what the data path needs of a network: addresses, names, and the backends of each virtual IP. A pure function
 * of the objects. An endpoint is `ready` only while its task serves and is desired to run, so that a task leaves DNS
 * and the virtual IP before it stops.
 * @param tasks all tasks attached to the network
 * @param known entries of the same network, updated by the call
 * @param routes read from labels for earlier tables
 */
export function buildSharedTable(
  view: NetworkObjects,
  network: Network,
  tasks: readonly Task[],
  known = createKnownEntries(),
  routes = new ServiceRoutes(),
): SharedTable {
  const isOverlay = isOverlayNetwork(network)
  // Other drivers keep their endpoints on each host (D-925).
  const endpoints = isOverlay ? endpointsOf(view, network, tasks, known.endpoints) : []
  const members = view.nodesOnNetwork(network.id)
  for (const node of members) if (!known.nodes.has(node)) known.nodes.set(node, nodeOf(node, network.id))
  const [config, ...added] = network.state?.ipam?.configs ?? []
  const { options = {}, encryptionStep } = network.state ?? {}
  const encrypted = 'encrypted' in options || encryptionStep !== undefined
  return {
    networkId: network.id,
    revision: view.version,
    name: network.spec?.annotations?.name ?? '',
    vni: network.state?.vni ?? 0,
    subnet: config?.subnet ?? '',
    gateway: config?.gateway ?? '',
    mtu: Number(options[MTU_OPTION] ?? 0) || 0,
    internal: network.spec?.internal ?? false,
    ingress: network.spec?.ingress ?? false,
    attachable: network.spec?.attachable ?? false,
    encrypted,
    ...(encryptionStep && { encryptionStep }),
    ...(added.length > 0 && { addedSubnets: added.map(({ subnet }) => subnet).join() }),
    vxlanPort: view.cluster()?.dataPathPort || VXLAN_PORT_DEFAULT,
    endpoints,
    nodes: members.flatMap(node => known.nodes.get(node) ?? []),
    ...linkMtuOf(members),
    ...(closesPorts(view.cluster()) && { closesPorts: true }),
    services: isOverlay
      ? [...withReach(view, network, servicesOf(view, network, endpoints, routes)), ...removedServices(view, tasks)]
      : [],
    ipv6Subnet: network.state?.ipv6?.subnet ?? '',
    ipv6Gateway: network.state?.ipv6?.gateway ?? '',
    labels: network.spec?.annotations?.labels ?? {},
    options,
    ...(isOverlay && encrypted
      ? { encryption: networkEncryption(view, node => attachmentOn(node, network.id) !== undefined, dataAddressOf) }
      : {}),
    ...(network.spec?.ingress === true ? httpPart(view) : {}),
    ...(isOverlay ? {} : { driver: network.state?.driver ?? '', configFrom: network.spec?.configFrom ?? '' }),
  }
}

/** Builds the table for one node: the shared table with the node's own addresses, and without the node as a peer. */
export function buildNetworkTable({ httpIngress, withoutHttp, ...shared }: SharedTable, node: Node): NetworkTable {
  const { addresses = [], address6 } = attachmentOn(node, shared.networkId) ?? {}
  return {
    ...shared,
    nodeAddress: addresses[0] ?? '',
    nodeDataAddress: dataAddressOf(node),
    ...(address6 === undefined ? {} : { nodeAddress6: address6 }),
    nodes: shared.nodes.filter(other => other.nodeId !== node.id),
    ...(shared.encryption === undefined ? {} : { encryption: encryptionFor(node, shared.encryption) }),
    ...(httpIngress === undefined || withoutHttp?.has(node.id) === true ? {} : { httpIngress }),
  }
}

function httpPart(view: NetworkObjects): Pick<SharedTable, 'httpIngress' | 'withoutHttp'> {
  const cluster = view.cluster()
  if (!hasHttpIngress(cluster)) return {}
  const others = view.list('node').filter(node => !isIngressNode(cluster, node))
  return { httpIngress: proxySettings(cluster), withoutHttp: new Set(others.map(({ id }) => id)) }
}

function isOverlayNetwork({ state }: Network): boolean {
  return state === undefined || state.driver === '' || state.driver === 'overlay'
}

function endpointsOf(
  view: NetworkObjects,
  network: Network,
  tasks: Iterable<Task>,
  known: KnownEntries['endpoints'],
): NetworkEndpoint[] {
  const endpoints: NetworkEndpoint[] = []
  const starting = new Set<string>()
  for (const task of tasks) {
    const node = task.nodeId === '' ? undefined : view.get('node', task.nodeId)
    if (node === undefined || !isTaskLive(task)) continue
    const before = known.get(task)
    const endpoint = before?.node === node ? before.endpoint : endpointOf(network, task, node)
    if (endpoint === undefined) continue
    if (endpoint !== before?.endpoint) known.set(task, { node, endpoint })
    endpoints.push(!endpoint.ready && isNamedEarly(view, task, node) ? { ...endpoint, namedEarly: true } : endpoint)
    if (!endpoint.ready && mayStandIn(task, node)) starting.add(task.id)
  }
  return withStandIns(endpoints, starting).sort((a, b) => compare(a.taskId, b.taskId))
}

/** Under Compose, a container is reachable before it is healthy: its health may depend on a peer or an installation. */
function mayStandIn(task: Task, node: Node): boolean {
  const isStarting = stateOf(task) === 'starting' && task.desiredState === 'running' && task.standby !== true
  return isStarting && isComposeReplica(task) && node.status?.state !== 'down'
}

/** Marks the starting tasks of services that have no ready one. */
function withStandIns(endpoints: NetworkEndpoint[], starting: ReadonlySet<string>): NetworkEndpoint[] {
  if (starting.size === 0) return endpoints
  const served = new Set<string>()
  for (const { ready, serviceId } of endpoints) if (ready) served.add(serviceId)
  return endpoints.map(each =>
    starting.has(each.taskId) && !served.has(each.serviceId) ? { ...each, standsIn: true } : each,
  )
}

/** Reads the service's label, not the task's copy, so that adding it helps tasks that already wait for their peers. */
function isNamedEarly(view: NetworkObjects, task: Task, node: Node): boolean {
  if (task.desiredState !== 'running' || node.status?.state === 'down' || isOneOff(task)) return false
  return orReason(() => readEarlyNamesLabel(view.get('service', task.serviceId)?.spec?.annotations?.labels)) === true
}

function endpointOf(network: Network, task: Task, node: Node): NetworkEndpoint | undefined {
  const attachment = task.networks.find(each => each.networkId === network.id)
  if (attachment === undefined || !hasAddress(attachment)) return undefined
  const hostname = task.spec?.attachment === undefined ? hostnameOf(task, node) : task.spec.attachment.hostname
  return {
    taskId: task.id,
    // A one-off task resolves names and passes isolation as its service does, but is never ready.
    serviceId: originOf(task),
    ...addressesOf(attachment),
    nodeId: task.nodeId,
    dataAddress: dataAddressOf(node),
    names: [...namesOf(task), ...publicReplicaNames(network, task)],
    ready: isTaskServing(task) && isTaskDesired(task) && !isOneOff(task) && node.status?.state !== 'down',
    ...(task.slot > 0 && task.jobIteration === undefined && !isOneOff(task) ? { slot: task.slot } : {}),
    ...(node.status?.state === 'down' ? { lost: true } : {}),
    ...(hostname === undefined ? {} : { hostname }),
    ...(network.spec?.ingress === true && task.status?.assets !== undefined && { assets: task.status.assets }),
  }
}

/** The container's name and short id. */
function namesOf(task: Task): string[] {
  const attachment = task.spec?.attachment
  if (attachment !== undefined) return [...attachment.names, attachment.containerId.slice(0, SHORT_ID_LENGTH)]
  const containerId = task.status?.container?.containerId ?? ''
  return [task.annotations?.name || task.id, containerId.slice(0, SHORT_ID_LENGTH)].filter(name => name !== '')
}

function nodeOf(node: Node, networkId: string): NetworkNode | undefined {
  const attachment = attachmentOn(node, networkId)
  if (attachment === undefined || !hasAddress(attachment)) return undefined
  const dataAddress = dataAddressOf(node)
  // Behind NAT, a node's packets come from the address that it registered from.
  const others = new Set([node.status?.addr ?? '', ...(node.description?.links?.addresses ?? [])])
  const otherAddresses = [...others].filter(ip => ip !== '' && ip !== dataAddress).join(',')
  return { nodeId: node.id, ...addressesOf(attachment), dataAddress, ...(otherAddresses !== '' && { otherAddresses }) }
}

function linkMtuOf(nodes: readonly Node[]): Pick<NetworkTable, 'linkMtu'> {
  const linkMtu = nodes.reduce((least, node) => Math.min(least, node.description?.links?.mtu || Infinity), Infinity)
  return linkMtu === Infinity ? {} : { linkMtu }
}

function servicesOf(
  view: NetworkObjects,
  network: Network,
  endpoints: readonly NetworkEndpoint[],
  routes: ServiceRoutes,
): NetworkService[] {
  const backends = new Map<string, NetworkEndpoint[]>()
  for (const endpoint of endpoints) {
    let known = backends.get(endpoint.serviceId)
    if (known === undefined) backends.set(endpoint.serviceId, (known = []))
    if (endpoint.ready) known.push(endpoint)
  }
  const services: NetworkService[] = []
  const counted = network.spec?.ingress === true ? countedServices(view, routes) : undefined
  const isThis = ({ target }: NetworkAttachmentConfig): boolean => target === network.id
  // A service that has left the network stays in its table until its last task there has stopped.
  const withTasks = [...backends.keys()].flatMap(id => view.get('service', id) ?? [])
  const members = new Set([...view.servicesOnNetwork(network.id), ...withTasks])
  for (const service of [...members].sort((a, b) => compare(a.id, b.id))) {
    const isOver = !backends.has(service.id) && network.spec?.ingress !== true && hasExited(view, service)
    const vip = isOver ? undefined : service.endpoint?.virtualIps.find(each => each.networkId === network.id)
    const config = service.spec?.task?.networks.find(isThis) ?? service.spec?.networks.find(isThis)
    const name = service.spec?.annotations?.name ?? ''
    const wanted = {
      ports: network.spec?.ingress === true ? ingressPorts(service) : [],
      backends: backends.get(service.id) ?? [],
    }
    const largest = servedPorts(wanted, id => view.get('task', id))
    // Older nodes would wait for a new task to open the served ports.
    const isServed = largest !== wanted && view.nodesOnNetwork(network.id).every(node => supports(node, 'served-ports'))
    const served = isServed ? largest : wanted
    services.push({
      serviceId: service.id,
      name,
      virtualIp: withoutMask(vip?.address ?? ''),
      names: [...new Set([name, ...publicAliases(network, service.spec?.annotations, config?.aliases ?? [])])],
      backends: served.backends.flatMap(({ address }) => (address === '' ? [] : [address])),
      ports: served.ports,
      hostIps: network.spec?.ingress === true ? ingressHostIps(service) : {},
      ...(network.spec?.ingress === true && ingressSources(service)),
      reaches: [],
      httpLabels: {},
      ...(network.spec?.ingress === true && routingOf(view, service, routes, !backends.get(service.id)?.length)),
      ...(counted?.has(service.id) && { countsResponses: true }),
      ...(vip?.address6 === undefined ? {} : { virtualIp6: withoutMask(vip.address6) }),
      backends6: served.backends.flatMap(({ address6 }) => address6 ?? []),
      ...groupOf(service.spec?.annotations),
      ...(orReason(() => readAffinityLabel(service.spec)) === true ? { clientAffinity: true } : {}),
    })
  }
  return services
}

/** Under Compose, a container's name stops resolving when it exits, and scripts wait for a job by that. */
function hasExited(view: NetworkObjects, service: Service): boolean {
  return isComposeService(service.spec?.annotations) && whenCompleted(service, view) > 0
}

/**
 * Ports of the routing mesh, and UDP ports in host mode with the same target port as one of them: for those, hosts have
 * to hide the client's address too.
 */
function ingressPorts(service: Service): NetworkService['ports'] {
  const ports = service.endpoint?.ports ?? []
  const everywhere = ports.filter(port => port.publishMode === 'ingress' && port.publishedPort !== 0)
  const isShared = (target: number): boolean =>
    everywhere.some(port => port.protocol === 'udp' && port.targetPort === target)
  return [
    ...everywhere,
    ...ports.filter(port => port.publishMode === 'host' && port.protocol === 'udp' && isShared(port.targetPort)),
  ]
}

/** The labels that the service's routes are read from, and what decides between two services with the same route. */
function routingOf(
  view: NetworkObjects,
  service: Service,
  routes: ServiceRoutes,
  isDown: boolean,
): Partial<NetworkService> {
  const cluster = view.cluster()
  if (!hasHttpIngress(cluster) || routes.served(service, cluster).length === 0) return {}
  const labels = Object.entries(service.spec?.annotations?.labels ?? {})
  const { times, takesFrom } = routes.claimant(service, cluster)
  const untilMs = isDown ? holdUntilMs(view.tasksOfService(service.id)) : undefined
  return {
    ...(untilMs !== undefined && { holdUntilMs: untilMs }),
    httpLabels: Object.fromEntries(labels.filter(([name]) => /^(shoal\.http|traefik)\b/i.test(name))),
    routeTimes: times,
    ...(service.verifiesTls === true && { verifiesTls: true }),
    ...(takesFrom !== undefined && { takesRoutesFrom: takesFrom }),
  }
}

/** Host addresses of the mesh ports that are not published on all addresses. */
function ingressHostIps({ spec, endpoint }: Service): NetworkService['hostIps'] {
  return Object.fromEntries(
    (endpoint?.ports ?? []).flatMap(port => {
      const ips = port.publishMode === 'ingress' ? hostIpsOf(spec?.task?.container?.host?.hostIps, port) : []
      return ips.length === 0 ? [] : [[`${port.publishedPort}/${port.protocol}`, ips.join(',')]]
    }),
  )
}

/** A label that is not valid can only stem from an earlier version. It closes the port. */
function ingressSources(service: Service): Pick<NetworkService, 'portSources'> {
  const labels = portLabelsOf(service.spec)
  const entries = ingressPorts(service).flatMap(({ publishedPort }) => {
    const sources = orReason(() => portSources(labels, publishedPort))
    return sources === undefined ? [] : [[publishedPort, typeof sources === 'string' ? '' : sources.join(',')] as const]
  })
  return entries.length === 0 ? {} : { portSources: { byPort: Object.fromEntries(entries) } }
}

/** Whether the table has the node's present addresses on the network. */
export function isAddressedAs({ networkId, nodeAddress, nodeAddress6 }: NetworkTable, node: Node): boolean {
  const attachment = attachmentOn(node, networkId)
  return nodeAddress === (attachment?.addresses[0] ?? '') && nodeAddress6 === attachment?.address6
}

/** The node's own address on the network as CIDR, IPv4 if it has both; empty if it has none. */
export function addressOn(node: Node, networkId: string): string {
  const attachment = attachmentOn(node, networkId)
  return attachment?.addresses[0] ?? attachment?.address6 ?? ''
}

export function attachmentOn(node: Node, networkId: string): NetworkAttachment | undefined {
  return node.attachments.find(attachment => attachment.networkId === networkId)
}

/** Whether the managers allocated an address, which they do for overlay networks only. */
export function hasAddress({ addresses, address6 }: NetworkAttachment): boolean {
  return addresses.length > 0 || address6 !== undefined
}

/** The addresses without their masks. */
function addressesOf({ addresses, address6 }: NetworkAttachment): Pick<NetworkEndpoint, 'address' | 'address6'> {
  return {
    address: withoutMask(addresses[0] ?? ''),
    ...(address6 === undefined ? {} : { address6: withoutMask(address6) }),
  }
}

/** Address of the node's VXLAN endpoint: its data path address, or the one that it registered from. */
function dataAddressOf(node: Node): string {
  return node.description?.dataAddress || (node.status?.addr ?? '')
}

function compare(a: string, b: string): number {
  return a < b ? -1 : Number(a > b)
}
