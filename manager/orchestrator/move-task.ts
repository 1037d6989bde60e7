/**
 * Moves a healthy task to the node in Task.move. It runs until its successor there has passed. If that fails, ends or
 * takes too long, the move is cancelled. So it is by an update, or if the old task has to leave its node.
 */
import type { Task } from '../../src/api/generated/objects.ts'
import { isAtLeast, isTaskServing, isTerminal, stateOf } from '../../src/api/swarm/task-state.ts'
import { hasBrokenDown, passesAtMs, verdictOf } from '../store/verdict.ts'
import { besideTask } from './new-task.ts'
import { isNodeDead } from './node-fitness.ts'
import type { ServicePlan } from './service-plan.ts'
import type { SlotState } from './slot-state.ts'
import type { Slot } from './slots.ts'

/** Time limits for the successor: to get a node, and to serve. */
const PLACE_LIMIT_MS = 30_000
const HEALTH_LIMIT_MS = 300_000

/** Undefined if no task of the slot is being moved. */
export function moveState(plan: ServicePlan, { live }: Slot): SlotState | undefined {
  const task = live.find(({ move }) => move !== undefined)
  if (task === undefined || isTerminal(stateOf(task)) || isNodeDead(plan.node(task.nodeId))) return undefined
  const successor = live.find(({ restart }) => restart?.moveReason !== undefined && restart.predecessorId === task.id)
  if (plan.isDirty(task) || plan.mustEnd(task)) return { name: 'move-cancelled', task, successor }
  if (successor === undefined) return { name: 'move-requested', task }
  if (hasBrokenDown(successor) || plan.mustEnd(successor)) return { name: 'move-cancelled', task, successor }
  const { view, service, nowMs } = plan
  if (verdictOf(view, service, successor, nowMs) === 'passed') return { name: 'handover', task, successor }
  const untilMs = isTaskServing(successor) ? passesAtMs(view, service, successor, nowMs) : deadlineMs(plan, successor)
  return untilMs > nowMs ? { name: 'moving', task, untilMs } : { name: 'move-cancelled', task, successor }
}

function deadlineMs(plan: ServicePlan, successor: Task): number {
  const isPlaced = isAtLeast(stateOf(successor), 'assigned')
  return (successor.meta?.createdAtMs || plan.nowMs) + (isPlaced ? HEALTH_LIMIT_MS : PLACE_LIMIT_MS)
}

export function beginMove(plan: ServicePlan, task: Task): void {
  const { cluster, nowMs, service } = plan
  const { nodeId = '', reason: moveReason } = task.move ?? {}
  plan.create(besideTask(task, { id: plan.createId(), service, cluster, nowMs, nodeId }, { moveReason }))
}

export function cancelMove(plan: ServicePlan, { move: _, ...task }: Task, successor: Task | undefined): void {
  if (successor !== undefined) plan.gate.stopNow(successor, 'superseded')
  plan.update(task)
}
