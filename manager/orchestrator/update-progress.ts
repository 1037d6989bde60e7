/** How an update ends without exceeding its failure ratio: it completes, pauses as asked, or cannot go on. */
import { hasUnfinishedUpdate, isRolling } from '../../src/api/swarm/update-state.ts'
import { NS_PER_MS } from '../../src/api/swarm/defaults.ts'
import { haveSameTasks, withProvenSpec } from '../../src/api/swarm/last-good.ts'
import type { Failure, Task, UpdateStatus } from '../../src/api/generated/objects.ts'
import {
  hasEndedByItself,
  hasFailedByItself,
  isAtMost,
  isInitializing,
  isTaskServing,
  occupiesSlot,
  stateOf,
} from '../../src/api/swarm/task-state.ts'
import { updateLabelsOf } from '../../src/api/swarm/labels/update-labels.ts'
import { isComposeReplica } from '../../src/api/swarm/stack.ts'
import { configOf, watchMsOf } from '../../src/api/swarm/update-config.ts'
import { failureOf, noProgress, plannedPause, taskEnded } from '../../src/api/swarm/update-messages.ts'
import { goDuration } from '../../src/base/duration.ts'
import { isEndExcused, reportsSinceMs, servingSinceMs } from '../store/verdict.ts'
import type { ServicePlan } from './service-plan.ts'
import type { WaitingSlot } from './slot-steps.ts'
import { currentTaskOf, hasOutdatedTask } from './slots.ts'
import { hasPassed } from './task-verdicts.ts'
import { abandonedTaskOf, failuresIn, isOnTrial } from './update-failures.ts'
import { slotsBeforePause } from './update-gates.ts'
import { dependencyFailure, failUpdate, isAccepted, ownTasks } from './update-status.ts'

/** Ends a running update that has nothing under way, if it has come to an end. */
export function concludeUpdate(plan: ServicePlan, slots: readonly WaitingSlot[]): void {
  const status = plan.service.updateStatus
  if (status === undefined) return
  const left = slots.filter(
    slot => slot.state.name !== 'tried' && hasOutdatedTask(plan, slot) && !currentTaskOf(plan, slot),
  )
  if (left.length === 0) return complete(plan, status, slots)
  if (left.some(({ state }) => !plan.fallback.mayStop(state.task)) && !slots.some(slot => isOnTrial(plan, slot)))
    failIfHopeless(plan, status, slots)
  if (!isRolling(plan.service) || slots.some(({ live }) => live.length > 1)) return
  // The pause comes only after the new tasks have been watched, so that an early crash fails the update instead.
  if (slotsBeforePause(plan, slots) > 0 || plan.waitsUntil(watchEndMs(plan))) return
  const message = plannedPause(slots.length - left.length, slots.length)
  const wait = { kind: 'approval', detail: '' } as const
  const updateStatus = { ...status, state: 'paused', message, wait, pausedByUser: true, isPastPause: true } as const
  plan.updateService({ ...plan.service, updateStatus })
}

/** Completes an update that has reached all slots, once each has passed, or has a failure that is tolerated. */
function complete(plan: ServicePlan, before: UpdateStatus, slots: readonly WaitingSlot[]): void {
  const status = { ...before, allReplacedAtMs: before.allReplacedAtMs || plan.nowMs }
  const unfinished = slots.filter(slot => !isSlotDone(plan, slot))
  const isTolerated = (slot: WaitingSlot): boolean => {
    const abandoned = abandonedTaskOf(plan, slot)
    if (abandoned !== undefined && isAccepted(plan, abandoned)) return true
    return failuresIn(plan, slot).length > 0 && !isTaskServing(currentTaskOf(plan, slot) ?? {})
  }
  // A slot whose task has failed for good will never pass, so the update need not wait for its deadline.
  const isAnyAlive = slots.some(slot => abandonedTaskOf(plan, slot) === undefined)
  const awaited = unfinished.filter(slot => !isAnyAlive || !isTolerated(slot)).map(slot => abandonedTaskOf(plan, slot))
  if (awaited[0] !== undefined && !awaited.includes(undefined)) return failUpdate(plan, failureByEnd(awaited[0]))
  const isAnyLeft = unfinished.length > 0 && (unfinished.length === slots.length || !unfinished.every(isTolerated))
  if (isAnyLeft || plan.waitsUntil(watchEndMs(plan))) {
    if (before.allReplacedAtMs === 0) plan.updateService({ ...plan.service, updateStatus: status })
    return
  }
  const isRollback = status.state === 'rollback-started'
  // Keep these rollback reasons in the message, because no failed task records them.
  const keepsReason = isRollback && (failureOf(status)?.kind ?? 'task-ended') !== 'task-ended'
  const skipped = plan
    .tasks()
    .filter(task => occupiesSlot(task) && plan.isDirty(task) && isOnPausedNode(plan, task)).length
  const message = [
    isRollback ? 'rollback completed' : 'update completed',
    ...(unfinished.length > 0 ? [`the failure of ${unfinished.length} of ${slots.length} tasks was tolerated`] : []),
    ...(skipped > 0 ? [`tasks on paused nodes (${skipped}) are replaced once those are active`] : []),
    ...(keepsReason ? [status.message] : []),
  ].join('; ')
  const state = isRollback ? 'rollback-completed' : 'completed'
  // Without replicas the new spec has not run, so the last good one stays until it has.
  const updateStatus = { ...status, state, message, wait: undefined, completedAtMs: plan.nowMs } as const
  plan.updateService({ ...(slots.length > 0 ? withProvenSpec(plan.service) : plan.service), updateStatus })
}

/** A task that the cluster has stopped, as for a drain, is not blamed. */
function failureByEnd(task: Task): Failure {
  if (hasEndedByItself(task)) return taskEnded(task)
  return { kind: 'not-restarted', taskId: '', detail: `task ${task.id} was stopped, and is not restarted` }
}

