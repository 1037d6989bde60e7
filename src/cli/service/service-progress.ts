import type { Service, Task } from '../../api/engine/swarm-json.ts'
import { failureIn, waitIn } from '../../api/swarm/update-messages.ts'
import { groupBy } from '../../base/group-by.ts'
import { hasText, captureText } from '../../client/error-text.ts'
import { slotOf } from '../output/task-list.ts'

/**
 * The number of failed tasks at which a service counts as failed. Reaching it takes about 10 s with the default restart
 * delay of 5 s.
 */
const FAILURES_MAX = 3
const NO_SUITABLE_NODE = 'no suitable node'
/** How long a task may be unschedulable before that is a failure. Stopping tasks may yet free a node. */
const UNSCHEDULABLE_GRACE_MS = 10_000
/** How long to wait for a failed task's replacement. Short, because one is created at once or never. */
const REPLACEMENT_GRACE_MS = 3_000
const STOP_REASONS: Readonly<Record<string, string>> = {
  paused: 'its update has stopped',
  rollback_paused: 'its rollback has stopped',
  rollback_completed: 'its update was rolled back',
}

export interface ServiceProgress {
  readonly name: string
  readonly done: number
  readonly wanted: number
  /** A short status text. */
  readonly note: string
  /** All tasks run, and the update has completed. */
  readonly isDone: boolean
  /** The update is paused on request and its new tasks are running, so nothing changes until a user acts. */
  readonly isHeld?: true
  /** The update is paused on request, whether or not the new tasks run. */
  readonly isPaused?: boolean
  /** All of the service's tasks have run to completion. */
  readonly isCompleted?: boolean
  /** The service is global, and no node has a task of it to run. */
  readonly hasNoTask?: boolean
  /** The current failure. It is reported only after it has lasted for its `afterMs`. */
  readonly failure?: ServiceFailure
}
export interface ServiceFailure {
  readonly reason: string
  /** How long the failure must last before it is reported. */
  readonly afterMs: number
  /** The managers have given up; otherwise they still retry. */
  readonly isFinal: boolean
  /** The task whose log lines explain the failure. */
  readonly taskId?: string
}
/**
 * A service's state before the update or deployment that is being watched, so that older failures are not blamed on it.
 */
export interface StateBeforeChange {
  /** Ids of tasks that had ended. */
  readonly ended: ReadonlySet<string>
  /** Ids of tasks that had ended when the watch began. For an unchanged service, that may have been weeks ago. */
  readonly past?: ReadonlySet<string>
  readonly updateStatus?: Service['UpdateStatus']
  /** Other services wait for this service to complete, so a running task does not count as done. */
  readonly isAwaited?: boolean
}

/** @param tasks the tasks of the service's current spec */
export function progressOf(service: Service, tasks: readonly Task[], earlier: StateBeforeChange): ServiceProgress {
  const name = service.Spec?.Name ?? ''
  const currentRunTasks = tasks.filter(task => isOfThisRun(service, task))
  const abandoned = abandonedTasks(service, currentRunTasks)
  const wanted = wantedOf(service, currentRunTasks, abandoned.length)
  const live = currentRunTasks.filter(isLive)
  const running =
    mustComplete(service) || (earlier.isAwaited === true && isMeantToEnd(service))
      ? []
      : live.filter(task => stateOf(task) === 'running')
  const done = running.length + currentRunTasks.filter(task => hasCompletedAsIntended(service, task)).length
  const state = service.UpdateStatus?.State ?? ''
  const isUpdating = state === 'updating' || state === 'rollback_started'
  const isDone = done >= wanted && !isUpdating
  const failed = currentRunTasks.filter(task => hasFailed(service, task) && !earlier.ended.has(task.ID ?? ''))
  const last = lastUpdatedTask(failed)
  const message = service.UpdateStatus?.Message ?? ''
  // Pausing the rollback of the watched update does not undo that update's failure.
  const isNewRollbackPaused =
    state === 'rollback_paused' && service.UpdateStatus?.StartedAt !== earlier.updateStatus?.StartedAt
  const isPaused = state.endsWith('paused') && isPausedOnRequest(message) && !isNewRollbackPaused
  const isHeld = isPaused && live.every(task => stateOf(task) === 'running')
  const note = noteOf(live, last) || (['image', 'monitor'].includes(waitIn(message) ?? '') ? message : '')
  const isCompleted = isDone && done > 0 && live.length === 0
  const hasNoTask = wanted === 0 && done === 0 && needsNodes(service)
  const common = {
    name,
    done,
    wanted,
    isDone,
    note,
    ...(isCompleted && { isCompleted }),
    ...(hasNoTask && { hasNoTask }),
    ...(isPaused && { isPaused }),
    ...(isHeld && { isHeld }),
  }
  const isSettled = !isDone && !isUpdating && !isPaused && done + abandoned.length >= wanted
  const failure =
    failureOf(service, { live, failed, isDone, isPaused, before: earlier.updateStatus, past: earlier.past }) ??
    (isSettled ? abandonedFailure(service, abandoned) : undefined)
  return failure === undefined ? common : { ...common, failure }
}

