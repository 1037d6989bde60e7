import type { Task } from '../../src/api/generated/objects.ts'
import { isTaskDesired, isTerminal, stateOf } from '../../src/api/swarm/task-state.ts'
import type { StoreView } from '../store/object-store.ts'
import { CLUSTER_VOLUME_FILTER } from './cluster-volume-filter.ts'
import type { ClusterVolumeUsage } from './cluster-volume-usage.ts'
import type { Filter } from './filter.ts'
import { isFit } from './filters.ts'
import type { NodeLoad } from './node-load.ts'

/** Filters for what a task holds exclusively, so that its successor has to wait for it to stop. */
const OWN_FILTERS: ReadonlySet<string> = new Set(['host-ports', 'max-replicas', 'gpus'])

export interface Stage {
  readonly view: StoreView
  readonly clusterVolumes: ClusterVolumeUsage
  /** The loads that the filters use. */
  readonly loads: ReadonlyMap<string, NodeLoad>
  /** Tasks placed by this plan, which the view does not have yet. */
  readonly placed: Iterable<readonly [load: NodeLoad, task: Task]>
}

/**
 * Finds tasks that block a start-first update: they fit neither beside their predecessor nor on another node, and no
 * room is about to become free.
 * @param filters the filters of the tasks' group
 */
export function createExclusionCheck(filters: readonly Filter[], stage: Stage): (task: Task) => boolean {
  let waits: boolean | undefined
  return task => {
    const { restart, nodeId } = task
    if (restart?.byUpdate !== true || restart.waitForPredecessor) return false
    const old = stage.view.get('task', restart.predecessorId)
    const load = stage.loads.get(old?.nodeId ?? '')
    if (old === undefined || load === undefined || !isTaskDesired(old)) return false
    if (isKeptFromVolumes(old, filters, stage)) return true
    if (!filters.some(filter => OWN_FILTERS.has(filter.name) && !filter.isFit(load))) return false
    // A task that was created for one node fits only there.
    if (nodeId !== '') return nodeId === old.nodeId && isFitWithout([old], filters, stage.loads)
    waits ??= isFitWithout(leavingTasks(task.serviceId, stage), filters, stage.loads)
    return !waits && isFitWithout([old], filters, stage.loads)
  }
}

/** Whether the successor needs a cluster volume that only the end of `old` frees. */
function isKeptFromVolumes(old: Task, filters: readonly Filter[], { loads, clusterVolumes }: Stage): boolean {
  const volumes = filters.find(({ name }) => name === CLUSTER_VOLUME_FILTER)
  if (volumes === undefined || old.clusterVolumes === undefined) return false
  const barred = [...loads.values()].filter(load => !volumes.isFit(load))
  return clusterVolumes.without(old, () =>
    barred.some(load => isFit(filters, load) || (load.node.id === old.nodeId && isFitWithout([old], filters, loads))),
  )
}

/** Tasks that are to stop, or will be once their successor runs. */
function leavingTasks(serviceId: string, { view, placed }: Stage): readonly Task[] {
  const tasks = view.tasksOfService(serviceId).filter(task => !isTerminal(stateOf(task)))
  const successors = tasks.filter(task => task.nodeId !== '' && isTaskDesired(task))
  for (const [, task] of placed) if (task.serviceId === serviceId) successors.push(task)
  const replaced = new Set(successors.map(({ restart }) => restart?.predecessorId))
  return tasks.filter(task => !isTaskDesired(task) || replaced.has(task.id))
}

/** Whether one of their nodes has room once these tasks are gone. */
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
