/**
 * Waits for the services of a stack, shows their progress, and explains failures. A Compose job is a service that
 * others depend on with `service_completed_successfully`.
 */
import type { RolloutOutcome, Service, Task } from '../../api/engine/swarm-json.ts'
import { updateLabelsOf } from '../../api/swarm/labels/update-labels.ts'
import { STACK_LABEL } from '../../api/swarm/stack.ts'
import { jobsAmong, jobsRequiredBy, runningJobs } from '../../api/engine/stack-jobs.ts'
import { WARNING_PREFIX } from '../../api/swarm/task-state.ts'
import { waitIn } from '../../api/swarm/update-messages.ts'
import { poll } from '../../base/async/poll.ts'
import { humanDuration } from '../../base/duration.ts'
import { ShoalError } from '../../base/errors.ts'
import { printError, type CliContext } from '../cli-context.ts'
import { LiveLines } from '../output/live-lines.ts'
import { FailureWatch, withCause } from '../service/failure-watch.ts'
import {
  endedBefore,
  endedIds,
  hasFailed,
  heldStatus,
  heldText,
  pauseAdvice,
  progressOf,
  unreplacedTaskFailure,
  type ServiceProgress,
  type StateBeforeChange,
} from '../service/service-progress.ts'
import { readOutcome, type RevisionState } from './read-revisions.ts'
import { stackFilter, stackServices } from './stack-services.ts'
import { startFailure, type StartFailure } from './start-failure.ts'

const POLL_MS = 300
/** An unchanged service with a failure this recent may be in a crash loop. */
const RECENT_FAILURE_MS = 60_000
const DEFAULT_MONITOR_MS = 5_000

const LISTED_SERVICES_MAX = 10
const JOB_POLL_MS = 500

/** A deployment to watch, and the state before it. */
export interface Deployment {
  /** Names of the deployed services. */
  readonly services: readonly string[]
  /** The services of the stack before the deployment. */
  readonly before: readonly Service[]
  /** Other services of the stack are not waited for. */
  readonly isPartial?: boolean
  /** The deployment's revision, whose stored outcome decides success or failure. 0 or absent if there is none. */
  readonly revision?: number
  /** The deployment only restarts tasks, and so created no revision. */
  readonly isRestart?: boolean
  /** An earlier command created the revision, and this one resumes waiting for it. */
  readonly isResumed?: boolean
  /** Stop watching as soon as the revision has succeeded, without waiting for the services that it did not change. */
  readonly awaitsRevisionOnly?: boolean
}

export interface WatchResult {
  /** Services whose updates are paused on request. */
  readonly paused: readonly string[]
}

/**
 * Waits until all services of a stack run or are paused on request, and shows the progress of each. Success or failure
 * comes from the rollout outcomes that the leader stores. A service without a new outcome (it is unchanged, or the
 * managers are Docker's or too old) is judged by its tasks.
 * @throws StartFailure; ShoalError `stack-changed`, `still-initializing`
 */
