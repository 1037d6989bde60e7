/**
 * The command line's own judge, only for managers that send no verdict: Docker's, and Shoal's up to 0.5.0. It goes by
 * tasks and by the messages of updates.
 */
import { jobsRequiredBy } from '../../api/engine/stack-jobs.ts'
import type { RolloutOutcome, Service, Task } from '../../api/engine/swarm-json.ts'
import type { WaitKind } from '../../api/generated/objects.ts'
import { CRASHES_MIN, recoveredAtMs, withCrash } from '../../api/swarm/trouble/crash-loop.ts'
import { failureIn, waitIn } from '../../api/swarm/update-messages.ts'
import { hasText } from '../../client/error-text.ts'
import type { CliContext } from '../cli-context.ts'
import { slotOf } from '../output/task-list.ts'
import { describeTaskEnd, STOP_REASONS, ulimitAdvice, unschedulableText } from './failure-text.ts'
import {
  isPauseOnRequest,
  monitorMsOf,
  type Explanation,
  type Judge,
  type Judgement,
  type Snapshot,
  type Verdict,
  type WatchedService,
} from './judge.ts'
import {
  abandonedTasks,
  hasEnded,
  hasFailed,
  isJob,
  isLive,
  isOfThisRun,
  lastUpdatedTask,
  stateOf,
  unreplacedTask,
} from './service-tasks.ts'

/** How long a task may be unschedulable before that is a failure. Stopping tasks may yet free a node. */
const UNSCHEDULABLE_GRACE_MS = 10_000
/** How long to wait for a failed task's replacement. Short, because one is created at once or never. */
const REPLACEMENT_GRACE_MS = 3_000

/** What looks like a failure. */
interface Suspicion {
  readonly reason: string
  /** How long it must last before it is reported. */
  readonly afterMs: number
  /** The managers have given up; otherwise they still retry. */
  readonly isFinal: boolean
  /** The task whose log lines explain the failure. */
  readonly taskId?: string
}

/** A service's state before the change that is being watched, so that older failures are not blamed on it. */
export interface StateBeforeChange {
  /** Ids of tasks that had ended. */
  readonly ended: ReadonlySet<string>
  /** Ids of tasks that had ended when the watch began. For an unchanged service, that may have been weeks ago. */
  readonly past?: ReadonlySet<string>
  readonly updateStatus?: Service['UpdateStatus']
}

interface Assessment {
  /** All tasks run, and the update has completed. */
  readonly isDone: boolean
  readonly isPaused: boolean
  /** The update is paused on request, and its new tasks are running. */
  readonly isHeld: boolean
  readonly failure?: Suspicion | undefined
}

export class LegacyJudge implements Judge {
  readonly #context: CliContext
  readonly #isRollback: boolean
  readonly #suspectedSinceMs = new Map<Service['ID'], number>()
  #past: ReadonlySet<string> | undefined
  #allDoneSinceMs: number | undefined

  /** @param isRollback the user has asked for a rollback, so a completed one is a success */
  constructor(context: CliContext, isRollback: boolean) {
    this.#context = context
    this.#isRollback = isRollback
  }

