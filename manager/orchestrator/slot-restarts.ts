import { hasStopped, occupiesSlot } from '../../src/api/swarm/task-state.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import { shouldRestart } from './restart-policy.ts'
import { hasLastGoodSpec } from './fallback.ts'
import { isLeaving, leaveNode } from './leave-node.ts'
import { moveTask } from './move-task.ts'
import { templateFor } from './replacement-template.ts'
import { isHeldBack, needsRestart, releaseTask, restartTask } from './restart-task.ts'
import type { ServicePlan } from './service-plan.ts'
import { type Slot, youngest } from './slots.ts'

/** Restarts failed tasks of one slot, and releases tasks whose restart delay is over. */
export function tendSlot(plan: ServicePlan, slot: Slot): void {
  if (moveTask(plan, slot)) return
  const leaving = slot.live.filter(task => isLeaving(plan, task, slot))
  const staying = leaving.length === 0 ? slot.live : slot.live.filter(task => !leaving.includes(task))
  const created: Task[] = []
  for (const task of staying) {
    if (!needsRestart(plan, task)) releaseTask(plan, task, slot)
    else if (findSuccessor(plan, task, staying) !== undefined) plan.desire(task, 'shutdown')
    else if (!isHeldBack(plan, task))
      created.push(...[restartTask(plan, task, slot)].filter(made => made !== undefined))
  }
  for (const [at, task] of leaving.entries()) {
    if (at > 0) plan.desire(task, 'shutdown')
    else handOver(plan, task, [...staying, ...created])
  }
}

/** The last task to fall back on hands over to one of its own version. The update then tries its slot again. */
function handOver(plan: ServicePlan, task: Task, others: readonly Task[]): void {
  const template = templateFor(plan, task)
  const isOfTemplate = (other: Task): boolean =>
    other.specVersion === template.specVersion || hasLastGoodSpec(plan, other)
  if (!plan.fallback.mayStop(task) && template !== plan.service)
    for (const other of others) if (!isOfTemplate(other)) plan.desire(other, 'shutdown')
  leaveNode(plan, task, findSuccessor(plan, task, others))
}

/**
 * Another task of the slot that makes a replacement unnecessary: during a start-first update the new task replaces a
 * failed old one. An old task never replaces a new one.
 */
function findSuccessor(plan: ServicePlan, task: Task, others: readonly Task[]): Task | undefined {
  const candidates = others.flatMap(({ id }) => {
    const other = id === task.id ? undefined : plan.task(id)
    return other !== undefined && occupiesSlot(other) ? [other] : []
  })
  if (candidates.length === 0) return undefined
  return candidates.find(other => !plan.isDirty(other)) ?? (plan.isDirty(task) ? candidates[0] : undefined)
}

/**
 * The state of a slot. `finished`: no task is desired and the restart policy asks for none; it stays occupied until an
 * update. `dead`: no task is desired although the policy would restart it; it is cleared. A rollback replaces tasks
 * that had finished before it too, so they count as dead.
 */
export function slotFate(plan: ServicePlan, slot: Slot): 'live' | 'finished' | 'dead' {
  if (slot.live.length > 0) return 'live'
  const last = youngest(slot)
  const { state, startedAtMs = 0 } = plan.service.updateStatus ?? {}
  if (state === 'rollback-started' && (last?.meta?.createdAtMs ?? 0) < startedAtMs) return 'dead'
  return last !== undefined && !shouldRestart(last, slot.tasks, { isJob: false }) ? 'finished' : 'dead'
}

/** Deletes stopped tasks, and has the others stopped and deleted. The slot is free at once and keeps no history. */
export function clearSlot(plan: ServicePlan, tasks: readonly Task[]): void {
  for (const task of tasks) {
    if (hasStopped(task)) plan.remove(task)
    else plan.desire(task, 'remove')
  }
}