export async function watchStack(
  context: CliContext,
  stack: string,
  deployment: Deployment,
  options: { readonly quiet: boolean },
): Promise<WatchResult> {
  const { clock } = context
  const lines = new LiveLines(context, options.quiet)
  let earlier: StateBeforeChange | undefined
  const failures = new FailureWatch()
  const stall = new StallWatch(clock.monotonicMs())
  let allDoneSinceMs: number | undefined
  let revision: RevisionState | undefined
  for (;;) {
    if (deployment.revision) revision = await readOutcome(context, stack, deployment.revision, revision?.createdAt)
    const { outcome, isOutdated = false } = revision ?? {}
    const [allStackServices, tasks] = await Promise.all([stackServices(context, stack), tasksOf(context, stack)])
    // A partial deployment watches only its own services. If it resumes an earlier command's revision, it also watches
    // any other service that is still rolling out.
    const watchesWholeStack = deployment.isPartial !== true
    const services = allStackServices.filter(
      ({ Spec, Rollout }) =>
        watchesWholeStack ||
        deployment.services.includes(Spec?.Name ?? '') ||
        (deployment.isResumed && Rollout?.State === 'running'),
    )
    earlier ??= { ended: endedBefore(services, tasks), past: endedIds(tasks) }
    const all = progressOfAll(deployment, services, tasks, earlier)
    const nowMs = clock.monotonicMs()
    const withJobs = withFailedJobs(all, allStackServices, tasks)
    if (outcome?.State === 'failed') throw await storedFailure(context, outcome, withJobs, allStackServices, deployment)
    const canStopWatching = outcome?.State === 'succeeded' && (isOutdated || deployment.awaitsRevisionOnly === true)
    const isRollingOut = (name: string): boolean =>
      outcome?.State === 'running' ||
      allStackServices.some(({ Spec, Rollout }) => Spec?.Name === name && Rollout?.State === 'running')
    const isDone = all.every(isDoneOrHeld)
    const unproven = services.filter(
      service => !isKnownStable(service, deployment, { tasks, all, nowMs: clock.nowMs() }),
    )
    const monitorLeftMs = isDone ? (allDoneSinceMs ??= nowMs) + monitorMs(unproven) - nowMs : Infinity
    if (!isDone) allDoneSinceMs = undefined
    lines.show(progressLines(all, monitorLeftMs))
    if (canStopWatching) return { paused: [] }
    for (const progress of withJobs.filter(({ name }) => !isRollingOut(name))) {
      const service = services.find(({ Spec }) => Spec?.Name === progress.name)
      const rollout = service && newRolloutOf(service, deployment)
      if (rollout?.State === 'failed')
        throw await storedFailure(
          context,
          { ...rollout, Service: progress.name },
          withJobs,
          allStackServices,
          deployment,
        )
      const failure = failures.check(progress, nowMs)
      if (failure === undefined) continue
      const advice = oldPauseAdvice(service, deployment)
      throw await startFailure(context, progress.name, await withCause(context, service, failure), advice)
    }
    if (monitorLeftMs <= 0 && (all.some(({ isHeld }) => isHeld) || !all.some(({ name }) => isRollingOut(name)))) {
      printTaskWarnings(context, services, tasks)
      return reportPausedUpdates(context, stack, services, all)
    }
    const isBusy = all.some(({ note }) => waitIn(note) === 'monitor') || runningJobs(allStackServices, tasks).length > 0
    const stalledMs = stall.check(tasks, isBusy, nowMs)
    const pendingService = all.find(service => !isDoneOrHeld(service))
    if (pendingService !== undefined && stalledMs > stallTimeoutMs([...services, ...deployment.before])) {
      const note = pendingService.note && `; ${pendingService.note}`
      const reason = `nothing has changed for ${humanDuration(stalledMs).toLowerCase()}${note}`
      const error =
        stillInitializing(services, tasks) ??
        (isRollingOut(pendingService.name) ? undefined : await startFailure(context, pendingService.name, { reason }))
      if (error !== undefined) throw error
      // Stop waiting if an update is paused on request, because the revision gets no outcome until somebody resumes it.
      if (all.some(({ isPaused }) => isPaused)) return reportPausedUpdates(context, stack, services, all)
    }
    await clock.sleep(POLL_MS, context.signal)
  }
}

/**
 * Measures how long a rollout has made no progress. Progress is a slot reaching a task state for the first time, so
 * restarts and repeated cron runs do not count.
 */
class StallWatch {
  readonly #reached = new Set<string>()
  #lastProgressMs: number

  constructor(nowMs: number) {
    this.#lastProgressMs = nowMs
  }

