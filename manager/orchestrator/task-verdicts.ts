/** Stores the verdicts of tasks, and says what they mean for the service's present version. */
import type { Task, TaskVerdict } from '../../src/api/generated/objects.ts'
import { taskSlotText } from '../../src/api/swarm/task-name.ts'
import {
  isJobMode,
  isTaskDesired,
  isTaskHealthy,
  isTaskServing,
  occupiesSlot,
  serviceMode,
  stateOf,
} from '../../src/api/swarm/task-state.ts'
import { configOf, watchMsOf } from '../../src/api/swarm/update-config.ts'
import { hasLackedDependency, mayAwaitDependency } from '../start-order/starting-dependencies.ts'
import {
  hasBrokenDown,
  isCrash,
  isEndExcused,
  isStalled,
  passesAtMs,
  runsOnce,
  servedMs,
  servingSinceMs,
  verdictOf,
} from '../store/verdict.ts'
import { shouldRestart } from './restart-policy.ts'
import type { ServicePlan } from './service-plan.ts'
import { failingTasks } from './update-gates.ts'

/**
 * Stores each verdict as soon as there is one; call it first in a decision. A slot's first task that goes on serving
 * costs no write: the rollout's outcome stores the verdict of all those together.
 */
export function recordVerdicts(plan: ServicePlan): void {
  for (const task of plan.tasks()) {
    if (plan.isFull) return
    if (deservesExcuse(plan, task)) {
      plan.update({ ...task, isExcused: true })
      continue
    }
    const isCovered = isTaskHealthy(task) && (task.restart === undefined || task.servingSinceMs === undefined)
    if (isCovered || task.verdict !== undefined || !occupiesSlot(task)) continue
    const verdict = awaitVerdict(plan, task)
    if (verdict === 'open') continue
    // An older manager may become the leader, and reads `runningAtMs` instead.
    const runningAtMs = verdict === 'passed' ? (servingSinceMs(task) ?? 0) : 0
    plan.update({ ...task, verdict, ...(task.restart && { restart: { ...task.restart, runningAtMs } }) })
  }
}

/** Whether the task has just exited for lack of a dependency, and gets another attempt. */
function deservesExcuse(plan: ServicePlan, task: Task): boolean {
  const { view, service, nowMs } = plan
  if (plan.order === undefined || !isTaskDesired(task) || task.isExcused === true) return false
  if (!isCrash(service, task) || stateOf(task) === 'rejected' || !hasLackedDependency(view, service, task, nowMs))
    return false
  const ofSlot = plan.tasks().filter(each => taskSlotText(each) === taskSlotText(task))
  return shouldRestart(task, ofSlot, { isJob: isJobMode(serviceMode(service)) })
}

/** The task's verdict. If that only needs more time, schedules another decision for then. */
export function awaitVerdict(plan: ServicePlan, task: Task): TaskVerdict {
  const verdict = verdictOf(plan.view, plan.service, task, plan.nowMs)
  if (verdict === 'open') plan.wakeAt(passesAtMs(plan.view, plan.service, task, plan.nowMs))
  return verdict
}

/** Whether the task speaks for its version: it has passed, and still serves well or has completed an update's run. */
export function hasPassed(plan: ServicePlan, task: Task): boolean {
  const isPresent =
    stateOf(task) === 'complete'
      ? task.restart?.byUpdate === true
      : occupiesSlot(task) && isTaskServing(task) && !failingTasks(plan).some(({ taskId }) => taskId === task.id)
  return isPresent && awaitVerdict(plan, task) === 'passed'
}

/** Whether the task speaks against its version: it has failed, is stuck, or ended during the update's delay. */
export function hasFailed(plan: ServicePlan, task: Task): boolean {
  if (isEndExcused(task)) return false
  if (!hasBrokenDown(task)) return task.verdict === 'failed' || isStuck(plan, task)
  if (awaitVerdict(plan, task) === 'failed') return true
  const isWatched = task.restart?.byUpdate === true && servedMs(task) <= watchMsOf(configOf(plan.service))
  return isWatched && !(stateOf(task) === 'complete' && runsOnce(plan.view, plan.service, task))
}

/** Whether the task is stalled, and no dependency explains that. */
export function isStuck({ view, service, nowMs }: ServicePlan, task: Task): boolean {
  return isStalled(task) && !mayAwaitDependency(view, service, nowMs)
}