/** Until when the end of one of the update's serving tasks would count as a failure. */
function watchEndMs(plan: ServicePlan): number {
  const sinceMs = ownTasks(plan)
    .filter(task => occupiesSlot(task) && isTaskServing(task))
    .reduce((lastMs, task) => Math.max(lastMs, servingSinceMs(task) ?? 0), 0)
  return sinceMs + watchMsOf(configOf(plan.service))
}

/** Updates of global services skip paused nodes, as in Docker. */
function isOnPausedNode(plan: ServicePlan, { nodeId }: Task): boolean {
  return plan.node(nodeId)?.spec?.availability === 'pause'
}

function isSlotDone(plan: ServicePlan, slot: WaitingSlot): boolean {
  if (hasOutdatedTask(plan, slot)) return false
  const { name, task } = slot.state
  const hasFinished = name === 'finished' && stateOf(task) === 'complete' && task.restart?.byUpdate !== true
  return hasFinished || slot.tasks.some(each => !plan.isDirty(each) && hasPassed(plan, each))
}

/**
 * An update whose failures were all tolerated has only the last old task left, which must not stop. It fails when a
 * restarted task fails again, or when no new task is left, rather than at its progress deadline. With the action
 * `continue` it waits for as long as tasks are restarted.
 */
function failIfHopeless(plan: ServicePlan, { startedAtMs }: UpdateStatus, slots: readonly WaitingSlot[]): void {
  const { failureAction } = configOf(plan.service)
  const isRetry = (task: Task): boolean =>
    task.restart?.byUpdate === false && (task.meta?.createdAtMs ?? 0) >= startedAtMs && !plan.isDirty(task)
  const hasFailedAgain = (task: Task): boolean =>
    hasEndedByItself(task) && !isEndExcused(task) && isRetry(task) && !isAccepted(plan, task)
  const again = failureAction === 'continue' ? undefined : plan.tasks().findLast(hasFailedAgain)
  const hasNewTask = slots.some(slot => currentTaskOf(plan, slot) !== undefined)
  const failed = again ?? (hasNewTask ? undefined : slots.flatMap(slot => abandonedTaskOf(plan, slot) ?? [])[0])
  if (failed !== undefined) failUpdate(plan, failureByEnd(failed))
}

/** Accepts a spec as good that needed no rolling update, as with no replicas, once one of its tasks has passed. */
export function acceptWithoutUpdate(plan: ServicePlan, slots: readonly WaitingSlot[]): void {
  const { service } = plan
  const { lastGood } = service
  if (lastGood === undefined || lastGood.isHeld === true || hasUnfinishedUpdate(service)) return
  const isProven = lastGood.hasAddressFailed !== true && slots.some(slot => isSlotDone(plan, slot))
  if (isProven || haveSameTasks(lastGood.spec, service.spec)) plan.updateService(withProvenSpec(service))
}

/**
 * Fails a running update in which no new task was created or began to serve within the progress timeout. A task that is
 * initialising its data has no deadline, and an update does not wait for a dependency in a crash loop.
 * @param awaited the other services that the update waits for
 */
export function enforceDeadline(plan: ServicePlan, slots: readonly WaitingSlot[], awaited: string | undefined): void {
  const status = plan.service.updateStatus
  const starting = slots.flatMap(slot => {
    const task = currentTaskOf(plan, slot)
    return task === undefined || isTaskServing(task) ? [] : { slot, task }
  })
  if (status === undefined || starting.some(({ task }) => isInitializing(task))) return
  const broken =
    awaited !== undefined &&
    status.state === 'updating' &&
    dependencyFailure(plan, Math.max(status.startedAtMs, status.progressAtMs ?? 0))
  if (broken) return failUpdate(plan, broken)
  const [late] = starting
  // The last report of a starting replica may have said that it no longer works on its data.
  const reportedMs = starting
    .filter(({ task }) => task.restart?.byUpdate === true && stateOf(task) === 'starting' && isComposeReplica(task))
    .reduce((ms, { task }) => Math.max(ms, task.status?.appliedAtMs ?? 0), 0)
  const progressMs = ownTasks(plan).reduce(
    (ms, task) =>
      Math.max(ms, task.meta?.createdAtMs || plan.nowMs, task.restart?.notBeforeMs ?? 0, servingSinceMs(task) ?? 0),
    Math.max(status.startedAtMs, status.progressAtMs ?? 0, late ? reportsSinceMs(plan.view, late.task, plan.nowMs) : 0),
  )
  const timeout = missedTimeout(plan, Math.max(progressMs, reportedMs))
  if (timeout === undefined) return
  const blocker = late && { taskId: late.task.id, state: describeBlocker(plan, late.slot, late.task) }
  failUpdate(
    plan,
    awaited === undefined ? noProgress(timeout, blocker) : noProgress(`${timeout} of waiting for ${awaited}`),
  )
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
  const allowedMs = progressTimeoutMs + watchMsOf(configOf(plan.service)) + (startPeriodNs + graceNs) / NS_PER_MS
  const isEarly = plan.waitsUntil(Math.max(progressMs, busyMs) + allowedMs)
  return isEarly ? undefined : goDuration(progressTimeoutMs * NS_PER_MS)
}

function describeBlocker(plan: ServicePlan, slot: WaitingSlot, task: Task): string {
  if (slot.tasks.some(each => hasFailedByItself(each) && !plan.isDirty(each))) return 'keeps failing'
  if (slot.state.name === 'queued') return 'waits for other replicas to serve again'
  return isAtMost(stateOf(task), 'pending') ? 'has not been placed on a node' : `is still ${stateOf(task)}`
}
