import type { Task } from '../../src/api/generated/objects.ts'
import { isOneOff, originOf } from '../../src/api/swarm/one-off.ts'
import { stateOf } from '../../src/api/swarm/task-state.ts'
import { ShoalError } from '../../src/base/errors.ts'
import type { StoreView } from '../store/object-store.ts'

export interface FoundContainer {
  readonly nodeId: string
  readonly containerId: string
}

/**
 * Finds a task's container by id, unique id prefix, task name, or name prefix down to "service.slot". A slot means its
 * newest task, preferring a running one. Undefined if there is no such container.
 * @throws ShoalError `ambiguous-reference` (invalid-argument), `task-without-container` (not-found)
 */
export function findContainer(view: StoreView, ref: string): FoundContainer | undefined {
  const name = ref.replace(/^\//, '')
  return (/^[0-9a-f]{1,64}$/.test(name) ? findById(view, name) : undefined) ?? findByName(view, name)
}

function findById(view: StoreView, id: string): FoundContainer | undefined {
  const matches = view.list('task').filter(task => isOfService(task) && containerIdOf(task).startsWith(id))
  if (matches.length > 1)
    throw new ShoalError('invalid-argument', 'ambiguous-reference', `multiple IDs found with provided prefix: ${id}`)
  return matches.map(locationOf)[0]
}

function findByName(view: StoreView, name: string): FoundContainer | undefined {
  // A service's name must not match a container, so that `docker inspect NAME` still finds the service.
  if (!name.includes('.') || view.findByName('service', name) !== undefined) return undefined
  const [task] = tasksNamed(view, name).toSorted(
    (a, b) => rankOf(view, b) - rankOf(view, a) || createdMsOf(b) - createdMsOf(a),
  )
  if (task === undefined) return undefined
  if (containerIdOf(task) === '')
    throw new ShoalError(
      'not-found',
      'task-without-container',
      `No such container: ${name}: the task has none in its state, ${stateOf(task)}; docker service ps tells more`,
    )
  return locationOf(task)
}

/** Service names may contain dots, so each dot is tried as the start of the slot. */
function tasksNamed(view: StoreView, name: string): readonly Task[] {
  const dots = [...name.matchAll(/\./g)].map(({ index }) => index)
  const serviceIds = dots.flatMap(at => view.findByName('service', name.slice(0, at))?.id ?? [])
  // One-off tasks are stored without a service, and may outlive theirs.
  const oneOffs = name.includes('.run') ? view.list('task').filter(isOneOff) : []
  const tasks = [...serviceIds.flatMap(id => view.tasksOfService(id)), ...oneOffs]
  return tasks.filter(task => isOfService(task) && isNamed(task, name))
}

/** Matches "web.1", "web.1.k3x" and the full task name. "web.1" does not match the task web.10. */
function isNamed({ annotations }: Task, name: string): boolean {
  const taskName = annotations?.name ?? ''
  if (!taskName.startsWith(name)) return false
  return name.length > taskName.lastIndexOf('.') || taskName[name.length] === '.'
}

function rankOf(view: StoreView, task: Task): number {
  // The last status from a lost node says "running" long after its task was replaced.
  if (stateOf(task) === 'running' && view.get('node', task.nodeId)?.status?.state !== 'down') return 2
  return containerIdOf(task) === '' ? 0 : 1
}
function createdMsOf(task: Task): number {
  return task.meta?.createdAtMs ?? 0
}

/**
 * Whether this is a service's task or a one-off task, and has a node. Excludes the network attachment tasks of
 * standalone containers, which belong to their host.
 */
function isOfService(task: Task): boolean {
  return originOf(task) !== '' && task.nodeId !== '' && task.spec?.attachment === undefined
}
function containerIdOf(task: Task): string {
  return task.status?.container?.containerId ?? ''
}
function locationOf(task: Task): FoundContainer {
  return { nodeId: task.nodeId, containerId: containerIdOf(task) }
}
