import { compileConstraints } from '../../src/api/swarm/constraint.ts'
import type { Node, Service } from '../../src/api/generated/objects.ts'
import { hasRuns } from '../../src/api/swarm/service-lifetime.ts'
import { isTaskHealthy } from '../../src/api/swarm/task-state.ts'
import { meetsConstraints } from './constraint-enforcer.ts'
import { newTask } from './new-task.ts'
import { isNodeLost, isNodeOpen } from './node-fitness.ts'
import { templateForNewSlot } from './replacement-template.ts'
import type { ServicePlan } from './service-plan.ts'
import { releaseTask } from './restart-task.ts'
import { slotFate, tendSlot } from './slot-restarts.ts'
import type { Slot } from './slots.ts'
import { followsStop } from './stop-gate.ts'
import { isScheduledRun } from './update-config.ts'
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
    tendNodeSlot(plan, slot, node, each => isKept || isMet(each))
  }
  const slots = plan.slots('node')
  const occupied = new Set(slots.filter(slot => slotFate(plan, slot) !== 'dead').map(slot => slot.nodeId))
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
  updateSlots(
    plan,
    plan.slots('node').filter(slot => openIds.has(slot.nodeId)),
    { isImmediate, excluded },
  )
}

/** Whether a node that new constraints exclude keeps its task, because the new version has not proved itself yet. */
function keepsExcludedNode(plan: ServicePlan, slot: Slot, node: Node): boolean {
  const { service } = plan
  if (isNodeLost(node) || hasRuns(service) || service.updateStatus?.failuresAcceptedAtMs !== undefined) return false
  return slot.live.some(task => meetsConstraints(service, task, node)) && plan.fallback.isNeeded
}

function tendNodeSlot(plan: ServicePlan, slot: Slot, node: Node | undefined, isMet: (node: Node) => boolean): void {
  if (node === undefined) for (const task of slot.tasks) plan.remove(task)
  else if (isNodeLost(node) || !isMet(node)) for (const task of slot.live) plan.gate.stopNow(task)
  else if (isNodeOpen(node)) tendSlot(plan, slot)
  else
    for (const task of slot.live) {
      // A replacement that the node got before its pause starts only if its predecessor has been stopped for it.
      if (followsStop(task) && !isTaskHealthy(task) && slot.live.some(isTaskHealthy)) plan.gate.stopNow(task)
      else releaseTask(plan, task, slot)
    }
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
