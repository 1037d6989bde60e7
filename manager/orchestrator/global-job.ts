import { compileConstraints } from '../../src/api/swarm/constraint.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import { isTaskDesired, stateOf } from '../../src/api/swarm/task-state.ts'
import { mayFinish, retireOldIterations, tendJobTask } from './job-tasks.ts'
import { newTask } from './new-task.ts'
import { isNodeDead, isNodeLost } from './node-fitness.ts'
import type { ServicePlan } from './service-plan.ts'
import { groupSlots, type Slot } from './slots.ts'

/**
 * Reconciles a global job: one completed run on each active and ready node that meets the constraints, including nodes
 * that join later.
 */
export function reconcileGlobalJob(plan: ServicePlan): void {
  const iteration = retireOldIterations(plan)
  const current = (): Task[] => plan.tasks().filter(task => task.jobIteration === iteration)
  for (const slot of groupSlots(current(), 'node')) {
    if (plan.isFull) return
    tendNode(plan, slot)
  }
  const ran = new Set(
    groupSlots(current(), 'node')
      .filter(hasRun)
      .map(slot => slot.nodeId),
  )
  const isMet = compileConstraints(plan.service.spec?.task?.placement?.constraints)
  for (const node of plan.nodes()) {
    if (plan.isFull) return
    const isFit = node.status?.state === 'ready' && (node.spec?.availability ?? 'active') === 'active' && isMet(node)
    if (!isFit || ran.has(node.id)) continue
    plan.create(
      newTask({
        id: plan.createId(),
        service: plan.service,
        cluster: plan.cluster,
        nowMs: plan.nowMs,
        slot: 0,
        nodeId: node.id,
        desiredState: 'complete',
        jobIteration: iteration,
      }),
    )
  }
}

function tendNode(plan: ServicePlan, slot: Slot): void {
  const isLost = isNodeLost(plan.node(slot.nodeId))
  for (const task of slot.tasks) {
    if (!isTaskDesired(task)) continue
    if (isLost && stateOf(task) !== 'complete' && !mayFinish(plan, task))
      plan.gate.stopNow(task, isNodeDead(plan.node(slot.nodeId)) ? 'node-lost' : 'node-drained')
    else if (!isLost) tendJobTask(plan, task, slot)
  }
}

/** Whether a task of the job has run on the node. Runs that ended because the node was lost do not count. */
function hasRun(slot: Slot): boolean {
  return slot.tasks.some(task => isTaskDesired(task) || ['complete', 'failed', 'rejected'].includes(stateOf(task)))
}