interface FailureInputs {
  readonly live: readonly Task[]
  readonly failed: readonly Task[]
  readonly isDone: boolean
  /** Whether the update was paused on request, as opposed to by a failure. */
  readonly isPaused: boolean
  readonly before: Service['UpdateStatus']
  readonly past: StateBeforeChange['past']
}

function failureOf(service: Service, situation: FailureInputs): ServiceFailure | undefined {
  const { live, failed, isDone, isPaused, before, past } = situation
  const last = lastUpdatedTask(failed)
  const lastText = last === undefined ? '' : describeTaskEnd(service, last, failed.length)
  const taskRef = last?.ID === undefined ? {} : { taskId: last.ID }
  const { State: state = '', Message: message } = service.UpdateStatus ?? {}
  const stopReason = isPaused ? undefined : STOP_REASONS[state ?? '']
  const stored = failureIn(message ?? '')
  const errors = stored?.kind === 'http-errors' ? stored : undefined
  const httpFailure = errors && { reason: `a new task fails: ${errors.detail}`, afterMs: 0, taskId: errors.taskId }
  const cause = lastText || service.Rollout?.Reason || (message ?? '')
  if (stopReason !== undefined && !isOldRollback(service.UpdateStatus, before))
    return httpFailure === undefined
      ? {
          reason: `${stopReason}: ${stored?.kind === 'no-progress' ? stored.detail : cause}`,
          afterMs: 0,
          isFinal: true,
          ...taskRef,
        }
      : { ...httpFailure, reason: `${stopReason}: ${httpFailure.reason}`, isFinal: true }
  // With the failure action `continue`, the update goes on despite HTTP errors.
  if (httpFailure !== undefined && state === 'updating') return { ...httpFailure, isFinal: false }
  if (!isDone && last !== undefined) {
    // A task that fails during its restart delay (desired state `ready`) is still replaced after the delay.
    if (live.length === 0 && last.DesiredState !== 'ready')
      return { reason: `${lastText}; it is not restarted`, afterMs: REPLACEMENT_GRACE_MS, isFinal: true, ...taskRef }
    const reason = `${lastText}${remedyOf(last)}`
    // Past failures do not decide a start that is under way, as after a reboot.
    const isUndecided =
      past?.has(last.ID ?? '') === true &&
      last.DesiredState !== 'ready' &&
      live.every(task => task.DesiredState === 'running')
    if (failed.length >= FAILURES_MAX && !isUndecided) return { reason, afterMs: 0, isFinal: false, ...taskRef }
  }
  // `Initializing` is false for a replica of `shoal up` that does not serve, and is idle past its deadline.
  const unhealthy = live.find(({ Status }) => Status?.Initializing === false)
  if (unhealthy !== undefined) {
    const reason = unhealthy.Status?.Message ?? ''
    return { reason, afterMs: 0, isFinal: false, taskId: unhealthy.ID }
  }
  const unplaced = live.find(task => hasText(task.Status?.Err ?? '', 'noSuitableNode'))
  // An unschedulable task is no failure while the update keeps the last old task, which stops once the new version has
  // proved healthy.
  if (unplaced === undefined || waitIn(message ?? '') === 'monitor') return undefined
  return { reason: unschedulableText(unplaced), afterMs: UNSCHEDULABLE_GRACE_MS, isFinal: false }
}

/** The last task of each slot or vacant node, if it has failed or was stopped, and its restart policy has given up. */
function abandonedTasks(service: Service, tasks: readonly Task[]): readonly Task[] {
  const { Mode, Labels, TaskTemplate } = service.Spec ?? {}
  const { Condition, MaxAttempts = 0 } = TaskTemplate?.RestartPolicy ?? {}
  const hasRuns = (Mode?.ReplicatedJob ?? Mode?.GlobalJob) != null || Labels?.['swarm.cronjob.enable'] !== undefined
  if (hasRuns || (Condition !== 'none' && MaxAttempts === 0)) return []
  const isStoppedReplica = (task: Task): boolean =>
    Mode?.Replicated != null && Condition === 'none' && stateOf(task) === 'shutdown'
  return [...groupBy(tasks, ({ Slot, NodeID }) => Slot || NodeID).values()]
    .flatMap(ofSlot => (ofSlot.some(isLive) ? [] : (lastUpdatedTask(ofSlot) ?? [])))
    .filter(task => task.DesiredState === 'shutdown' && (hasFailed(service, task) || isStoppedReplica(task)))
    .filter(({ NodeID = '' }) => Mode?.Global == null || service.ServiceStatus?.VacantNodes?.includes(NodeID))
}

