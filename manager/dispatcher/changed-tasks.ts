import type { Assignment, AssignmentChange } from '../../src/api/generated/dispatcher.ts'
import type { Node, Task } from '../../src/api/generated/objects.ts'
import { isAtLeast, isTaskLive, stateOf } from '../../src/api/swarm/task-state.ts'
import type { StoreView } from '../store/object-store.ts'
import {
  asAssigned,
  belongsOnNode,
  diffAssignments,
  hasNetworks,
  isSameTask,
  networksOfHost,
  type AssignmentSet,
} from './assignment-set.ts'

/**
 * The assignment changes for a node when only these tasks have changed. Comparing all of a node's tasks each time would
 * take most of a leader's time while thousands of nodes start theirs.
 * @returns undefined when the tasks may add or remove secrets, configs or networks: compute the whole set then
 */
export function changesOfTasks(
  view: StoreView,
  nodeId: string,
  sent: AssignmentSet,
  taskIds: Iterable<string>,
): readonly AssignmentChange[] | undefined {
  const node = view.get('node', nodeId)
  if (node === undefined) return undefined
  const from = new Map<string, { readonly task: Task }>()
  const to = new Map<string, { readonly task: Task }>()
  for (const id of taskIds) {
    const key = `task/${id}`
    const before = sent.get(key)?.task
    const task = placedTask(view, node, id)
    if (
      hasDependencies(before) ||
      hasDependencies(task) ||
      (task !== undefined && before === undefined && !hasNetworks(node, task))
    )
      return undefined
    if (before !== undefined) from.set(key, { task: before })
    if (task !== undefined) to.set(key, { task: asAssigned(view, task) })
  }
  return diffAssignments(from, to)
}

function placedTask(view: StoreView, node: Node, id: string): Task | undefined {
  const task = view.get('task', id)
  return task !== undefined && task.nodeId === node.id && belongsOnNode(task) ? task : undefined
}

function hasDependencies(task: Task | undefined): boolean {
  const container = task?.spec?.container
  return (
    (container !== undefined && (container.secrets.length > 0 || container.configs.length > 0)) ||
    (task !== undefined && networksOfHost(task).length > 0)
  )
}

/** Applies changes of tasks to the set of what was sent. */
export function applyChanges(set: Map<string, Assignment>, changes: readonly AssignmentChange[]): void {
  for (const { assignment, action } of changes) {
    if (assignment?.task === undefined) continue
    const key = `task/${assignment.task.id}`
    if (action === 'remove') set.delete(key)
    else set.set(key, assignment)
  }
}

/**
 * Saves memory by replacing a task in `sent` with the store's equivalent object. Otherwise the leader would hold two
 * copies of each task.
 */
export function shareTask(sent: Map<string, Assignment>, task: Task): void {
  const key = `task/${task.id}`
  const known = sent.get(key)?.task
  if (known !== undefined && isSameTask(known, task)) sent.set(key, { task })
}

/** Whether the task's node must be told of this change. Most changes are statuses that it reported itself. */
export function concernsNode(task: Task, old: Task | undefined): boolean {
  if (task.nodeId === '') return false
  if (
    old === undefined ||
    old.desiredState !== task.desiredState ||
    old.nodeId !== task.nodeId ||
    old.isSpared !== task.isSpared ||
    isTaskLive(old) !== isTaskLive(task)
  )
    return true
  return isAtLeast(stateOf(task), 'assigned') && !isAtLeast(stateOf(old), 'assigned')
}
