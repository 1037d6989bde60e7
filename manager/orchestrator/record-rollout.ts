/** Decides how the rollout of a service ends, and stores that. Revisions, clients and features only read it. */
import type { Node, Outcome, Task } from '../../src/api/generated/objects.ts'
import { hasFailedUpdate, isRolling } from '../../src/api/swarm/update-state.ts'
import { compileConstraints } from '../../src/api/swarm/constraint.ts'
import { hasRuns } from '../../src/api/swarm/service-lifetime.ts'
import { taskSlotText } from '../../src/api/swarm/task-name.ts'
import {
  hasEndedByItself,
  hasFailedByItself,
  isInitializing,
  isJobMode,
  isStarted,
  isTaskDesired,
  isTaskHealthy,
  isTaskLive,
  isUnplaced,
  occupiesNode,
  serviceMode,
  stateOf,
} from '../../src/api/swarm/task-state.ts'
import { dueToHttpErrors } from '../../src/api/swarm/update-messages.ts'
import { unavailableVolumeIn } from '../../src/api/swarm/volume/volume-state.ts'
import { isMeantToEnd } from '../start-order/condition.ts'
import { isReconnecting } from '../store/node-status.ts'
import { lacksRollout, rolloutOf } from '../store/rollout.ts'
import { nameOf } from '../store/stack-objects.ts'
import { isNodeDead, isNodeOpen } from './node-fitness.ts'
import type { ServicePlan } from './service-plan.ts'
import { configOf } from '../../src/api/swarm/update-config.ts'
import { hasPassed, isStalled } from './task-verdicts.ts'
import { failingTasks } from './update-gates.ts'
import { missedTimeout } from './update-progress.ts'
import { explainUpdate } from './update-status.ts'

/**
 * A rollout fails once this many of its tasks have failed. With the default restart delay, that takes about ten
 * seconds.
 */
const FAILURES_MAX = 3
/** How long a task may lack a node before the rollout fails. Stopping tasks may make room meanwhile. */
const UNPLACED_TIMEOUT_MS = 10_000
/** A running rollout polls, because the start of a service's first tasks does not trigger the reconciler. */
const RECHECK_MS = 5_000

type Ending = Pick<Outcome, 'state'> & Partial<Pick<Outcome, 'reason' | 'taskId'>>

/**
 * Stores the rollout's outcome; call it last in a decision. A failure is final, but a service that recovers gets a new,
 * successful rollout.
 */
export function recordRollout(plan: ServicePlan): void {
  if (plan.isFull) return
  if (lacksRollout(plan.service)) plan.updateService({ ...plan.service, rollout: plan.newRollout() })
  const { rollout, updateStatus } = plan.service
  if (rollout === undefined || rollout.state === 'succeeded') return
  const ending = judge(plan, rollout)
  if (rollout.state !== 'running' && ending?.state !== 'succeeded') return
  const attempt = rollout.state === 'running' ? rollout : plan.newRollout()
  if (ending !== undefined)
    plan.updateService({ ...plan.service, rollout: { ...attempt, ...ending, endedAtMs: plan.nowMs } })
  else if (updateStatus?.pausedByUser !== true)
    plan.wakeAt(plan.nowMs + Math.min(RECHECK_MS, Math.max(500, configOf(plan.service).monitorMs)))
}

/** The rollout's outcome, or undefined while it is still running. */
function judge(plan: ServicePlan, rollout: Outcome): Ending | undefined {
  const { service } = plan
  if (rollout.isRolledBack) return isRolling(service) ? undefined : { state: 'failed' }
  if (hasFailedUpdate(service)) return { state: 'failed', ...explainUpdate(plan, service.updateStatus?.message ?? '') }
  if (service.updateStatus?.pausedByUser === true) return undefined
  const mustComplete = (isJobMode(serviceMode(service)) || plan.isMigration) && service.schedule === undefined
  // A completed rolling update needs no further check: it has already monitored its tasks and applied its failure
  // ratio.
  if (!mustComplete && !isRolling(service) && (service.updateStatus?.completedAtMs ?? 0) >= rollout.startedAtMs)
    return { state: 'succeeded' }
  const unfinished = wantedSlots(plan).filter(tasks => !isSlotDone(plan, tasks, mustComplete))
  if (unfinished.length === 0 && !isRolling(service)) return { state: 'succeeded' }
  const failure = findFailure(plan, unfinished, rollout) ?? findStall(plan, unfinished.flat(), rollout, mustComplete)
  return failure && { state: 'failed', ...failure }
}

/** For each slot that is to have a task: its tasks of the present version, oldest first. */
function wantedSlots(plan: ServicePlan): readonly (readonly Task[])[] {
  const { spec, jobStatus } = plan.service
  const isByNode = serviceMode(plan.service).startsWith('global')
  const isMet = compileConstraints(spec?.task?.placement?.constraints)
  const isWanted = (node: Node | undefined): boolean => node !== undefined && isNodeOpen(node) && isMet(node)
  const isCurrent = (task: Task): boolean =>
    jobStatus === undefined ? !plan.isDirty(task) : task.jobIteration === jobStatus.iteration
  return plan
    .slots(isByNode ? 'node' : 'number')
    .filter(({ nodeId }) => !isByNode || isWanted(plan.node(nodeId)))
    .map(({ tasks }) => tasks.filter(isCurrent))
}

