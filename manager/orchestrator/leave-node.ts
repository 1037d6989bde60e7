/** Moves the tasks off a node that is drained, or that no longer suits them. */
import type { Task } from '../../src/api/generated/objects.ts'
import { DRAIN_FINISH_LIMIT_MS, DRAIN_HEALTH_LIMIT_MS, DRAIN_PLACE_LIMIT_MS } from '../../src/api/swarm/defaults.ts'
import {
  hasFailedByItself,
  isInitializing,
  isStarted,
  isTaskHealthy,
  serviceMode,
} from '../../src/api/swarm/task-state.ts'
import { besideTask } from './new-task.ts'
import { isNodeDead } from './node-fitness.ts'
import { templateFor } from './replacement-template.ts'
import { shouldRestart, usesAttempt } from './restart-policy.ts'
import type { ServicePlan } from './service-plan.ts'
import { youngest, type Slot } from './slots.ts'

/**
 * Whether the task has to leave a live node because of a drain or a non-urgent eviction. On a drained node, it stays
 * while its volumes are copied.
 */
export function isDisplaced(plan: ServicePlan, task: Task): boolean {
  const node = plan.node(task.nodeId)
  if (task.eviction === undefined && node?.spec?.availability !== 'drain') return false
  if (isNodeDead(node) || task.eviction?.isUrgent === true) return false
  const hold = plan.volumeHold(task)
  return hold === undefined || (hold === 'stay' && task.eviction !== undefined)
}

/** Whether the task has to leave its node, and serves until a successor takes over. */
export function isLeaving(plan: ServicePlan, task: Task, slot: Slot): boolean {
  return (
    isDisplaced(plan, task) &&
    serviceMode(plan.service) === 'replicated' &&
    task.desiredState === 'running' &&
    isTaskHealthy(task) &&
    !plan.isMigration &&
    finishDeadlineMs(plan, task) <= plan.nowMs &&
    // An update may have made a successor that the restart policy would not.
    (mayGetSuccessor(task, slot) || slot.live.at(-1)?.id !== task.id)
  )
}

/** Whether the restart policy allows a successor for a task that has to leave its node. */
export function mayGetSuccessor(task: Task, slot: Slot): boolean {
  return shouldRestart(task, slot.tasks, { isJob: false })
}

/**
 * Until when a task that has to leave its node may stay: while it is initialising its data, is a migration, or is
 * needed by a running migration. A migration is a service that another waits for to complete. 0 for other tasks.
 */
export function finishDeadlineMs(plan: ServicePlan, task: Task): number {
  if (!isDisplaced(plan, task) || !isStarted(task)) return 0
  if (plan.isMigration) return (task.leavingSinceMs ?? plan.nowMs) + DRAIN_FINISH_LIMIT_MS
  // `leavingSinceMs` is set only after this wait, so the limit counts from the creation of the initialising or
  // migration task.
  const work = task.leavingSinceMs === undefined ? [task].filter(isInitializing).concat(plan.migrations) : []
  return Math.max(0, ...work.map(({ meta }) => (meta?.createdAtMs ?? 0) + DRAIN_FINISH_LIMIT_MS))
}

/** When a leaving task stops although no successor has taken over. */
export function drainDeadlineMs(plan: ServicePlan, task: Task, successor: Task | undefined): number {
  const sinceMs = task.leavingSinceMs ?? plan.nowMs
  // With `excludesPredecessor`, the leaving task's own place is reserved for the successor.
  const hasPlace = successor === undefined || successor.nodeId !== '' || successor.restart?.excludesPredecessor
  const placeLimitMs = Math.max(sinceMs, successor?.meta?.createdAtMs || plan.nowMs) + DRAIN_PLACE_LIMIT_MS
  return Math.min(sinceMs + DRAIN_HEALTH_LIMIT_MS, hasPlace ? Infinity : placeLimitMs)
}

/** Whether a leaving task's successor has failed, and its restart policy allows no further one. */
export function hasSuccessorFailed(task: Task, slot: Slot): boolean {
  const last = youngest(slot)
  // A successor's `besideSinceMs` is the `leavingSinceMs` of the task that it relieves.
  return last !== undefined && last.restart?.besideSinceMs === task.leavingSinceMs && hasFailedByItself(last)
}

/** Stores when the task began to leave its node, from which its deadlines count. */
export function noteLeaving(plan: ServicePlan, task: Task): void {
  plan.update({ ...task, leavingSinceMs: plan.nowMs })
}

/** Creates the successor of a leaving task. */
export function relieve(plan: ServicePlan, task: Task): void {
  const { cluster, nowMs, service } = plan
  const waitForPredecessor = service.spec?.update?.order !== 'start-first' || task.volumes !== undefined
  plan.create(
    besideTask(
      task,
      { id: plan.createId(), service: templateFor(plan, task), cluster, nowMs, nodeId: '' },
      { besideSinceMs: task.leavingSinceMs, waitForPredecessor, ...(!usesAttempt(task) && { usesNoAttempt: true }) },
    ),
  )
}

/** Ends the departure of a task whose node is eligible again, and stops its successor. */
export function cancelLeaving(plan: ServicePlan, { leavingSinceMs, ...task }: Task, slot: Slot): void {
  plan.update(task)
  if (plan.mustEnd(task)) return
  for (const other of slot.live)
    if (other.restart?.besideSinceMs === leavingSinceMs) plan.gate.stopNow(other, 'superseded')
}