  /** @returns the time since the last progress */
  check(tasks: readonly Task[], isBusy: boolean, nowMs: number): number {
    const { size } = this.#reached
    for (const { ServiceID, Slot, NodeID, Status } of tasks)
      this.#reached.add(`${ServiceID} ${Slot || NodeID} ${Status?.State}`)
    if (this.#reached.size > size || isBusy) this.#lastProgressMs = nowMs
    return nowMs - this.#lastProgressMs
  }
}

/** Advice for a failed update that was paused before this deployment, since deploying again does not resume it. */
function oldPauseAdvice(service: Service | undefined, { before }: Deployment): string {
  const old = before.find(({ ID }) => ID === service?.ID)
  return old !== undefined && old.UpdateStatus?.StartedAt === service?.UpdateStatus?.StartedAt ? pauseAdvice(old) : ''
}

/**
 * The error to stop waiting with if a task is still initialising its data, as in a long database import or recovery.
 * The deployment has not failed, and continues in the cluster.
 */
function stillInitializing(services: readonly Service[], tasks: readonly Task[]): ShoalError | undefined {
  const busy = services.find(({ ID }) =>
    tasks.some(({ ServiceID, Status }) => ServiceID === ID && Status?.Initializing),
  )
  if (busy === undefined) return undefined
  const message =
    `${busy.Spec?.Name} is still initialising its data, and is left running. The deployment continues once it is ` +
    `healthy: run the command again to keep waiting, or see shoal service logs ${busy.Spec?.Name}`
  return new ShoalError('deadline-exceeded', 'still-initializing', message)
}

/** How long the slowest service may show no progress: its progress timeout plus its configured delays. */
function stallTimeoutMs(services: readonly Service[]): number {
  const times = services.map(({ Spec }) => {
    const { Healthcheck, StopGracePeriod } = Spec?.TaskTemplate?.ContainerSpec ?? {}
    const waitsNs = [Healthcheck?.StartPeriod, StopGracePeriod, Spec?.UpdateConfig?.Delay, Spec?.UpdateConfig?.Monitor]
    const { progressTimeoutMs } = updateLabelsOf({ name: '', labels: Spec?.Labels ?? {} })
    return waitsNs.reduce<number>((ms, ns) => ms + (ns ?? 0) / 1e6, progressTimeoutMs || Infinity)
  })
  return Math.max(0, ...times)
}

/** The service's rollout, if it has ended since the deployment. */
function newRolloutOf({ ID, Rollout }: Service, { before }: Pick<Deployment, 'before'>): RolloutOutcome | undefined {
  const old = before.find(each => each.ID === ID)?.Rollout
  return Rollout?.EndedAt === undefined || Rollout.EndedAt === old?.EndedAt ? undefined : Rollout
}

/** Builds the error for a failure that the leader stored. Adds a remedy if the failed tasks still exist. */
async function storedFailure(
  context: CliContext,
  { Service: name = '', Reason: reason = '', TaskID: taskId }: RolloutOutcome,
  all: readonly ServiceProgress[],
  services: readonly Service[],
  deployment: Deployment,
): Promise<StartFailure> {
  const isBlamed = (each: ServiceProgress): boolean =>
    each.name === name || (taskId !== undefined && each.failure?.taskId === taskId)
  const blamed = all.find(each => each.failure !== undefined && isBlamed(each))
  const service = services.find(({ Spec }) => Spec?.Name === blamed?.name)
  if (blamed?.failure === undefined || service === undefined) return startFailure(context, name, { reason, taskId })
  return startFailure(
    context,
    blamed.name,
    { taskId, ...(await withCause(context, service, blamed.failure)) },
    oldPauseAdvice(service, deployment),
  )
}

/** An update is held if it is paused on request (`isPaused`) and its new tasks are all running. */
function isDoneOrHeld({ isDone, isHeld }: ServiceProgress): boolean {
  return isDone || isHeld === true
}

/**
 * Whether the client can skip a service's monitor period: the managers have monitored its update, it is in a Swarm job
 * mode, its update is held, or it is unchanged and has no recent failure.
 */
function isKnownStable(
  service: Service,
  deployment: Deployment,
  now: { readonly tasks: readonly Task[]; readonly all: readonly ServiceProgress[]; readonly nowMs: number },
): boolean {
  const { ID, Spec, UpdateStatus: status, Version } = service
  const old = deployment.before.find(each => each.ID === ID)
  if (newRolloutOf(service, deployment)?.State === 'succeeded') return true
  if (Spec?.Mode?.ReplicatedJob != null || Spec?.Mode?.GlobalJob != null) return true
  if (now.all.some(({ name, isHeld }) => name === Spec?.Name && isHeld === true)) return true
  const hasJustFailed = (task: Task): boolean =>
    hasFailed(service, task) && Date.parse(task.Status?.Timestamp ?? '') > now.nowMs - RECENT_FAILURE_MS
  if (old === undefined || now.tasks.some(task => task.ServiceID === ID && hasJustFailed(task))) return false
  if (old.Version?.Index === Version?.Index) return true
  // A newly completed update counts as monitored, unless it took no time: that is how scaling and cron runs are
  // reported.
  return (
    status?.State === 'completed' &&
    status.CompletedAt !== status.StartedAt &&
    status.CompletedAt !== old.UpdateStatus?.CompletedAt
  )
}

function reportPausedUpdates(
  context: CliContext,
  stack: string,
  services: readonly Service[],
  all: readonly ServiceProgress[],
): WatchResult {
  const paused = all.filter(({ isPaused }) => isPaused).map(({ name }) => name)
  if (paused.length === 0) return { paused }
  printError(context, heldText(paused, `shoal stack rollback ${stack}`))
  context.setExitCode(heldStatus(services.filter(({ Spec }) => paused.includes(Spec?.Name ?? ''))))
  return { paused }
}

function printTaskWarnings({ stderr }: CliContext, services: readonly Service[], tasks: readonly Task[]): void {
  for (const { ID, Spec } of services) {
    const warned = tasks.find(({ ServiceID, Status }) => ServiceID === ID && Status?.Err?.startsWith(WARNING_PREFIX))
    if (warned !== undefined) stderr.write(`service ${Spec?.Name}: ${warned.Status?.Err}\n`)
  }
}

function progressOfAll(
  { services: asked, before }: Deployment,
  services: readonly Service[],
  tasks: readonly Task[],
  earlier: StateBeforeChange,
): readonly ServiceProgress[] {
  const names = new Set(services.map(({ Spec }) => Spec?.Name ?? ''))
  const awaited = jobsAmong(services)
  const present = services.map(service => {
    const updateStatus = before.find(({ ID }) => ID === service.ID)?.UpdateStatus
    const serviceTasks = tasks.filter(task => task.ServiceID === service.ID)
    const progress = progressOf(service, serviceTasks, {
      ...earlier,
      updateStatus,
      isAwaited: awaited.has(service.Spec?.Name ?? ''),
    })
    // A rollout can succeed despite failed tasks, if the service's update settings tolerate them.
    const hasSucceeded = newRolloutOf(service, { before })?.State === 'succeeded'
    return hasSucceeded ? { ...progress, isDone: true, failure: undefined } : progress
  })
  const all = [...present, ...asked.filter(name => !names.has(name)).map(removedProgress)]
  return all.sort((one, other) => (one.name < other.name ? -1 : 1))
}

/**
 * Adds the failures of Compose jobs that block unfinished services, including jobs that are not part of this
 * deployment.
 */
function withFailedJobs(
  all: readonly ServiceProgress[],
  services: readonly Service[],
  tasks: readonly Task[],
): readonly ServiceProgress[] {
  const byName = new Map(all.map(progress => [progress.name, progress]))
  const unfinished = all.filter(progress => !isDoneOrHeld(progress)).map(({ name }) => name)
  for (const job of jobsRequiredBy(services, unfinished)) {
    const name = job.Spec?.Name ?? ''
    const progress = byName.get(name) ?? { name, done: 0, wanted: 1, note: '', isDone: false }
    byName.set(name, { ...progress, failure: progress.failure ?? unreplacedTaskFailure(job, tasks) })
  }
  return [...byName.values()]
}

function removedProgress(name: string): ServiceProgress {
  const failure = { reason: 'it was removed meanwhile', afterMs: 0, isFinal: true }
  return { name, done: 0, wanted: 0, note: 'removed', isDone: false, failure }
}

/** The tasks of the services' current specs. */
export async function tasksOf(context: CliContext, stack: string): Promise<readonly Task[]> {
  return context.api().get('/tasks', {
    filters: JSON.stringify({ label: [`${STACK_LABEL}=${stack}`], '_up-to-date': ['true'] }),
  })
}

function monitorMs(services: readonly Service[]): number {
  const monitors = services.map(({ Spec }) => (Spec?.UpdateConfig?.Monitor ?? 0) / 1e6 || DEFAULT_MONITOR_MS)
  return Math.max(0, ...monitors)
}

/** A large stack gets a total, and lines only for the services that are not done. */
export function progressLines(all: readonly ServiceProgress[], monitorLeftMs: number): readonly string[] {
  if (all.length <= LISTED_SERVICES_MAX) return all.map(service => progressLine(service, monitorLeftMs))
  const pending = all.filter(({ isDone, isHeld, hasNoTask }) => !isDone || isHeld || hasNoTask)
  const total = {
    name: 'Services',
    done: all.length - pending.length,
    wanted: all.length,
    note: '',
    isDone: pending.length === 0,
  }
  return [total, ...pending].map(each => progressLine(each, monitorLeftMs))
}

function progressLine(
  { name, done, wanted, note, isDone, isHeld, isCompleted, hasNoTask }: ServiceProgress,
  monitorLeftMs: number,
): string {
  const count = `${name}: ${Math.min(done, wanted)} of ${wanted}`
  if (isHeld === true) return `${count}, paused`
  if (isCompleted === true) return `${count}, completed`
  if (!isDone) return `${count}${note === '' ? '' : ` (${note})`}`
  return monitorLeftMs > 0 && monitorLeftMs < Infinity
    ? `${count}, monitored for ${Math.round(monitorLeftMs / 1000)} more seconds`
    : `${count}, ${hasNoTask === true ? 'no node runs it' : 'done'}`
}

/**
 * Waits until none of the stack's Compose jobs runs, so that a change does not interrupt one. These are the services
 * that others depend on with `service_completed_successfully`.
 */
export async function awaitJobs(context: CliContext, stack: string): Promise<void> {
  const announced = new Set<string>()
  const haveEnded = async (): Promise<boolean> => {
    const services = await stackServices(context, stack)
    if (jobsAmong(services).size === 0) return true
    const running = runningJobs(services, await context.api().get('/tasks', { filters: stackFilter(stack) }))
    for (const name of running.filter(each => !announced.has(each)))
      printError(context, `Waiting for the job ${name} to end. To cut it off: shoal service rm ${name}`)
    for (const name of running) announced.add(name)
    return running.length === 0
  }
  await poll(haveEnded, { clock: context.clock, intervalMs: JOB_POLL_MS, signal: context.signal })
}
