/** Conditions other than task states that hold up an update: HTTP error rates, and a pause requested by label. */
import { isMovingForward } from '../../src/api/swarm/update-state.ts'
import type { EffectiveUpdateConfig } from '../../src/api/swarm/defaults.ts'
import type { FailingTask, Task } from '../../src/api/generated/objects.ts'
import { updateLabelsOf } from '../../src/api/swarm/labels/update-labels.ts'
import { dueToHttpErrors, plannedPause } from '../../src/api/swarm/update-messages.ts'
import type { UpdateSlot } from './failed-slots.ts'
import type { ServicePlan } from './service-plan.ts'
import { monitorMsOf } from './update-status.ts'

/** Time for the first new tasks to get requests, and for the nodes to report on them. */
const FIRST_RESPONSES_MS = 3_000

/** The new tasks that count as failed because of their HTTP error rate. */
export function failingTasks(plan: ServicePlan): readonly FailingTask[] {
  return isErrorRateChecked(plan) ? (plan.service.updateStatus?.responses?.failing ?? []) : []
}

/** Whether some new tasks respond mostly with errors, but do not count as failed yet. */
export function hasDoubtedTasks(plan: ServicePlan): boolean {
  return isErrorRateChecked(plan) && (plan.service.updateStatus?.responses?.doubted ?? 0) > 0
}

/** The status message of an update that HTTP errors keep from advancing or completing; otherwise undefined. */
export function awaitedResponses(plan: ServicePlan, config: EffectiveUpdateConfig): string | undefined {
  const { responses, dirtySlotsTotal = 0 } = plan.service.updateStatus ?? {}
  if (responses === undefined || !isErrorRateChecked(plan)) return undefined
  const isTooMany = (tasks: number): boolean =>
    Math.min(1, tasks / Math.max(1, dirtySlotsTotal)) > config.maxFailureRatio
  const { failing, doubted } = responses
  if (failing[0] !== undefined && isTooMany(failing.length)) return `update waits ${dueToHttpErrors(failing[0])}`
  return isTooMany(failing.length + doubted) ? 'update waits for good responses of its new tasks' : undefined
}

/**
 * How long an update waits for the first HTTP responses of its new tasks. Only a service without a health check waits,
 * because all its tasks would otherwise be replaced before any response arrives.
 */
export function firstLookMs(plan: ServicePlan): number {
  const [kind = 'NONE'] = plan.service.spec?.task?.container?.healthcheck?.test ?? []
  return kind === 'NONE' && plan.isJudgedByResponses ? FIRST_RESPONSES_MS : 0
}

function isErrorRateChecked(plan: ServicePlan): boolean {
  return plan.service.updateStatus?.responses !== undefined && plan.isJudgedByResponses
}

/**
 * The number of slots that the update may still replace before the pause that the service's label requests; Infinity if
 * no pause is ahead.
 */
export function slotsBeforePause({ service }: ServicePlan, updateSlots: readonly UpdateSlot[]): number {
  if (!isMovingForward(service) || service.updateStatus?.isPastPause === true) return Infinity
  const { pauseAfter } = updateLabelsOf(service.spec?.annotations)
  return pauseAfter === 0
    ? Infinity
    : Math.max(0, pauseAfter - updateSlots.filter(({ clean }) => clean.length > 0).length)
}

/**
 * Pauses the update as the service's label requests, but only once the new tasks have passed the monitor period, so
 * that an early crash fails the update instead.
 */
export function pauseAsAsked(
  plan: ServicePlan,
  { own, slots, left }: { readonly own: readonly Task[]; readonly slots: number; readonly left: number },
  config: EffectiveUpdateConfig,
): void {
  const status = plan.service.updateStatus
  const atMs = own.reduce((last, task) => Math.max(last, task.restart?.runningAtMs ?? 0), 0) + monitorMsOf(config)
  if (status === undefined) return
  if (atMs > plan.nowMs) return plan.wakeAt(atMs)
  const message = plannedPause(slots - left, slots)
  plan.updateService({
    ...plan.service,
    updateStatus: { ...status, state: 'paused', message, pausedByUser: true, isPastPause: true },
  })
}