function abandonedFailure(service: Service, abandoned: readonly Task[]): ServiceFailure | undefined {
  const last = lastUpdatedTask(abandoned)
  if (last === undefined) return undefined
  const remedy = `shoal service restart ${service.Spec?.Name ?? ''}`
  const end = hasFailed(service, last)
    ? describeTaskEnd(service, last)
    : `task ${service.Spec?.Name ?? ''}.${slotOf(last)} was stopped`
  const reason = `${end}; it is not restarted until you run ${remedy}`
  return { reason, afterMs: REPLACEMENT_GRACE_MS, isFinal: true, taskId: last.ID }
}

/**
 * The failure of a service whose last task has crashed or was stopped, as by a drain, and is not replaced.
 * @param tasks the tasks of the services' current specs
 */
export function unreplacedTaskFailure(service: Service, tasks: readonly Task[]): ServiceFailure | undefined {
  const serviceTasks = tasks.filter(
    ({ ServiceID, DesiredState }) => ServiceID === service.ID && DesiredState !== 'remove',
  )
  const createdMs = ({ CreatedAt = '' }: Task): number => Date.parse(CreatedAt)
  const last = serviceTasks.toSorted((a, b) => createdMs(a) - createdMs(b)).at(-1)
  if (
    last === undefined ||
    serviceTasks.some(isLive) ||
    hasCompletedAsIntended(service, last) ||
    last.DesiredState === 'ready'
  )
    return undefined
  const { State, StartedAt } = service.UpdateStatus ?? {}
  // When an update returns to an earlier spec, that spec's old task is listed too, and is about to be replaced.
  if (State === 'updating' && createdMs(last) < Date.parse(StartedAt ?? '')) return undefined
  const reason = hasFailed(service, last)
    ? describeTaskEnd(service, last)
    : 'its task was stopped before it had finished, as happens when its node is drained or down'
  return { reason: `${reason}; shoal up runs it again`, afterMs: REPLACEMENT_GRACE_MS, isFinal: true, taskId: last.ID }
}

/** Advice for failures of services that would work under Compose on the user's computer; otherwise empty. */
function remedyOf(task: Task): string {
  if (stateOf(task) === 'complete') return '; a service that is meant to run once needs "restart: on-failure"'
  const [limit] = captureText(task.Status?.Err ?? '', 'ulimitRefused')
  return limit === undefined ? '' : `; the node allows less: lower or remove "${limit.toLowerCase()}" in ulimits`
}

/** Whether the rollback completed before the watched change, and so is not that change's failure. */
function isOldRollback(status: Service['UpdateStatus'], before: Service['UpdateStatus']): boolean {
  return (
    status?.State === 'rollback_completed' &&
    before?.State === status.State &&
    before.CompletedAt === status.CompletedAt
  )
}

/**
 * The exit status for paused updates: 0 if each paused as planned, after its `pause-after` number of new tasks. 1 if a
 * user ran `service pause`, so that scripts stop.
 */
export function heldStatus(services: readonly Service[]): 0 | 1 {
  return services.every(({ UpdateStatus }) => waitIn(UpdateStatus?.Message ?? '') === 'approval') ? 0 : 1
}

/** Tells the user how to resume or roll back updates that are paused on request. */
export function heldText(services: readonly string[], rollbackCommand: string): string {
  return (
    `The update of ${services.join(', ')} is paused on request; old and new tasks run side by side.\n` +
    `  to go on:    shoal service resume ${services.join(' ')}\n` +
    `  to go back:  ${rollbackCommand}`
  )
}

/** How to go on from an update that is paused because it has failed; empty for any other service. */
export function pauseAdvice({ Spec, UpdateStatus }: Service): string {
  if (UpdateStatus?.State?.endsWith('paused') !== true || isPausedOnRequest(UpdateStatus.Message ?? '')) return ''
  return (
    `\n  to go on anyway:  shoal service resume ${Spec?.Name ?? ''}` +
    `\n  to go back:       shoal service rollback --last-good ${Spec?.Name ?? ''}`
  )
}

function isPausedOnRequest(message: string): boolean {
  return ['approval', 'user'].includes(waitIn(message) ?? '')
}

function unschedulableText(task: Task): string {
  return `${task.Status?.Err ?? NO_SUITABLE_NODE}; what each node lacks: shoal task why ${task.ID ?? ''}`
}

/** How a task ended, and how many times. */
export function describeTaskEnd(service: Service, task: Task, times = 1): string {
  const reason = task.Status?.Err || task.Status?.Message || stateOf(task)
  const verbs: Readonly<Record<string, string>> = { rejected: 'was rejected', complete: 'ended' }
  const how = `${verbs[stateOf(task)] ?? 'failed'}${times > 1 ? ` (${times} times)` : ''}`
  return `task ${service.Spec?.Name ?? ''}.${slotOf(task)} ${how}: ${reason}`
}

