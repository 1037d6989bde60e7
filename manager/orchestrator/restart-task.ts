import {
  DEFAULT_STOP_GRACE_PERIOD_MS,
  PREDECESSOR_STOP_LIMIT_MS,
  restartPolicyOf,
  stopGraceMsOf,
} from '../../src/api/swarm/defaults.ts'
import type { Task, TaskState } from '../../src/api/generated/objects.ts'
import { hasStopped, isJobMode, isTaskLive, isTerminal, serviceMode, stateOf } from '../../src/api/swarm/task-state.ts'
import { mayFinish } from './leave-node.ts'
import { newTask } from './new-task.ts'
import { isNodeDead, isNodeLost } from './node-fitness.ts'
import { templateFor } from './replacement-template.ts'
import { shouldRestart } from './restart-policy.ts'
import type { ServicePlan } from './service-plan.ts'
import type { Slot } from './slots.ts'

/** Whether a desired task has ended, its volumes move, or it has to leave its node. */
export function needsRestart(plan: ServicePlan, task: Task): boolean {
  if (mayFinish(plan, task)) return false
  if (task.eviction !== undefined) return true
  const hold = plan.volumeHold(task)
  if (hold !== undefined) return hold === 'stop'
  return isTerminal(stateOf(task)) || (task.nodeId !== '' && isNodeLost(plan.node(task.nodeId)))
}

/** Whether a failed replacement still waits for its restart delay: failing early must not shorten the delay. */
export function isHeldBack(plan: ServicePlan, task: Task): boolean {
  const held =
    task.desiredState === 'ready' && plan.volumeHold(task) !== 'stop' && (task.restart?.notBeforeMs ?? 0) > plan.nowMs
  if (held) plan.wakeAt(task.restart?.notBeforeMs ?? 0)
  return held
}

/**
 * Shuts `task` down and, if its restart policy asks for it, creates a replacement in its slot, which waits at `ready`
 * for the restart delay.
 * @returns the replacement
 */
export function restartTask(plan: ServicePlan, task: Task, slot: Slot): Task | undefined {
  const isJob = isJobMode(serviceMode(plan.service))
  plan.gate.stopNow(task)
  // A stop for a move is no failure, so the restart policy neither forbids the replacement nor counts it.
  const followsData = plan.volumeHold(task) === 'stop'
  if (!followsData && !shouldRestart(task, slot.tasks, { isJob })) return undefined
  const node = plan.node(task.nodeId)
  const isNodeSilent = task.nodeId !== '' && isNodeDead(node)
  // The delay prevents a tight loop of failures. It does not apply to a task that lost its node (D-124).
  const isMoved = followsData || node?.spec?.availability === 'drain' || (isNodeSilent && !isTerminal(stateOf(task)))
  const notBeforeMs = plan.nowMs + (isMoved ? 0 : restartPolicyOf(task.spec?.restart).delayMs)
  const besideSinceMs = hasRunningRival(plan, task, slot) ? task.restart?.besideSinceMs : undefined
  const created = newTask({
    id: plan.createId(),
    service: templateFor(plan, task),
    cluster: plan.cluster,
    nowMs: plan.nowMs,
    slot: task.slot,
    nodeId: slot.nodeId,
    desiredState: 'ready',
    restart: {
      predecessorId: task.id,
      notBeforeMs,
      byUpdate: false,
      updateStartedAtMs: 0,
      runningAtMs: 0,
      waitForPredecessor: hasRunningRival(plan, task, slot)
        ? task.restart?.waitForPredecessor === true
        : !isTerminal(stateOf(task)) && !isNodeSilent,
      ...(besideSinceMs !== undefined && { besideSinceMs }),
      ...(followsData && { moveReason: 'it follows its volumes' }),
    },
    ...(task.jobIteration !== undefined && { jobIteration: task.jobIteration }),
  })
  plan.create(created)
  plan.wakeAt(notBeforeMs)
  return created
}

/**
 * Starts a replacement once its restart delay is over, its predecessor has stopped (or had the time to), and the
 * services that it depends on are ready.
 */
export function releaseTask(plan: ServicePlan, task: Task, slot: Slot): void {
  if (task.desiredState !== 'ready' || isTerminal(stateOf(task))) return
  if (task.restart?.waitForPredecessor === true && hasRunningRival(plan, task, slot)) return
  const notBeforeMs = task.restart?.notBeforeMs ?? 0
  if (notBeforeMs > plan.nowMs) return plan.wakeAt(notBeforeMs)
  const limitMs = notBeforeMs + stopLimitMs(slot)
  if (
    task.restart?.waitForPredecessor === true &&
    limitMs > plan.nowMs &&
    slot.tasks.some(other => other.id !== task.id && isStopping(plan, plan.task(other.id) ?? other))
  ) {
    return plan.wakeAt(limitMs)
  }
  if (plan.order?.awaitedBy(task) !== undefined) return
  const running: TaskState = isJobMode(serviceMode(plan.service)) ? 'complete' : 'running'
  plan.desire(task, running)
}

/** Whether the slot has another task that is still meant to run, or is about to restart. */
function hasRunningRival(plan: ServicePlan, task: Task, slot: Slot): boolean {
  const isRival = (other: Task | undefined): boolean =>
    other?.desiredState === 'running' || (other?.desiredState === 'ready' && !other.restart?.waitForPredecessor)
  return slot.live.some(({ id }) => id !== task.id && isRival(plan.task(id)))
}

function stopLimitMs({ tasks }: Slot): number {
  const graceMs = Math.max(0, ...tasks.filter(isTaskLive).map(({ spec }) => stopGraceMsOf(spec)))
  return PREDECESSOR_STOP_LIMIT_MS + Math.max(0, graceMs - DEFAULT_STOP_GRACE_PERIOD_MS)
}

/** Whether the task is to stop and may still run on a node that responds. */
function isStopping(plan: ServicePlan, task: Task): boolean {
  return (
    task.desiredState === 'shutdown' && !hasStopped(task) && !(task.nodeId !== '' && isNodeDead(plan.node(task.nodeId)))
  )
}
