import type { FailureAction } from '../../src/api/generated/specs.ts'
import { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import { withLastGoodSpec } from '../../src/api/swarm/last-good.ts'
import type { Outcome, Service, Task, UpdateState, UpdateStatus } from '../../src/api/generated/objects.ts'
import { failureIn, isWaitForImage, stallIn } from '../../src/api/swarm/update-messages.ts'
import { isRolling } from '../../src/api/swarm/update-state.ts'
import { oldValuesIn } from '../control/blob-values.ts'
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
  if (isRolling(plan.service) && status.dirtySlotsTotal === 0 && dirtySlots > 0) {
    setStatus(plan, { ...status, startedAtMs: status.startedAtMs || plan.nowMs, dirtySlotsTotal: dirtySlots })
  }
}

/**
 * Shows in the status what the update waits for, if anything. Its progress deadline starts again after a pull. The
 * message of a rollback keeps its cause, and adds only the `services` that it waits for.
 */
export function noteWait(plan: ServicePlan, wait: string | undefined, services: string | undefined): void {
  const status = plan.service.updateStatus
  if (status === undefined || !isRolling(plan.service)) return
  const [cause = ''] = status.message.split(ROLLBACK_WAITS)
  const ofRollback = services === undefined ? cause : `${cause}${ROLLBACK_WAITS}${services}`
  const message = status.state === 'updating' ? (wait ?? IN_PROGRESS) : ofRollback
  if (status.message === message) return
  setStatus(plan, {
    ...status,
    message,
    ...([status.message, message].some(isWaitForImage) && { progressAtMs: plan.nowMs }),
  })
}

/**
 * Pauses or rolls back an update that has failed. A rollback is never rolled back, and without a good spec to return
 * to, or with one that an update would be refused for, the update is paused.
 */
export function failUpdate(plan: ServicePlan, action: FailureAction, because: string): void {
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
  const { reason, taskId } = explainUpdate(plan, `update rolled back ${because}`)
  const old = oldValuesIn(plan.view, good.spec?.task)
  const service: Service = {
    ...rest,
    previousSpecVersion: 0,
    rollout: {
      ...((lacksRollout(plan.service) ? undefined : rest.rollout) ?? plan.newRollout()),
      reason: old.length === 0 ? reason : `${reason}; it has the old value of ${old.join(' and ')}`,
      taskId,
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
  const { err, initializing } = plan.task(taskId)?.status ?? {}
  const error = err || (initializing === false && 'it keeps failing its health check')
  return { reason: error ? `${message}: ${error}` : message, taskId }
}

function setState(plan: ServicePlan, state: UpdateState, message: string): void {
  const status = plan.service.updateStatus
  if (status !== undefined) setStatus(plan, { ...status, state, message })
}

function setStatus(plan: ServicePlan, updateStatus: UpdateStatus): void {
  plan.updateService({ ...plan.service, updateStatus })
}

/** Whether the present update created the task. Its replacement after a failure does not count. */
export function isOwn({ service }: ServicePlan, { restart, specVersion }: Task): boolean {
  const isOfUpdate = restart?.byUpdate === true && restart.updateStartedAtMs === service.updateStatus?.startedAtMs
  return isOfUpdate && specVersion === service.specVersion
}

export function ownTasks(plan: ServicePlan): readonly Task[] {
  return plan.tasks().filter(task => isOwn(plan, task))
}

/** Whether the task's last status is from before a user resumed the update in spite of its failures. */
export function isAccepted({ service }: ServicePlan, { status }: Task): boolean {
  return (status?.appliedAtMs ?? 0) <= (service.updateStatus?.failuresAcceptedAtMs ?? -Infinity)
}
