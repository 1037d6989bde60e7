/**
 * A stop-first update spares a serving task whose node could not fetch the new image, until its successor is ready to
 * start. So a typo or a registry outage causes no downtime.
 */
import type { Task } from '../../src/api/generated/objects.ts'
import { isAtLeast, isTaskServing, isTerminal, stateOf } from '../../src/api/swarm/task-state.ts'
import type { StoreView } from '../store/object-store.ts'
import type { ServicePlan } from './service-plan.ts'
import type { Slot } from './slots.ts'
import { configOf } from './update-config.ts'

export function isSpared(plan: ServicePlan, task: Task): boolean {
  return (
    task.status?.fetched?.hasImages === false && isTaskServing(task) && configOf(plan.service).order === 'stop-first'
  )
}

/** Whether the task must not start yet. Any report counts, since a later update may have fetched its own image. */
export function followsSparedTask(plan: ServicePlan, task: Task, slot: Slot): boolean {
  return (
    task.restart?.waitForPredecessor === true &&
    slot.live.some(other => other.id !== task.id && other.status?.fetched !== undefined) &&
    configOf(plan.service).order === 'stop-first'
  )
}

/** Stops an outdated task for its successors, unless it is still spared. */
export function stopForSuccessors(plan: ServicePlan, old: Task, successors: readonly Task[]): void {
  if (isSpared(plan, old) && !successors.some(needsPlace)) return
  plan.desire(old, 'shutdown')
  // The time limit for the old task's stop begins now.
  for (const { id } of successors) {
    const task = plan.task(id)
    if (
      task?.desiredState === 'ready' &&
      task.restart?.waitForPredecessor === true &&
      task.restart.notBeforeMs < plan.nowMs
    )
      plan.update({ ...task, restart: { ...task.restart, notBeforeMs: plan.nowMs } })
  }
}

/** Whether this change of a successor may stop a spared task. */
export function endsSparing(view: StoreView, task: Task, old: Task): boolean {
  if (task.restart?.waitForPredecessor !== true || !needsPlace(task) || needsPlace(old)) return false
  return !task.restart.byUpdate || view.get('task', task.restart.predecessorId)?.desiredState === 'running'
}

/** Whether the task has its image, or gets no node while the old one runs. */
function needsPlace(task: Task): boolean {
  const state = stateOf(task)
  return isAtLeast(state, 'assigned') ? isAtLeast(state, 'ready') && !isTerminal(state) : Boolean(task.status?.err)
}
