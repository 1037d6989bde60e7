import type { ClusterMounts } from '../../src/api/generated/cluster-volumes.ts'
import type { Node, Task } from '../../src/api/generated/objects.ts'
import { ownersOf } from '../../src/api/swarm/host/sidecars.ts'
import { isOneOff } from '../../src/api/swarm/one-off.ts'
import type { GenericResource } from '../../src/api/generated/specs.ts'
import { isTaskDesired } from '../../src/api/swarm/task-state.ts'
import { isSameData } from '../../src/base/same-data.ts'
import type { StoreView } from '../store/object-store.ts'
import type { VolumeInventories } from '../store/volume-inventories.ts'
import { hasOwnClusterVolumes } from './cluster-volume-filter.ts'
import {
  countOutgoing,
  createExclusionCheck,
  predecessorsOf,
  preparedNodes,
  type Predecessors,
} from './predecessors.ts'
import type { Filter, Surroundings } from './filter.ts'
import { createFilters, explain, isFit, type Explanation } from './filters.ts'
import { GroupFilters } from './group-filter.ts'
import { groupKey, loadsOf } from './loads.ts'
import { allowingNearlyFull, isNearlyFull, Replacements } from './nearly-full.ts'
import type { NodeLoad } from './node-load.ts'
import { PlacementTree } from './placement-tree.ts'
import { treeLevels } from './preferences.ts'
import { constraintsAboutServices, isNear } from './service-constraints.ts'
import { surroundingsOf } from './filter-input.ts'
import { explainVolumes, VolumeHomes, type VolumeNeed } from './volume-homes.ts'

/** The plan for one pending task. */
export type Placement =
  | {
      readonly kind: 'assign'
      readonly taskId: string
      readonly nodeId: string
      readonly generic: readonly GenericResource[]
      readonly isPreassigned: boolean
      readonly clusterVolumes?: ClusterMounts
    }
  | {
      readonly kind: 'explain'
      readonly taskId: string
      readonly err: string
      readonly unmet: Explanation['unmet']
      readonly excludesPredecessor: boolean
    }
  | { readonly kind: 'shut-down'; readonly taskId: string }

export interface PlacementPlan {
  readonly placements: readonly Placement[]
  /** Number of tasks that stay pending, and may fit after a change of nodes or tasks. */
  readonly unplaced: number
  /** Some of these tasks wait for tasks of other services to be placed. */
  readonly awaitsNeighbours: boolean
}

/**
 * Places all pending tasks. Pure: the same view gives the same plan, and after a plan was applied there is nothing left
 * to do (D-123).
 * @param loads loads of the same view; unchanged afterwards
 */
export function planPlacements(
  view: StoreView,
  nowMs: number,
  loads: ReadonlyMap<string, NodeLoad> = loadsOf(view, view.list('task'), nowMs),
  inventories?: VolumeInventories,
): PlacementPlan {
  const waiting = [...view.waitingTasks('pending')]
  const pending = waiting.filter(task => isTaskDesired(task) && task.waitsFor === undefined)
  const unwanted = waiting.filter(task => task.desiredState === 'shutdown')
  const placements = unwanted.map(({ id }): Placement => ({ kind: 'shut-down', taskId: id }))
  if (pending.length === 0) return { placements, unplaced: 0, awaitsNeighbours: false }
  const predecessors = predecessorsOf(view, pending)
  using run = new Run(view, loads, inventories, predecessors)
  // Successors come first, so that no other task takes the place that a predecessor has freed for them.
  const isSuccessor = ({ id, restart }: Task): boolean => predecessors.has(id) || restart?.excludesPredecessor === true
  for (const tasks of [pending.filter(isSuccessor), pending.filter(task => !isSuccessor(task))]) {
    for (const task of tasks) if (task.nodeId !== '') run.asIfStopping([task], () => run.confirm(task))
    run.spreadAll(groupsOf(tasks))
    run.reserve()
  }
  return {
    placements: [...placements, ...run.placements],
    unplaced: run.unplaced,
    awaitsNeighbours: run.awaitsNeighbours,
  }
}

