import type { EffectiveUpdateConfig } from '../../src/api/swarm/defaults.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import { hasFailedByItself, isAtLeast, isTaskServing, occupiesSlot, stateOf } from '../../src/api/swarm/task-state.ts'
import { dueToFailure } from '../../src/api/swarm/update-messages.ts'
import type { ServicePlan } from './service-plan.ts'
import type { Slot } from './slots.ts'
import { act, failedTask, monitorMsOf } from './update-status.ts'

/**
 * How long an update waits for a task to start on a paused node. The wait is limited because the update cannot replace
 * a task there that never starts.
 */
const PAUSED_START_MS = 60_000

/** A slot with its tasks, split by whether they have the current template. */
export interface UpdateSlot {
  readonly slot: Slot
  readonly clean: readonly Task[]
  readonly dirty: readonly Task[]
}

/**
 * For failure action `continue`: true while more slots than the ratio allows have failed and not recovered. The update
 * then starts no further slot, and goes on once the replacements have been healthy for the monitor period (D-880). It
 * is paused if no restart policy retries the failed tasks.
 */
export function awaitsRecovery(
  plan: ServicePlan,
  updateSlots: readonly UpdateSlot[],
  updateTasks: readonly Task[],
  config: EffectiveUpdateConfig,
): boolean {
  if (config.failureAction !== 'continue') return false
  const monitorMs = monitorMsOf(config)
  const failed = new Map(updateTasks.filter(task => failedTask(plan, task, monitorMs)).map(task => [task.id, task]))
  if (failed.size === 0) return false
  const unrecovered = updateSlots.filter(
    ({ slot, clean }) => slot.tasks.some(({ id }) => failed.has(id)) && !hasRecovered(plan, clean, monitorMs),
  )
  const total = Math.max(1, plan.service.updateStatus?.dirtySlotsTotal ?? 0)
  if (unrecovered.length / total <= config.maxFailureRatio) return false
  const last = [...failed.values()].at(-1)
  if (last !== undefined && !unrecovered.some(({ clean }) => clean.some(occupiesSlot)))
    act(plan, 'pause', dueToFailure(last))
  return true
}

/** A task that completed, and is not to run again, counts as recovered. */
function hasRecovered(plan: ServicePlan, clean: readonly Task[], monitorMs: number): boolean {
  if (clean.length > 0 && clean.every(task => !occupiesSlot(task) && stateOf(task) === 'complete')) return true
  const [sinceMs] = clean
    .filter(task => isTaskServing(task) && occupiesSlot(task))
    .map(task => task.status?.appliedAtMs ?? 0)
    .sort((a, b) => a - b)
  if (sinceMs === undefined) return false
  if (sinceMs + monitorMs <= plan.nowMs) return true
  plan.wakeAt(sinceMs + monitorMs)
  return false
}

/** Tasks that have the current update's template, but were created by earlier updates or by restarts. */
export interface Inherited {
  /** Tasks that do not serve yet, made by an earlier update, or as replacements of failed or lost ones. */
  readonly waiting: readonly Task[]
  /** Tasks that failed during this update. */
  readonly failed: readonly Task[]
}

/**
 * Finds the tasks that the current update must monitor although it did not create them. Changing a service's labels or
 * update config restarts its update. Tasks of the interrupted update that do not run yet still count, or each restart
 * would update another slot (D-883). A rollback does not wait for the update that it undoes, only for the replacements
 * of its own tasks.
 */
export function inheritedBy(
  plan: ServicePlan,
  updateSlots: readonly UpdateSlot[],
  updateTaskIds: ReadonlySet<string>,
): Inherited {
  const waiting: Task[] = []
  const failed: Task[] = []
  const { updateStatus } = plan.service
  const isRollback = updateStatus?.state === 'rollback-started'
  if (updateStatus?.state !== 'updating' && !isRollback) return { waiting, failed }
  for (const { slot, clean } of updateSlots) {
    const task = clean.find(occupiesSlot)
    if (task?.restart === undefined || clean.some(isTaskServing)) continue
    const updateTasks = slot.tasks.filter(({ id }) => updateTaskIds.has(id))
    if (!updateTasks.every(wasStopped) || (isRollback && updateTasks.length === 0)) continue
    const before = plan.task(task.restart.predecessorId)
    const isRetry = before !== undefined && hasFailedByItself(before) && !plan.isDirty(before)
    if (task.restart.byUpdate || isRetry || updateTasks.length > 0) waiting.push(task)
    if (isRetry && (before.status?.appliedAtMs ?? 0) >= updateStatus.startedAtMs) failed.push(before)
  }
  const starting = isRollback ? [] : startingOnPausedNodes(plan)
  return { waiting: [...waiting, ...starting.filter(({ id }) => !updateTaskIds.has(id))], failed }
}

/**
 * A global service's updated tasks that are still starting on paused nodes. The update skips those nodes, but waits for
 * these tasks because their slots are down until they run.
 */
function startingOnPausedNodes(plan: ServicePlan): readonly Task[] {
  if (plan.service.spec?.global === undefined) return []
  const endMs = (task: Task): number => (task.meta?.createdAtMs ?? 0) + PAUSED_START_MS
  const starting = plan
    .tasks()
    .filter(task => task.restart?.byUpdate === true && occupiesSlot(task) && !isAtLeast(stateOf(task), 'running'))
    .filter(task => plan.node(task.nodeId)?.spec?.availability === 'pause' && endMs(task) > plan.nowMs)
  for (const task of starting) plan.wakeAt(endMs(task))
  return starting
}

/** Whether a task of the update was stopped, as when it loses its node. Its replacement is then monitored instead. */
function wasStopped(task: Task): boolean {
  return !occupiesSlot(task) && !hasFailedByItself(task) && stateOf(task) !== 'complete'
}
