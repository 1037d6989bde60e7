import { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import { withLastGoodSpec } from '../../src/api/swarm/last-good.ts'
import type {
  Failure,
  FailureKind,
  Outcome,
  Service,
  Task,
  UpdateState,
  UpdateStatus,
  UpdateWait,
} from '../../src/api/generated/objects.ts'
import { remedyFor } from '../../src/api/swarm/trouble/start-remedy.ts'
import { configOf } from '../../src/api/swarm/update-config.ts'
import { because, waitOf } from '../../src/api/swarm/update-messages.ts'
import { isRolling } from '../../src/api/swarm/update-state.ts'
import { isSameData } from '../../src/base/same-data.ts'
import { oldValuesIn } from '../control/blob-values.ts'
import { crashOfDependency, startingNeighbour } from '../start-order/starting-dependencies.ts'
import { lacksRollout } from '../store/rollout.ts'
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
  if (isRolling(plan.service) && status.dirtySlotsTotal === 0 && dirtySlots > 0) {
    setStatus(plan, { ...status, startedAtMs: status.startedAtMs || plan.nowMs, dirtySlotsTotal: dirtySlots })
  }
}

/**
 * Stores what the update waits for, if anything. Its progress deadline starts again after a pull. A rollback keeps its
 * message, and notes only the services that it waits for.
 */
export function noteWait(plan: ServicePlan, awaited: UpdateWait | undefined): void {
  const status = plan.service.updateStatus
  if (status === undefined || !isRolling(plan.service)) return
  const isUpdate = status.state === 'updating'
  const wait = isUpdate || awaited?.kind === 'services' ? awaited : undefined
  const message = !isUpdate ? status.message : wait === undefined ? IN_PROGRESS : `update waits ${wait.detail}`
  if (status.message === message && isSameData(status.wait, wait)) return
  const isPulling = [waitOf(status), wait?.kind].includes('image')
  setStatus(plan, { ...status, message, wait, ...(isPulling && { progressAtMs: plan.nowMs }) })
}

/**
 * Pauses or rolls back an update that has failed. A rollback is never rolled back, and without a good spec to return
 * to, or with one that an update would be refused for, the update is paused.
 */
export function failUpdate(plan: ServicePlan, failure: Failure): void {
  const isRollback = plan.service.updateStatus?.state === 'rollback-started'
  if (isRollback) pause(plan, 'rollback-paused', failure, `rollback paused ${because(failure)}`)
  else if (configOf(plan.service).failureAction === 'rollback') rollBack(plan, failure)
  else pause(plan, 'paused', failure, `update paused ${because(failure)}`)
}

function rollBack(plan: ServicePlan, failure: Failure): void {
  const good = withLastGoodSpec(plan.service)
  const fault = good === undefined ? 'no other version has run well' : plan.rollbackFault(good.spec)
  if (good?.updateStatus === undefined || fault !== undefined)
    return pause(plan, 'paused', failure, `update paused ${because(failure)}; ${fault}`)
  const { previousSpec: _, previousSpecFailed: _failed, updateStatus, ...rest } = good
  const message = `update rolled back ${because(failure)}`
  const { reason, ...blame } = explainUpdate(plan, failure, message)
  const old = oldValuesIn(plan.view, good.spec?.task)
  const service: Service = {
    ...rest,
    previousSpecVersion: 0,
    rollout: {
      ...((lacksRollout(plan.service) ? undefined : rest.rollout) ?? plan.newRollout()),
      reason: old.length === 0 ? reason : `${reason}; it has the old value of ${old.join(' and ')}`,
      ...blame,
      isRolledBack: true,
    },
    updateStatus: {
      ...updateStatus,
      state: 'rollback-started',
      message,
      failure,
      wait: undefined,
      dirtySlotsTotal: 0,
      allReplacedAtMs: 0,
      progressAtMs: plan.nowMs,
    },
  }
  plan.updateService(new ServiceRoutes().withTimes(service, plan.service, plan.cluster, plan.nowMs))
  plan.wakeAt(plan.nowMs)
}

/** The part of an outcome that explains a failure. */
export type Blame = Pick<Outcome, 'reason' | 'taskId' | 'cause' | 'remedy'>

/** Adds the error of the blamed task to the message of a failed update, since the task may soon be deleted. */
export function explainUpdate(plan: ServicePlan, failure: Failure | undefined, message: string): Blame {
  const { kind: cause = 'other', taskId = '' } = failure ?? {}
  const task = plan.task(taskId)
  const { err, initializing } = task?.status ?? {}
  const error = err || (initializing === false && 'it keeps failing its health check')
  return {
    cause,
    reason: error ? `${message}: ${error}` : message,
    taskId,
    remedy: remedyOf(plan, cause, task),
  }
}

export function remedyOf(
  { view, service, nowMs }: ServicePlan,
  cause: FailureKind,
  task: Task | undefined,
): string | undefined {
  return remedyFor(service, cause, task, startingNeighbour(view, service, nowMs))
}

/** The failure of a start that waits for a dependency in a crash loop. @param sinceMs earlier crashes do not count */
export function dependencyFailure({ view, service, nowMs }: ServicePlan, sinceMs: number): Failure | undefined {
  const task = crashOfDependency(view, service, sinceMs, nowMs)
  const detail = `it waits for ${task?.serviceAnnotations?.name}, which keeps crashing`
  return task && { kind: 'dependency', taskId: task.id, detail }
}

function pause(plan: ServicePlan, state: UpdateState, failure: Failure, message: string): void {
  const status = plan.service.updateStatus
  if (status !== undefined) setStatus(plan, { ...status, state, message, failure, wait: undefined })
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
