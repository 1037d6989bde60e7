/**
 * The safety rule of updates: the last healthy task of the old version keeps running until the new version has proved
 * itself, which it has once one of its tasks has passed. StopGate enforces it (D-884).
 */
import { hasFailedUpdate } from '../../src/api/swarm/update-state.ts'
import { lastGoodOf } from '../../src/api/swarm/last-good.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import { isAtLeast, isTaskHealthy, occupiesSlot, stateOf } from '../../src/api/swarm/task-state.ts'
import { isNodeDead } from './node-fitness.ts'
import type { ServicePlan } from './service-plan.ts'
import { isTaskDirty } from './task-dirty.ts'
import { awaitVerdict, hasPassed } from './task-verdicts.ts'
import { configOf } from '../../src/api/swarm/update-config.ts'
import { awaitedResponses, hasDoubtedTasks } from './update-gates.ts'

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
  if (isTrusted && tasks.some(task => !plan.isDirty(task) && hasPassed(plan, task))) return []
  return old
}

/**
 * The healthy outdated tasks of the last good spec. If there are none: those of other specs, preferably ones that have
 * passed, and the tasks of the last good spec that are restarting.
 */
function fallbackTasks(plan: ServicePlan, old: readonly Task[]): readonly Task[] {
  const good = old.filter(task => hasLastGoodSpec(plan, task))
  if (good.some(isTaskHealthy)) return good.filter(isTaskHealthy)
  const healthy = old.filter(isTaskHealthy)
  const passed = healthy.filter(task => awaitVerdict(plan, task) === 'passed')
  return [...(passed.length > 0 ? passed : healthy), ...good.filter(isStarting)]
}

function isStarting(task: Task): boolean {
  return !isAtLeast(stateOf(task), 'running')
}

export function hasLastGoodSpec(plan: ServicePlan, task: Task): boolean {
  const { spec, specVersion = 0 } = lastGoodOf(plan.service) ?? {}
  // Leave the service's endpoint out of the comparison, because it has the networks of the new spec.
  const good = { ...plan.service, spec, specVersion, endpoint: undefined }
  return spec !== undefined && !isTaskDirty(good, task, plan.node(task.nodeId))
}
