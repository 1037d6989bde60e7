/** Replaces a task that has ended or lost its place, and starts the replacement when its time has come. */
import {
  DEFAULT_STOP_GRACE_PERIOD_MS,
  PREDECESSOR_STOP_LIMIT_MS,
  restartPolicyOf,
  stopGraceMsOf,
} from '../../src/api/swarm/defaults.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import { hasStopped, isJobMode, isTaskLive, isTerminal, serviceMode, stateOf } from '../../src/api/swarm/task-state.ts'
import { hasHung } from '../store/verdict.ts'
import { hasLostOwner, mustFollowGroup } from './follow-group.ts'
import { newTask, successorByUpdate } from './new-task.ts'
import { isNodeDead, isNodeLost } from './node-fitness.ts'
import { templateFor } from './replacement-template.ts'
import { shouldRestart, usesAttempt } from './restart-policy.ts'
import type { ServicePlan } from './service-plan.ts'
import type { Slot } from './slots.ts'
import type { StopReason } from './stop-gate.ts'

/** For the stops that are no failure: why the replacement is made. */
const MOVE_REASONS: Partial<Record<StopReason, string>> = {
  'volume-moves': 'it follows its volumes',
  'group-moves': 'it follows its group',
  'owner-stopped': 'it follows its owner',
}

/** Why a desired task cannot go on as it is; undefined if it can. */
export function endReasonOf(plan: ServicePlan, task: Task): StopReason | undefined {
  if (isTerminal(stateOf(task))) return hasLostOwner(plan, task) ? 'owner-stopped' : 'ended'
  const hold = plan.volumeHold(task)
  if (hold === 'stop') return 'volume-moves'
  if (mustFollowGroup(plan, task)) return 'group-moves'
  if (task.eviction !== undefined) return 'evicted'
  if (hold === 'stay' || task.nodeId === '' || !isNodeLost(plan.node(task.nodeId))) return undefined
  return isNodeDead(plan.node(task.nodeId)) ? 'node-lost' : 'node-drained'
}

/** Until when a replacement that failed during its restart delay is left alone: failing must not shorten the delay. */
export function backoffEndMs(task: Task, reason: StopReason): number {
  return task.desiredState === 'ready' && MOVE_REASONS[reason] === undefined ? (task.restart?.notBeforeMs ?? 0) : 0
}

export interface Ending {
  readonly task: Task
  readonly reason: StopReason
  /** Whether the task was to take over from another, which its replacement then does. */
  readonly isSuccessor: boolean
}

/**
 * Shuts a task down and, if its restart policy asks for it, creates a replacement in its slot, which waits at `ready`
 * for the restart delay.
 */
export function restartTask(plan: ServicePlan, slot: Slot, { task, reason, isSuccessor }: Ending): void {
  plan.gate.stopNow(task, reason)
  // A stop for a move is no failure, so the restart policy neither forbids the replacement nor counts it.
  const moveReason = MOVE_REASONS[reason]
  const follows = moveReason !== undefined
  if (!follows && !shouldRestart(task, slot.tasks, { isJob: isJobMode(serviceMode(plan.service)) })) return
  const service = templateFor(plan, task)
  // The restart delay is for a version that may crash again, not for the one that a rollback restores.
  const isUndone = plan.service.updateStatus?.state === 'rollback-started' && plan.isDirty(task)
  if (isUndone && reason === 'ended' && service === plan.service)
    return plan.create(successorByUpdate(plan, slot, task, 'stop-first'))
  const node = plan.node(task.nodeId)
  const isNodeSilent = task.nodeId !== '' && isNodeDead(node)
  // The delay prevents a tight loop of failures. It does not apply to a task that lost its node (D-124).
  const isMoved = follows || node?.spec?.availability === 'drain' || (isNodeSilent && reason !== 'ended')
  const { waitForPredecessor = false, besideSinceMs } = task.restart ?? {}
  plan.create(
    newTask({
      id: plan.createId(),
      service,
      cluster: plan.cluster,
      nowMs: plan.nowMs,
      slot: task.slot,
      nodeId: slot.nodeId,
      desiredState: 'ready',
      hungStarts: hasHung(task) ? (task.hungStarts ?? 0) + 1 : 0,
      restart: {
        predecessorId: task.id,
        notBeforeMs: plan.nowMs + (isMoved ? 0 : restartPolicyOf(task.spec?.restart).delayMs),
        byUpdate: false,
        updateStartedAtMs: 0,
        runningAtMs: 0,
        waitForPredecessor: isSuccessor
          ? waitForPredecessor && task.desiredState === 'ready'
          : reason !== 'ended' && !isNodeSilent,
        ...(isSuccessor && besideSinceMs !== undefined && { besideSinceMs }),
        ...(follows && { moveReason }),
        ...(!usesAttempt(task) && { usesNoAttempt: true }),
      },
      ...(task.jobIteration !== undefined && { jobIteration: task.jobIteration }),
    }),
  )
}

/**
 * Until when a replacement stays at `ready`: for its restart delay, and for its predecessor to stop. Infinity while it
 * waits for the services that it depends on.
 */
export function holdEndMs(plan: ServicePlan, task: Task, slot: Slot): number {
  const { notBeforeMs = 0, waitForPredecessor = false } = task.restart ?? {}
  if (notBeforeMs > plan.nowMs) return notBeforeMs
  const limitMs = notBeforeMs + stopLimitMs(slot)
  if (waitForPredecessor && limitMs > plan.nowMs && slot.tasks.some(other => isStopping(plan, other))) return limitMs
  return plan.order?.awaitedBy(task) === undefined ? notBeforeMs : Infinity
}

export function releaseTask(plan: ServicePlan, task: Task): void {
  plan.desire(task, isJobMode(serviceMode(plan.service)) ? 'complete' : 'running')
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
