/** Decides whether a task accepts connections from outside. A health check cannot tell, since it runs inside. */
import type { ContainerInspectResponse } from '../../src/api/engine/engine-json.ts'
import type { NetworkEndpoint, NetworkService, NetworkTable } from '../../src/api/generated/dispatcher.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import { HOLD_MS } from '../../src/api/swarm/http/held-requests.ts'
import { readHttpRoutes } from '../../src/api/swarm/http/read-http-routes.ts'
import { middlewareNames } from '../../src/api/swarm/http/route-parts.ts'
import { orReason } from '../../src/api/swarm/labels/label-values.ts'
import { LISTEN_TIMEOUT_LABEL, updateLabelsOf } from '../../src/api/swarm/labels/update-labels.ts'
import { isComposeReplica } from '../../src/api/swarm/stack.ts'
import type { Clock } from '../../src/base/clock.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { withoutMask } from '../../src/base/ip-address.ts'
import { hasHealthCheck } from '../engine/container/run/health.ts'
import { isLoopback, type Listener, type TcpSockets } from '../engine/container/tcp-sockets.ts'
import { hostPorts } from './container-request.ts'

/** Bounds of the interval between two looks at a starting task. Most programs listen within a second. */
const INTERVAL_MIN_MS = 20
const INTERVAL_MAX_MS = 500
/** Maximum number of other tasks that are probed to learn which ports the service listens on. */
const PROBED_TASKS_MAX = 3
/** Maximum number of a task's loopback ports that are probed on other tasks. */
const PROBED_LISTENERS_MAX = 20
const NAMED_LISTENERS_MAX = 20
/** The default ports of application servers. Compose needs no `expose`, so many files declare no port. */
const USUAL_PORTS = [80, 3000, 4000, 5000, 8000, 8080, 9000]

/** Probes the ports of tasks from a network that their clients use. */
export interface PortProbe {
  accepts(networkId: string, address: string, port: number, signal: AbortSignal): Promise<boolean>
  /** The sockets of a container's process; none if it has ended. */
  sockets(pid: number): Promise<TcpSockets>
}

/** The ports that a task is waited for. */
export interface ClosedPorts {
  readonly ports: readonly number[]
  /** Where the task listens instead. */
  readonly listeners: readonly Listener[]
  readonly timeoutMs: number
  /** False: after the timeout, the task serves without these ports. */
  readonly areRequired: boolean
}

/** A service on the network from which its task is probed. */
interface ProbedNetwork {
  readonly table: NetworkTable
  /** Absent while the table is older than the task. */
  readonly service: NetworkService | undefined
  readonly address: string
}

/** The ports of one starting task. It remembers open ports, so that each gets a single connection. */
export class PortCheck {
  readonly #task: Task
  readonly #probe: PortProbe
  readonly #tables: () => readonly NetworkTable[]
  readonly #timeoutMs: number
  readonly #open = new Set<number>()
  readonly #isServed = new Map<number, boolean>()

  /** @param tables the newest tables of this node's networks */
  constructor(task: Task, probe: PortProbe, tables: () => readonly NetworkTable[]) {
    this.#task = task
    this.#probe = probe
    this.#tables = tables
    this.#timeoutMs = updateLabelsOf(task.serviceAnnotations).listenTimeoutMs
  }