/** Groups tasks by service and spec version, which are placed together; the lowest slots come first. */
function groupsOf(pending: readonly Task[]): Task[][] {
  const groups = new Map<string, Task[]>()
  for (const task of pending) {
    if (task.nodeId !== '') continue
    const key = hasOwnClusterVolumes(task) || isOneOff(task) ? task.id : groupKey(task)
    const group = groups.get(key)
    if (group === undefined) groups.set(key, [task])
    else group.push(task)
  }
  return [...groups.values()].map(group => group.sort((a, b) => a.slot - b.slot))
}

/** One pass over the pending tasks, in which each placement affects the next. */
class Run implements Disposable {
  readonly placements: Placement[] = []
  unplaced = 0
  awaitsNeighbours = false
  readonly #loads: ReadonlyMap<string, NodeLoad>
  readonly #surroundings: Surroundings
  readonly #added: (readonly [load: NodeLoad, task: Task])[] = []
  readonly #homes: VolumeHomes
  readonly #groupFilters: GroupFilters
  readonly #replacements: Replacements
  readonly #predecessors: Predecessors
  /** Pending tasks that are to get the place of their predecessor. */
  readonly #heirs: Task[] = []

  constructor(
    view: StoreView,
    loads: ReadonlyMap<string, NodeLoad>,
    inventories: VolumeInventories | undefined,
    predecessors: Predecessors,
  ) {
    this.#predecessors = predecessors
    this.#homes = new VolumeHomes(view, inventories)
    this.#replacements = new Replacements(view)
    this.#loads = loads
    this.#surroundings = surroundingsOf(view, loads)
    this.#groupFilters = new GroupFilters(this.#surroundings, inventories)
  }