function isSlotDone(plan: ServicePlan, tasks: readonly Task[], mustComplete: boolean): boolean {
  const last = tasks.at(-1)
  if (last !== undefined && stateOf(last) === 'complete' && isMeantToEnd(plan.service)) return true
  if (mustComplete) return false
  // Jobs and scheduled services skip the monitor period: the next run may replace a task before it is over.
  if (hasRuns(plan.service)) return tasks.some(isTaskHealthy)
  return tasks.some(task => isTaskLive(task) && hasPassed(plan, task))
}

type Failure = Omit<Ending, 'state'>

function findFailure(
  plan: ServicePlan,
  unfinished: readonly (readonly Task[])[],
  rollout: Outcome,
): Failure | undefined {
  const { service } = plan
  const down = unfinished.filter(tasks => tasks.length > 0 && !tasks.some(isTaskHealthy))
  const abandoned = down.find(tasks => !tasks.some(isTaskDesired))?.at(-1)
  const isOfRollout =
    !isRolling(service) || (plan.isMigration && (abandoned?.meta?.createdAtMs ?? 0) >= rollout.startedAtMs)
  if (abandoned !== undefined && isOfRollout)
    return taskFailure(abandoned, `${describeEnd(abandoned)}; it is not restarted`)
  if (!isRolling(service) || configOf(service).maxFailureRatio === 0) {
    const ended = down.flat().filter(task => hasEndedByItself(task) && changedAtMs(task) >= rollout.startedAtMs)
    const [last, erring] = [ended.at(-1), failingTasks(plan)[0]]
    if (last !== undefined && ended.length >= FAILURES_MAX) return taskFailure(last, describeEnd(last))
    if (erring !== undefined) return explainUpdate(plan, `update waits ${dueToHttpErrors(erring)}`)
  }
  const live = down.flat().filter(task => isTaskDesired(task) && isTaskLive(task))
  const stalled = live.find(isStalled)
  if (stalled !== undefined) return taskFailure(stalled, describeStall(stalled))
  const isWaiting = unfinished.some(tasks => tasks.length === 0) || live.some(task => task.waitsFor !== undefined)
  const job = isWaiting ? plan.order?.failedJob : undefined
  if (job !== undefined)
    return { reason: `it waits for ${nameOf(job)}, which has failed`, taskId: rolloutOf(job).taskId }
  const unplaced = live.find(task => isUnplaced(task) && lacksNode(task))
  if (unplaced === undefined || mayGetRoom(plan)) return undefined
  const isEarly = plan.waitsUntil(Math.max(changedAtMs(unplaced), rollout.startedAtMs) + UNPLACED_TIMEOUT_MS)
  return isEarly ? undefined : taskFailure(unplaced, `has ${unplaced.status?.err}`)
}

/** Whether the task is pending, and not just until its volume has been transferred. */
function lacksNode(task: Task): boolean {
  return stateOf(task) === 'pending' && !unavailableVolumeIn(task.status?.err ?? '').isInTransfer
}

/**
 * Whether an unplaced task may soon get a node: a task of the service is about to stop or has just stopped, or a node
 * is reconnecting or has just become ready.
 */
function mayGetRoom(plan: ServicePlan): boolean {
  const isRecent = (atMs = 0): boolean => plan.nowMs - atMs < UNPLACED_TIMEOUT_MS
  const makesRoom = (task: Task): boolean =>
    occupiesNode(task)
      ? (task.standby === true || !isTaskDesired(task)) && !isNodeDead(plan.node(task.nodeId))
      : stateOf(task) === 'shutdown' && isRecent(changedAtMs(task))
  return plan.tasks().some(makesRoom) || plan.nodes().some(node => isReconnecting(node) || isRecent(node.readySinceMs))
}

/** Enforces the progress deadline of a rollout that has no rolling update. Updates enforce their own. */
function findStall(
  plan: ServicePlan,
  unfinished: readonly Task[],
  rollout: Outcome,
  isJob: boolean,
): Failure | undefined {
  const live = unfinished.filter(task => isTaskDesired(task) && isTaskLive(task))
  if (isRolling(plan.service) || live.some(isJob ? isStarted : isInitializing)) return undefined
  // Restarts and scheduled runs are no progress.
  const firstTasks = plan.tasks().filter(({ restart }) => restart === undefined && plan.service.schedule === undefined)
  // Neither is a new reason for which a task lacks its addresses or its node.
  const advancedAtMs = (task: Task): number =>
    stateOf(task) === 'new' || lacksNode(task) ? task.meta?.createdAtMs || plan.nowMs : changedAtMs(task)
  const progressMs = firstTasks.reduce((ms, task) => Math.max(ms, advancedAtMs(task)), rollout.startedAtMs)
  const timeout = missedTimeout(plan, progressMs)
  if (timeout === undefined) return undefined
  const [late] = live
  const state = late && `: task ${slotNameOf(late)} ${late.status?.err || `is still ${stateOf(late)}`}`
  return { reason: `no progress for ${timeout}${state ?? ''}`, taskId: late?.id ?? '' }
}

function taskFailure(task: Task, predicate: string): Failure {
  return { reason: `task ${slotNameOf(task)} ${predicate}`, taskId: task.id }
}

function slotNameOf(task: Task): string {
  return `${task.serviceAnnotations?.name}.${taskSlotText(task)}`
}

function describeEnd(task: Task): string {
  if (hasFailedByItself(task)) return `failed: ${task.status?.err}`
  return stateOf(task) === 'complete' ? 'ended with status 0' : 'was stopped before it had finished'
}

function describeStall({ status }: Task): string {
  return status?.err ? `does not answer: ${status.err}` : 'keeps failing its health check'
}

function changedAtMs({ status }: Task): number {
  return status?.appliedAtMs ?? 0
}
