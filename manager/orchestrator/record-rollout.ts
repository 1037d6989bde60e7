/** Decides how the rollout of a service ends, and stores that. Revisions, clients and features only read it. */
import { make } from '../../src/api/codec/codec.ts'
import type { FailureKind, Node, Outcome, Service, Task } from '../../src/api/generated/objects.ts'
import { hasFailedUpdate, isRolling } from '../../src/api/swarm/update-state.ts'
import { compileConstraints } from '../../src/api/swarm/constraint.ts'
import { hasRuns } from '../../src/api/swarm/service-lifetime.ts'
import { taskSlotText } from '../../src/api/swarm/task-name.ts'
import {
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
import { isCrashLoop, isRecovering, RECOVERY_MS, recoveredAtMs } from '../../src/api/swarm/trouble/crash-loop.ts'
import { because, failureOf, httpErrors } from '../../src/api/swarm/update-messages.ts'
import { unavailableVolumeIn } from '../../src/api/swarm/volume/volume-state.ts'
import { isMeantToEnd } from '../start-order/condition.ts'
import { isReconnecting } from '../store/node-status.ts'
import type { StoreView } from '../store/object-store.ts'
import { lacksRollout, rolloutOf } from '../store/rollout.ts'
import { nameOf } from '../store/stack-objects.ts'
import { crashSeriesOf, isCrash, isInCrashLoop } from '../store/verdict.ts'
import { isNodeDead, isNodeOpen } from './node-fitness.ts'
import { ServicePlan } from './service-plan.ts'
import { configOf } from '../../src/api/swarm/update-config.ts'
import { hasPassed, isStuck } from './task-verdicts.ts'
import { failingTasks } from './update-gates.ts'
import { missedTimeout } from './update-progress.ts'
import { dependencyFailure, explainUpdate, remedyOf, type Blame } from './update-status.ts'

/** How long a task may lack a node before the rollout fails. Stopping tasks may make room meanwhile. */
const UNPLACED_TIMEOUT_MS = 10_000
/** A running rollout polls, because the start of a service's first tasks does not trigger the reconciler. */
const RECHECK_MS = 5_000

type Ending = Pick<Outcome, 'state'> & Partial<Blame>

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

/**
 * What the leader says of a service now, for a client that waits for it although no change may have touched it. That is
 * the running rollout, or else the same judgement of the present tasks. It is not stored: a version that has run well
 * stays good when its replicas fail later.
 * @returns undefined while a manager is too old to end rollouts
 */
export function judgeService(view: StoreView, service: Service, nowMs: number): Outcome | undefined {
  const plan = new ServicePlan({ view, service, nowMs, hooks: [], createId: () => '' })
  const [rollout, now] = [rolloutOf(service), plan.newRollout()]
  if (now.isProvisional) return undefined
  if (rollout.state === 'running') return rollout
  const ending = judgeSettled(plan)
  return ending === undefined ? now : make('Outcome', { ...now, ...ending, endedAtMs: nowMs })
}

function judgeSettled(plan: ServicePlan): Ending | undefined {
  const { service, nowMs } = plan
  if (hasFailedUpdate(service)) return failedUpdate(plan)
  const mustComplete = mustRunToEnd(plan)
  // A replica that has not crashed lately need not serve for the monitor period again.
  const isSteady = (tasks: readonly Task[]): boolean =>
    !mustComplete && tasks.some(isUp) && !hasJustCrashed(service, tasks, nowMs)
  const unfinished = wantedSlots(plan).filter(
    tasks => !isSteady(tasks) && (isLooping(service, tasks, nowMs) || !isSlotDone(plan, tasks, mustComplete)),
  )
  if (unfinished.length === 0) return isRolling(service) ? undefined : { state: 'succeeded' }
  // Earlier crashes do not decide a start that is under way, as after a reboot.
  const decided = unfinished.filter(tasks => !tasks.some(task => isStarted(task) && !isStuck(plan, task)))
  const failure = findFailure(plan, decided, 0)
  return failure && { state: 'failed', ...failure }
}

function isUp(task: Task): boolean {
  return isTaskDesired(task) && isTaskHealthy(task)
}

function hasJustCrashed(service: Service, tasks: readonly Task[], nowMs: number): boolean {
  const series = crashSeriesOf(service, tasks)
  return series !== undefined && nowMs < recoveredAtMs(series)
}

/** A replica in a crash loop may well pass between two crashes, so it has to outlive its predecessor first. */
function isLooping(service: Service, tasks: readonly Task[], nowMs: number): boolean {
  const series = crashSeriesOf(service, tasks)
  if (series === undefined || !isCrashLoop(series, nowMs) || !tasks.some(isUp)) return false
  return !isRecovering(series, nowMs) && nowMs < series.restartAtMs + RECOVERY_MS
}

function failedUpdate(plan: ServicePlan): Ending {
  const { updateStatus } = plan.service
  return { state: 'failed', ...explainUpdate(plan, failureOf(updateStatus), updateStatus?.message ?? '') }
}

function mustRunToEnd({ service, isMigration }: ServicePlan): boolean {
  return (isJobMode(serviceMode(service)) || isMigration) && service.schedule === undefined
}

/** The rollout's outcome, or undefined while it is still running. */
function judge(plan: ServicePlan, rollout: Outcome): Ending | undefined {
  const { service } = plan
  if (rollout.isRolledBack) return isRolling(service) ? undefined : { state: 'failed' }
  if (hasFailedUpdate(service)) return failedUpdate(plan)
  if (service.updateStatus?.pausedByUser === true) return undefined
  const mustComplete = mustRunToEnd(plan)
  // A completed rolling update needs no further check: it has already monitored its tasks and applied its failure
  // ratio.
  if (!mustComplete && !isRolling(service) && (service.updateStatus?.completedAtMs ?? 0) >= rollout.startedAtMs)
    return { state: 'succeeded' }
  const unfinished = wantedSlots(plan).filter(tasks => !isSlotDone(plan, tasks, mustComplete))
  if (unfinished.length === 0 && !isRolling(service)) return { state: 'succeeded' }
  const failure =
    findFailure(plan, unfinished, rollout.startedAtMs) ?? findStall(plan, unfinished.flat(), rollout, mustComplete)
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

/** @param sinceMs what happened before does not count */
function findFailure(plan: ServicePlan, unfinished: readonly (readonly Task[])[], sinceMs: number): Blame | undefined {
  const { service, nowMs } = plan
  const down = unfinished.filter(tasks => tasks.length > 0 && !tasks.some(isTaskHealthy))
  const abandoned = down.find(tasks => !tasks.some(isTaskDesired))?.at(-1)
  const isOfRollout = !isRolling(service) || (plan.isMigration && (abandoned?.meta?.createdAtMs ?? 0) >= sinceMs)
  if (abandoned !== undefined && isOfRollout)
    return blame(plan, 'not-restarted', abandoned, `${describeEnd(abandoned)}; it is not restarted`)
  if (!isRolling(service) || configOf(service).maxFailureRatio === 0) {
    const crashes = down.map(tasks => tasks.filter(task => isCrash(service, task) && changedAtMs(task) >= sinceMs))
    const last = crashes.find(tasks => isInCrashLoop(service, tasks, nowMs))?.at(-1)
    if (last !== undefined) return blame(plan, 'crash-loop', last, describeEnd(last))
    const [errors] = failingTasks(plan).map(httpErrors)
    if (errors !== undefined) return explainUpdate(plan, errors, `update waits ${because(errors)}`)
  }
  const live = down.flat().filter(task => isTaskDesired(task) && isTaskLive(task))
  const stuck = live.find(task => isStuck(plan, task))
  if (stuck !== undefined) return blame(plan, 'not-serving', stuck, describeStall(stuck))
  const isWaiting = unfinished.some(tasks => tasks.length === 0) || live.some(task => task.waitsFor !== undefined)
  const job = isWaiting ? plan.order?.failedJob : undefined
  if (job !== undefined)
    return {
      cause: 'dependency',
      reason: `it waits for ${nameOf(job)}, which has failed`,
      taskId: rolloutOf(job).taskId,
    }
  const broken = isWaiting && !isRolling(service) ? dependencyFailure(plan, sinceMs) : undefined
  if (broken !== undefined) return { cause: broken.kind, reason: broken.detail, taskId: broken.taskId }
  const unplaced = live.find(task => isUnplaced(task) && lacksNode(task))
  if (unplaced === undefined || mayGetRoom(plan)) return undefined
  const isEarly = plan.waitsUntil(Math.max(changedAtMs(unplaced), sinceMs) + UNPLACED_TIMEOUT_MS)
  return isEarly ? undefined : blame(plan, 'no-node', unplaced, `has ${unplaced.status?.err}`)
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
): Blame | undefined {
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
  const remedy = remedyOf(plan, 'no-progress', late)
  return { cause: 'no-progress', reason: `no progress for ${timeout}${state ?? ''}`, taskId: late?.id ?? '', remedy }
}

function blame(plan: ServicePlan, cause: FailureKind, task: Task, predicate: string): Blame {
  const remedy = remedyOf(plan, cause, task)
  return { cause, reason: `task ${slotNameOf(task)} ${predicate}`, taskId: task.id, remedy }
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
