import type { Node, Service, Task } from '../../src/api/generated/objects.ts'
import { isJobMode, isTaskServing, occupiesSlot, serviceMode } from '../../src/api/swarm/task-state.ts'
import type { StoreTx } from '../store/object-store.ts'
import { isTaskDirty } from './task-dirty.ts'
import { volumeHold } from './volume-hold.ts'

/**
 * Resumes tasks on a node that was down and returns, unless a replacement serves already (D-826). Their desired state
 * became `shutdown` meanwhile, but no agent has received that, so nothing has been stopped.
 * @param node the node as it was before it registered
 */
export function resumeTasks(tx: StoreTx, node: Node): void {
  if (node.status?.state !== 'down' || node.downSinceMs === 0 || node.spec?.availability === 'drain') return
  for (const task of tx.tasksOfNode(node.id)) {
    const service = tx.get('service', task.serviceId)
    if (service === undefined || !isGivenUp(task, node) || !isWanted(service, task, node)) continue
    if (volumeHold(tx, task) === 'stop') continue
    // The node was told to unmount the task's cluster volumes, and that request cannot be cancelled.
    if (task.clusterVolumes !== undefined) continue
    const others = tx.tasksOfService(service.id).filter(other => isInPlaceOf(other, task))
    if (others.some(isTaskServing)) continue
    for (const other of others) tx.update('task', { ...other, desiredState: 'remove' })
    tx.update('task', { ...task, desiredState: 'running' })
  }
}

/**
 * Whether the task was last reported as serving, and its desired state became `shutdown` only after the node went down.
 */
function isGivenUp(task: Task, node: Node): boolean {
  return task.desiredState === 'shutdown' && isTaskServing(task) && (task.meta?.updatedAtMs ?? 0) >= node.downSinceMs
}

function isWanted(service: Service, task: Task, node: Node): boolean {
  return !isJobMode(serviceMode(service)) && !isTaskDirty(service, task, node)
}

/** Whether the other task is desired in the same slot; for global services, on the same node. */
function isInPlaceOf(other: Task, task: Task): boolean {
  return (
    other.id !== task.id &&
    occupiesSlot(other) &&
    other.slot === task.slot &&
    (task.slot !== 0 || other.nodeId === task.nodeId)
  )
}
