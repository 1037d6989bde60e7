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
import { shouldRestart } from './restart-policy.ts'
import type { ServicePlan } from './service-plan.ts'
import { youngest, type Slot } from './slots.ts'

/**
 * Whether the task has to leave a live node because of a drain or a non-urgent eviction. On a drained node, it stays
 * while its volumes are copied.
 */
function isDisplaced(plan: ServicePlan, task: Task): boolean {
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
    !mayFinish(plan, task) &&
    shouldRestart(task, slot.tasks, { isJob: false })
  )
}

/**
 * Whether a task that has to leave its node may stay for now: it is initialising its data, is a migration, or is needed
 * by a running migration. A migration is a service that another waits for to complete.
 */
export function mayFinish(plan: ServicePlan, task: Task): boolean {
  if (!isDisplaced(plan, task) || !isStarted(task)) return false
  if (plan.isMigration) return plan.waitsUntil(leavingSinceMs(plan, task) + DRAIN_FINISH_LIMIT_MS)
  // `leavingSinceMs` is set only after this wait, so the limit counts from the creation of the initialising or
  // migration task.
  const work = task.leavingSinceMs === undefined ? [task].filter(isInitializing).concat(plan.migrations) : []
  return work.some(({ meta }) => plan.waitsUntil((meta?.createdAtMs ?? 0) + DRAIN_FINISH_LIMIT_MS))
}

/**
 * Takes the next step for a task that is leaving its node: gives it a successor, and stops it when StopGate allows, or
 * at its deadline. All state is in the tasks, so a new leader continues.
 */
export function leaveNode(plan: ServicePlan, task: Task, slot: Slot, successor: Task | undefined): void {
  const sinceMs = leavingSinceMs(plan, task)
  if (successor !== undefined && plan.gate.stopFor(task, successor)) return
  const last = youngest(slot)
  // A successor's `besideSinceMs` is the `leavingSinceMs` of the task that it relieves.
  const hasSuccessorFailed = last?.restart?.besideSinceMs === sinceMs && hasFailedByItself(last)
  if (successor === undefined && !hasSuccessorFailed) plan.create(successorOf(plan, task, sinceMs))
  // With `excludesPredecessor`, the leaving task's own place is reserved for the successor.
  const hasPlace = successor !== undefined && (successor.nodeId !== '' || successor.restart?.excludesPredecessor)
  const placeLimitMs = Math.max(sinceMs, successor?.meta?.createdAtMs || plan.nowMs) + DRAIN_PLACE_LIMIT_MS
  if (!plan.waitsUntil(Math.min(sinceMs + DRAIN_HEALTH_LIMIT_MS, hasPlace ? Infinity : placeLimitMs)))
    plan.gate.stopNow(task)
}

/** Cancels a task's departure when its node is eligible again, and stops its successor. */
export function cancelLeaving(plan: ServicePlan, task: Task, slot: Slot): void {
  const { leavingSinceMs: sinceMs, ...staying } = task
  if (sinceMs === undefined || isDisplaced(plan, task)) return
  plan.update(staying)
  for (const other of slot.live) if (other.restart?.besideSinceMs === sinceMs) plan.gate.stopNow(other)
}

/** When the task began to leave its node. The first call records that time in the task. */
function leavingSinceMs(plan: ServicePlan, given: Task): number {
  const task = plan.task(given.id) ?? given
  if (task.leavingSinceMs === undefined) plan.update({ ...task, leavingSinceMs: plan.nowMs })
  return task.leavingSinceMs ?? plan.nowMs
}

function successorOf(plan: ServicePlan, task: Task, besideSinceMs: number): Task {
  const { cluster, nowMs, service } = plan
  const waitForPredecessor = service.spec?.update?.order !== 'start-first' || task.volumes !== undefined
  return besideTask(
    task,
    { id: plan.createId(), service: templateFor(plan, task), cluster, nowMs, nodeId: '' },
    { besideSinceMs, waitForPredecessor },
  )
}