  /** Removes the planned tasks from the loads. */
  [Symbol.dispose](): void {
    for (const [load, task] of this.#added) load.remove(task)
  }

  /** Runs `place` while the predecessors of stop-first tasks hold their resources, but do not count as replicas. */
  asIfStopping(tasks: readonly Task[], place: () => void): void {
    const stopping = tasks.flatMap(
      ({ id, restart }) => (restart?.waitForPredecessor && this.#predecessors.get(id)) || [],
    )
    const count = (times: 1 | -1): void => {
      for (const task of stopping.filter(isTaskDesired)) {
        const load = this.#loads.get(task.nodeId)
        if (load === undefined) continue
        load.count(task, times)
        this.#surroundings.neighbours.add(load, task.serviceId, times)
      }
    }
    count(-1)
    try {
      place()
    } finally {
      count(1)
    }
  }

  /** Keeps the tasks that follow from taking the processors, memory and ports that the heirs will need. */
  reserve(): void {
    for (const heir of this.#heirs.splice(0)) {
      const load = this.#loads.get(this.#predecessors.get(heir.id)?.nodeId ?? '')
      if (load === undefined) continue
      load.add(heir)
      this.#added.push([load, heir])
    }
  }

  /** Checks a task with a preassigned node, which only has to pass the filters there. */
  confirm(task: Task): void {
    const load = this.#loads.get(task.nodeId)
    // The container of a network attachment already runs there, so the node's availability does not matter.
    const all = task.spec?.attachment === undefined ? createFilters(task, this.#surroundings) : []
    const filters =
      load !== undefined && isNearlyFull(load) && this.#replacements.has(task) ? allowingNearlyFull(all) : all
    if (load !== undefined && isFit(filters, load)) this.#assign(task, load, true)
    else this.#leaveAll([task], filters, load === undefined ? [] : [load])
  }

  /**
   * Places all groups. Groups with affinity to others come after these, in several passes while that places more tasks.
   */
  spreadAll(groups: readonly (readonly Task[])[]): void {
    let waiting: (readonly Task[])[] = []
    for (const group of groups) {
      if (wantsNeighbours(group)) waiting.push(group)
      else this.asIfStopping(group, () => this.#spread(group))
    }
    while (waiting.length > 0) {
      const ready = waiting.filter(group => this.#hasPlaceFor(group))
      for (const group of ready.length > 0 ? ready : waiting) this.asIfStopping(group, () => this.#spread(group))
      waiting = ready.length > 0 ? waiting.filter(group => !ready.includes(group)) : []
    }
  }

  #hasPlaceFor([first]: readonly Task[]): boolean {
    if (first === undefined) return false
    const filters = createFilters(first, this.#surroundings)
    return [...this.#loads.values()].some(load => isFit(filters, load))
  }

  #spread(group: readonly Task[]): void {
    const [first] = group
    if (first === undefined) return
    const own = [...createFilters(first, this.#surroundings), ...this.#homes.oneOffFiltersOf(first)]
    const withGroup = [...own, ...this.#groupFilters.of(first)]
    // Data that lies away from a service group keeps its task there, but a sidecar could not start.
    const filters = ownersOf(first.spec, first.serviceAnnotations).length > 0 ? withGroup : own
    const isSticky = this.#homes.needsOf(first).length > 0
    const free = isSticky ? group.filter(task => !this.#placeAtData(task, filters)) : group
    if (free.length === 0) return
    const volumes = isSticky ? this.#homes.filterOf(this.#homes.needsOf(free[0] ?? first)) : undefined
    const all = volumes === undefined ? withGroup : [...withGroup, volumes]
    const tree = this.#treeOf(first, [...this.#loads.values()], all, preparedNodes(this.#surroundings.view, free))
    for (const [index, task] of free.entries()) {
      // The task before it may have made the volume that this one shares.
      if (isSticky && index > 0 && this.#placeAtData(task, filters)) continue
      if (this.#placeIn(tree, task, all, isSticky ? this.#homes.needsOf(task) : [])) continue
      return this.#placeRest(free.slice(index), filters, all, isSticky)
    }
  }

  /**
   * Gives nearly full nodes to the replacements among tasks that fit no other, and leaves the rest pending.
   * @param all `filters`, and those of the tasks' service group and volumes
   */
  #placeRest(tasks: readonly Task[], filters: readonly Filter[], all: readonly Filter[], isSticky: boolean): void {
    const loads = [...this.#loads.values()]
    const replacements = loads.some(isNearlyFull) ? tasks.filter(task => this.#replacements.has(task)) : []
    const [first] = replacements
    if (first === undefined) return this.#leaveAll(tasks, all, loads)
    const lenient = allowingNearlyFull(all)
    const tree = this.#treeOf(first, loads, lenient)
    const left = replacements.filter(task => {
      if (isSticky && this.#placeAtData(task, filters)) return false
      return !this.#placeIn(tree, task, lenient, isSticky ? this.#homes.needsOf(task) : [])
    })
    this.#leaveAll(left, lenient, loads)
    this.#leaveAll(
      tasks.filter(task => !this.#replacements.has(task)),
      all,
      loads,
    )
  }

  /** Places a task whose data lies on certain nodes, or leaves it pending. @returns false if any node will do */
  #placeAtData(task: Task, filters: readonly Filter[]): boolean {
    const needs = this.#homes.needsOf(task)
    const homes = needs.find(need => need.homes.length > 0)?.homes ?? []
    const volumes = this.#homes.filterOf(needs)
    if (volumes === undefined || (homes.length === 0 && needs.every(({ doubt }) => doubt === undefined))) return false
    const strict = [...filters, volumes]
    const loads = homes.flatMap(({ nodeId }) => this.#loads.get(nodeId) ?? [])
    const all = loads.some(isNearlyFull) && this.#replacements.has(task) ? allowingNearlyFull(strict) : strict
    for (const each of new Set([strict, all]))
      if (this.#placeIn(this.#treeOf(task, loads, each), task, each, needs)) return true
    this.#leaveAll([task], all, loads, { reason: explainVolumes(this.#homes, needs, all, this.#loads) })
    return true
  }

  #treeOf(
    task: Task,
    loads: readonly NodeLoad[],
    filters: readonly Filter[],
    prepared?: ReadonlySet<string>,
  ): PlacementTree {
    const fit = loads.filter(load => isFit(filters, load))
    return new PlacementTree(fit, treeLevels(task, this.#surroundings), {
      serviceId: task.serviceId,
      key: groupKey(task),
      prepared,
      // Counting reads all tasks of the service, which is wasted on each task that only its volume's node can take.
      outgoing: fit.length > 1 ? countOutgoing(this.#surroundings.view, task) : new Map(),
    })
  }

  #placeIn(tree: PlacementTree, task: Task, filters: readonly Filter[], needs: readonly VolumeNeed[]): boolean {
    const assign = (load: NodeLoad): void => {
      this.#assign(task, load, false)
      this.#homes.add(task, needs, load.node.id)
    }
    return tree.placeNext(load => isFit(filters, load), assign) !== undefined
  }

  #assign(task: Task, load: NodeLoad, isPreassigned: boolean): void {
    const generic = load.chooseResources(task)
    const placed = { ...task, nodeId: load.node.id, genericResources: generic }
    load.add(placed)
    this.#added.push([load, placed])
    this.#surroundings.neighbours.add(load, task.serviceId)
    this.#groupFilters.add(placed)
    const clusterVolumes = this.#surroundings.clusterVolumes.take(task, load.node)
    this.placements.push({
      kind: 'assign',
      taskId: task.id,
      nodeId: load.node.id,
      generic,
      isPreassigned,
      ...(clusterVolumes !== undefined && { clusterVolumes }),
    })
  }

  #leaveAll(
    tasks: readonly Task[],
    filters: readonly Filter[],
    loads: readonly NodeLoad[],
    { reason, unmet } = explain(filters, loads),
  ): void {
    const err = reason === '' ? 'no suitable node' : `no suitable node (${reason})`
    const { view, clusterVolumes } = this.#surroundings
    const isExcluding = createExclusionCheck(filters, {
      view,
      clusterVolumes,
      loads: this.#loads,
      predecessors: this.#predecessors,
      placed: this.#added,
    })
    for (const task of tasks) {
      this.unplaced++
      this.awaitsNeighbours ||= wantsNeighbours([task])
      const excludesPredecessor = isExcluding(task)
      if (excludesPredecessor) this.#heirs.push(task)
      const isKnown = task.status?.err === err && isSameData(task.status.unmet, unmet)
      if (!isKnown || (task.restart?.excludesPredecessor ?? false) !== excludesPredecessor)
        this.placements.push({ kind: 'explain', taskId: task.id, err, unmet, excludesPredecessor })
    }
  }
}

function wantsNeighbours([first]: readonly Task[]): boolean {
  return constraintsAboutServices(first?.spec?.placement?.constraints).some(isNear)
}

/** The task with its placement applied, or undefined when it is no longer pending. */
export function placedTask(task: Task | undefined, placement: Placement, nowMs: number): Task | undefined {
  if (task?.status === undefined || task.status.state !== 'pending') return undefined
  if (task.waitsFor !== undefined && placement.kind !== 'shut-down') return undefined
  const { unmet: _unmet, ...status } = { ...task.status, timestampMs: nowMs, appliedAtMs: nowMs }
  switch (placement.kind) {
    case 'explain': {
      const { err, unmet, excludesPredecessor } = placement
      const { restart } = task
      const isNews = restart !== undefined && (restart.excludesPredecessor ?? false) !== excludesPredecessor
      return {
        ...task,
        status: { ...status, err, ...(unmet && { unmet }) },
        ...(isNews && { restart: { ...restart, excludesPredecessor } }),
      }
    }
    case 'shut-down':
      return isTaskDesired(task)
        ? undefined
        : { ...task, status: { ...status, state: 'shutdown', message: 'shutdown', err: '' } }
    case 'assign': {
      if (!isTaskDesired(task)) return undefined
      const message = placement.isPreassigned
        ? 'scheduler confirmed task can run on preassigned node'
        : 'scheduler assigned task to node'
      return {
        ...task,
        nodeId: placement.nodeId,
        genericResources: placement.generic,
        ...(placement.clusterVolumes !== undefined && { clusterVolumes: placement.clusterVolumes }),
        status: { ...status, state: 'assigned', message, err: '' },
      }
    }
  }
}

/** Whether the node changed in a field that placement depends on. */
export function changesPlacement(node: Node, old: Node | undefined): boolean {
  return (
    old === undefined ||
    node.status?.state !== old.status?.state ||
    node.status?.addr !== old.status?.addr ||
    node.role !== old.role ||
    node.spec !== old.spec ||
    node.description !== old.description
  )
}
