import type { Task } from '../../src/api/generated/objects.ts'
import { stateOf } from '../../src/api/swarm/task-state.ts'
import { cancelLeaving, finishDeadlineMs, noteLeaving } from './leave-node.ts'
import { backoffEndMs, endReasonOf, holdEndMs, releaseTask, restartTask } from './restart-task.ts'
import type { ServicePlan } from './service-plan.ts'
import type { Slot } from './slots.ts'

/**
 * Removes the tasks of earlier iterations: each update of a job starts the next one.
 * @returns the current iteration
 */
export function retireOldIterations(plan: ServicePlan): number {
  const iteration = plan.service.jobStatus?.iteration ?? 0
  for (const task of plan.tasks()) {
    if (plan.isFull) break
    if (task.jobIteration !== iteration) plan.gate.removeNow([task], 'superseded')
  }
  return iteration
}

/**
 * Restarts a task that failed or lost its node, and releases one whose restart delay is over. Completed tasks stay
 * (D-122).
 */
export function tendJobTask(plan: ServicePlan, task: Task, slot: Slot): void {
  if (stateOf(task) === 'complete' || mayFinish(plan, task)) return
  const reason = endReasonOf(plan, task)
  if (reason !== undefined) {
    if (!plan.waitsUntil(backoffEndMs(task, reason))) restartTask(plan, slot, { task, reason, isSuccessor: false })
  } else if (task.leavingSinceMs !== undefined) cancelLeaving(plan, task, slot)
  else if (task.desiredState === 'ready' && !plan.waitsUntil(holdEndMs(plan, task, slot))) releaseTask(plan, task)
}

/** Whether a task that has to leave its node may finish its work first, until finishDeadlineMs(). */
export function mayFinish(plan: ServicePlan, task: Task): boolean {
  if (!plan.waitsUntil(finishDeadlineMs(plan, task))) return false
  if (plan.isMigration && task.leavingSinceMs === undefined) noteLeaving(plan, task)
  return true
}
