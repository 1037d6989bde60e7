import type { Task } from '../../src/api/generated/objects.ts'
import { isTaskServing, isTerminal, stateOf } from '../../src/api/swarm/task-state.ts'
import { besideTask } from './new-task.ts'
import { isNodeDead, isNodeLost } from './node-fitness.ts'
import type { ServicePlan } from './service-plan.ts'
import type { Slot } from './slots.ts'

/** Time that the new task must have been healthy before the old one stops. */
const PROOF_MS = 5_000
/** Time limits for the new task: to get a node, and to become healthy. */
const PLACE_LIMIT_MS = 30_000
const HEALTH_LIMIT_MS = 300_000

/**
 * Whether a task of the slot is being moved to another node. Updates skip the slot until the move has ended or is
 * cancelled.
 */
export function isMoving(slot: Slot): boolean {
  return slot.live.some(({ move }) => move !== undefined)
}

/**
 * Takes the next step in moving a task to the node in Task.move. Guarantees: the old task runs until the new one has
 * been healthy for PROOF_MS. If the new one fails, ends or takes too long, it is removed and the old one stays. An
 * update, a drained node or a failure of the old task cancels the move. All state is in the tasks, so a new leader
 * continues.
 * @returns false when the slot is to be reconciled like any other
 */
export function moveTask(plan: ServicePlan, slot: Slot): boolean {
  const old = slot.live.find(({ move }) => move !== undefined)
  if (old?.move === undefined || isTerminal(stateOf(old)) || isNodeDead(plan.node(old.nodeId))) return false
  // Search only live tasks, because the slot's history may hold the successor from an earlier attempt to move.
  const successor = slot.live.find(
    ({ restart }) => restart?.moveReason !== undefined && restart.predecessorId === old.id,
  )
  const mustCancel = plan.isDirty(old) || isNodeLost(plan.node(old.nodeId)) || old.eviction !== undefined
  if (successor === undefined && !mustCancel) {
    plan.create(successorOf(plan, old, old.move))
    plan.wakeAt(plan.nowMs + PLACE_LIMIT_MS)
    return true
  }
  const deadlineMs = successor === undefined || mustCancel ? 0 : deadlineOf(plan, successor)
  if (successor === undefined || deadlineMs <= plan.nowMs) {
    if (successor !== undefined) plan.gate.stopNow(successor)
    const { move: _, ...staying } = plan.task(old.id) ?? old
    plan.update(staying)
    return true
  }
  const provenMs = isTaskServing(successor) ? (successor.status?.appliedAtMs ?? 0) + PROOF_MS : Infinity
  if (provenMs <= plan.nowMs) takeOver(plan, old, successor)
  else plan.wakeAt(Math.min(deadlineMs, provenMs))
  return true
}

/** Deadline of the new task; 0 when it has failed. */
function deadlineOf(plan: ServicePlan, successor: Task): number {
  const isOver =
    isTerminal(stateOf(successor)) || successor.desiredState !== 'running' || successor.status?.leaving === true
  if (isOver || isNodeLost(plan.node(successor.nodeId)) || successor.eviction !== undefined) return 0
  if (isTaskServing(successor)) return Infinity
  const isPlaced = stateOf(successor) !== 'new' && stateOf(successor) !== 'pending'
  return (successor.meta?.createdAtMs || plan.nowMs) + (isPlaced ? HEALTH_LIMIT_MS : PLACE_LIMIT_MS)
}

function takeOver(plan: ServicePlan, old: Task, successor: Task): void {
  // `runningAtMs` marks the move as successful. Without it, the rebalancer counts the move as failed.
  if (successor.restart !== undefined)
    plan.update({ ...successor, restart: { ...successor.restart, runningAtMs: plan.nowMs } })
  plan.gate.stopFor(old, successor)
}

function successorOf(plan: ServicePlan, old: Task, { nodeId, reason }: NonNullable<Task['move']>): Task {
  const { cluster, nowMs } = plan
  return besideTask(old, { id: plan.createId(), service: plan.service, cluster, nowMs, nodeId }, { moveReason: reason })
}
