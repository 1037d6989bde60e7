import type { Task, Volume, VolumeTransfer } from '../../src/api/generated/objects.ts'
import { stopGraceMsOf } from '../../src/api/swarm/defaults.ts'
import { firstToStop } from '../../src/api/swarm/labels/depends-on.ts'
import { isInitializing, isTaskDesired, isTaskLive, stateOf } from '../../src/api/swarm/task-state.ts'
import { isCuttingOver } from '../../src/api/swarm/volume/volume-state.ts'
import { migrationsUsing } from '../start-order/condition.ts'
import type { StoreView } from '../store/object-store.ts'
import { serviceGroups } from '../store/groups/service-groups.ts'
import { volumesOfTask } from '../store/volume-records.ts'
import { isNodeDead } from './node-fitness.ts'

/**
 * What sticky volumes ask of a live task. 'stop': their data is leaving its node, or has left it. 'stay': it runs on,
 * also on a drained node, until the data is nearly copied and it is the task's turn to stop. A task without
 * volumes stays while those of its service group do.
 */
export function volumeHold(view: StoreView, task: Task): 'stop' | 'stay' | undefined {
  if (!isTaskLive(task)) return undefined
  if (task.volumes === undefined) return holdUntilMoved(view, task, volumesOfGroup(view, task))
  const volumes = volumesOfTask(view, task)
  if (volumes.some(volume => volume.nodeId !== task.nodeId)) return 'stop'
  const move = volumes.find(isCuttingOver)?.move
  if (move !== undefined) return mayStopFor(view, task, move) ? 'stop' : 'stay'
  return holdUntilMoved(view, task, volumes)
}

/** The volumes that the task's service group has on its node. */
function volumesOfGroup(view: StoreView, { serviceId, nodeId }: Task): readonly Volume[] {
  const names = serviceGroups(view).get(serviceId)?.volumes ?? []
  return names.flatMap(name => view.volumesNamed(name)).filter(volume => volume.nodeId === nodeId)
}

function holdUntilMoved(view: StoreView, task: Task, volumes: readonly Volume[]): 'stay' | undefined {
  if (volumes.length === 0 || isNodeDead(view.get('node', task.nodeId))) return undefined
  // `stuck` says why a volume's data cannot leave its drained node.
  return volumes.every(({ stuck }) => stuck === undefined) ? 'stay' : undefined
}

/** The running or initialising tasks on the node that must stop so that their volumes can move. */
export function tasksOfMove(view: StoreView, nodeId: string, { id }: VolumeTransfer): readonly Task[] {
  return view
    .tasksOfNode(nodeId)
    .filter(task => stateOf(task) === 'running' || isInitializing(task))
    .filter(task => volumesOfTask(view, task).some(({ move }) => move?.id === id))
}

/**
 * Whether it is the task's turn to stop for a volume move. Tasks stop before their dependencies, and otherwise by
 * longest stop grace period first, so that a site is not down while its background worker finishes. None stops while
 * the data is being initialised or migrated, unless a restore replaces it.
 */
function mayStopFor(view: StoreView, task: Task, move: VolumeTransfer): boolean {
  if (move.phase !== 'stopping' || !isTaskDesired(task) || isNodeDead(view.get('node', task.nodeId))) return true
  const tasks = tasksOfMove(view, task.nodeId, move)
  if (!tasks.some(({ id }) => id === task.id)) return true
  if (
    move.isRestore !== true &&
    tasks.some(each => isInitializing(each) || migrationsUsing(view, each.serviceId).length > 0)
  )
    return false
  const first = firstToStop(tasks, each => each.serviceAnnotations)
  return (
    first.some(({ id }) => id === task.id) && first.every(({ spec }) => stopGraceMsOf(spec) <= stopGraceMsOf(task.spec))
  )
}
