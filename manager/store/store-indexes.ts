import type { NetworkAttachment, Node, Service, Task } from '../../src/api/generated/objects.ts'
import { isTaskLive, occupiesNode, stateOf } from '../../src/api/swarm/task-state.ts'
import { clusterVolumeIdsOf } from './cluster-volume-users.ts'
import type { NetworkUse } from './object-store.ts'
import { SortedMap, type Edit } from './sorted-map.ts'

/** Objects by the name of their group. Empty groups are not kept. */
type Groups<T> = SortedMap<SortedMap<T>>

/** The secondary indexes of a StoreState. They are immutable, and are not stored. */
export interface StoreIndexes {
  /** Tasks without a service are under ''. */
  readonly tasksByService: Groups<Task>
  readonly tasksByNode: Groups<Task>
  readonly tasksByNetwork: Groups<Task>
  readonly tasksByWaitingState: Groups<Task>
  readonly tasksByClusterVolume: Groups<Task>
  readonly nodesByNetwork: Groups<Node>
  readonly servicesByNetwork: Groups<Service>
  readonly networksByNode: Groups<NetworkUse>
}

/** Defines an index: the groups that an object belongs to, and its key within them. */
interface Grouping<T> {
  readonly groupsOf: (object: T) => readonly string[]
  readonly keyOf: (object: T) => string
}

const NONE: readonly string[] = []
const BY_SERVICE: Grouping<Task> = { groupsOf: ({ serviceId }) => [serviceId], keyOf: idOf }
const BY_NODE: Grouping<Task> = { groupsOf: ({ nodeId }) => (nodeId === '' ? NONE : [nodeId]), keyOf: idOf }
const BY_NETWORK: Grouping<Task> = {
  groupsOf: task => (task.networks.length > 0 && isTaskLive(task) ? task.networks.map(networkIdOf) : NONE),
  keyOf: idOf,
}
const BY_WAITING_STATE: Grouping<Task> = {
  groupsOf: task => (stateOf(task) === 'new' || stateOf(task) === 'pending' ? [stateOf(task)] : NONE),
  // Sorted by service, so that callers that take a part of the tasks get whole services.
  keyOf: ({ id, serviceId }) => `${serviceId}/${id}`,
}
const BY_CLUSTER_VOLUME: Grouping<Task> = {
  groupsOf: task => (task.clusterVolumes === undefined ? NONE : [...new Set(clusterVolumeIdsOf(task))]),
  keyOf: idOf,
}
const BY_ATTACHMENT: Grouping<Node> = { groupsOf: node => node.attachments.map(networkIdOf), keyOf: idOf }
const BY_SERVICE_NETWORK: Grouping<Service> = { groupsOf: networksOfService, keyOf: idOf }

export function createIndexes(
  tasks: readonly Task[],
  nodes: readonly Node[],
  services: readonly Service[],
): StoreIndexes {
  const edit = {}
  return {
    tasksByService: group(tasks, BY_SERVICE),
    tasksByNode: group(tasks, BY_NODE),
    tasksByNetwork: group(tasks, BY_NETWORK),
    tasksByWaitingState: group(tasks, BY_WAITING_STATE),
    tasksByClusterVolume: group(tasks, BY_CLUSTER_VOLUME),
    nodesByNetwork: group(nodes, BY_ATTACHMENT),
    servicesByNetwork: group(services, BY_SERVICE_NETWORK),
    networksByNode: tasks.reduce<Groups<NetworkUse>>((uses, task) => countUses(uses, task, 1, edit), SortedMap.empty()),
  }
}

/**
 * Replaces `old` by `task`. One of them is undefined for a creation or a removal.
 * @param edit identifies a series of changes, which may modify in place the tree nodes that it has already copied
 */
