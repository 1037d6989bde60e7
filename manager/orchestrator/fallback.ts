/**
 * The safety rule of updates: the last healthy task of the old version keeps running until the new version has proved
 * itself, which it has once one of its tasks has served for the monitor period. StopGate enforces it (D-884).
 */
import { hasFailedUpdate } from '../../src/api/swarm/update-state.ts'
import { lastGoodOf } from '../../src/api/swarm/last-good.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import {
  isAtLeast,
  isTaskHealthy,
  isTaskServing,
  isTerminal,
  occupiesSlot,
  stateOf,
} from '../../src/api/swarm/task-state.ts'
import { isReconnecting } from '../store/node-status.ts'
import { isNodeDead } from './node-fitness.ts'
import type { ServicePlan } from './service-plan.ts'
import { isTaskDirty } from './task-dirty.ts'
import { configOf } from './update-config.ts'
import { awaitedResponses, failingTasks, hasDoubtedTasks } from './update-gates.ts'
import { failedTask } from './update-status.ts'

/** Time that a node needs after it has registered to report the tasks that ended while it had no leader. */
const REPORT_MS = 2_000

/** The tasks that the service could fall back on. There are none once the new version has proved itself. */
export class Fallback {
  /** True while there are outdated tasks and the new version has not proved itself. */
  readonly isNeeded: boolean
  readonly #plan: ServicePlan
  readonly #ids: ReadonlySet<string>
  readonly #tasks: readonly Task[]

  constructor(plan: ServicePlan) {
    this.#plan = plan
    const old = neededOldTasks(plan)
    this.isNeeded = old.length > 0
    this.#tasks = fallbackTasks(plan, old)
    this.#ids = new Set(this.#tasks.map(({ id }) => id))
  }

  has(task: Task): boolean {
    return this.#ids.has(task.id)
  }

  /**
   * False for the last fallback task that the plan has not stopped. A restarting task is no substitute for it.
   * @param outgoing the ids of tasks that are about to stop
   */
  mayStop(task: Task, outgoing?: ReadonlySet<string>): boolean {
    const isSubstitute = (other: Task): boolean =>
      other.id !== task.id &&
      outgoing?.has(other.id) !== true &&
      isTaskHealthy(other) === isTaskHealthy(task) &&
      occupiesSlot(this.#plan.task(other.id) ?? other)
    return !this.has(task) || this.#tasks.findLast(isSubstitute) !== undefined
  }
}

function neededOldTasks(plan: ServicePlan): readonly Task[] {
  const config = configOf(plan.service)
  // A ratio of 1 is the user's way to say that the update is to reach all replicas regardless.
  if (config.maxFailureRatio >= 1) return []
  const tasks = plan.tasks()
  const isLost = ({ nodeId }: Task): boolean => nodeId !== '' && isNodeDead(plan.node(nodeId))
  const old = tasks.filter(task => occupiesSlot(task) && !isLost(task) && plan.isDirty(task))
  if (old.length === 0) return []
  // The new version is not trusted after a failed update, or while its tasks' HTTP errors put it in doubt.
  const isTrusted =
    !hasFailedUpdate(plan.service) && !hasDoubtedTasks(plan) && awaitedResponses(plan, config) === undefined
  if (isTrusted && tasks.some(task => !plan.isDirty(task) && hasProvedItself(plan, task, config.monitorMs))) return []
  return old
}

/**
 * The healthy outdated tasks of the last good spec. If there are none: those of other specs, preferably ones that have
 * proved themselves, and the tasks of the last good spec that are restarting.
 */
function fallbackTasks(plan: ServicePlan, old: readonly Task[]): readonly Task[] {
  const config = configOf(plan.service)
  const good = old.filter(task => hasLastGoodSpec(plan, task))
  if (good.some(isTaskHealthy)) return good.filter(isTaskHealthy)
  const healthy = old.filter(isTaskHealthy)
  const proved = healthy.filter(task => hasProvedItself(plan, task, config.monitorMs))
  return [...(proved.length > 0 ? proved : healthy), ...good.filter(isStarting)]
}

function isStarting(task: Task): boolean {
  return !isAtLeast(stateOf(task), 'running')
}

/** Whether no task of the new version has ended by itself, turned unhealthy or answered with errors. */
export function newVersionLooksHealthy(plan: ServicePlan): boolean {
  const hasFailed = (task: Task): boolean =>
    isTerminal(stateOf(task)) ? stateOf(task) !== 'shutdown' : task.status?.leaving === true && occupiesSlot(task)
  return (
    !hasDoubtedTasks(plan) &&
    failingTasks(plan).length === 0 &&
    !plan.tasks().some(task => hasFailed(task) && !plan.isDirty(task))
  )
}

export function hasLastGoodSpec(plan: ServicePlan, task: Task): boolean {
  const { spec, specVersion = 0 } = lastGoodOf(plan.service) ?? {}
  // Leave the service's endpoint out of the comparison, because it has the networks of the new spec.
  const good = { ...plan.service, spec, specVersion, endpoint: undefined }
  return spec !== undefined && !isTaskDirty(good, task, plan.node(task.nodeId))
}

/**
 * Whether a task has served for `monitorMs`, or was created by an update and completed successfully. If it only needs
 * more time, schedules another decision for then.
 */
export function hasProvedItself(plan: ServicePlan, task: Task, monitorMs: number): boolean {
  const predatesUpdate = (task.meta?.createdAtMs ?? 0) < (plan.service.updateStatus?.startedAtMs ?? 0)
  if (stateOf(task) === 'complete') {
    const hasSucceeded = task.restart?.byUpdate === true && !failedTask(plan, task, monitorMs)
    return hasSucceeded && !(predatesUpdate && isSuperseded(plan, task))
  }
  if (!occupiesSlot(task) || !isTaskServing(task) || failingTasks(plan).some(({ taskId }) => taskId === task.id))
    return false
  const servesSinceMs = task.restart?.runningAtMs || (task.status?.appliedAtMs ?? 0)
  const atMs = Math.max(servesSinceMs + monitorMs, reportsSinceMs(plan, task) + REPORT_MS)
  return !plan.waitsUntil(atMs)
}

/**
 * Whether a task with another spec has since taken this task's slot, as in a rollback. This task's early exit may have
 * caused that, which failedTask() cannot tell once the task's predecessor has left the task history.
 */
function isSuperseded(plan: ServicePlan, { slot, nodeId, meta }: Task): boolean {
  const isLaterInSlot = (other: Task): boolean =>
    other.slot === slot &&
    (slot !== 0 || other.nodeId === nodeId) &&
    (other.meta?.createdAtMs ?? 0) > (meta?.createdAtMs ?? 0)
  return plan.tasks().some(other => isLaterInSlot(other) && plan.isDirty(other))
}

/** Since when the task's node reports to this leader; now, if it does not yet. Earlier statuses may be stale. */
export function reportsSinceMs(plan: ServicePlan, task: Task): number {
  const node = plan.node(task.nodeId)
  return isReconnecting(node) ? plan.nowMs : (node?.readySinceMs ?? 0)
}
