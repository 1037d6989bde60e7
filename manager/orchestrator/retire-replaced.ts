/** What happens to the old task of a slot that has a task of the new version too. */
import { hasFailedUpdate } from '../../src/api/swarm/checked-update.ts'
import type { Task } from '../../src/api/swarm/objects.ts'
import { isTaskHealthy, isTaskServing, isTerminal, occupiesSlot, stateOf } from '../../src/api/swarm/task-state.ts'
import type { UpdateSlot } from './failed-slots.ts'
import { isLeaving } from './leave-node.ts'
import type { ServicePlan } from './service-plan.ts'
import { stopForSuccessors } from './spared-tasks.ts'
import { configOf } from './update-config.ts'
import { failingTasks, hasDoubtedTasks } from './update-gates.ts'

/**
 * Stops the old tasks whose slots have been taken over. The last one to fall back on goes on standby instead, and gets
 * its traffic back at the first sign of trouble.
 */
export function retireReplaced(plan: ServicePlan, split: readonly UpdateSlot[]): void {
  for (const each of split) {
    const spare = each.clean.length === 0 ? undefined : retireInSlot(plan, each, split.length === 1)
    const standby = spare !== undefined && looksSound(plan) ? spare : undefined
    for (const { id } of each.slot.live) {
      const task = plan.task(id)
      if (task !== undefined && occupiesSlot(task) && (task.standby === true) !== (id === standby?.id))
        plan.update({ ...task, standby: id === standby?.id || undefined })
    }
  }
}

/**
 * Stops the old tasks of a slot once the new one runs; with stop-first, or without room for both, as soon as the new
 * one exists. Of two new tasks the running one stays, unless its node is being drained.
 * @returns an old task that has been replaced, but must not stop yet
 */
function retireInSlot(plan: ServicePlan, { slot, clean, dirty }: UpdateSlot, isOnlySlot: boolean): Task | undefined {
  const staying = clean.length === 1 ? clean : clean.filter(task => !isLeaving(plan, task, slot))
  const kept = staying.find(isTaskHealthy) ?? staying[0]
  for (const task of staying) if (task !== kept) plan.desire(task, 'shutdown')
  if (hasFailedUpdate(plan.service) && dirty.some(task => plan.fallback.has(task))) {
    // The old task keeps its slot, so that a restart or a drain does not hand it to the failed version.
    for (const task of clean) plan.desire(task, 'shutdown')
    return undefined
  }
  const isReplaced = clean.some(task => isTaskServing(task) && occupiesSlot(task))
  if (!isReplaced && configOf(plan.service).order !== 'stop-first' && !clean.some(hasNoPlaceBeside)) return undefined
  let spare: Task | undefined
  for (const task of dirty) {
    if (plan.fallback.mayStop(task) || (isOnlySlot && !isReplaced)) stopForSuccessors(plan, task, clean)
    else if (isReplaced) spare = task
  }
  return spare
}

/**
 * The scheduler found no room for the task until its predecessor stops: a host port is taken, or the maximum per node
 * is reached.
 */
function hasNoPlaceBeside(task: Task): boolean {
  return stateOf(task) === 'pending' && task.restart?.excludesPredecessor === true
}

/** Whether no task of the new version has ended by itself, turned unhealthy or answered with errors. */
function looksSound(plan: ServicePlan): boolean {
  const hasFailed = (task: Task): boolean =>
    isTerminal(stateOf(task)) ? stateOf(task) !== 'shutdown' : task.status?.leaving === true && occupiesSlot(task)
  return (
    !hasDoubtedTasks(plan) &&
    failingTasks(plan).length === 0 &&
    !plan.tasks().some(task => hasFailed(task) && !plan.isDirty(task))
  )
}