  /** @returns undefined if the task accepts connections wherever it has to */
  async closed(container: ContainerInspectResponse, signal: AbortSignal): Promise<ClosedPorts | undefined> {
    if (this.#timeoutMs === 0) return undefined
    const network = this.#network()
    const closed = await this.#closedToVisitors(network, container, signal)
    if (closed !== undefined || network === undefined) return closed
    const moved = await this.#movedToLoopback(network, container, signal)
    return moved ?? this.#closedUnlikeOthers(network, container, signal)
  }

  /**
   * The ports of the task's HTTP routes, or else its published TCP ports, if all are closed. One open port is enough,
   * since files often publish an unused one, such as 443. Docker requires none, so outside `shoal up` they count only
   * if an update has moved one to loopback, or while the HTTP ingress holds requests.
   */
  async #closedToVisitors(
    network: ProbedNetwork | undefined,
    container: ContainerInspectResponse,
    signal: AbortSignal,
  ): Promise<ClosedPorts | undefined> {
    const task = this.#task
    const ingress = network?.table.ingress === true ? network : undefined
    const [isCompose, isUpdate] = [isComposeReplica(task), task.restart?.byUpdate === true]
    const isHeld = ingress?.service?.holdUntilMs !== undefined
    if (!isCompose && !isUpdate && !isHeld) return undefined
    const [routed, published] = [routedPorts(task, ingress?.service), task.endpoint?.ports ?? []]
    const onHost = routed.length > 0 ? [] : tcpTargets(hostPorts(task))
    const inMesh = routed.length > 0 ? routed : tcpTargets(meshPorts(task))
    const ports = [...new Set([...(ingress === undefined ? [] : inMesh), ...onHost])]
    // The routes are not known yet.
    if (isCompose && ingress !== undefined && ingress.service === undefined)
      return { ports, listeners: [], timeoutMs: this.#timeoutMs, areRequired: false }
    if (ports.length === 0) return undefined
    if (ingress !== undefined && (await this.#closedAmong(inMesh, ingress, signal)).length < inMesh.length)
      return undefined
    const listeners = await this.#listeners(container)
    // A port in host mode arrives on an interface of its own, which only a wildcard address covers.
    if (listeners.some(({ address, port }) => onHost.includes(port) && ['0.0.0.0', '::'].includes(address)))
      return undefined
    // UDP cannot be probed, and may be all that the service uses.
    const mayUseUdp = routed.length === 0 && published.some(({ protocol }) => protocol !== 'tcp')
    if (!mayUseUdp && (isCompose || (isUpdate && isOnLoopback({ ports, listeners }))))
      return { ports, listeners, timeoutMs: this.#timeoutMs, areRequired: true }
    if (!isHeld) return undefined
    return { ports, listeners, timeoutMs: Math.min(HOLD_MS, this.#timeoutMs), areRequired: false }
  }

  /** The closed ports that another task of the service has open. A task that replaces one must not close them all. */
  async #closedUnlikeOthers(
    network: ProbedNetwork,
    container: ContainerInspectResponse,
    signal: AbortSignal,
  ): Promise<ClosedPorts | undefined> {
    const task = this.#task
    const others = otherTasks(task, network.table)
    if (others.length === 0) return undefined
    const { declared, guessed } = candidatePorts(task, network, container)
    const served = await this.#servedAmong([...declared, ...guessed], network, signal)
    const closed = await this.#closedAmong(served, network, signal)
    if (closed.length === 0) return undefined
    const listeners = await this.#listeners(container)
    const replaces = task.restart?.byUpdate === true || others.some(other => isPredecessor(other, task))
    // A new version is free to give up a port that it has not declared, or one of several. But under `shoal up`, an
    // address that stops answering fails the deployment.
    const ports = closed.filter(port => declared.includes(port))
    const needsAll = network.table.ingress && isComposeReplica(task)
    const isFault = needsAll || closed.length === served.length || isOnLoopback({ ports, listeners })
    const areRequired = replaces && ports.length > 0 && isFault
    return { ports: areRequired ? ports : closed, listeners, timeoutMs: this.#timeoutMs, areRequired }
  }

  /** The ports, declared or not, that other tasks serve, if an update's task listens on nothing but loopback. */
  async #movedToLoopback(
    network: ProbedNetwork,
    container: ContainerInspectResponse,
    signal: AbortSignal,
  ): Promise<ClosedPorts | undefined> {
    if (network.table.ingress || this.#task.restart?.byUpdate !== true) return undefined
    const listeners = await this.#listeners(container)
    if (!listeners.every(({ address }) => isLoopback(address))) return undefined
    const own = listeners.slice(0, PROBED_LISTENERS_MAX).map(({ port }) => port)
    const ports = await this.#servedAmong(own, network, signal)
    return ports.length === 0 ? undefined : { ports, listeners, timeoutMs: this.#timeoutMs, areRequired: true }
  }

  /** The ports whose connections another task of the service accepts. Each port is probed once. */
  async #servedAmong(
    ports: readonly number[],
    { table, service }: ProbedNetwork,
    signal: AbortSignal,
  ): Promise<readonly number[]> {
    const task = this.#task
    const probed = otherTasks(task, table)
      .toSorted((a, b) => Number(isPredecessor(b, task)) - Number(isPredecessor(a, task)))
      .slice(0, PROBED_TASKS_MAX)
    if (probed.length === 0) return []
    return filterAsync([...new Set(ports)], async port => {
      const accepts = ({ address, address6 = '' }: NetworkEndpoint): Promise<boolean> =>
        this.#probe.accepts(table.networkId, address || address6, formerTarget(task, service, port), signal)
      if (!this.#isServed.has(port)) this.#isServed.set(port, (await Promise.all(probed.map(accepts))).includes(true))
      return this.#isServed.get(port) === true
    })
  }

  /** The ingress network, or under `shoal up` any other, where a proxy may be the client. */
  #network(): ProbedNetwork | undefined {
    const { networks, serviceId } = this.#task
    const joined = this.#tables().filter(each => networks.some(({ networkId }) => networkId === each.networkId))
    const table = joined.find(({ ingress }) => ingress) ?? (isComposeReplica(this.#task) ? joined[0] : undefined)
    // Take the address from the task, because the table may get the task's endpoint later.
    const attachment = networks.find(({ networkId }) => networkId === table?.networkId)
    if (table === undefined || attachment === undefined) return undefined
    const address = withoutMask(attachment.addresses[0] ?? attachment.address6 ?? '')
    return { table, address, service: table.services.find(each => each.serviceId === serviceId) }
  }

  async #closedAmong(
    ports: readonly number[],
    { table, address }: ProbedNetwork,
    signal: AbortSignal,
  ): Promise<readonly number[]> {
    return filterAsync(ports, async port => {
      if (!this.#open.has(port) && (await this.#probe.accepts(table.networkId, address, port, signal)))
        this.#open.add(port)
      return !this.#open.has(port)
    })
  }

  async #listeners({ State }: ContainerInspectResponse): Promise<readonly Listener[]> {
    return (await this.#probe.sockets(State?.Pid ?? 0)).listeners
  }
}

/**
 * Waits for the ports of a task outside `shoal up`, up to their timeout.
 * @param running the container; undefined once it has ended
 * @returns the required ports that have stayed closed
 */
export async function awaitPorts(
  check: PortCheck,
  running: () => Promise<ContainerInspectResponse | undefined>,
  clock: Clock,
  signal: AbortSignal,
): Promise<ClosedPorts | undefined> {
  const beganMs = clock.monotonicMs()
  for (;;) {
    const container = await running()
    const closed = container && (await check.closed(container, signal))
    if (closed === undefined) return undefined
    const waitedMs = clock.monotonicMs() - beganMs
    if (waitedMs >= closed.timeoutMs) return closed.areRequired ? closed : undefined
    await clock.sleep(lookIntervalMs(waitedMs), signal)
  }
}

/** The time until the next look at a starting task, which delays its start by two percent at most. */
export function lookIntervalMs(waitedMs: number): number {
  return Math.min(INTERVAL_MAX_MS, Math.max(INTERVAL_MIN_MS, waitedMs / 50))
}

/** Whether the task listens on one of the closed ports, but only for itself. */
export function isOnLoopback({ ports, listeners }: Pick<ClosedPorts, 'ports' | 'listeners'>): boolean {
  return listeners.some(({ address, port }) => ports.includes(port) && isLoopback(address))
}

/** The TCP ports of EXPOSE and `expose`. */
export function exposedPorts({ Config }: ContainerInspectResponse): readonly number[] {
  return Object.keys(Config?.ExposedPorts ?? {}).flatMap(port => (port.endsWith('/tcp') ? parseInt(port, 10) : []))
}

export function notListening({ ports, listeners, timeoutMs }: ClosedPorts): ShoalError {
  const named = listeners
    .slice(0, NAMED_LISTENERS_MAX)
    .map(({ address, port }) => `${address.includes(':') ? `[${address}]` : address}:${port}`)
  const instead = named.length === 0 ? 'it does not listen at all' : `it listens on ${named.join(', ')}`
  return new ShoalError(
    'failed-precondition',
    'task-not-listening',
    `no connection to port ${ports.join(' or ')} within ${timeoutMs / 1000} s: ${instead}. ` +
      `Listen on 0.0.0.0:${ports[0]}, or set the label ${LISTEN_TIMEOUT_LABEL}: more for a slow start, 0 for no check`,
  )
}

/**
 * The ports on which other tasks are probed. Only routes count for additional replicas, which otherwise start as in
 * Docker; `restart` is set on a task that replaces another.
 */
function candidatePorts(
  task: Task,
  { table, service }: ProbedNetwork,
  container: ContainerInspectResponse,
): { readonly declared: readonly number[]; readonly guessed: readonly number[] } {
  const routed = routedPorts(task, service)
  if (routed.length > 0 || task.restart === undefined) return { declared: routed, guessed: [] }
  if (table.ingress) return { declared: tcpTargets(meshPorts(task)), guessed: [] }
  return { declared: exposedPorts(container), guessed: hasHealthCheck(container.Config) ? [] : USUAL_PORTS }
}

/** The task's own ports, since the table has those of the old tasks while an update changes them. */
function meshPorts({ endpoint }: Task): NetworkService['ports'] {
  return (endpoint?.ports ?? []).filter(({ publishMode }) => publishMode !== 'host')
}

/** The port on which the service's backends get the connections that the task will get on `port`. */
function formerTarget(task: Task, service: NetworkService | undefined, port: number): number {
  const published = meshPorts(task).find(({ protocol, targetPort }) => protocol === 'tcp' && targetPort === port)
  const served = service?.ports.find(each => each.protocol === 'tcp' && each.publishedPort === published?.publishedPort)
  return served?.targetPort ?? port
}

function routedPorts(task: Task, service: NetworkService | undefined): readonly number[] {
  if (service === undefined) return []
  const read = orReason(() => readHttpRoutes(service.httpLabels, { ports: tcpTargets(meshPorts(task)) }))
  if (typeof read === 'string') return []
  // The ingress itself answers a route in maintenance.
  return [...new Set(read.routes.flatMap(route => (middlewareNames(route).includes('maintenance') ? [] : route.port)))]
}

function tcpTargets(ports: NetworkService['ports']): readonly number[] {
  return [...new Set(ports.filter(({ protocol }) => protocol === 'tcp').map(({ targetPort }) => targetPort))]
}

function otherTasks({ id, serviceId }: Task, { endpoints }: NetworkTable): readonly NetworkEndpoint[] {
  return endpoints.filter(each => each.ready && each.serviceId === serviceId && each.taskId !== id)
}

function isPredecessor(other: NetworkEndpoint, { slot, nodeId }: Task): boolean {
  return slot === 0 ? other.nodeId === nodeId : other.slot === slot
}

async function filterAsync<T>(items: readonly T[], keeps: (item: T) => Promise<boolean>): Promise<readonly T[]> {
  const kept = await Promise.all(items.map(keeps))
  return items.filter((_, at) => kept[at])
}