  judge(snapshot: Snapshot): Judgement {
    const { clock } = this.#context
    const assessed = snapshot.watched.map(each => ({ ...each, ...this.#assess(each, snapshot) }))
    const unfinished = assessed.filter(({ isDone, isHeld }) => !isDone && !isHeld)
    const suspicions = new Map(assessed.map(({ service, failure }) => [service, failure]))
    const blocked = unfinished.map(({ progress }) => progress.name)
    const jobs = jobsRequiredBy(snapshot.services, blocked)
    for (const job of jobs) suspicions.set(job, suspicions.get(job) ?? unreplacedTaskFailure(job, snapshot.tasks))
    const lasting = new Map([...suspicions].map(([service, each]) => [service, this.#ifLasting(service, each)]))
    this.#allDoneSinceMs = unfinished.length === 0 ? (this.#allDoneSinceMs ?? clock.monotonicMs()) : undefined
    const doneMs = clock.monotonicMs() - (this.#allDoneSinceMs ?? Infinity)
    const explain = async (outcome: RolloutOutcome): Promise<Explanation> => this.#explain(outcome, suspicions)
    const verdictOf = (each: WatchedService & Assessment): Verdict => {
      const { service, progress, isDone, isHeld, isPaused } = each
      const isStable = isDone && (doneMs >= monitorMsOf(service) || isKnownStable(each, clock.nowMs()))
      const state = isHeld ? 'held' : isStable && service.Rollout?.State !== 'running' ? 'succeeded' : 'running'
      const common = { ...progress, service, isPaused, wait: legacyWaitOf(service) }
      const blamed = [service, ...(blocked.includes(progress.name) ? jobs : [])].find(one => lasting.get(one))
      const suspicion = blamed && lasting.get(blamed)
      if (suspicion !== undefined && blamed !== undefined) {
        const failure = { isFinal: suspicion.isFinal, explain: async () => this.#withCause(blamed, suspicion) }
        return { ...common, state: 'failed', failure }
      }
      // A global service wants no task on a node where one has failed for good, so only its rollout tells of that.
      const rollout = each.newRollout ?? (progress.hasNoTask && snapshot.isOneService ? service.Rollout : undefined)
      if (rollout?.State !== 'failed') return { ...common, state }
      const stored = { ...rollout, Service: progress.name }
      return { ...common, state: 'failed', failure: { isFinal: progress.hasNoTask, explain: () => explain(stored) } }
    }
    return { verdicts: assessed.map(verdictOf), explain, failsStalls: true }
  }

  #assess(watched: WatchedService, { tasks, ended }: Snapshot): Assessment {
    const { service, before, newRollout } = watched
    const past = (this.#past ??= new Set(tasks.filter(hasEnded).map(({ ID = '' }) => ID)))
    const updateStatus = (this.#isRollback ? service : before)?.UpdateStatus
    const assessment = assess(watched, { ended, past, updateStatus })
    // A rollout can succeed despite failed tasks, if the service's update settings tolerate them.
    return newRollout?.State === 'succeeded' ? { ...assessment, isDone: true, failure: undefined } : assessment
  }

  /** Some failures are temporary, and count only once they have lasted for their `afterMs`. */
  #ifLasting({ ID }: Service, suspicion: Suspicion | undefined): Suspicion | undefined {
    const nowMs = this.#context.clock.monotonicMs()
    const sinceMs = this.#suspectedSinceMs.get(ID) ?? nowMs
    if (suspicion === undefined) this.#suspectedSinceMs.delete(ID)
    else this.#suspectedSinceMs.set(ID, sinceMs)
    return nowMs - sinceMs >= (suspicion?.afterMs ?? Infinity) ? suspicion : undefined
  }

  /** Words a stored failure from its tasks, if they still exist. */
  async #explain(
    { Service: name = '', Reason: reason = '', TaskID: taskId }: RolloutOutcome,
    suspicions: ReadonlyMap<Service, Suspicion | undefined>,
  ): Promise<Explanation> {
    for (const [service, suspicion] of suspicions)
      if (suspicion && (service.Spec?.Name === name || (taskId !== undefined && suspicion.taskId === taskId)))
        return { taskId, ...(await this.#withCause(service, suspicion)) }
    return { name, reason, taskId }
  }

  /** Adds the failed task that caused a rollback. It is fetched separately, because its spec is no longer current. */
  async #withCause(service: Service, suspicion: Suspicion): Promise<Explanation> {
    const given = { name: service.Spec?.Name ?? '', ...suspicion }
    if (service.UpdateStatus?.State !== 'rollback_completed' || suspicion.taskId !== undefined) return given
    const tasks = await this.#context.api().get('/tasks', { filters: JSON.stringify({ service: [service.ID] }) })
    const beganMs = Date.parse(service.UpdateStatus.StartedAt ?? '')
    const failed = tasks.filter(task => hasFailed(service, task) && Date.parse(task.CreatedAt ?? '') >= beganMs)
    const last = lastUpdatedTask(failed)
    if (last?.ID === undefined) return given
    const [what] = suspicion.reason.split(':')
    return { ...given, reason: `${what}: ${describeTaskEnd(service, last, failed.length)}`, taskId: last.ID }
  }
}

export function legacyWaitOf({ UpdateStatus }: Service): WaitKind | undefined {
  return waitIn(UpdateStatus?.Message ?? '')
}

/** Whether a service that no command has waited for has failed. A crash loop has all its tasks between two crashes. */
export function legacyHasFailed({ Rollout, UpdateStatus }: Service): boolean {
  return Rollout?.State === 'failed' && UpdateStatus?.State !== 'rollback_completed'
}

export function assess(
  { service, tasks, progress: { done, wanted } }: Pick<WatchedService, 'service' | 'tasks' | 'progress'>,
  earlier: StateBeforeChange,
): Assessment {
  const ofRun = tasks.filter(task => isOfThisRun(service, task))
  const [abandoned, live] = [abandonedTasks(service, ofRun), ofRun.filter(isLive)]
  const state = service.UpdateStatus?.State ?? ''
  const isUpdating = state === 'updating' || state === 'rollback_started'
  const isDone = done >= wanted && !isUpdating
  const failed = ofRun.filter(task => hasFailed(service, task) && !earlier.ended.has(task.ID ?? ''))
  // Pausing the rollback of the watched update does not undo that update's failure.
  const isNewRollbackPaused =
    state === 'rollback_paused' && service.UpdateStatus?.StartedAt !== earlier.updateStatus?.StartedAt
  const isPaused = state.endsWith('paused') && isPauseOnRequest(legacyWaitOf(service)) && !isNewRollbackPaused
  const isHeld = isPaused && live.every(task => stateOf(task) === 'running')
  const isSettled = !isDone && !isUpdating && !isPaused && done + abandoned.length >= wanted
  const failure =
    failureOf(service, { live, failed, isDone, isPaused, before: earlier.updateStatus, past: earlier.past }) ??
    (isSettled ? abandonedFailure(service, abandoned) : undefined)
  return { isDone, isPaused, isHeld, failure }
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

function failureOf(service: Service, situation: FailureInputs): Suspicion | undefined {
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
    if (failed.length >= CRASHES_MIN && !isUndecided) return { reason, afterMs: 0, isFinal: false, ...taskRef }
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

function abandonedFailure(service: Service, abandoned: readonly Task[]): Suspicion | undefined {
  const last = lastUpdatedTask(abandoned)
  if (last === undefined) return undefined
  const remedy = `shoal service restart ${service.Spec?.Name ?? ''}`
  const end = hasFailed(service, last)
    ? describeTaskEnd(service, last)
    : `task ${service.Spec?.Name ?? ''}.${slotOf(last)} was stopped`
  const reason = `${end}; it is not restarted until you run ${remedy}`
  return { reason, afterMs: REPLACEMENT_GRACE_MS, isFinal: true, taskId: last.ID }
}

function unreplacedTaskFailure(service: Service, tasks: readonly Task[]): Suspicion | undefined {
  const last = unreplacedTask(service, tasks)
  if (last === undefined) return undefined
  const reason = hasFailed(service, last)
    ? describeTaskEnd(service, last)
    : 'its task was stopped before it had finished, as happens when its node is drained or down'
  return { reason: `${reason}; shoal up runs it again`, afterMs: REPLACEMENT_GRACE_MS, isFinal: true, taskId: last.ID }
}

function remedyOf(task: Task): string {
  const isComplete = stateOf(task) === 'complete'
  return isComplete ? '; a service that is meant to run once needs "restart: on-failure"' : ulimitAdvice(task)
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
 * Whether the service's monitor period can be skipped: the managers have monitored its update, it is in a Swarm job
 * mode, or it is unchanged and has recovered from its crashes.
 */
function isKnownStable({ service, tasks, before: old, newRollout }: WatchedService, nowMs: number): boolean {
  const { UpdateStatus: status, Version } = service
  if (newRollout?.State === 'succeeded' || isJob(service)) return true
  const hasJustFailed = (task: Task): boolean => {
    const atMs = Date.parse(task.Status?.Timestamp ?? '')
    return hasFailed(service, task) && nowMs < recoveredAtMs(withCrash(undefined, { atMs, restartAtMs: atMs }))
  }
  if (old === undefined || tasks.some(hasJustFailed)) return false
  if (old.Version?.Index === Version?.Index) return true
  // A newly completed update counts as monitored, unless it took no time: that is how scaling and cron runs are
  // reported.
  return (
    status?.State === 'completed' &&
    status.CompletedAt !== status.StartedAt &&
    status.CompletedAt !== old.UpdateStatus?.CompletedAt
  )
}
