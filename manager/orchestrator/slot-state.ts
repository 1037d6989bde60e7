/**
 * Names the state of a slot. The state is derived from the stored tasks in each decision, and never stored itself, so a
 * new leader continues from any of them. slot-steps.ts has the next step of each (docs/architecture/slots.md).
 */
import type { Task } from '../../src/api/generated/objects.ts'
import {
  hasEndedByItself,
  isTaskHealthy,
  isUnplaced,
  occupiesNode,
  occupiesSlot,
} from '../../src/api/swarm/task-state.ts'
import { isRolling } from '../../src/api/swarm/update-state.ts'
import { servingSinceMs } from '../store/verdict.ts'
import { drainDeadlineMs, finishDeadlineMs, hasSuccessorFailed, isDisplaced, isLeaving } from './leave-node.ts'
import { moveState } from './move-task.ts'
import { templateFor } from './replacement-template.ts'
import { shouldRestart } from './restart-policy.ts'
import { backoffEndMs, endReasonOf, holdEndMs } from './restart-task.ts'
import type { ServicePlan } from './service-plan.ts'
import { rolesOf, type Roles } from './slot-roles.ts'
import { isPaused, youngest, type Slot } from './slots.ts'
import { needsPlaceOfPredecessor, type StopReason } from './stop-gate.ts'
import { lacksIngress } from './task-dirty.ts'
import { isAccepted, isOwn } from './update-status.ts'

/** The orchestrator has something to do. `task` is the one that it does it to. */
export type ActingState = { readonly task: Task } & (
  | { readonly name: 'crowded'; readonly reason: StopReason }
  | { readonly name: 'ended'; readonly reason: StopReason; readonly isSuccessor: boolean }
  | { readonly name: 'handover'; readonly successor: Task }
  | { readonly name: 'move-cancelled'; readonly successor: Task | undefined }
  | { readonly name: 'due' | 'displaced' | 'leaving' | 'overdue' | 'returned' | 'move-requested' }
)

/** The slot waits. `untilMs` is when to look again even if nothing has changed, or Infinity. */
export type WaitingState = { readonly task: Task; readonly untilMs: number } & (
  | { readonly name: 'preparing' | 'queued' | 'kept'; readonly successor: Task }
  | { readonly name: 'outdated' | 'tried' | 'held' | 'finishing' | 'stranded' | 'moving' | 'paused' }
  | { readonly name: 'starting' | 'serving' | 'finished' }
)

export type SlotState = ActingState | WaitingState

/** Undefined if the slot has no task left. */
export function slotState(plan: ServicePlan, slot: Slot): SlotState | undefined {
  const roles = rolesOf(plan, slot)
  if (roles === undefined) {
    const task = youngest(slot)
    return task && outdatedOr(plan, slot, { name: 'finished', task, untilMs: Infinity })
  }
  const { holder, successor, surplus } = roles
  const moving = moveState(plan, slot)
  if (moving !== undefined) return moving
  if (holder.leavingSinceMs !== undefined && !isDisplaced(plan, holder)) return { name: 'returned', task: holder }
  if (surplus !== undefined) return { name: 'crowded', task: surplus, reason: 'superseded' }
  const holderState = taskState(plan, slot, holder, roles)
  if (!isWaiting(holderState)) return holderState
  if (successor === undefined) return outdatedOr(plan, slot, holderState)
  const successorState = taskState(plan, slot, successor, roles)
  if (!isWaiting(successorState)) return successorState
  const refusal = plan.gate.refusal(holder, successor)
  if (refusal === undefined) return { name: 'handover', task: holder, successor }
  const untilMs = Math.min(holderState.untilMs, successorState.untilMs, refusal.untilMs)
  return { name: refusal.name, task: holder, successor, untilMs }
}

export function isWaiting(state: SlotState): state is WaitingState {
  return 'untilMs' in state
}

