import { hasUnfinishedUpdate } from '../../src/api/swarm/update-state.ts'
import { lastGoodAfterRestart } from '../../src/api/swarm/last-good.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import {
  isAtLeast,
  isAtMost,
  isJobMode,
  isTaskDesired,
  isTaskLive,
  occupiesSlot,
  serviceMode,
  stateOf,
} from '../../src/api/swarm/task-state.ts'
import type { ServicePlan } from './service-plan.ts'
import { withNewestValues } from '../store/blob-versions.ts'
import { nextSpecVersion } from '../store/spec-version.ts'

/**
 * Marks each task that may not start yet with the services that it waits for, so that the scheduler skips it. The last
 * step of a decision.
 */
export function markWaiting(plan: ServicePlan): void {
  const { order } = plan
  if (order === undefined && !plan.hasWaiting) return
  for (const task of plan.tasks()) {
    if (plan.isFull) return
    if (!isTaskDesired(task)) continue
    const waitsFor = isHeld(task) ? order?.awaitedBy(task) : undefined
    if (waitsFor !== task.waitsFor) plan.update(withWaitsFor(task, waitsFor))
  }
}

/** The task has no node yet, or waits there for its predecessor. */
function isHeld(task: Task): boolean {
  return isAtMost(stateOf(task), 'pending') || (task.desiredState === 'ready' && isTaskLive(task))
}

function withWaitsFor({ waitsFor: _, status, ...task }: Task, waitsFor: string | undefined): Task {
  const err = waitsFor === undefined ? '' : `waits for ${waitsFor}`
  return {
    ...task,
    ...(waitsFor !== undefined && { waitsFor }),
    // Only a pending task's error is replaced: in earlier states it may report a missing IP address.
    ...(status !== undefined && { status: status.state === 'pending' ? { ...status, err } : status }),
  }
}

/**
 * Restarts the service, like `docker service update --force`, after an update of a dependency for which its labels
 * request that. Does nothing while the service's own update is running or paused.
 */
export function followUpdates(plan: ServicePlan): void {
  const { service, order } = plan
  if (order === undefined || service.spec?.task === undefined || isJobMode(serviceMode(service))) return
  const { dependencyUpdatedAtMs: updatedAtMs } = order
  // `followedUntilMs` is the time of the last dependency update that has been handled.
  if (updatedAtMs <= (service.followedUntilMs ?? 0) || hasUnfinishedUpdate(service)) return
  const predatesUpdate = (task: Task): boolean =>
    occupiesSlot(task) && isAtLeast(stateOf(task), 'starting') && (task.meta?.createdAtMs ?? 0) < updatedAtMs
  if (!plan.tasks().some(predatesUpdate)) return plan.updateService({ ...service, followedUntilMs: updatedAtMs })
  const { updateStatus: _, ...rest } = service
  const task = { ...service.spec.task, forceUpdate: service.spec.task.forceUpdate + 1 }
  plan.updateService({
    ...rest,
    spec: withNewestValues(plan.view, { ...service.spec, task }),
    specVersion: nextSpecVersion(service),
    previousSpec: service.spec,
    previousSpecVersion: service.specVersion,
    previousSpecFailed: undefined,
    lastGood: lastGoodAfterRestart(service),
    followedUntilMs: updatedAtMs,
  })
}
