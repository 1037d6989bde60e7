import { isUnplaced, occupiesSlot } from '../../src/api/swarm/task-state.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import { shouldRestart } from './restart-policy.ts'
import { hasLastGoodSpec } from './fallback.ts'
import { cancelLeaving, isLeaving, leaveNode } from './leave-node.ts'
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
    if (!occupiesSlot(plan.task(task.id) ?? task)) continue
    if (!needsRestart(plan, task)) {
      cancelLeaving(plan, task, slot)
      releaseTask(plan, task, slot)
    } else if (isRelieved(plan, task, staying)) plan.gate.stopNow(task)
    else if (!isHeldBack(plan, task))
      created.push(...[restartTask(plan, task, slot)].filter(made => made !== undefined))
  }
  const kept = leaving.find(task => plan.fallback.has(task)) ?? leaving.at(-1)
  for (const task of leaving) {
    if (task === kept) handOver(plan, task, slot, [...staying, ...created])
    else plan.gate.stopNow(task)
  }
}

/**
 * A task hands over to one of its own version if it is the last to fall back on, or the new version has no place. The
 * update then tries its slot again.
 */
function handOver(plan: ServicePlan, task: Task, slot: Slot, others: readonly Task[]): void {
  const template = templateFor(plan, task)
  const isOfTemplate = (other: Task): boolean =>
    other.specVersion === template.specVersion || hasLastGoodSpec(plan, other)
  if ((!plan.fallback.mayStop(task) || others.some(isUnplaced)) && template !== plan.service)
    for (const other of others) if (!isOfTemplate(other)) plan.gate.stopNow(other)
  leaveNode(plan, task, slot, findSuccessor(plan, task, others))
}

/** Whether the task needs no restart. It does if its successor is of a new version that has no place. */
function isRelieved(plan: ServicePlan, task: Task, others: readonly Task[]): boolean {
  const successor = findSuccessor(plan, task, others)
  if (successor === undefined) return false
  return !isUnplaced(successor) || plan.isDirty(successor) || templateFor(plan, task) === plan.service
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
