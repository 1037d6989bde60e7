import type { NetworkEndpoint, NetworkService, NetworkTable } from '../../src/api/generated/dispatcher.ts'
import { HOLD_MS } from '../../src/api/swarm/http/held-requests.ts'
import { readHttpRoutes } from '../../src/api/swarm/http/read-http-routes.ts'
import { orReason } from '../../src/api/swarm/labels/label-values.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import { isComposeService } from '../../src/api/swarm/stack.ts'
import { LISTEN_TIMEOUT_LABEL, updateLabelsOf } from '../../src/api/swarm/labels/update-labels.ts'
import { poll } from '../../src/base/async/poll.ts'
import type { Clock } from '../../src/base/clock.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { withoutMask } from '../../src/base/ip-address.ts'

/**
 * The probe interval is a tenth of the time waited so far, within these bounds. Most programs listen within a second.
 */
const INTERVAL_MIN_MS = 20
const INTERVAL_MAX_MS = 500
/** Probe interval while the HTTP ingress holds requests until the service has a ready task. */
const HELD_INTERVAL_MS = 50
/** Maximum number of other tasks that are probed to learn which ports the service listens on. */
const PROBED_TASKS_MAX = 3
/** The default ports of application servers. Compose needs no `expose`, so many files declare no port. */
const USUAL_PORTS = [80, 3000, 4000, 5000, 8000, 8080, 9000]

/** Probes the ports of tasks from a network that their clients use. */
export interface PortProbe {
  accepts(networkId: string, address: string, port: number, signal: AbortSignal): Promise<boolean>
  /** Where the process listens, as `ADDRESS:PORT`. */
  listeners(pid: number): Promise<readonly string[]>
}

export interface PortWait {
  readonly task: Task
  readonly probe: PortProbe
  /** The newest tables of this node's networks. */
  readonly tables: () => readonly NetworkTable[]
  /** The ports of EXPOSE and `expose`, as "8000/tcp". */
  readonly exposed: readonly string[]
  readonly isRunning: () => Promise<boolean>
  readonly clock: Clock
}

/**
 * Readiness check for a task without a health check: waits until it accepts connections on each candidate port that
 * another task of its service has open. Candidates are the ports of its HTTP routes or of the routing mesh. For a
 * `shoal up` service with neither, they are its exposed ports and USUAL_PORTS, which a proxy may use. If there is no
 * other task, it waits only if the HTTP ingress holds requests for the service.
 * @returns the closed ports, if the task replaces another and has opened none in time; otherwise an empty list
 */
export async function awaitPorts(wait: PortWait, signal: AbortSignal): Promise<readonly number[]> {
  const { task, probe, clock } = wait
  const { listenTimeoutMs } = updateLabelsOf(task.serviceAnnotations)
  const joined = wait.tables().filter(each => task.networks.some(({ networkId }) => networkId === each.networkId))
  const table =
    joined.find(({ ingress }) => ingress) ?? (isComposeService(task.serviceAnnotations) ? joined[0] : undefined)
  // Take the address from the task, because the table may get the task's endpoint later.
  const attachment = task.networks.find(({ networkId }) => networkId === table?.networkId)
  const service = table?.services.find(({ serviceId }) => serviceId === task.serviceId)
  if (table === undefined || attachment === undefined || service === undefined || listenTimeoutMs === 0) return []
  const accepts = (address: string, port: number): Promise<boolean> =>
    probe.accepts(table.networkId, address, port, signal)
  const otherReadyTasks = (): readonly NetworkEndpoint[] =>
    wait
      .tables()
      .find(({ networkId }) => networkId === table.networkId)
      ?.endpoints.filter(each => each.ready && each.serviceId === task.serviceId && each.taskId !== task.id) ?? []
  const address = withoutMask(attachment.addresses[0] ?? attachment.address6 ?? '')
  if (otherReadyTasks().length === 0 && service.holdUntilMs !== undefined) {
    const isListeningOrExited = async (): Promise<boolean> =>
      (await filterAsync(portsOf(service, task), port => accepts(address, port))).length > 0 ||
      !(await wait.isRunning())
    await poll(isListeningOrExited, {
      clock,
      signal,
      intervalMs: HELD_INTERVAL_MS,
      timeoutMs: Math.min(HOLD_MS, listenTimeoutMs),
    })
    return []
  }
  const probed = otherReadyTasks()
    .toSorted((a, b) => Number(isPredecessor(b, task)) - Number(isPredecessor(a, task)))
    .slice(0, PROBED_TASKS_MAX)
  const declared = table.ingress ? portsOf(service, task) : exposedPorts(wait)
  // `task.restart` is set on a task that replaces another.
  const guessed = table.ingress || task.restart === undefined ? [] : USUAL_PORTS
  const awaited = await filterAsync([...new Set([...declared, ...guessed])], async port =>
    (await Promise.all(probed.map(other => accepts(other.address || (other.address6 ?? ''), port)))).includes(true),
  )
  const beganMs = clock.monotonicMs()
  for (let closed = awaited; ;) {
    closed = await filterAsync(closed, async port => !(await accepts(address, port)))
    if (closed.length === 0 || otherReadyTasks().length === 0 || !(await wait.isRunning())) return []
    const waitedMs = clock.monotonicMs() - beganMs
    if (waitedMs >= listenTimeoutMs) {
      const replaces = task.restart?.byUpdate === true || otherReadyTasks().some(other => isPredecessor(other, task))
      // A new version is free to give up a port that it has not declared.
      return replaces && closed.length === awaited.length ? closed.filter(port => declared.includes(port)) : []
    }
    await clock.sleep(Math.min(INTERVAL_MAX_MS, Math.max(INTERVAL_MIN_MS, waitedMs / 10)), signal)
  }
}

/** @param listeners where the task listens instead */
export function notListening(task: Task, ports: readonly number[], listeners: readonly string[]): ShoalError {
  const seconds = updateLabelsOf(task.serviceAnnotations).listenTimeoutMs / 1000
  const instead = listeners.length === 0 ? 'it does not listen at all' : `it listens on ${listeners.join(', ')}`
  return new ShoalError(
    'failed-precondition',
    'task-not-listening',
    `no connection to port ${ports.join(' or ')} within ${seconds} s: ${instead}. Listen on 0.0.0.0:${ports[0]}, ` +
      `or give a slow start more time with a health check or the label ${LISTEN_TIMEOUT_LABEL}`,
  )
}

/**
 * The ports to wait for. Routing mesh ports count only for replacement tasks: additional replicas start as in Docker.
 */
function portsOf({ httpLabels, ports }: NetworkService, { restart }: Task): readonly number[] {
  const published = ports.filter(({ protocol }) => protocol === 'tcp').map(({ targetPort }) => targetPort)
  const read = orReason(() => readHttpRoutes(httpLabels, { ports: published }))
  const routed = typeof read === 'string' ? [] : read.routes.map(({ port }) => port)
  return [...new Set(routed.length > 0 || restart === undefined ? routed : published)]
}

function exposedPorts({ task, exposed }: PortWait): readonly number[] {
  return task.restart === undefined ? [] : exposed.filter(port => port.endsWith('/tcp')).map(port => parseInt(port, 10))
}

function isPredecessor(other: NetworkEndpoint, { slot, nodeId }: Task): boolean {
  return slot === 0 ? other.nodeId === nodeId : other.slot === slot
}

async function filterAsync<T>(items: readonly T[], keeps: (item: T) => Promise<boolean>): Promise<readonly T[]> {
  const kept = await Promise.all(items.map(keeps))
  return items.filter((_, at) => kept[at])
}
