/** Makes the tasks of a service group follow it to another node, and sidecars follow their owners. */
import type { Task } from '../../src/api/generated/objects.ts'
import { nodeMeetsConstraints } from '../../src/api/swarm/constraint.ts'
import { OWNER_STOPPED } from '../../src/api/swarm/status-messages.ts'
import { isInitializing, isJobMode, occupiesNode, serviceMode, stateOf } from '../../src/api/swarm/task-state.ts'
import { volumeName } from '../../src/api/swarm/volume/volume-labels.ts'
import { concernsTasks } from '../store/node-status.ts'
import type { StoreChange, StoreView } from '../store/object-store.ts'
import { nodeOfMember, serviceGroupOfVolume, serviceGroups } from '../store/groups/service-groups.ts'
import { isNodeLost, isNodeOpen } from './node-fitness.ts'
import type { ServicePlan } from './service-plan.ts'

/**
 * Whether the task has to be replaced on the node of its group. One with sticky volumes stays with them, and one on a
 * drained node leaves anyway. Jobs and migrations finish where they are.
 */
export function mustFollowGroup(plan: ServicePlan, task: Task): boolean {
  const group = serviceGroups(plan.view).get(task.serviceId)
  if (group === undefined || !occupiesNode(task) || task.volumes !== undefined) return false
  if (isNodeLost(plan.node(task.nodeId)) || isInitializing(task) || runsToCompletion(plan)) return false
  const node = plan.node(nodeOfMember(plan.view, group, task) ?? task.nodeId)
  if (node === undefined || node.id === task.nodeId) return false
  return isNodeOpen(node) && nodeMeetsConstraints(task.spec?.placement?.constraints, node)
}

/**
 * Whether its node has shut a sidecar down with its owner, which is no failure. A job may have been cut short, though.
 */
export function hasLostOwner(plan: ServicePlan, { status }: Task): boolean {
  return status?.state === 'shutdown' && status.message === OWNER_STOPPED && !runsToCompletion(plan)
}

function runsToCompletion(plan: ServicePlan): boolean {
  return isJobMode(serviceMode(plan.service)) || plan.isMigration
}

/** The ids of the services whose group may have another node after the change. */
export function membersConcernedBy(change: StoreChange, view: StoreView): readonly string[] {
  const groups = serviceGroups(view)
  if (groups.size === 0) return []
  const idsIn = (group: ReturnType<typeof groups.get>): readonly string[] => group?.services.map(({ id }) => id) ?? []
  switch (change.kind) {
    case 'node':
      return change.action === 'remove' || concernsTasks(change.object, change.old) ? [...groups.keys()] : []
    case 'volume':
      return idsIn(serviceGroupOfVolume(view, volumeName(change.object)))
    case 'service':
      return change.action === 'remove' || change.object.spec !== change.old?.spec ? [...groups.keys()] : []
    case 'task': {
      const { object: task, old } = change
      const isSame = old !== undefined && stateOf(old) === stateOf(task) && old.desiredState === task.desiredState
      return isSame ? [] : idsIn(groups.get(task.serviceId))
    }
    default:
      return []
  }
}
