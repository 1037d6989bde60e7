import type { Service, Task } from '../../src/api/generated/objects.ts'
import { taskSlotText } from '../../src/api/swarm/task-name.ts'
import { isTaskDesired, isTerminal, occupiesNode, stateOf } from '../../src/api/swarm/task-state.ts'
import { groupBy } from '../../src/base/group-by.ts'
import { memoize } from '../../src/base/memoize.ts'
import type { StoreView } from '../store/object-store.ts'
import { CLUSTER_VOLUME_FILTER } from './cluster-volume-filter.ts'
import type { ClusterVolumeUsage } from './cluster-volume-usage.ts'
import type { Filter } from './filter.ts'
import { isFit } from './filters.ts'
import { addTo, type NodeLoad } from './node-load.ts'

/** Filters for what a task holds exclusively, so that its successor has to wait for it to stop. */
const EXCLUSIVE_FILTERS: ReadonlySet<string> = new Set(['host-ports', 'max-replicas', 'gpus'])

/** Bounds the search where the task history is unlimited. */
const PREDECESSORS_MAX = 10

export interface ExclusionContext {
  readonly view: StoreView
  readonly clusterVolumes: ClusterVolumeUsage
  /** The loads that the filters use. */
  readonly loads: ReadonlyMap<string, NodeLoad>
  readonly predecessors: Predecessors
  /** Tasks placed in this scheduling pass, which the view does not have yet. */
  readonly placed: Iterable<readonly [load: NodeLoad, task: Task]>
}

/** By the id of a pending task: the task of its slot that still occupies a node, and that it is to replace. */
export type Predecessors = ReadonlyMap<string, Task>

export function predecessorsOf(view: StoreView, pending: readonly Task[]): Predecessors {
  const placedOf = memoize((service: Service) =>
    groupBy(view.tasksOfService(service.id).filter(occupiesNode), taskSlotText),
  )
  const find = (task: Task): Task | undefined => {
    // `besideSinceMs` is set on the successor of a task that is leaving its node, as in a drain.
    const { byUpdate, waitForPredecessor, besideSinceMs, predecessorId = '' } = task.restart ?? {}
    if (!byUpdate && !waitForPredecessor && besideSinceMs === undefined) return undefined
    const [named, service] = [view.get('task', predecessorId), view.get('service', task.serviceId)]
    if (named !== undefined && occupiesNode(named) && isTaskDesired(named)) return named
    // Fall back to the slot's placed task: this task or its predecessor may have been replaced by a restart.
    const placed = service && placedOf(service).get(taskSlotText(task))
    return placed?.find(isTaskDesired) ?? placed?.[0]
  }
  return new Map(pending.flatMap(task => [find(task) ?? []].flat().map(old => [task.id, old])))
}

/** By node id: the number of old tasks with a start-first successor. Empty unless `task` is such a successor. */
export function countOutgoing(view: StoreView, task: Task): ReadonlyMap<string, number> {
  const counts = new Map<string, number>()
  if (!startsFirst(task)) return counts
  const desired = view.tasksOfService(task.serviceId).filter(isTaskDesired)
  const replaced = new Set(desired.filter(startsFirst).map(({ restart }) => restart?.predecessorId))
  for (const old of desired) if (replaced.has(old.id) && occupiesNode(old)) addTo(counts, old.nodeId, 1)
  return counts
}

function startsFirst({ restart }: Task): boolean {
  return restart?.byUpdate === true && !restart.waitForPredecessor
}

/**
 * Returns a test for whether a task that fits nowhere would fit once its predecessor has stopped. A start-first task
 * passes only if the two cannot share a cluster volume, or if they conflict under EXCLUSIVE_FILTERS and no other task
 * is about to make room.
 * @param filters the filters of the tasks' group
 */
