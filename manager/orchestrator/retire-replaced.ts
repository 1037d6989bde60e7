/** What happens to the old task of a slot that has a task of the new version too. */
import { hasFailedUpdate } from '../../src/api/swarm/update-state.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import { isStarted, isTaskHealthy, isTaskServing, occupiesSlot } from '../../src/api/swarm/task-state.ts'
import type { UpdateSlot } from './failed-slots.ts'
import { newVersionLooksHealthy } from './fallback.ts'
import { isLeaving } from './leave-node.ts'
import type { ServicePlan } from './service-plan.ts'
import { followsStop } from './stop-gate.ts'

/**
 * Stops the old tasks whose slots have been taken over. Old tasks that StopGate keeps go on standby instead, and get
 * their traffic back as soon as the new version shows a failure. New tasks go on standby while their errors keep the
 * update paused.
 */
export function retireReplaced(plan: ServicePlan, updateSlots: readonly UpdateSlot[]): void {
  const withErrors = tasksWithErrors(plan, updateSlots)
  let isNewVersionHealthy: boolean | undefined
  for (const each of updateSlots) {
    if (each.clean.length === 0) settleSuperseded(plan, each)
    const spare = each.clean.length === 0 ? undefined : retireInSlot(plan, each)
    const standby = spare !== undefined && (isNewVersionHealthy ??= newVersionLooksHealthy(plan)) ? spare : undefined
    for (const { id } of each.slot.live) {
      const [task, belongsOnStandby] = [plan.task(id), id === standby?.id || withErrors.has(id)]
      if (task !== undefined && occupiesSlot(task) && (task.standby === true) !== belongsOnStandby)
        plan.update({ ...task, standby: belongsOnStandby || undefined })
    }
  }
}

/**
 * Resolves a task that an earlier update left waiting for its predecessor, since the current update may never reach its
 * slot. The task is stopped, unless it restores the fallback version.
 */
function settleSuperseded(plan: ServicePlan, { dirty }: UpdateSlot): void {
  for (const task of dirty) {
    const predecessor = dirty.find(({ id }) => id === task.restart?.predecessorId)
    if (predecessor === undefined || task.restart?.byUpdate !== true) continue
    if (!followsStop(task)) unblockPredecessor(plan, predecessor, task)
    else if (plan.fallback.has(task) && !plan.fallback.has(predecessor)) plan.gate.stopFor(predecessor, task)
    else plan.gate.stopNow(task)
  }
}

/**
 * Resolves outdated tasks that wait for the slot of a failed update, whose task may never serve or end. They give way
 * to a rollback's task, and to one that they were meant to replace. A failed start-first version gives way to them.
 */
function settleWaiting(plan: ServicePlan, dirty: readonly Task[], current: Task): void {
  const isRollback = plan.service.updateStatus?.state !== 'paused'
  for (const task of dirty.filter(({ desiredState }) => desiredState === 'ready')) {
    if (task.restart?.predecessorId === current.id || (isRollback && followsStop(task))) plan.gate.stopNow(task)
    else if (!followsStop(current)) unblockPredecessor(plan, task, current)
  }
}

/**
 * A start-first task blocks a predecessor that was itself waiting for an empty slot, as after a volume move. The
 * predecessor gets the slot, unless the task has started.
 */
function unblockPredecessor(plan: ServicePlan, predecessor: Task, task: Task): void {
  if (predecessor.desiredState !== 'ready' || !followsStop(predecessor)) return
  if (isTaskHealthy(task)) plan.gate.stopNow(predecessor)
  else if (!isStarted(task)) plan.gate.stopNow(task)
}

/**
 * The new tasks whose errors have paused the update, or all new tasks if most of them answer with errors. None, unless
 * an old task can take their traffic.
 */
function tasksWithErrors(plan: ServicePlan, updateSlots: readonly UpdateSlot[]): ReadonlySet<string> {
  const { failing = [], doubted = 0 } = (hasFailedUpdate(plan.service) && plan.service.updateStatus?.responses) || {}
  if (failing.length === 0 || !plan.tasks().some(task => plan.fallback.has(task) && isTaskHealthy(task)))
    return new Set()
  const fresh = updateSlots.flatMap(({ clean }) => clean.map(({ id }) => id))
  return new Set(2 * (failing.length + doubted) > fresh.length ? fresh : failing.map(({ taskId }) => taskId))
}

/**
 * Asks StopGate to stop a slot's old tasks. If the slot has two new tasks, the running one stays, unless it is leaving
 * its node.
 * @returns an old task that has been replaced, but must not stop yet
 */
function retireInSlot(plan: ServicePlan, { slot, clean, dirty }: UpdateSlot): Task | undefined {
  const staying = clean.length === 1 ? clean : clean.filter(task => !isLeaving(plan, task, slot))
  const kept = staying.find(isTaskHealthy) ?? staying[0]
  for (const task of staying) if (task !== kept) plan.gate.stopNow(task)
  if (hasFailedUpdate(plan.service) && dirty.some(task => plan.fallback.has(task))) {
    // The old task keeps its slot, so that a restart does not hand the slot to the failed version. A successor created
    // by a drain stays: it has the failed version only if the old one can no longer start, and the drain would recreate
    // it at once.
    for (const task of clean) if (task.restart?.besideSinceMs === undefined) plan.gate.stopNow(task)
    return undefined
  }
  const successor = clean.find(isTaskServing) ?? kept
  if (successor !== undefined && hasFailedUpdate(plan.service)) settleWaiting(plan, dirty, successor)
  if (successor === undefined || !occupiesSlot(plan.task(successor.id) ?? successor)) return undefined
  const spared = dirty.filter(task => !plan.gate.stopFor(task, successor))
  return isTaskServing(successor) ? spared.at(-1) : undefined
}
