import type { ExaminedNetwork, NetworkExaminationRequest } from '../../api/engine/network-examination.ts'
import type { Cluster, Network, Node, Service, Task } from '../../api/generated/objects.ts'
import { isTaskDesired, isTaskServing } from '../../api/swarm/task-state.ts'
import { withoutMask } from '../../base/ip-address.ts'
import {
  addressOn,
  buildNetworkTable,
  attachmentOn,
  buildSharedTable,
  type NetworkObjects,
} from '../../../manager/dispatcher/build-network-table.ts'
import { networksOfService } from '../../../manager/store/store-indexes.ts'

/** Objects of the managers' state that define networks. */
export interface ClusterObjects {
  readonly nodes: readonly Node[]
  readonly networks: readonly Network[]
  readonly services: readonly Service[]
  readonly tasks: readonly Task[]
  readonly cluster: Cluster | undefined
}

/** Up to this many nodes, each probes all others. */
const ALL_PAIRS_MAX = 16
/** The most tasks per network that a node samples for probing. Its own tasks are probed in addition. */
const TASKS_MAX = 64

/**
 * Plans the checks of each node. Pure. On large networks, a node probes those at distances 1, 2, 4, … on either side in
 * the order of ids. So each is probed as often as it probes, and any two are a few steps apart.
 * @param nodes nodes that can be queried, sorted by id
 * @param networks networks to check
 */
export function planExamination(
  objects: ClusterObjects,
  nodes: readonly Node[],
  networks: readonly Network[],
): ReadonlyMap<string, NetworkExaminationRequest> {
  const view = viewOf(objects)
  const managers = nodes.flatMap(({ id, managerStatus }) =>
    managerStatus === undefined ? [] : [{ id, addr: managerStatus.addr }],
  )
  const plans = new Map<string, ExaminedNetwork[]>(nodes.map(({ id }) => [id, []]))
  for (const network of networks) {
    const tasks = objects.tasks.filter(task => task.networks.some(({ networkId }) => networkId === network.id))
    const sharedTable = buildSharedTable(view, network, tasks)
    if (sharedTable.driver !== undefined) continue
    const members = nodes.filter(node => addressOn(node, network.id) !== '')
    const serving = servingTasks(objects, network)
    members.forEach((node, at) =>
      plans.get(node.id)?.push({
        ID: network.id,
        Nodes: partnersOf(members, at).map(other => withoutMask(addressOn(other, network.id))),
        Tasks: taskAddressesToProbe(serving, node.id, at),
        Services: buildNetworkTable(sharedTable, node).services.map(({ serviceId, name, virtualIp, backends }) => ({
          ID: serviceId,
          Name: name,
          VirtualIP: virtualIp,
          Backends: backends,
        })),
        Version: view.version,
      }),
    )
  }
  return new Map(
    nodes.map(({ id }) => [
      id,
      {
        Networks: plans.get(id) ?? [],
        Managers: managers.filter(manager => manager.id !== id).map(({ addr }) => addr),
      },
    ]),
  )
}

/** The nodes that the node at `at` probes, and that probe it. */
export function partnersOf<T>(members: readonly T[], at: number): readonly T[] {
  if (members.length <= ALL_PAIRS_MAX) return members.filter((_, other) => other !== at)
  const places = new Set<number>()
  for (let step = 1; step < members.length; step *= 2)
    for (const place of [at + step, at - step]) places.add((place + members.length) % members.length)
  places.delete(at)
  return members.filter((_, other) => places.has(other))
}

/** A running task on a network. */
export interface ServingTask {
  readonly name: string
  readonly nodeId: string
  readonly address: string
}

export function servingTasks({ tasks }: Pick<ClusterObjects, 'tasks'>, { id }: Network): readonly ServingTask[] {
  return tasks.flatMap(task => {
    const attachment = task.networks.find(({ networkId }) => networkId === id)
    const address = attachment?.addresses[0] ?? attachment?.address6
    return address === undefined || !isTaskServing(task) || !isTaskDesired(task)
      ? []
      : [{ name: task.annotations?.name ?? task.id, nodeId: task.nodeId, address: withoutMask(address) }]
  })
}

/**
 * All tasks if they are few; else a sample that differs for each node, plus the node's own, which show whether a task
 * responds at all.
 */
function taskAddressesToProbe(tasks: readonly ServingTask[], nodeId: string, at: number): readonly string[] {
  const sampleStride = Math.max(Math.ceil(tasks.length / TASKS_MAX), 1)
  return tasks
    .filter((task, place) => task.nodeId === nodeId || (place + at) % sampleStride === 0)
    .map(task => task.address)
}

function viewOf({ nodes, services, cluster, networks, tasks }: ClusterObjects): NetworkObjects {
  const kinds: Readonly<Record<string, readonly { readonly id: string }[]>> = { node: nodes, service: services }
  const byId = new Map([...nodes, ...services].map(object => [object.id, object]))
  const versions = [...nodes, ...services, ...networks, ...tasks].map(({ meta }) => meta?.version ?? 0)
  return {
    version: versions.reduce((one, other) => Math.max(one, other), 0),
    get: (_, id) => byId.get(id) as never,
    list: kind => (kinds[kind] ?? []) as never,
    tasksOfService: () => [],
    nodesOnNetwork: id => nodes.filter(node => attachmentOn(node, id) !== undefined),
    servicesOnNetwork: id => services.filter(service => networksOfService(service).includes(id)),
    cluster: () => cluster,
  }
}
