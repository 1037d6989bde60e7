import type { Node, Task } from '../../src/api/generated/objects.ts'
import { isTerminal, serviceMode, stateOf } from '../../src/api/swarm/task-state.ts'
import { readSlice } from '../store/follow-store.ts'
import { concernsTasks } from '../store/node-status.ts'
import type { StoreChange, StoreCommit, StoreView } from '../store/object-store.ts'
import { NodeLoad } from './node-load.ts'

/** Computes each node's load from these tasks. A failed task counts against its node only if the scheduler chose it. */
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
function createLoad(view: StoreView, node: Node): NodeLoad {
  const load = new NodeLoad(node)
  for (const task of view.tasksOfNode(node.id)) countTask(view, load, task, 1)
  return load
}

/** Adds a task to the load. @param times -1 to remove a task that was counted */
function countTask(view: StoreView, load: NodeLoad, task: Task, times: 1 | -1): void {
  const state = stateOf(task)
  if (state === 'pending') return
  if (!isTerminal(state)) {
    if (times > 0) load.add(task)
    else load.remove(task)
  } else if (state === 'failed' || state === 'rejected') {
    if (times < 0) load.removeFailure(groupKey(task), task.id)
    else if (isNodeChosenByScheduler(view, task))
      load.addFailure(groupKey(task), task.id, task.status?.appliedAtMs ?? 0)
  }
}

function isNodeChosenByScheduler(view: StoreView, task: Task): boolean {
  const service = view.get('service', task.serviceId)
  return service !== undefined && (serviceMode(service) === 'replicated' || serviceMode(service) === 'replicated-job')
}

export function groupKey(task: Task): string {
  return `${task.serviceId}/${task.specVersion}`
}

type ChangeOf<K extends StoreChange['kind']> = Extract<StoreChange, { readonly kind: K }>

/**
 * The loads of all nodes, updated as tasks and nodes change. With a million tasks, recounting them for each scheduling
 * pass would take longer than the pass.
 */
export class LoadTable {
  #view: StoreView | undefined
  readonly #loads = new Map<string, NodeLoad>()
  /** Whether `#loads` is sorted by node id. Placement depends on the order, so it must not be the order of arrival. */
  #isSorted = true
  /** Ids of the nodes whose tasks have yet to be counted. */
  #uncounted = new Set<string>()

  /** The state that the loads were computed from; undefined before the first commit. */
  get view(): StoreView | undefined {
    return this.#view
  }

  observe({ view, changes }: StoreCommit): void {
    this.#view = view
    if (changes !== 'all') {
      for (const change of changes) if (change.kind === 'task') this.#followTask(change, view)
      // Nodes last: a load that is rebuilt from the view already includes this commit's task changes.
      for (const change of changes) if (change.kind === 'node') this.#followNode(change, view)
    } else {
      this.#loads.clear()
      this.#uncounted = new Set(view.list('node').map(({ id }) => id))
      this.catchUp()
    }
  }

  /** Counts the tasks of some more nodes. @returns whether all nodes have their load */
  catchUp(): boolean {
    const view = this.#view
    return readSlice(this.#uncounted, id => {
      const node = view?.get('node', id)
      if (view === undefined || node === undefined || this.#loads.has(id)) return 0
      this.#loads.set(id, createLoad(view, node))
      this.#isSorted = false
      return view.tasksOfNode(id).length
    })
  }

  /** Complete once catchUp() has returned true. */
  loads(nowMs: number): ReadonlyMap<string, NodeLoad> {
    if (!this.#isSorted) {
      const sorted = [...this.#loads].sort(([a], [b]) => (a < b ? -1 : 1))
      this.#loads.clear()
      for (const [id, load] of sorted) this.#loads.set(id, load)
      this.#isSorted = true
    }
    for (const load of this.#loads.values()) load.forgetFailures(nowMs)
    return this.#loads
  }

  #followTask({ action, object, old }: ChangeOf<'task'>, view: StoreView): void {
    if (old !== undefined) this.#count(old, -1, view)
    if (action !== 'remove') this.#count(object, 1, view)
  }

  #count(task: Task, times: 1 | -1, view: StoreView): void {
    const load = task.nodeId === '' ? undefined : this.#loads.get(task.nodeId)
    if (load !== undefined) countTask(view, load, task, times)
  }

  #followNode({ action, object: node, old }: ChangeOf<'node'>, view: StoreView): void {
    const load = this.#loads.get(node.id)
    if (action === 'remove') this.#loads.delete(node.id)
    else if (load !== undefined && !concernsTasks(node, old)) load.node = node
    else {
      if (load === undefined) this.#isSorted = false
      this.#loads.set(node.id, createLoad(view, node))
    }
  }
}
