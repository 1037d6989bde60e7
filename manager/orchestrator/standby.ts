import type { Task } from '../../src/api/generated/objects.ts'
import { isTaskHealthy, isTaskServing, occupiesSlot } from '../../src/api/swarm/task-state.ts'
import { hasFailedUpdate } from '../../src/api/swarm/update-state.ts'
import { hasBrokenDown } from '../store/verdict.ts'
import type { ServicePlan } from './service-plan.ts'
import type { WaitingState } from './slot-state.ts'
import type { Slot } from './slots.ts'
import { failingTasks, hasDoubtedTasks } from './update-gates.ts'

/**
 * Decides which running tasks get no traffic. An old task that the gate keeps beside its serving successor is on
 * standby until the new version shows a failure. New tasks are while their HTTP errors keep the update paused.
 */
export class Standby {
  readonly #plan: ServicePlan
  readonly #erring: ReadonlySet<string>
  #isNewVersionSound: boolean | undefined

  constructor(plan: ServicePlan) {
    this.#plan = plan
    this.#erring = erringTasks(plan)
  }

  /** @returns whether it has changed a task of the slot */
  update({ live }: Slot, state: WaitingState): boolean {
    const isReplaced = state.name === 'kept' && isTaskServing(state.successor)
    const spare = isReplaced && (this.#isNewVersionSound ??= isNewVersionSound(this.#plan)) ? state.task : undefined
    const misplaced = live.filter(task => (task.standby === true) !== (task === spare || this.#erring.has(task.id)))
    for (const task of misplaced) this.#plan.update({ ...task, standby: task.standby === true ? undefined : true })
    return misplaced.length > 0
  }
}

function isNewVersionSound(plan: ServicePlan): boolean {
  const hasErrors = hasDoubtedTasks(plan) || failingTasks(plan).length > 0
  return !hasErrors && !plan.tasks().some(task => hasBrokenDown(task) && !plan.isDirty(task))
}

/**
 * The new tasks whose errors have paused the update, or all new tasks if most of them answer with errors. None, unless
 * an old task can take their traffic.
 */
function erringTasks(plan: ServicePlan): ReadonlySet<string> {
  const { failing = [], doubted = 0 } = (hasFailedUpdate(plan.service) && plan.service.updateStatus?.responses) || {}
  const canTakeTraffic = (task: Task): boolean => plan.fallback.has(task) && isTaskHealthy(task)
  if (failing.length === 0 || !plan.tasks().some(canTakeTraffic)) return new Set()
  const fresh = plan.tasks().flatMap(task => (occupiesSlot(task) && !plan.isDirty(task) ? task.id : []))
  return new Set(2 * (failing.length + doubted) > fresh.length ? fresh : failing.map(({ taskId }) => taskId))
}