export function indexTask(
  indexes: StoreIndexes,
  old: Task | undefined,
  task: Task | undefined,
  edit: Edit,
): StoreIndexes {
  return {
    tasksByService: regroup(indexes.tasksByService, BY_SERVICE, old, task, edit),
    tasksByNode: regroup(indexes.tasksByNode, BY_NODE, old, task, edit),
    tasksByNetwork: regroup(indexes.tasksByNetwork, BY_NETWORK, old, task, edit),
    tasksByWaitingState: regroup(indexes.tasksByWaitingState, BY_WAITING_STATE, old, task, edit),
    tasksByClusterVolume: regroup(indexes.tasksByClusterVolume, BY_CLUSTER_VOLUME, old, task, edit),
    nodesByNetwork: indexes.nodesByNetwork,
    servicesByNetwork: indexes.servicesByNetwork,
    networksByNode: hasSameUses(old, task)
      ? indexes.networksByNode
      : countUses(countUses(indexes.networksByNode, task, 1, edit), old, -1, edit),
  }
}

/** As indexTask(). */
export function indexNode(
  indexes: StoreIndexes,
  old: Node | undefined,
  node: Node | undefined,
  edit: Edit,
): StoreIndexes {
  return { ...indexes, nodesByNetwork: regroup(indexes.nodesByNetwork, BY_ATTACHMENT, old, node, edit) }
}

/** As indexTask(). */
export function indexService(
  indexes: StoreIndexes,
  old: Service | undefined,
  service: Service | undefined,
  edit: Edit,
): StoreIndexes {
  return { ...indexes, servicesByNetwork: regroup(indexes.servicesByNetwork, BY_SERVICE_NETWORK, old, service, edit) }
}

/** Ids of the networks that a service names or has a virtual IP on, each once. */
export function networksOfService({ spec, endpoint }: Service): readonly string[] {
  const named = [...(spec?.task?.networks ?? []), ...(spec?.networks ?? [])].map(({ target }) => target)
  return [...new Set([...named, ...(endpoint?.virtualIps ?? []).map(({ networkId }) => networkId)])]
}

function group<T>(objects: readonly T[], { groupsOf, keyOf }: Grouping<T>): Groups<T> {
  const groups = new Map<string, (readonly [string, T])[]>()
  for (const object of objects)
    for (const name of groupsOf(object)) {
      const members = groups.get(name)
      if (members === undefined) groups.set(name, [[keyOf(object), object]])
      else members.push([keyOf(object), object])
    }
  return SortedMap.of([...groups].map(([name, members]) => [name, SortedMap.of(members)]))
}

function regroup<T>(
  groups: Groups<T>,
  { groupsOf, keyOf }: Grouping<T>,
  old: T | undefined,
  object: T | undefined,
  edit: Edit,
): Groups<T> {
  let next = groups
  const names = object === undefined ? NONE : groupsOf(object)
  if (old !== undefined)
    for (const name of groupsOf(old)) {
      const members = names.includes(name) ? undefined : next.get(name)?.delete(keyOf(old), edit)
      if (members !== undefined) next = members.size === 0 ? next.delete(name, edit) : next.set(name, members, edit)
    }
  if (object !== undefined)
    for (const name of names)
      next = next.set(name, (next.get(name) ?? SortedMap.empty<T>()).set(keyOf(object), object, edit), edit)
  return next
}

function hasSameUses(old: Task | undefined, task: Task | undefined): boolean {
  if (old === undefined || task?.nodeId !== old.nodeId || occupiesNode(task) !== occupiesNode(old)) return false
  return (
    task.networks.length === old.networks.length &&
    task.networks.every(({ networkId }, at) => networkId === old.networks[at]?.networkId)
  )
}

function countUses(groups: Groups<NetworkUse>, task: Task | undefined, times: 1 | -1, edit: Edit): Groups<NetworkUse> {
  if (task === undefined || task.networks.length === 0 || !occupiesNode(task)) return groups
  let uses = groups.get(task.nodeId) ?? SortedMap.empty<NetworkUse>()
  for (const { networkId } of task.networks) {
    const tasks = (uses.get(networkId)?.tasks ?? 0) + times
    uses = tasks === 0 ? uses.delete(networkId, edit) : uses.set(networkId, { networkId, tasks }, edit)
  }
  return uses.size === 0 ? groups.delete(task.nodeId, edit) : groups.set(task.nodeId, uses, edit)
}

function idOf({ id }: Task | Node | Service): string {
  return id
}

function networkIdOf({ networkId }: NetworkAttachment): string {
  return networkId
}
