import type { EffectiveUpdateConfig } from '../../src/api/swarm/defaults.ts'
import { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import type { Service, Task, UpdateState, UpdateStatus } from '../../src/api/swarm/objects.ts'
import { isTerminal, stateOf } from '../../src/api/swarm/task-state.ts'
import { httpErrorsIn } from '../../src/api/swarm/update-messages.ts'
import type { ServicePlan } from './service-plan.ts'

const IN_PROGRESS = 'update in progress'

/** Starts the update if a slot is outdated, and stores the number of slots that the failure ratio refers to. */
export function startUpdate(plan: ServicePlan, dirtySlots: number): void {
  const status = plan.service.updateStatus
  if (status === undefined || status.state === 'none') {
    if (dirtySlots > 0)
      setStatus(plan, {
        state: 'updating',
        message: IN_PROGRESS,
        startedAtMs: plan.nowMs,
        completedAtMs: 0,
        dirtySlotsTotal: dirtySlots,
        allReplacedAtMs: 0,
      })
    return
  }
  const isRolling = status.state === 'updating' || status.state === 'rollback-started'
  if (isRolling && status.dirtySlotsTotal === 0 && dirtySlots > 0) {
    setStatus(plan, { ...status, startedAtMs: status.startedAtMs || plan.nowMs, dirtySlotsTotal: dirtySlots })
  }
}

/** Shows in the status what the update waits for, if anything. */
export function noteWait(plan: ServicePlan, message = IN_PROGRESS): void {
  const status = plan.service.updateStatus
  if (status?.state === 'updating' && status.message !== message) setStatus(plan, { ...status, message })
}

/** Completes the update after one more monitor period without failures, or at once if it had nothing to do. */
export function complete(plan: ServicePlan, config: EffectiveUpdateConfig): void {
  const status = plan.service.updateStatus
  if (status === undefined) return
  const monitorMs = status.dirtySlotsTotal === 0 ? 0 : monitorMsOf(config)
  const replacedAtMs = status.allReplacedAtMs || plan.nowMs
  if (replacedAtMs + monitorMs > plan.nowMs) {
    if (status.allReplacedAtMs === 0) setStatus(plan, { ...status, allReplacedAtMs: plan.nowMs })
    plan.wakeAt(replacedAtMs + monitorMs)
    return
  }
  const isRollback = status.state === 'rollback-started'
  // No task has failed that could tell this reason.
  const reason = httpErrorsIn(status.message) === undefined ? '' : `; ${status.message}`
  setStatus(plan, {
    ...status,
    state: isRollback ? 'rollback-completed' : 'completed',
    message: isRollback ? `rollback completed${reason}` : 'update completed',
    completedAtMs: plan.nowMs,
    allReplacedAtMs: replacedAtMs,
  })
}

/**
 * Pauses or rolls back an update with too many failed tasks. A rollback is never rolled back, and without a previous
 * spec, or with one that an update would be refused for, the update is paused.
 */
export function act(plan: ServicePlan, action: 'pause' | 'rollback', because: string): void {
  const isRollback = plan.service.updateStatus?.state === 'rollback-started'
  if (isRollback) setState(plan, 'rollback-paused', `rollback paused ${because}`)
  else if (action === 'pause' || plan.service.previousSpec === undefined)
    setState(plan, 'paused', `update paused ${because}`)
  else rollBack(plan, because)
}

export function dueToFailure(task: Task): string {
  return `due to failure or early termination of task ${task.id}`
}

function rollBack(plan: ServicePlan, because: string): void {
  const { previousSpec, previousSpecVersion, updateStatus, spec: _, ...rest } = plan.service
  if (previousSpec === undefined || updateStatus === undefined) return
  const fault = plan.rollbackFault()
  if (fault !== undefined) return setState(plan, 'paused', `update paused ${because}; ${fault}`)
  const message = `update rolled back ${because}`
  const service: Service = {
    ...rest,
    spec: previousSpec,
    specVersion: previousSpecVersion,
    previousSpecVersion: 0,
    updateStatus: { ...updateStatus, state: 'rollback-started', message, dirtySlotsTotal: 0, allReplacedAtMs: 0 },
  }
  plan.updateService(new ServiceRoutes().withTimes(service, plan.service, plan.cluster, plan.nowMs))
  plan.wakeAt(plan.nowMs)
}

function setState(plan: ServicePlan, state: UpdateState, message: string): void {
  const status = plan.service.updateStatus
  if (status !== undefined) setStatus(plan, { ...status, state, message })
}

function setStatus(plan: ServicePlan, updateStatus: UpdateStatus): void {
  plan.updateService({ ...plan.service, updateStatus })
}

/** Time that failures are watched for: the monitor period, or the update delay if that is longer. */
export function monitorMsOf(config: EffectiveUpdateConfig): number {
  return config.delayMs >= config.monitorMs ? config.delayMs + 1_000 : config.monitorMs
}

/**
 * Whether a task of the update ended or became unhealthy before it ran, or within the monitor period. Completing counts
 * too, unless the task is meant to; being stopped, as on a drained node, does not.
 */
export function failedTask(plan: ServicePlan, task: Task, monitorMs: number): boolean {
  const state = stateOf(task)
  if (state === 'complete' && runsOnce(plan, task)) return false
  const isOver = isTerminal(state) || task.status?.leaving === true
  if (!isOver || task.desiredState === 'remove' || state === 'shutdown' || state === 'orphaned') return false
  const runningAtMs = task.restart?.runningAtMs ?? 0
  return runningAtMs === 0 || (task.status?.appliedAtMs ?? 0) - runningAtMs <= monitorMs
}

/** Such as a migration: it is not restarted after a success, and it has replaced no task that was running. */
function runsOnce(plan: ServicePlan, { spec, restart }: Task): boolean {
  const before = plan.task(restart?.predecessorId ?? '')
  const hadEnded = before === undefined || ['complete', 'failed', 'rejected'].includes(stateOf(before))
  return hadEnded && (spec?.restart?.condition ?? 'any') !== 'any'
}
