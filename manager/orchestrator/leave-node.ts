import { DRAIN_HEALTH_LIMIT_MS, DRAIN_PLACE_LIMIT_MS } from '../../src/api/swarm/defaults.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import { isTaskHealthy, isTaskServing, serviceMode } from '../../src/api/swarm/task-state.ts'
import { besideTask } from './new-task.ts'
import { isNodeDead } from './node-fitness.ts'
import { templateFor } from './replacement-template.ts'
import { shouldRestart } from './restart-policy.ts'
import type { ServicePlan } from './service-plan.ts'
import type { Slot } from './slots.ts'

/**
 * Whether a serving task on a drained node stays until its replacement is healthy elsewhere: its service allows
 * start-first (D-881), and it has no sticky volume, which only one node may write.
 */
export function isLeaving(plan: ServicePlan, task: Task, slot: Slot): boolean {
  const node = plan.node(task.nodeId)
  return (
    node?.spec?.availability === 'drain' &&
    !isNodeDead(node) &&
    task.volumes === undefined &&
    plan.service.spec?.update?.order === 'start-first' &&
    serviceMode(plan.service) === 'replicated' &&
    task.desiredState === 'running' &&
    isTaskHealthy(task) &&
    shouldRestart(task, slot.tasks, { isJob: false })
  )
}

/**
 * Takes the next step in replacing a task on a drained node. Guarantees: the task has one successor, started at once;
 * `task` is stopped when that is healthy, after DRAIN_PLACE_LIMIT_MS without a node for it, or after
 * DRAIN_HEALTH_LIMIT_MS. All state is in the tasks, so a new leader continues. A successor that fails is restarted by
 * its policy within these limits.
 */
export function leaveNode(plan: ServicePlan, task: Task, successor: Task | undefined): void {
  if (successor === undefined) {
    plan.create(successorOf(plan, task))
    plan.wakeAt(plan.nowMs + DRAIN_PLACE_LIMIT_MS)
    return
  }
  const bornMs = successor.meta?.createdAtMs || plan.nowMs
  const limitMs = Math.min(
    (successor.restart?.besideSinceMs ?? bornMs) + DRAIN_HEALTH_LIMIT_MS,
    successor.nodeId === '' ? bornMs + DRAIN_PLACE_LIMIT_MS : Infinity,
  )
  if (isTaskServing(successor) || limitMs <= plan.nowMs) plan.desire(task, 'shutdown')
  else plan.wakeAt(limitMs)
}

function successorOf(plan: ServicePlan, task: Task): Task {
  const { cluster, nowMs } = plan
  return besideTask(
    task,
    { id: plan.createId(), service: templateFor(plan, task), cluster, nowMs, nodeId: '' },
    { besideSinceMs: plan.nowMs },
  )
}
