import type { ExplainPlacementResponse, NodePlacement } from '../../src/api/generated/control.ts'
import type { Node, Task } from '../../src/api/generated/objects.ts'
import { isTaskDesired, isTerminal, stateOf } from '../../src/api/swarm/task-state.ts'
import type { StoreView } from '../store/object-store.ts'
import type { VolumeInventories } from '../store/volume-inventories.ts'
import type { Filter } from './filter.ts'
import { createFilters } from './filters.ts'
import { GroupFilters } from './group-filter.ts'
import { loadsOf } from './loads.ts'
import { allowingNearlyFull, Replacements } from './nearly-full.ts'
import type { NodeLoad } from './node-load.ts'
import { surroundingsOf } from './filter-input.ts'
import { VolumeHomes } from './volume-homes.ts'

/** Says what a task is doing or waiting for, and what each node lacks for it. Its own resources count as free. */
export function explainPlacement(
  view: StoreView,
  task: Task | undefined,
  inventories?: VolumeInventories,
): Pick<ExplainPlacementResponse, 'taskId' | 'summary' | 'nodes'> {
  if (task === undefined) return { taskId: '', summary: '', nodes: [] }
  const others = view.list('task').filter(other => other.id !== task.id && stateOf(other) !== 'pending')
  const loads = loadsOf(view, others, Infinity)
  const homes = new VolumeHomes(view, inventories)
  const surroundings = surroundingsOf(view, loads)
  const ofGroup = new GroupFilters(surroundings, inventories).of(task)
  const all = [...createFilters(task, surroundings), ...ofGroup, homes.filterOf(homes.needsOf(task)) ?? []].flat()
  const filters = stateOf(task) === 'pending' && new Replacements(view).has(task) ? allowingNearlyFull(all) : all
  const isPreassigned = task.slot === 0 && task.nodeId !== ''
  const candidates = [...loads.values()].filter(({ node }) => !isPreassigned || node.id === task.nodeId)
  return {
    taskId: task.id,
    summary: `${summaryOf(task, view.get('node', task.nodeId))}${moveOf(task, view)}`,
    nodes: surroundings.clusterVolumes.without(task, () => candidates.map(load => nodePlacement(filters, load))),
  }
}

/** Lists all filters that fail, while the scheduler counts only the first. */
function nodePlacement(filters: readonly Filter[], load: NodeLoad): NodePlacement {
  return {
    nodeId: load.node.id,
    hostname: load.node.description?.hostname ?? '',
    lacks: filters
      .filter(filter => !filter.isFit(load))
      .flatMap(filter => filter.lacks(load).map(lack => ({ filter: filter.name, ...lack }))),
  }
}

function moveOf({ move, restart }: Task, view: StoreView): string {
  if (move !== undefined)
    return `; it goes to ${view.get('node', move.nodeId)?.description?.hostname || move.nodeId} (${move.reason})`
  return restart?.moveReason === undefined ? '' : `; it was moved there (${restart.moveReason})`
}

function summaryOf(task: Task, node: Node | undefined): string {
  const state = stateOf(task)
  const err = task.status?.err ?? ''
  const hostname = node?.description?.hostname || task.nodeId
  if (isTerminal(state)) return `has ended: ${state}${err === '' ? '' : ` (${err})`}`
  if (!isTaskDesired(task)) return 'is being stopped'
  if (task.waitsFor !== undefined) return `waits for ${task.waitsFor}`
  if (state === 'new') return `waits for addresses and ports${err === '' ? '' : `: ${err}`}`
  if (state === 'pending') return `waits for a node: ${err === '' ? 'it is about to be placed' : err}`
  if (state === 'running')
    return `runs on ${hostname}${task.status?.warning === undefined ? '' : `; warning: ${task.status.warning}`}`
  if (node !== undefined && node.status?.state !== 'ready')
    return `waits for ${hostname}, which is ${node.status?.state}`
  if (state === 'assigned') return `waits until ${hostname} has taken it`
  if (state === 'preparing') return `waits for ${hostname} to have its image, networks and volumes`
  if (state === 'ready' && task.desiredState === 'ready') return `waits on ${hostname} for its turn: ${turnOf(task)}`
  return `is ${state} on ${hostname}`
}

function turnOf({ restart }: Task): string {
  return restart?.waitForPredecessor === true
    ? 'the task before it has to stop, and the delay to pass'
    : 'the delay of its restart policy has to pass'
}
