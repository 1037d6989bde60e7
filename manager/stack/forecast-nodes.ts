import { make } from '../../src/api/codec/codec.ts'
import type { ForecastNodesRequest, StrandedService } from '../../src/api/generated/control.ts'
import type { Node, Service, Task } from '../../src/api/generated/objects.ts'
import { nodeMeetsConstraints } from '../../src/api/swarm/constraint.ts'
import { hasRuns } from '../../src/api/swarm/service-lifetime.ts'
import { isTaskDesired, isUnplaced, occupiesNode } from '../../src/api/swarm/task-state.ts'
import { plainVolumeMounts } from '../../src/api/swarm/volume/sticky-mounts.ts'
import { groupBy } from '../../src/base/group-by.ts'
import { meetsConstraints } from '../orchestrator/constraint-enforcer.ts'
import { newTask } from '../orchestrator/new-task.ts'
import { isNodeOpen } from '../orchestrator/node-fitness.ts'
import { shouldRestart } from '../orchestrator/restart-policy.ts'
import { planPlacements } from '../scheduler/plan-placements.ts'
import { isMigration } from '../start-order/condition.ts'
import { findObject } from '../store/find-object.ts'
import type { StoreTx, StoreView } from '../store/object-store.ts'
import { serviceGroups } from '../store/groups/service-groups.ts'
import { nameOf } from '../store/stack-objects.ts'
import type { VolumeInventories } from '../store/volume-inventories.ts'

/**
 * The services whose tasks would have nowhere to go if nodes got these specs. All displaced tasks are placed together,
 * so two that need the same room do not both count as safe.
 * @param tx a dry-run transaction, which cannot be used for anything else afterwards
 */
export function forecastNodes(
  tx: StoreTx,
  { specs }: ForecastNodesRequest,
  inventories?: VolumeInventories,
): readonly StrandedService[] {
  const displaced = Object.entries(specs).flatMap(([ref, spec]) => {
    const old = findObject(tx, 'node', ref)
    const node = { ...old, spec, role: spec.role }
    tx.update('node', node)
    return tx.tasksOfNode(node.id).filter(task => mustLeave(tx, task, node) && !mustLeave(tx, task, old))
  })
  const reasons = new Map<string, string>()
  for (const task of displaced) {
    const service = findObject(tx, 'service', task.serviceId)
    const isDrained = tx.get('node', task.nodeId)?.spec?.availability === 'drain'
    const group = serviceGroups(tx).get(service.id)
    // The volumes of a service group move with it, and so do not keep it on the node.
    for (const { id, nodeId } of (isDrained && group?.volumes.flatMap(name => tx.volumesNamed(name))) || [])
      if (nodeId === task.nodeId) tx.remove('volume', id)
    const isReplaced = (isDrained && task.volumes !== undefined) || shouldRestart(task, [], { isJob: false })
    if (service.spec?.replicated === undefined || !isReplaced) {
      tx.update('task', { ...task, desiredState: 'shutdown' })
      if (service.spec?.replicated !== undefined) reasons.set(task.id, 'its restart policy allows no successor')
      else if (!hasOpenNode(tx, service)) reasons.set(task.id, 'no active node meets its constraints')
    } else {
      tx.remove('task', task.id)
      tx.create('task', successorOf(service, task, isDrained))
    }
  }
  for (const each of planPlacements(tx, Infinity, undefined, inventories).placements)
    if (each.kind === 'explain') reasons.set(each.taskId, each.err)
  const stranded = displaced.filter(({ id }) => reasons.has(id))
  return [...groupBy(stranded, ({ serviceId }) => serviceId)].map(([id, tasks]) => ({
    name: nameOf(findObject(tx, 'service', id)),
    nodeIds: tasks.map(({ nodeId }) => nodeId),
    remaining: tx.tasksOfService(id).filter(task => isTaskDesired(task) && !reasons.has(task.id) && !isUnplaced(task))
      .length,
    reason: reasons.get(tasks[0]?.id ?? '') ?? '',
  }))
}

/** Whether the task would have to leave the node. Jobs do not count: they finish first, or run again. */
function mustLeave(view: StoreView, task: Task, node: Node): boolean {
  const service = view.get('service', task.serviceId)
  if (service === undefined || !occupiesNode(task) || !isTaskDesired(task)) return false
  const isExcluded = node.spec?.availability === 'active' && !meetsConstraints(service, task, node)
  return (isExcluded || node.spec?.availability === 'drain') && !hasRuns(service) && !isMigration(view, service)
}

function hasOpenNode(view: StoreView, { spec }: Service): boolean {
  return view
    .list('node')
    .some(node => isNodeOpen(node) && nodeMeetsConstraints(spec?.task?.placement?.constraints, node))
}

/**
 * The task's pending replacement, under the same id. For a drain it has no sticky volume mounts, because the volumes
 * move with the task and do not restrict its placement.
 */
function successorOf(service: Service, { id, meta, slot, endpoint, networks }: Task, isDrained: boolean): Task {
  const task = newTask({ id, service, slot, cluster: undefined, nodeId: '', desiredState: 'running', nowMs: 0 })
  const sticky = isDrained ? plainVolumeMounts(service, task.spec) : []
  const container = {
    ...task.spec?.container,
    mounts: task.spec?.container?.mounts.filter(each => !sticky.includes(each)),
  }
  return make('Task', {
    ...task,
    meta,
    endpoint,
    networks,
    spec: { ...task.spec, container },
    status: { state: 'pending' },
  })
}
