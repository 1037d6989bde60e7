import type { NetworkAttachment, Service, Task } from '../../src/api/generated/objects.ts'
import type { NetworkAttachmentConfig } from '../../src/api/generated/specs.ts'
import { isPredefinedNetwork } from '../../src/api/swarm/predefined-networks.ts'
import { isTaskDesired } from '../../src/api/swarm/task-state.ts'
import { addressesOf, attachmentOf, type Allocation } from './allocation.ts'
import { hasEndpoint } from './allocate-endpoints.ts'
import { isAddressed, usesIngress } from './network-roles.ts'
import { endpointShortage, networkShortage } from './shortages.ts'

/** Tasks allocated in one decision, which bounds the log entry. */
const TASKS_PER_DECISION_MAX = 500

/**
 * Moves new tasks to pending once their networks, their service's endpoint and their own addresses are allocated.
 * @returns true when more tasks are left
 */
export function allocateTasks(allocation: Allocation, nowMs: number): boolean {
  let done = 0
  const shortages = new Map<string, string | undefined>()
  for (const task of allocation.view.waitingTasks('new')) {
    if (!isTaskDesired(task)) continue
    if (done === TASKS_PER_DECISION_MAX) return true
    const service = task.serviceId === '' ? undefined : allocation.service(task.serviceId)
    if (task.serviceId !== '' && service === undefined) continue
    const shortage = service === undefined ? undefined : serviceShortage(allocation, service, shortages)
    const networks = shortage === undefined ? attach(allocation, task, service) : undefined
    const next =
      networks !== undefined
        ? pending(task, service, networks, nowMs)
        : shortage === undefined && isParticular(task)
          ? refused(task, nowMs)
          : waiting(task, shortage ?? networkShortage(allocation, targetsOf(allocation, task, service)), nowMs)
    if (next === task) continue
    allocation.putTask(next)
    done++
  }
  return false
}

/** Why the service's endpoint is not allocated; undefined if it is. */
function serviceShortage(
  allocation: Allocation,
  service: Service,
  known: Map<string, string | undefined>,
): string | undefined {
  if (!known.has(service.id))
    known.set(service.id, hasEndpoint(allocation, service) ? undefined : endpointShortage(allocation, service))
  return known.get(service.id)
}

/** Writes the reason into the task's status, which `docker service ps` shows. */
function waiting(task: Task, err: string, nowMs: number): Task {
  if (err === (task.status?.err ?? '')) return task
  const blank = { appliedBy: '', message: 'created', hostPorts: [], leaving: false, timestampMs: nowMs }
  return { ...task, status: { ...blank, ...task.status, state: 'new', err, appliedAtMs: nowMs } }
}

function pending(
  task: Task,
  service: Service | undefined,
  networks: readonly NetworkAttachment[],
  nowMs: number,
): Task {
  const blank = { appliedBy: '', hostPorts: [], leaving: false }
  const status = {
    ...blank,
    ...task.status,
    state: 'pending',
    message: 'pending task scheduling',
    err: task.waitsFor === undefined ? '' : `waits for ${task.waitsFor}`,
    timestampMs: nowMs,
    appliedAtMs: nowMs,
  } as const
  const endpoint = service?.endpoint
  if (endpoint === undefined) return { ...task, networks, status }
  // Keep the spec that the task was made from: comparing it with the service's shows whether the task is outdated.
  const spec = task.endpoint?.spec ?? endpoint.spec
  return {
    ...task,
    networks,
    status,
    endpoint: { ...(spec === undefined ? {} : { spec }), ports: endpoint.ports, virtualIps: endpoint.virtualIps },
  }
}

/** An attachment that asks for one address: its caller waits for the result. */
function isParticular(task: Task): boolean {
  return task.spec?.networks.some(config => config.addresses.length > 0) ?? false
}

function refused(task: Task, nowMs: number): Task {
  const blank = { appliedBy: '', hostPorts: [], leaving: false }
  return {
    ...task,
    status: {
      ...blank,
      ...task.status,
      state: 'rejected',
      message: 'rejected',
      err: 'Address already in use',
      timestampMs: nowMs,
      appliedAtMs: nowMs,
    },
  }
}

/** The task's attachments, or undefined if one network is missing or full: then no address is taken. */
function attach(allocation: Allocation, task: Task, service: Service | undefined): NetworkAttachment[] | undefined {
  const attachments: NetworkAttachment[] = []
  for (const wanted of wantedNetworks(allocation, task, service)) {
    const attachment = attachOne(allocation, wanted)
    if (attachment === undefined) {
      for (const taken of attachments) allocation.releaseAddresses(taken.networkId, addressesOf(taken))
      return undefined
    }
    attachments.push(attachment)
  }
  return attachments
}

function targetsOf(allocation: Allocation, task: Task, service: Service | undefined): readonly string[] {
  return wantedNetworks(allocation, task, service).map(({ target }) => target)
}

function wantedNetworks(allocation: Allocation, task: Task, service: Service | undefined): NetworkAttachmentConfig[] {
  const asked = task.spec?.networks.length ? task.spec.networks : (service?.spec?.networks ?? [])
  const wanted = new Map(asked.map(config => [config.target, config]))
  if (service === undefined || !usesIngress(service, allocation.view.cluster())) return [...wanted.values()]
  const ingress = { target: allocation.ingress()?.id ?? '', aliases: [], addresses: [], driverOptions: {} }
  wanted.delete(ingress.target)
  return [ingress, ...wanted.values()]
}

function attachOne(allocation: Allocation, config: NetworkAttachmentConfig): NetworkAttachment | undefined {
  const { target, aliases, driverOptions, addresses: wanted } = config
  const network = allocation.network(target)
  if (isPredefinedNetwork(target) || (network?.state !== undefined && !isAddressed(network)))
    return { networkId: target, addresses: [], aliases, driverOptions }
  const addresses = allocation.takeAddresses(target, { wanted })
  return addresses === undefined ? undefined : attachmentOf(addresses, { networkId: target, aliases, driverOptions })
}
