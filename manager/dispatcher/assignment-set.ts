import { isDeepStrictEqual } from 'node:util'
import { make } from '../../src/api/codec/codec.ts'
import type { Assignment, AssignmentChange, NetworkTable } from '../../src/api/generated/dispatcher.ts'
import type { Node, Secret, Task } from '../../src/api/generated/objects.ts'
import { isPredefinedNetwork } from '../../src/api/swarm/predefined-networks.ts'
import { compareTaskStates, isTaskDesired, isTaskLive, stateOf } from '../../src/api/swarm/task-state.ts'
import type { StoreView } from '../store/object-store.ts'
import { withHostnameInSpec } from '../store/replica-hostnames.ts'
import { hasAddress } from './build-network-table.ts'
import { withNextImages } from './next-images.ts'

/**
 * All assignments of a node, keyed by kind and id, dependencies first: secrets, configs and networks precede the tasks
 * that use them.
 */
export type AssignmentSet = ReadonlyMap<string, Assignment>

type PluginSecret = (secret: Secret, task: Task) => Secret | undefined

/**
 * Computes the assignments of a node.
 * @param sent its present assignments. A task that is not among them waits until the node has an address on each of the
 * task's networks (D-131)
 * @param tableOf the node's table of a network
 * @param pluginSecret the secret with the value that its plugin returned for the task; undefined while there is none
 * @param httpSecrets those that the node needs for the HTTP ingress
 */
export function assignmentSet(
  view: StoreView,
  nodeId: string,
  sent: AssignmentSet,
  tableOf: (networkId: string, node: Node) => NetworkTable | undefined,
  pluginSecret: PluginSecret = () => undefined,
  httpSecrets: readonly Secret[] = [],
): Map<string, Assignment> {
  const node = view.get('node', nodeId)
  if (node === undefined) return new Map()
  const tasks = view
    .tasksOfNode(nodeId)
    .filter(task => belongsOnNode(task) && (sent.has(`task/${task.id}`) || hasNetworks(node, task)))
  const set = new Map<string, Assignment>()
  for (const task of tasks) if (isTaskLive(task)) addSecretsAndConfigs(view, task, set, pluginSecret)
  for (const secret of httpSecrets) set.set(`secret/${secret.id}`, { secret })
  const ofHost = tasks.filter(isTaskLive).flatMap(networksOfHost)
  for (const networkId of new Set([...node.attachments.map(attachment => attachment.networkId), ...ofHost])) {
    const network = tableOf(networkId, node)
    if (network !== undefined) set.set(`network/${networkId}`, { network })
  }
  for (const task of tasks) set.set(`task/${task.id}`, { task: asAssigned(view, task) })
  return set
}

/**
 * The changes from one set to the other: additions and updates first, then removals, where tasks precede the objects
 * that they used.
 */
export function diffAssignments(from: AssignmentSet, to: AssignmentSet): AssignmentChange[] {
  const changes: AssignmentChange[] = []
  for (const [key, assignment] of to) {
    const before = from.get(key)
    if (before === undefined || !isSameAssignment(before, assignment)) changes.push({ assignment, action: 'update' })
  }
  const gone = [...from].filter(([key]) => !to.has(key)).reverse()
  return [
    ...changes,
    ...gone.map(([, assignment]) => ({ assignment: withoutContent(assignment), action: 'remove' as const })),
  ]
}

/** A task as its node gets it. */
export function asAssigned(view: StoreView, task: Task): Task {
  return withHostnameInSpec(withNextImages(view, task))
}

export function belongsOnNode(task: Task): boolean {
  return compareTaskStates(stateOf(task), 'assigned') >= 0
}

/** Networks that the task's host creates by itself: managers allocate no addresses there (D-925). */
export function networksOfHost(task: Task): readonly string[] {
  return task.networks
    .filter(attachment => !hasAddress(attachment) && !isPredefinedNetwork(attachment.networkId))
    .map(({ networkId }) => networkId)
}

export function hasNetworks(node: Node, task: Task): boolean {
  // A task that is to stop needs no network. Its network may be gone already, and only its node can end the task.
  if (!isTaskLive(task) || !isTaskDesired(task)) return true
  return task.networks.every(
    attachment => !hasAddress(attachment) || node.attachments.some(own => own.networkId === attachment.networkId),
  )
}

function addSecretsAndConfigs(
  view: StoreView,
  task: Task,
  set: Map<string, Assignment>,
  pluginSecret: PluginSecret,
): void {
  for (const { secretId } of task.spec?.container?.secrets ?? []) {
    const stored = view.get('secret', secretId)
    const secret = stored?.spec?.driver === undefined ? stored : pluginSecret(stored, task)
    if (secret !== undefined) set.set(`secret/${secret.id}`, { secret })
  }
  for (const { configId } of task.spec?.container?.configs ?? []) {
    const config = view.get('config', configId)
    if (config !== undefined) set.set(`config/${configId}`, { config })
  }
}

function isSameAssignment(a: Assignment, b: Assignment): boolean {
  if (a.task !== undefined && b.task !== undefined) return isSameTask(a.task, b.task)
  if (a.network !== undefined) return a.network === b.network
  if (a.secret !== undefined) return isSameSecret(a.secret, b.secret)
  return a.config?.meta?.version === b.config?.meta?.version
}

/** A plugin can return another value at any time. Other data changes only with the version. */
function isSameSecret(a: Secret, b: Secret | undefined): boolean {
  if (a.meta?.version !== b?.meta?.version) return false
  return a.spec?.driver === undefined || isDeepStrictEqual(a.spec.data, b?.spec?.data)
}

/** The fields of a task that agents do not act on. The status came from the agent. */
const LEADERS_FIELDS: ReadonlySet<keyof Task> = new Set([
  'status',
  'meta',
  'restart',
  'servingSinceMs',
  'verdict',
  'isExcused',
])

/** Compares what the agent acts on. */
export function isSameTask(a: Task, b: Task): boolean {
  if (a === b) return true
  const isSame = (key: keyof Task): boolean =>
    a[key] === b[key] || LEADERS_FIELDS.has(key) || isDeepStrictEqual(a[key], b[key])
  return [a, b].every(task => (Object.keys(task) as (keyof Task)[]).every(isSame))
}

function withoutContent(assignment: Assignment): Assignment {
  const { task, secret, config, network } = assignment
  if (secret !== undefined) return { secret: make('Secret', { id: secret.id }) }
  if (config !== undefined) return { config: make('Config', { id: config.id }) }
  return task === undefined && network === undefined ? {} : assignment
}