function noteOf(live: readonly Task[], failed: Task | undefined): string {
  const waiting = live.find(task => stateOf(task) !== 'running')
  const { State, Message = '', Err } = waiting?.Status ?? {}
  if (State === 'starting' && Message !== '' && !Err && (Message !== State || failed === undefined)) return Message
  const error = waiting?.Status?.Err || failed?.Status?.Err || ''
  const state = waiting === undefined ? '' : stateOf(waiting)
  return [state, error].filter(text => text !== '').join(': ')
}

function wantedOf(service: Service, tasks: readonly Task[], abandoned: number): number {
  const { Replicated, ReplicatedJob, GlobalJob } = service.Spec?.Mode ?? {}
  if (Replicated != null) return Replicated.Replicas ?? 1
  if (ReplicatedJob != null) {
    const completions = ReplicatedJob.TotalCompletions ?? ReplicatedJob.MaxConcurrent ?? 1
    // For a job on a cron schedule, wait only for the first `MaxConcurrent` tasks: the next run may replace this one
    // before its last task starts.
    return mustComplete(service) ? completions : Math.min(completions, ReplicatedJob.MaxConcurrent ?? 1)
  }
  // Count nodes, because the managers' `DesiredTasks` includes only the remaining tasks.
  if (GlobalJob != null) return new Set(tasks.map(({ NodeID }) => NodeID)).size
  // As in Docker, `DesiredTasks` leaves out a node whose task has failed for good.
  return Math.max(service.ServiceStatus?.DesiredTasks ?? 0, tasks.filter(isLive).length) + abandoned
}

/** A job that is run again still has the tasks of its previous run. */
function isOfThisRun(service: Service, task: Task): boolean {
  const run = service.JobStatus?.JobIteration?.Index
  return run === undefined || (task.JobIteration?.Index ?? 0) === run
}

/**
 * Whether a task counts as done only once it has completed. True in Swarm's job modes, where a running task can still
 * fail, unless the job has a cron schedule.
 */
function mustComplete({ Spec }: Service): boolean {
  const { ReplicatedJob, GlobalJob } = Spec?.Mode ?? {}
  return (ReplicatedJob != null || GlobalJob != null) && Spec?.Labels?.['swarm.cronjob.enable'] === undefined
}

/** Whether the service is global, and is meant to have tasks now. A scheduled one has none between its runs. */
function needsNodes({ Spec }: Service): boolean {
  return (Spec?.Mode?.Global ?? Spec?.Mode?.GlobalJob) != null && Spec?.Labels?.['swarm.cronjob.enable'] === undefined
}

function hasCompletedAsIntended(service: Service, task: Task): boolean {
  return stateOf(task) === 'complete' && isMeantToEnd(service)
}

function isMeantToEnd({ Spec }: Service): boolean {
  const { ReplicatedJob, GlobalJob } = Spec?.Mode ?? {}
  const condition = Spec?.TaskTemplate?.RestartPolicy?.Condition
  return ReplicatedJob != null || GlobalJob != null || condition === 'none' || condition === 'on-failure'
}

export function isLive(task: Task): boolean {
  return ['running', 'ready', 'complete'].includes(task.DesiredState ?? '') && !hasEnded(task)
}

function hasEnded(task: Task): boolean {
  return ['complete', 'shutdown', 'failed', 'rejected', 'remove', 'orphaned'].includes(stateOf(task))
}

export function endedIds(tasks: readonly Task[]): ReadonlySet<string> {
  return new Set(tasks.filter(hasEnded).map(({ ID = '' }) => ID))
}

/** IDs of tasks that ended before the last change of their service. */
export function endedBefore(services: readonly Service[], tasks: readonly Task[]): ReadonlySet<string> {
  const changedAt = new Map(services.map(({ ID, UpdatedAt }) => [ID, Date.parse(UpdatedAt ?? '')]))
  return endedIds(tasks.filter(task => Date.parse(timeOf(task)) < (changedAt.get(task.ServiceID) ?? Infinity)))
}

/** Tasks of a long-running service fail whenever they exit, even with status 0. */
export function hasFailed(service: Service, task: Task): boolean {
  const state = stateOf(task)
  return state === 'failed' || state === 'rejected' || (state === 'complete' && !isMeantToEnd(service))
}

export function lastUpdatedTask(tasks: readonly Task[]): Task | undefined {
  return tasks.toSorted((a, b) => timeOf(a).localeCompare(timeOf(b))).at(-1)
}

function stateOf(task: Task): string {
  return task.Status?.State ?? 'new'
}
function timeOf(task: Task): string {
  return task.Status?.Timestamp ?? ''
}
