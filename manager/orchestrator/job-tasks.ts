import type { Task } from '../../src/api/generated/objects.ts'
import { stateOf } from '../../src/api/swarm/task-state.ts'
import { cancelLeaving } from './leave-node.ts'
import { isHeldBack, needsRestart, releaseTask, restartTask } from './restart-task.ts'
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
    if (task.jobIteration !== iteration) plan.gate.removeNow([task])
  }
  return iteration
}

/**
 * Restarts a task that failed or lost its node, and releases one whose restart delay is over. Completed tasks stay
 * (D-122).
 */
export function tendJobTask(plan: ServicePlan, task: Task, slot: Slot): void {
  if (stateOf(task) === 'complete') return
  if (!needsRestart(plan, task)) {
    cancelLeaving(plan, task, slot)
    releaseTask(plan, task, slot)
  } else if (!isHeldBack(plan, task)) restartTask(plan, task, slot)
}
