/** Decides whether a running update has failed, from the verdicts of its tasks. */
import type { Failure, Task } from '../../src/api/generated/objects.ts'
import { isTaskHealthy, stateOf } from '../../src/api/swarm/task-state.ts'
import { configOf } from '../../src/api/swarm/update-config.ts'
import { httpErrors, taskEnded } from '../../src/api/swarm/update-messages.ts'
import { nextImageOf } from './awaited-images.ts'
import type { ServicePlan } from './service-plan.ts'
import { currentTaskOf, youngest, type Slot } from './slots.ts'
import { needsPlaceOfPredecessor } from './stop-gate.ts'
import { hasFailed, hasPassed } from './task-verdicts.ts'
import { failingTasks } from './update-gates.ts'
import { isAccepted, isOwn } from './update-status.ts'

/** @param excluded see UpdateScope */
export function findUpdateFailure(plan: ServicePlan, slots: readonly Slot[], excluded: number): Failure | undefined {
  const goesOn = configOf(plan.service).failureAction === 'continue'
  const failure = goesOn ? failureWithoutRetry(plan, slots) : failureBeyondRatio(plan)
  if (failure !== undefined) return failure
  const detail = excluded > 0 && slots.length === 0 ? 'no active node meets its constraints' : missingImage(plan, slots)
  return detail === undefined ? undefined : { kind: 'obstacle', taskId: '', detail }
}

/**
 * The tasks that count against the update in this slot, including those that a user has accepted. The update's own
 * attempts decide. Without a failed one, the tasks that an earlier update or a restart made decide (D-883), but a
 * rollback is not failed by a slot that it has not touched.
 */
export function failuresIn(plan: ServicePlan, { tasks }: Slot): readonly Task[] {
  const { state, startedAtMs = 0 } = plan.service.updateStatus ?? {}
  const failed = tasks.filter(task => hasFailed(plan, task) && !plan.isDirty(task))
  const own = failed.filter(task => isOwn(plan, task))
  const isUntouched = state === 'rollback-started' && !tasks.some(task => isOwn(plan, task))
  return own.length > 0 || isUntouched ? own : failed.filter(task => (task.status?.appliedAtMs ?? 0) >= startedAtMs)
}

/** Whether the slot tries the new version, and has not failed. */
export function isOnTrial(plan: ServicePlan, slot: Slot): boolean {
  if (abandonedTaskOf(plan, slot) !== undefined) return false
  const task = slot.live.length > 0 ? currentTaskOf(plan, slot) : youngest(slot)
  return task?.restart !== undefined && !plan.isDirty(task) && failuresIn(plan, slot).length === 0
}

/** The slot's task of the present version, if it has failed or was stopped, and nothing takes its place. */
export function abandonedTaskOf(plan: ServicePlan, slot: Slot): Task | undefined {
  const task = slot.live.length > 0 ? undefined : youngest(slot)
  return task !== undefined && stateOf(task) !== 'complete' && !plan.isDirty(task) ? task : undefined
}

/**
 * For failure action `continue`: true while more slots than the ratio allows have failed and not recovered. The update
 * then starts no further slot, and goes on once their replacements have passed (D-880).
 */
export function awaitsRecovery(plan: ServicePlan, slots: readonly Slot[]): boolean {
  return configOf(plan.service).failureAction === 'continue' && exceedsRatio(plan, unrecovered(plan, slots).length)
}

function failureBeyondRatio(plan: ServicePlan): Failure | undefined {
  const by = plan.service.spec?.global === undefined ? 'number' : 'node'
  const failed = plan.slots(by).flatMap(slot => lastFailureIn(plan, slot) ?? [])
  const erring = failingTasks(plan).filter(({ taskId }) => !failed.some(({ id }) => id === taskId))
  const last = failed.toSorted((a, b) => (a.status?.appliedAtMs ?? 0) - (b.status?.appliedAtMs ?? 0)).at(-1)
  if (!exceedsRatio(plan, failed.length + erring.length)) return undefined
  return last === undefined ? erring.map(httpErrors).at(-1) : taskEnded(last)
}

/** With action `continue`, an update fails only if no restart policy retries the slots that it waits for. */
function failureWithoutRetry(plan: ServicePlan, slots: readonly Slot[]): Failure | undefined {
  const broken = unrecovered(plan, slots)
  if (!exceedsRatio(plan, broken.length) || broken.some(slot => currentTaskOf(plan, slot))) return undefined
  return broken.flatMap(slot => lastFailureIn(plan, slot) ?? []).map(taskEnded)[0]
}

/** A task that completed, and is not to run again, counts as recovered. */
function unrecovered(plan: ServicePlan, slots: readonly Slot[]): readonly Slot[] {
  return slots.filter(slot => {
    if (lastFailureIn(plan, slot) === undefined) return false
    const [task, last] = [currentTaskOf(plan, slot), youngest(slot)]
    if (task !== undefined) return !hasPassed(plan, task)
    return slot.live.length > 0 || last === undefined || stateOf(last) !== 'complete'
  })
}

function lastFailureIn(plan: ServicePlan, slot: Slot): Task | undefined {
  return failuresIn(plan, slot).findLast(task => !isAccepted(plan, task))
}

function exceedsRatio({ service }: ServicePlan, failures: number): boolean {
  const total = Math.max(1, service.updateStatus?.dirtySlotsTotal ?? 0)
  return Math.min(1, failures / total) > configOf(service).maxFailureRatio
}

/** A successor that waits for its predecessor's place never pulls, so a failed early pull counts as its failure. */
function missingImage(plan: ServicePlan, slots: readonly Slot[]): string | undefined {
  if (configOf(plan.service).maxFailureRatio >= 1) return undefined
  const task = slots
    .filter(({ live }) => live.some(each => needsPlaceOfPredecessor(each) && !plan.isDirty(each)))
    .flatMap(({ live }) => live)
    .find(each => isTaskHealthy(each) && plan.isDirty(each) && nextImageOf(plan, each) === 'missing')
  const host = task && (plan.node(task.nodeId)?.description?.hostname || task.nodeId)
  return host && `${host} failed to pull ${plan.service.spec?.task?.container?.image}`
}
