/**
 * Brings the slots of a service to its present version. All state is in the service's update status and in the tasks,
 * so a new leader continues where the last one stopped (D-121).
 */
import type { Task } from '../../src/api/generated/objects.ts'
import type { UpdateOrder } from '../../src/api/generated/specs.ts'
import { isInitializing, isTaskHealthy, occupiesNode, occupiesSlot } from '../../src/api/swarm/task-state.ts'
import { configOf, isScheduledRun } from '../../src/api/swarm/update-config.ts'
import { hasFailedUpdate, isRolling } from '../../src/api/swarm/update-state.ts'
import { successorByUpdate } from './new-task.ts'
import type { ServicePlan } from './service-plan.ts'
import { advanceSlots, type WaitingSlot } from './slot-steps.ts'
import { hasOutdatedTask, type Slot } from './slots.ts'
import { findUpdateFailure } from './update-failures.ts'
import { acceptWithoutUpdate, concludeUpdate, enforceDeadline } from './update-progress.ts'
import { failUpdate, noteWait, startUpdate } from './update-status.ts'
import { takeTurns } from './update-turns.ts'

export interface UpdateScope {
  /** Whether an update may replace the slot's task. The other slots are only kept running. */
  readonly includes: (slot: Slot) => boolean
  /** Replaces all slots at once and keeps no status: for nodes that return after the update, and for scheduled runs. */
  readonly isImmediate: boolean
  /** The number of nodes that keep the task of a global service, although its new constraints exclude them. */
  readonly excluded: number
}

/** Advances each slot, and the service's update if it has one. */
export function updateSlots(plan: ServicePlan, all: readonly Slot[], scope: UpdateScope): void {
  const { spec } = plan.service
  plan.recount()
  const isFailing = !scope.isImmediate && judgeUpdate(plan, all.filter(scope.includes), scope.excluded)
  // The next decision carries out a rollback.
  if (plan.service.spec !== spec) return
  const slots = advanceSlots(plan, all).filter(scope.includes)
  if (plan.isFull || isFailing) return
  plan.recount()
  acceptWithoutUpdate(plan, slots)
  if (scope.isImmediate) return replaceAtOnce(plan, slots)
  const { updateStatus } = plan.service
  if (updateStatus === undefined || hasFailedUpdate(plan.service) || updateStatus.pausedByUser === true) return
  if (!isRolling(plan.service) && !slots.some(({ state }) => state.name === 'outdated')) return
  const turns = takeTurns(plan, slots)
  for (const slot of turns.slots) replace(plan, slot, configOf(plan.service).order)
  noteWait(plan, turns.wait)
  if (isRolling(plan.service) && turns.isIdle) concludeUpdate(plan, slots)
  if (isRolling(plan.service)) enforceDeadline(plan, slots, turns.services)
}

/**
 * Starts an update if a slot is outdated, and fails one that has gone wrong. That comes before any step, so that no old
 * task is stopped for a version that has just failed.
 * @returns whether it has gone wrong
 */
function judgeUpdate(plan: ServicePlan, slots: readonly Slot[], excluded: number): boolean {
  startUpdate(plan, slots.filter(slot => hasOutdatedTask(plan, slot)).length + excluded)
  const failure = isRolling(plan.service) ? findUpdateFailure(plan, slots, excluded) : undefined
  if (failure === undefined) return false
  // The failure action would stop a new task that is working on its data, so it waits for that.
  if (plan.tasks().some(task => isInitializing(task) && !plan.isDirty(task))) return true
  failUpdate(plan, failure)
  plan.recount()
  return true
}

function replaceAtOnce(plan: ServicePlan, slots: readonly WaitingSlot[]): void {
  for (const slot of slots.filter(({ state }) => state.name === 'outdated')) {
    // The task of a node that was paused may still serve.
    const serves = isTaskHealthy(slot.state.task) && !isScheduledRun(plan.service)
    replace(plan, slot, serves ? configOf(plan.service).order : 'stop-first')
  }
}

/** Gives an outdated slot its successor. A task that is still starting stays, since that may never get a place. */
function replace(plan: ServicePlan, slot: WaitingSlot, asked: UpdateOrder): void {
  if (plan.isFull) return
  const { task } = slot.state
  const order = task.waitsFor === undefined ? asked : 'stop-first'
  if (occupiesSlot(task) && order === 'stop-first' && !hasPlace(task)) plan.gate.stopNow(task, 'superseded')
  plan.create(successorByUpdate(plan, slot, task, order))
}

function hasPlace(task: Task): boolean {
  return occupiesNode(task) && task.waitsFor === undefined
}
