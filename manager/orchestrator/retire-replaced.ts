/** What happens to the old task of a slot that has a task of the new version too. */
import { hasFailedUpdate } from '../../src/api/swarm/checked-update.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import { isTaskHealthy, isTaskServing, occupiesSlot, stateOf } from '../../src/api/swarm/task-state.ts'
import type { UpdateSlot } from './failed-slots.ts'
import { looksSound } from './fallback.ts'
import { isLeaving } from './leave-node.ts'
import type { ServicePlan } from './service-plan.ts'
import { stopForSuccessors } from './spared-tasks.ts'
import { configOf } from './update-config.ts'

/**
 * Stops the old tasks whose slots have been taken over. The last one to fall back on goes on standby instead, and gets
 * its traffic back at the first sign of trouble. New tasks go on standby while their errors keep the update paused.
 */
export function retireReplaced(plan: ServicePlan, split: readonly UpdateSlot[]): void {
  const erring = erringTasks(plan, split)
  for (const each of split) {
    const spare = each.clean.length === 0 ? undefined : retireInSlot(plan, each, split.length === 1)
    const standby = spare !== undefined && looksSound(plan) ? spare : undefined
    for (const { id } of each.slot.live) {
      const [task, isIdle] = [plan.task(id), id === standby?.id || erring.has(id)]
      if (task !== undefined && occupiesSlot(task) && (task.standby === true) !== isIdle)
        plan.update({ ...task, standby: isIdle || undefined })
    }
  }
}

/**
 * The new tasks whose errors have paused the update, or all new tasks if most of them answer with errors. None, unless
 * an old task can take their traffic.
 */
function erringTasks(plan: ServicePlan, split: readonly UpdateSlot[]): ReadonlySet<string> {
  const { failing = [], doubted = 0 } = (hasFailedUpdate(plan.service) && plan.service.updateStatus?.responses) || {}
  if (failing.length === 0 || !plan.tasks().some(task => plan.fallback.has(task) && isTaskHealthy(task)))
    return new Set()
  const fresh = split.flatMap(({ clean }) => clean.map(({ id }) => id))
  return new Set(2 * (failing.length + doubted) > fresh.length ? fresh : failing.map(({ taskId }) => taskId))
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
    // The old task keeps its slot, so that a restart does not hand it to the failed version. A drain's successor has
    // that version only if the old one can no longer start. It stays, since the drain would make it again at once.
    for (const task of clean) if (task.restart?.besideSinceMs === undefined) plan.desire(task, 'shutdown')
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
