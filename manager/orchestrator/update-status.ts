import type { FailureAction } from '../../src/api/generated/specs.ts'
import type { EffectiveUpdateConfig } from '../../src/api/swarm/defaults.ts'
import { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import { withLastGoodSpec } from '../../src/api/swarm/last-good.ts'
import type { Outcome, Service, Task, UpdateState, UpdateStatus } from '../../src/api/generated/objects.ts'
import { mayComplete } from '../../src/api/swarm/service-lifetime.ts'
import { isComposeService } from '../../src/api/swarm/stack.ts'
import { isTerminal, stateOf } from '../../src/api/swarm/task-state.ts'
import { failureIn, isWaitForImage, stallIn } from '../../src/api/swarm/update-messages.ts'
import { lacksRollout } from '../store/rollout.ts'
import type { ServicePlan } from './service-plan.ts'

const IN_PROGRESS = 'update in progress'
const ROLLBACK_WAITS = '; rollback waits for '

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

/** Shows in the status what the update waits for, if anything. Its progress deadline starts again after a pull. */
export function noteWait(plan: ServicePlan, message = IN_PROGRESS): void {
  const status = plan.service.updateStatus
  if (status?.state !== 'updating' || status.message === message) return
  setStatus(plan, {
    ...status,
    message,
    ...([status.message, message].some(isWaitForImage) && { progressAtMs: plan.nowMs }),
  })
}

/** Like noteWait(), for a rollback that waits for other services. Its message keeps the cause of the rollback. */
export function noteRollbackWait(plan: ServicePlan, services: string | undefined): void {
  const status = plan.service.updateStatus
  if (status?.state !== 'rollback-started') return
  const [cause = ''] = status.message.split(ROLLBACK_WAITS)
  const message = services === undefined ? cause : `${cause}${ROLLBACK_WAITS}${services}`
  if (status.message !== message) setStatus(plan, { ...status, message })
}

/**
 * Pauses or rolls back an update that has failed. A rollback is never rolled back, and without a good spec to return
 * to, or with one that an update would be refused for, the update is paused.
 */
export function act(plan: ServicePlan, action: FailureAction, because: string): void {
  const isRollback = plan.service.updateStatus?.state === 'rollback-started'
  if (isRollback) setState(plan, 'rollback-paused', `rollback paused ${because}`)
  else if (action !== 'rollback') setState(plan, 'paused', `update paused ${because}`)
  else rollBack(plan, because)
}

function rollBack(plan: ServicePlan, because: string): void {
  const good = withLastGoodSpec(plan.service)
  const fault = good === undefined ? 'no other version has run well' : plan.rollbackFault(good.spec)
  if (good?.updateStatus === undefined || fault !== undefined)
    return setState(plan, 'paused', `update paused ${because}; ${fault}`)
  const { previousSpec: _, previousSpecFailed: _failed, updateStatus, ...rest } = good
  const service: Service = {
    ...rest,
    previousSpecVersion: 0,
    rollout: {
      ...((lacksRollout(plan.service) ? undefined : rest.rollout) ?? plan.newRollout()),
      ...explainUpdate(plan, `update rolled back ${because}`),
      isRolledBack: true,
    },
    updateStatus: {
      ...updateStatus,
      state: 'rollback-started',
      message: `update rolled back ${because}`,
      dirtySlotsTotal: 0,
      allReplacedAtMs: 0,
      progressAtMs: plan.nowMs,
    },
  }
  plan.updateService(new ServiceRoutes().withTimes(service, plan.service, plan.cluster, plan.nowMs))
  plan.wakeAt(plan.nowMs)
}

/** Adds the error of the blamed task to the message of a failed update, since the task may soon be deleted. */
export function explainUpdate(plan: ServicePlan, message: string): Pick<Outcome, 'reason' | 'taskId'> {
  const taskId = (failureIn(message) ?? stallIn(message))?.taskId ?? ''
  const error = plan.task(taskId)?.status?.err
  return { reason: error ? `${message}: ${error}` : message, taskId }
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
 * too, unless the task is meant to; being stopped, as on a drained or relabelled node, does not.
 */
export function failedTask(plan: ServicePlan, task: Task, monitorMs: number): boolean {
  const state = stateOf(task)
  if (state === 'complete' && runsOnce(plan, task)) return false
  const isOver = isTerminal(state) || task.status?.leaving === true
  if (!isOver || task.desiredState === 'remove' || state === 'shutdown' || state === 'orphaned') return false
  const runningAtMs = task.restart?.runningAtMs ?? 0
  return runningAtMs === 0 || (task.status?.appliedAtMs ?? 0) - runningAtMs <= monitorMs
}

/**
 * Such as a migration: it is not restarted after a success, and it has replaced no task that was running. Under
 * `shoal up`, one that is never restarted is a job also if the run before it was cut off.
 */
function runsOnce(plan: ServicePlan, { spec, restart, serviceAnnotations }: Task): boolean {
  if (isComposeService(serviceAnnotations) && spec?.restart?.condition === 'none' && mayComplete(plan.service))
    return true
  const before = plan.task(restart?.predecessorId ?? '')
  const hadEnded = before === undefined || ['complete', 'failed', 'rejected'].includes(stateOf(before))
  return hadEnded && (spec?.restart?.condition ?? 'any') !== 'any'
}
