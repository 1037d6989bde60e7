import { hasFailedUpdate, isMovingForward } from '../../src/api/swarm/update-state.ts'
import { withLastGoodSpec } from '../../src/api/swarm/last-good.ts'
import type { Service, Task } from '../../src/api/generated/objects.ts'
import type { ServiceSpec } from '../../src/api/generated/specs.ts'
import { occupiesSlot } from '../../src/api/swarm/task-state.ts'
import { hasLastGoodSpec } from './fallback.ts'
import type { ServicePlan } from './service-plan.ts'

/**
 * The template for a replacement of `task`: the current one, or the last good one if an update has not reached the
 * slot yet or is paused (D-882).
 */
export function templateFor(plan: ServicePlan, task: Task): Service {
  const kept = plan.isDirty(task) ? keptVersionOf(plan, task) : undefined
  return kept?.spec !== undefined && canStillRun(plan, kept.spec) ? kept : plan.service
}

/**
 * The older version that an outdated task's replacement keeps, if any: the last good spec if the task has it. After a
 * failed update, a task of another version keeps its own spec if it is the service's fallback, because no task of the
 * last good spec is healthy.
 */
function keptVersionOf(plan: ServicePlan, task: Task): Service | undefined {
  const { service } = plan
  if (hasLastGoodSpec(plan, task)) return withLastGoodSpec(service)
  if (!hasFailedUpdate(service) || !plan.fallback.has(task) || service.spec === undefined) return undefined
  return { ...service, spec: { ...service.spec, task: task.spec }, specVersion: task.specVersion }
}

/**
 * The template for a slot that scaling or a new node adds. While an update has failed or is unproven, that is the last
 * good spec, provided that some slot still has it: once all slots have been updated, the new version may have converted
 * the data. Otherwise it is the current spec.
 */
export function templateForNewSlot(plan: ServicePlan): Service {
  if (!hasFailedUpdate(plan.service) && !isOnTrial(plan)) return plan.service
  const good = plan.tasks().find(task => occupiesSlot(task) && hasLastGoodSpec(plan, task))
  return good === undefined ? plan.service : templateFor(plan, good)
}

/**
 * Whether an update's new version is still unproven. Never true for a global service, whose new nodes may satisfy only
 * the new constraints.
 */
function isOnTrial(plan: ServicePlan): boolean {
  return plan.service.spec?.replicated !== undefined && isMovingForward(plan.service) && plan.fallback.isNeeded
}

/** Secrets, configs and networks that only an earlier spec uses may have been removed. */
function canStillRun(plan: ServicePlan, { task }: ServiceSpec): boolean {
  const container = task?.container
  const networks = plan.service.spec?.task?.networks ?? []
  return (
    (container?.secrets ?? []).every(({ secretId }) => plan.has('secret', secretId)) &&
    (container?.configs ?? []).every(({ configId }) => plan.has('config', configId)) &&
    (task?.networks ?? []).every(({ target }) => networks.some(network => network.target === target))
  )
}
