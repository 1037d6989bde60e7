import type { Node, Task } from '../../src/api/generated/objects.ts'
import { isTerminal, serviceMode, stateOf } from '../../src/api/swarm/task-state.ts'
import type { StoreView } from '../store/object-store.ts'
import { NodeLoad } from './node-load.ts'

/** The load of every node, counting these tasks and the failures of those that the scheduler placed. */
export function loadsOf(view: StoreView, tasks: Iterable<Task>, nowMs: number): Map<string, NodeLoad> {
  const loads = new Map(view.list('node').map(node => [node.id, new NodeLoad(node)]))
  for (const task of tasks) {
    const load = task.nodeId === '' ? undefined : loads.get(task.nodeId)
    if (load !== undefined) countTask(view, load, task, 1)
  }
  for (const load of loads.values()) load.forgetFailures(nowMs)
  return loads
}

/** The load of a node with all its tasks. */
export function createLoad(view: StoreView, node: Node): NodeLoad {
  const load = new NodeLoad(node)
  for (const task of view.tasksOfNode(node.id)) countTask(view, load, task, 1)
  return load
}

/** Adds a task to the load. @param times -1 to remove a task that was counted */
export function countTask(view: StoreView, load: NodeLoad, task: Task, times: 1 | -1): void {
  const state = stateOf(task)
  if (state === 'pending') return
  if (!isTerminal(state)) {
    if (times > 0) load.add(task)
    else load.remove(task)
  } else if (state === 'failed' || state === 'rejected') {
    if (times < 0) load.removeFailure(groupKey(task), task.id)
    else if (wasPlaced(view, task)) load.addFailure(groupKey(task), task.id, task.status?.appliedAtMs ?? 0)
  }
}

function wasPlaced(view: StoreView, task: Task): boolean {
  const service = view.get('service', task.serviceId)
  return service !== undefined && (serviceMode(service) === 'replicated' || serviceMode(service) === 'replicated-job')
}

export function groupKey(task: Task): string {
  return `${task.serviceId}/${task.specVersion}`
}
