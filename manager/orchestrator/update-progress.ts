/** How an update ends without a failed task: it completes, or it misses its progress deadline. */
import { hasUnfinishedUpdate } from '../../src/api/swarm/update-state.ts'
import { NS_PER_MS, type EffectiveUpdateConfig } from '../../src/api/swarm/defaults.ts'
import { haveSameTasks } from '../../src/api/swarm/last-good.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import {
  hasFailedByItself,
  isAtMost,
  isInitializing,
  isTaskServing,
  occupiesSlot,
  stateOf,
} from '../../src/api/swarm/task-state.ts'
import { updateLabelsOf } from '../../src/api/swarm/labels/update-labels.ts'
import { dueToStall, httpErrorsIn, obstacleIn, stallIn } from '../../src/api/swarm/update-messages.ts'
import { goDuration } from '../../src/base/duration.ts'
import type { UpdateSlot } from './failed-slots.ts'
import { hasProvedItself, reportsSinceMs } from './fallback.ts'
import type { ServicePlan } from './service-plan.ts'
import { configOf } from './update-config.ts'
import { act, monitorMsOf } from './update-status.ts'

/**
 * Completes an update that has replaced all slots, once each of them has run the new spec for the monitor period.
 * @param tolerated slots whose failures the failure ratio allows, or that a user has accepted
 */
export function complete(
  plan: ServicePlan,
  updateSlots: readonly UpdateSlot[],
  tolerated: ReadonlySet<UpdateSlot>,
  config: EffectiveUpdateConfig,
): void {
  const { updateStatus, lastGood: _, ...service } = plan.service
  if (updateStatus === undefined) return
  const status = { ...updateStatus, allReplacedAtMs: updateStatus.allReplacedAtMs || plan.nowMs }
  const unfinished = updateSlots.filter(slot => !isSlotDone(plan, slot, monitorMsOf(config)))
  const isFailing = (slot: UpdateSlot): boolean => tolerated.has(slot) && !slot.clean.some(isTaskServing)
  if (unfinished.length > 0 && (unfinished.length === updateSlots.length || !unfinished.every(isFailing))) {
    if (updateStatus.allReplacedAtMs === 0) plan.updateService({ ...plan.service, updateStatus: status })
    return
  }
  const isRollback = status.state === 'rollback-started'
  // Keep these rollback reasons in the message, because no failed task records them.
  const keepsReason =
    isRollback && (httpErrorsIn(status.message) ?? stallIn(status.message) ?? obstacleIn(status.message)) !== undefined
  const skipped = plan
    .tasks()
    .filter(task => occupiesSlot(task) && plan.isDirty(task) && isOnPausedNode(plan, task)).length
  const message = [
    isRollback ? 'rollback completed' : 'update completed',
    ...(unfinished.length > 0
      ? [`the failure of ${unfinished.length} of ${updateSlots.length} tasks was tolerated`]
      : []),
    ...(skipped > 0 ? [`tasks on paused nodes (${skipped}) are replaced once those are active`] : []),
    ...(keepsReason ? [status.message] : []),
  ].join('; ')
  const state = isRollback ? 'rollback-completed' : 'completed'
  // Without replicas the new spec has not run, so the last good one stays until it has.
  const proved = updateSlots.length > 0 ? service : plan.service
  plan.updateService({ ...proved, updateStatus: { ...status, state, message, completedAtMs: plan.nowMs } })
}

/** Updates of global services skip paused nodes, as in Docker. */
function isOnPausedNode(plan: ServicePlan, { nodeId }: Task): boolean {
  return plan.node(nodeId)?.spec?.availability === 'pause'
}

function isSlotDone(plan: ServicePlan, { slot, clean, dirty }: UpdateSlot, monitorMs: number): boolean {
  if (dirty.length > 0) return false
  const hasFinished = (task: Task): boolean => !occupiesSlot(task) && stateOf(task) === 'complete'
  return (
    clean.some(task => hasFinished(task) && task.restart?.byUpdate !== true) ||
    slot.tasks.some(task => !plan.isDirty(task) && hasProvedItself(plan, task, monitorMs))
  )
}

/** Accepts a spec as good that needed no rolling update, as with no replicas, once one of its tasks has run well. */
export function acceptWithoutUpdate(plan: ServicePlan, updateSlots: readonly UpdateSlot[]): void {
  const { lastGood, ...service } = plan.service
  if (lastGood === undefined || hasUnfinishedUpdate(service)) return
  const { monitorMs } = configOf(service)
  if (haveSameTasks(lastGood.spec, service.spec) || updateSlots.some(slot => isSlotDone(plan, slot, monitorMs)))
    plan.updateService(service)
}

/**
 * Fails a running update in which no new task was created or began to serve within the progress timeout. A task that is
 * initialising its data has no deadline.
 * @param awaited the other services that the update waits for
 */
export function enforceDeadline(
  plan: ServicePlan,
  updateSlots: readonly UpdateSlot[],
  updateTasks: readonly Task[],
  awaited: string | undefined,
): void {
  const status = plan.service.updateStatus
  if (status === undefined || updateSlots.some(({ clean }) => clean.some(isInitializing))) return
  const late = updateSlots.find(({ clean }) => clean.length > 0 && !clean.some(isTaskServing))
  const task = late?.clean.at(-1)
  const progressMs = updateTasks.reduce(
    (ms, { meta, restart }) =>
      Math.max(ms, meta?.createdAtMs || plan.nowMs, restart?.notBeforeMs ?? 0, restart?.runningAtMs ?? 0),
    Math.max(status.startedAtMs, status.progressAtMs ?? 0, task === undefined ? 0 : reportsSinceMs(plan, task)),
  )
  const timeout = missedTimeout(plan, progressMs)
  if (timeout === undefined) return
  const blocker = late && task && { taskId: task.id, state: describeBlocker(plan, late, task) }
  const because =
    awaited === undefined ? dueToStall(timeout, blocker) : dueToStall(`${timeout} of waiting for ${awaited}`)
  act(plan, configOf(plan.service).failureAction, because)
}

/**
 * The progress timeout as text, if it has passed since `progressMs`. Waits that the service asks for are added to it:
 * the monitor period or delay, the start period of its health check, and the grace period of old tasks.
 * The rollouts of its dependencies count as progress.
 */
export function missedTimeout(plan: ServicePlan, progressMs: number): string | undefined {
  const { spec, previousSpec } = plan.service
  const { progressTimeoutMs } = updateLabelsOf(spec?.annotations)
  const busyMs = plan.order?.busyUntilMs ?? 0
  if (progressTimeoutMs === 0) return undefined
  const startPeriodNs = spec?.task?.container?.healthcheck?.startPeriodNs ?? 0
  const graceNs = Math.max(...[spec, previousSpec].map(each => each?.task?.container?.stopGracePeriodNs ?? 0))
  const allowedMs = progressTimeoutMs + monitorMsOf(configOf(plan.service)) + (startPeriodNs + graceNs) / NS_PER_MS
  const isEarly = plan.waitsUntil(Math.max(progressMs, busyMs) + allowedMs)
  return isEarly ? undefined : goDuration(progressTimeoutMs * NS_PER_MS)
}

function describeBlocker(plan: ServicePlan, { slot }: UpdateSlot, task: Task): string {
  if (slot.tasks.some(each => hasFailedByItself(each) && !plan.isDirty(each))) return 'keeps failing'
  return isAtMost(stateOf(task), 'pending') ? 'has not been placed on a node' : `is still ${stateOf(task)}`
}