export function createExclusionCheck(filters: readonly Filter[], context: ExclusionContext): (task: Task) => boolean {
  let isRoomComingFree: boolean | undefined
  return task => {
    const { restart, nodeId } = task
    const old = context.predecessors.get(task.id)
    const load = context.loads.get(old?.nodeId ?? '')
    if (old === undefined || load === undefined) return false
    if (!isTaskDesired(old)) return restart?.excludesPredecessor === true
    if (isKeptFromVolumes(old, filters, context)) return true
    // Stop-first. The caller has already taken `old` out of the replica count; `shutdown` avoids doing that twice.
    if (restart?.waitForPredecessor) return isFitWithout([{ ...old, desiredState: 'shutdown' }], filters, context.loads)
    if (!filters.some(filter => EXCLUSIVE_FILTERS.has(filter.name) && !filter.isFit(load))) return false
    // A task that was created for one node fits only there.
    if (nodeId !== '') return nodeId === old.nodeId && isFitWithout([old], filters, context.loads)
    isRoomComingFree ??= isFitWithout(leavingTasks(task.serviceId, context), filters, context.loads)
    return !isRoomComingFree && isFitWithout([old], filters, context.loads)
  }
}

/** Whether the successor needs a cluster volume that only the end of `old` frees. */
function isKeptFromVolumes(
  old: Task,
  filters: readonly Filter[],
  { loads, clusterVolumes }: ExclusionContext,
): boolean {
  const volumes = filters.find(({ name }) => name === CLUSTER_VOLUME_FILTER)
  if (volumes === undefined || old.clusterVolumes === undefined) return false
  const barred = [...loads.values()].filter(load => !volumes.isFit(load))
  return clusterVolumes.without(old, () =>
    barred.some(load => isFit(filters, load) || (load.node.id === old.nodeId && isFitWithout([old], filters, loads))),
  )
}

/** Tasks that are to stop, or will be once their successor runs. */
function leavingTasks(serviceId: string, { view, placed }: ExclusionContext): readonly Task[] {
  const tasks = view.tasksOfService(serviceId).filter(task => !isTerminal(stateOf(task)))
  const successors = tasks.filter(task => task.nodeId !== '' && isTaskDesired(task))
  for (const [, task] of placed) if (task.serviceId === serviceId) successors.push(task)
  // A superseded update frees no place: its old tasks may stay until the current update reaches their slots.
  const startedAtMs = view.get('service', serviceId)?.updateStatus?.startedAtMs ?? 0
  const current = successors.filter(({ restart }) => !restart?.byUpdate || restart.updateStartedAtMs === startedAtMs)
  const replaced = new Set(current.map(({ restart }) => restart?.predecessorId))
  return tasks.filter(task => !isTaskDesired(task) || replaced.has(task.id))
}

/** Whether one of these tasks' nodes passes the filters once the tasks are gone. */
function isFitWithout(
  tasks: readonly Task[],
  filters: readonly Filter[],
  loads: ReadonlyMap<string, NodeLoad>,
): boolean {
  const counted = tasks.flatMap(task => {
    const load = loads.get(task.nodeId)
    return load === undefined || isTerminal(stateOf(task)) || stateOf(task) === 'pending' ? [] : [{ task, load }]
  })
  for (const { task, load } of counted) load.remove(task)
  try {
    return counted.some(({ load }) => isFit(filters, load))
  } finally {
    for (const { task, load } of counted) load.add(task)
  }
}

/** The nodes where a predecessor of these tasks has pre-pulled or run their new image, so no registry is needed. */
export function preparedNodes(view: StoreView, tasks: readonly Task[]): ReadonlySet<string> {
  return new Set(tasks.flatMap(task => preparedNode(view, task) ?? []))
}

function preparedNode(view: StoreView, task: Task): string | undefined {
  let before = predecessorOf(view, task)
  const fetched = before?.status?.fetched
  if (fetched?.specVersion === task.specVersion && fetched.hasImages) return before?.nodeId
  // As in a rollback: an earlier task ran the image, and the last one did not.
  for (let steps = 0; before !== undefined && steps < PREDECESSORS_MAX; steps++) {
    const hasRun = before.spec?.container?.image === task.spec?.container?.image && before.status?.state !== 'rejected'
    if (hasRun) return steps === 0 ? undefined : before.nodeId
    before = predecessorOf(view, before)
  }
  return undefined
}

function predecessorOf(view: StoreView, { restart }: Task): Task | undefined {
  return restart === undefined ? undefined : view.get('task', restart.predecessorId)
}