/** The state that the slot would have for the sake of this one task. */
function taskState(plan: ServicePlan, slot: Slot, task: Task, roles: Roles): SlotState {
  if (isLeaving(plan, task, slot)) return leavingState(plan, slot, task, roles.successor)
  const finishMs = finishDeadlineMs(plan, task)
  if (finishMs > plan.nowMs) {
    const isNews = plan.isMigration && task.leavingSinceMs === undefined
    return isNews ? { name: 'displaced', task } : { name: 'finishing', task, untilMs: finishMs }
  }
  const reason = endReasonOf(plan, task)
  if (reason !== undefined) return endedState(plan, slot, task, roles, reason)
  if (task.desiredState !== 'ready')
    return { name: isTaskHealthy(task) ? 'serving' : 'starting', task, untilMs: Infinity }
  const untilMs = holdEndMs(plan, task, slot)
  if (untilMs > plan.nowMs) return { name: 'held', task, untilMs }
  const waitsForHolder = task === roles.successor && task.restart?.waitForPredecessor === true
  return waitsForHolder ? { name: 'held', task, untilMs: Infinity } : { name: 'due', task }
}

function leavingState(plan: ServicePlan, slot: Slot, task: Task, successor: Task | undefined): SlotState {
  if (task.leavingSinceMs === undefined) return { name: 'displaced', task }
  if (successor === undefined && !hasSuccessorFailed(task, slot)) return { name: 'leaving', task }
  const untilMs = drainDeadlineMs(plan, task, successor)
  return untilMs > plan.nowMs ? { name: 'stranded', task, untilMs } : { name: 'overdue', task }
}

function endedState(plan: ServicePlan, slot: Slot, task: Task, { successor }: Roles, reason: StopReason): SlotState {
  const isSuccessor = task === successor
  // The holder of a successor that lost its node gets a new one, which the scheduler may give the holder's place. What
  // may happen again at once gets the restart delay instead.
  const mayRecur = reason === 'ended' || reason === 'evicted'
  const needsRestart = isSuccessor ? mayRecur : successor === undefined || hasNoRoom(plan, task, successor)
  if (isPaused(plan, slot) && successor === undefined) return { name: 'paused', task, untilMs: Infinity }
  if (isPaused(plan, slot) || !needsRestart) return { name: 'crowded', task, reason }
  const untilMs = backoffEndMs(task, reason)
  return untilMs > plan.nowMs ? { name: 'held', task, untilMs } : { name: 'ended', task, reason, isSuccessor }
}

/** Whether the successor has a new version that finds no node, where the holder's own version might. */
function hasNoRoom(plan: ServicePlan, holder: Task, successor: Task): boolean {
  return isUnplaced(successor) && !plan.isDirty(successor) && templateFor(plan, holder) !== plan.service
}

/** The state of a slot with one task or none: `outdated` if that has an earlier version, and otherwise `state`. */
function outdatedOr(plan: ServicePlan, slot: Slot, state: WaitingState): WaitingState {
  const { task, untilMs } = state
  if (!(plan.isDirty(task) || hasGivenWay(plan, task)) || isPaused(plan, slot)) return state
  // A task that relieves one on a drained node first gets the place that is kept for it.
  if (task.restart?.besideSinceMs !== undefined && needsPlaceOfPredecessor(task) && !occupiesNode(task)) return state
  // Each slot is tried once, and again after a resume. The HTTP ingress may have been turned on since the attempt.
  const isAttempt = (each: Task): boolean =>
    hasEndedByItself(each) && isOwn(plan, each) && !isAccepted(plan, each) && !lacksIngress(plan.service, each)
  return { name: slot.tasks.some(isAttempt) ? 'tried' : 'outdated', task, untilMs }
}

/**
 * Whether the running update's task was stopped before it served, as for an old task that had to stay. If that one
 * then ends without a restart, only the update can fill the slot. A migration must not start twice.
 */
function hasGivenWay(plan: ServicePlan, task: Task): boolean {
  if (occupiesSlot(task) || hasEndedByItself(task) || servingSinceMs(task) !== undefined) return false
  return isRolling(plan.service) && isOwn(plan, task) && !plan.isMigration
}

/**
 * Whether the slot is to be cleared: no task is desired, although the restart policy asks for one. A rollback also
 * clears the slots that had finished before it.
 */
export function isVacant(plan: ServicePlan, slot: Slot): boolean {
  if (slot.live.length > 0) return false
  const last = youngest(slot)
  const { state, startedAtMs = 0 } = plan.service.updateStatus ?? {}
  if (state === 'rollback-started' && (last?.meta?.createdAtMs ?? 0) < startedAtMs) return true
  return last === undefined || shouldRestart(last, slot.tasks, { isJob: false })
}
