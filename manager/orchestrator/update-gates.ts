/** Conditions other than task states that hold up an update: HTTP error rates, and a pause requested by label. */
import { isMovingForward } from '../../src/api/swarm/update-state.ts'
import type { EffectiveUpdateConfig } from '../../src/api/swarm/defaults.ts'
import type { FailingTask, UpdateWait } from '../../src/api/generated/objects.ts'
import { updateLabelsOf } from '../../src/api/swarm/labels/update-labels.ts'
import { because, httpErrors } from '../../src/api/swarm/update-messages.ts'
import type { ServicePlan } from './service-plan.ts'
import { currentTaskOf, hasOutdatedTask, type Slot } from './slots.ts'

/** Time for the first new tasks to get requests, and for the nodes to report on them. */
export const FIRST_RESPONSES_MS = 3_000

/** The new tasks that count as failed because of their HTTP error rate. */
export function failingTasks(plan: ServicePlan): readonly FailingTask[] {
  return isErrorRateChecked(plan) ? (plan.service.updateStatus?.responses?.failing ?? []) : []
}

/** Whether some new tasks respond mostly with errors, but do not count as failed yet. */
export function hasDoubtedTasks(plan: ServicePlan): boolean {
  return isErrorRateChecked(plan) && (plan.service.updateStatus?.responses?.doubted ?? 0) > 0
}

/** The wait of an update that HTTP errors keep from advancing or completing; otherwise undefined. */
export function awaitedResponses(plan: ServicePlan, config: EffectiveUpdateConfig): UpdateWait | undefined {
  const { responses, dirtySlotsTotal = 0 } = plan.service.updateStatus ?? {}
  if (responses === undefined || !isErrorRateChecked(plan)) return undefined
  const isTooMany = (tasks: number): boolean =>
    Math.min(1, tasks / Math.max(1, dirtySlotsTotal)) > config.maxFailureRatio
  const { failing, doubted } = responses
  if (failing[0] !== undefined && isTooMany(failing.length))
    return { kind: 'responses', detail: because(httpErrors(failing[0])) }
  return isTooMany(failing.length + doubted)
    ? { kind: 'responses', detail: 'for good responses of its new tasks' }
    : undefined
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
export function slotsBeforePause(plan: ServicePlan, slots: readonly Slot[]): number {
  const { service } = plan
  if (!isMovingForward(service) || service.updateStatus?.isPastPause === true) return Infinity
  const { pauseAfter } = updateLabelsOf(service.spec?.annotations)
  const isReached = (slot: Slot): boolean => currentTaskOf(plan, slot) !== undefined || !hasOutdatedTask(plan, slot)
  return pauseAfter === 0 ? Infinity : Math.max(0, pauseAfter - slots.filter(isReached).length)
}
