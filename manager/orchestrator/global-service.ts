import { compileConstraints } from '../../src/api/swarm/constraint.ts'
import type { Node, Service } from '../../src/api/generated/objects.ts'
import { hasRuns } from '../../src/api/swarm/service-lifetime.ts'
import { meetsConstraints } from './constraint-enforcer.ts'
import { newTask } from './new-task.ts'
import { isNodeDead, isNodeLost, isNodeOpen } from './node-fitness.ts'
import { templateForNewSlot } from './replacement-template.ts'
import type { ServicePlan } from './service-plan.ts'
import { isVacant } from './slot-state.ts'
import type { Slot } from './slots.ts'
import type { StopReason } from './stop-gate.ts'
import { isScheduledRun } from '../../src/api/swarm/update-config.ts'
import { updateSlots } from './updater.ts'

/**
 * Reconciles a global service: one task on each node that is neither lost nor excluded by constraints. Paused nodes
 * keep their tasks.
 */
export function reconcileGlobal(plan: ServicePlan): void {
  const isMet = compileConstraints(plan.service.spec?.task?.placement?.constraints)
  const nodes = new Map(plan.nodes().map(node => [node.id, node]))
  let excluded = 0
  for (const slot of plan.slots('node')) {
    if (plan.isFull) return
    const node = nodes.get(slot.nodeId)
    const isKept = node !== undefined && !isMet(node) && keepsExcludedNode(plan, slot, node)
    if (isKept) excluded++
    if (node === undefined) for (const task of slot.tasks) plan.remove(task)
    else if (isNodeLost(node) || !(isKept || isMet(node)))
      for (const task of slot.live) plan.gate.stopNow(task, stopReasonOn(node))
  }
  const occupied = new Set(plan.slots('node').flatMap(slot => (isVacant(plan, slot) ? [] : slot.nodeId)))
  const open = [...nodes.values()].filter(node => isNodeOpen(node) && isMet(node))
  const template = templateForNewSlot(plan)
  for (const node of open) {
    if (plan.isFull) return
    if (!occupied.has(node.id)) addTask(plan, template, node)
  }
  const openIds = new Set(open.map(node => node.id))
  // Nodes that return after the update has ended are updated at once, without an update status.
  const state = plan.service.updateStatus?.state
  const isImmediate = state === 'completed' || state === 'rollback-completed' || isScheduledRun(plan.service)
  updateSlots(plan, plan.slots('node'), { includes: ({ nodeId }) => openIds.has(nodeId), isImmediate, excluded })
}

/** Whether a node that new constraints exclude keeps its task, because the new version has not proved itself yet. */
function keepsExcludedNode(plan: ServicePlan, slot: Slot, node: Node): boolean {
  const { service } = plan
  if (isNodeLost(node) || hasRuns(service) || service.updateStatus?.failuresAcceptedAtMs !== undefined) return false
  return slot.live.some(task => meetsConstraints(service, task, node)) && plan.fallback.isNeeded
}

function stopReasonOn(node: Node): StopReason {
  if (!isNodeLost(node)) return 'evicted'
  return isNodeDead(node) ? 'node-lost' : 'node-drained'
}

function addTask(plan: ServicePlan, service: Service, node: Node): void {
  plan.create(
    newTask({
      id: plan.createId(),
      service,
      cluster: plan.cluster,
      nowMs: plan.nowMs,
      slot: 0,
      nodeId: node.id,
      desiredState: 'running',
    }),
  )
}
