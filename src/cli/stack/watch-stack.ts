/** Waits for the services and jobs of a stack, shows their progress, and explains failures. */
import type { ContainerInspectResponse } from '../../api/engine/engine-json.ts'
import type { Service, Task } from '../../api/engine/swarm-json.ts'
import { readDependsOnLabel } from '../../api/swarm/labels/depends-on.ts'
import { orReason } from '../../api/swarm/labels/label-values.ts'
import { COMPOSE_SERVICE_LABEL, STACK_LABEL } from '../../api/swarm/stack.ts'
import { WARNING_PREFIX } from '../../api/swarm/task-state.ts'
import { isWaitForProof } from '../../api/swarm/update-messages.ts'
import { poll } from '../../base/async/poll.ts'
import { ShoalError } from '../../base/errors.ts'
import { hasText } from '../../client/error-text.ts'
import { printError, type CliContext } from '../cli-context.ts'
import { readLogFrames } from '../output/framed-stream.ts'
import { LiveLines } from '../output/live-lines.ts'
import { FailureWatch, withCause } from '../service/failure-watch.ts'
import {
  endedBefore,
  hasFailed,
  heldStatus,
  heldText,
  pauseAdvice,
  progressOf,
  unreplacedEnd,
  type ServiceFailure,
  type ServiceProgress,
} from '../service/service-progress.ts'
import { ofStack, stackServices } from './stack-services.ts'

const POLL_MS = 300
/** An unchanged service with a failure this recent may be in a crash loop. */
const RECENT_FAILURE_MS = 60_000
const DEFAULT_MONITOR_MS = 5_000
/** Give up after this long without any progress, which is more than a slow image pull needs. */
const PROGRESS_DEADLINE_MS = 600_000

const LOG_LINES_MAX = 10
/** Time limit, so that an unreachable node does not delay the error message. */
const LOG_TIMEOUT_MS = 5_000

const JOB_POLL_MS = 500

/** A deployment to watch, and the state before it. */
export interface Deployment {
  /** Names of the deployed services. */
  readonly services: readonly string[]
  /** The services of the stack before the deployment. */
  readonly before: readonly Service[]
  /** Other services of the stack are not waited for. */
  readonly isPartial?: boolean
}

export interface Watched {
  /** Services whose updates are paused on request. */
  readonly paused: readonly string[]
}

/**
 * Waits until all services of a stack run or are paused on request, then monitors the new ones for one monitor period;
 * shows the progress of each.
 * @throws ShoalError `stack-failed` with the reason and the last log lines, as soon as a service has failed
 */
export async function watchStack(
  context: CliContext,
  stack: string,
  deployment: Deployment,
  options: { readonly quiet: boolean },
): Promise<Watched> {
  const { clock } = context
  const lines = new LiveLines(context, options.quiet)
  let ended: ReadonlySet<string> | undefined
  const failures = new FailureWatch()
  const reached = new Set<string>()
  let lastProgressMs = clock.monotonicMs()
  let stableMs: number | undefined
  for (;;) {
    const [found, tasks] = await Promise.all([stackServices(context, stack), tasksOf(context, stack)])
    const services = found.filter(
      ({ Spec }) => deployment.isPartial !== true || deployment.services.includes(Spec?.Name ?? ''),
    )
    ended ??= endedBefore(services, tasks)
    const all = progressOfAll(deployment, services, tasks, ended)
    const nowMs = clock.monotonicMs()
    const isDone = all.every(isDoneOrPaused)
    const unproven = services.filter(
      service => !isKnownStable(service, deployment, { tasks, all, nowMs: clock.nowMs() }),
    )
    const leftMs = isDone ? (stableMs ??= nowMs) + monitorMs(unproven) - nowMs : Infinity
    if (!isDone) stableMs = undefined
    lines.show(all.map(service => progressLine(service, leftMs)))
    for (const progress of withFailedJobs(all, found, tasks)) {
      const failure = failures.check(progress, nowMs)
      const service = services.find(({ Spec }) => Spec?.Name === progress.name)
      if (failure === undefined) continue
      // The caller does not roll back an update that was paused before this deployment, so tell the user how to.
      const isOld = deployment.before.some(
        ({ ID, Version }) => ID === service?.ID && Version?.Index === service?.Version?.Index,
      )
      const advice = isOld && service !== undefined ? pauseAdvice(service) : ''
      throw await startFailure(context, progress.name, await withCause(context, service, failure), advice)
    }
    if (leftMs <= 0) {
      printTaskWarnings(context, services, tasks)
      return reportPausedUpdates(context, stack, services, all)
    }
    // Only a task state that is new for its slot counts as progress, so that restarts and scheduled runs cannot extend
    // the deadline.
    const { size } = reached
    for (const { ServiceID, Slot, NodeID, Status } of tasks)
      reached.add(`${ServiceID} ${Slot || NodeID} ${Status?.State}`)
    const isBusy = all.some(({ note }) => isWaitForProof(note)) || runningJobs(found, tasks).length > 0
    if (reached.size > size || isBusy) lastProgressMs = nowMs
    const late = all.find(service => !isDoneOrPaused(service))
    if (late !== undefined && nowMs - lastProgressMs > PROGRESS_DEADLINE_MS + stopGraceMs(deployment.before)) {
      const reason = `nothing has changed for ${PROGRESS_DEADLINE_MS / 60_000} minutes; ${late.note}`
      throw stillInitializing(services, tasks) ?? (await startFailure(context, late.name, { reason }))
    }
    await clock.sleep(POLL_MS, context.signal)
  }
}

/** A long import or recovery is no failure: the command stops waiting, and the cluster goes on. */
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

/** The longest time that an old task may take to stop, during which its successor shows no progress. */
function stopGraceMs(services: readonly Service[]): number {
  return Math.max(0, ...services.map(({ Spec }) => (Spec?.TaskTemplate?.ContainerSpec?.StopGracePeriod ?? 0) / 1e6))
}

function isDoneOrPaused({ isDone, isHeld }: ServiceProgress): boolean {
  return isDone || isHeld === true
}

/** Whether a service can skip the monitor period: the managers have monitored its update, or it is unchanged. */
function isKnownStable(
  service: Service,
  { before }: Deployment,
  now: { readonly tasks: readonly Task[]; readonly all: readonly ServiceProgress[]; readonly nowMs: number },
): boolean {
  const { ID, Spec, UpdateStatus: status, Version } = service
  const old = before.find(each => each.ID === ID)
  if (Spec?.Mode?.ReplicatedJob != null || Spec?.Mode?.GlobalJob != null) return true
  if (now.all.some(({ name, isHeld }) => name === Spec?.Name && isHeld === true)) return true
  const hasJustFailed = (task: Task): boolean =>
    hasFailed(service, task) && Date.parse(task.Status?.Timestamp ?? '') > now.nowMs - RECENT_FAILURE_MS
  if (old === undefined || now.tasks.some(task => task.ServiceID === ID && hasJustFailed(task))) return false
  if (old.Version?.Index === Version?.Index) return true
  // Scaling and scheduled runs show as updates that took no time.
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
): Watched {
  const paused = all.filter(({ isHeld }) => isHeld).map(({ name }) => name)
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
  ended: ReadonlySet<string>,
): readonly ServiceProgress[] {
  const names = new Set(services.map(({ Spec }) => Spec?.Name ?? ''))
  const awaited = jobsAmong(services)
  const present = services.map(service => {
    const updateStatus = before.find(({ ID }) => ID === service.ID)?.UpdateStatus
    const own = tasks.filter(task => task.ServiceID === service.ID)
    return progressOf(service, own, { ended, updateStatus, isAwaited: awaited.has(service.Spec?.Name ?? '') })
  })
  const all = [...present, ...asked.filter(name => !names.has(name)).map(removedProgress)]
  return all.sort((one, other) => (one.name < other.name ? -1 : 1))
}

/** Adds the failures of jobs that block unfinished services, including jobs that are not part of this deployment. */
function withFailedJobs(
  all: readonly ServiceProgress[],
  services: readonly Service[],
  tasks: readonly Task[],
): readonly ServiceProgress[] {
  const byName = new Map(all.map(progress => [progress.name, progress]))
  const unfinished = all.filter(progress => !isDoneOrPaused(progress)).map(({ name }) => name)
  for (const job of jobsBehind(services, unfinished)) {
    const name = job.Spec?.Name ?? ''
    const progress = byName.get(name) ?? { name, done: 0, wanted: 1, note: '', isDone: false }
    byName.set(name, { ...progress, failure: progress.failure ?? unreplacedEnd(job, tasks) })
  }
  return [...byName.values()]
}

function removedProgress(name: string): ServiceProgress {
  const failure = { reason: 'it was removed meanwhile', afterMs: 0, isFinal: true }
  return { name, done: 0, wanted: 0, note: 'removed', isDone: false, failure }
}

/** The tasks of the services' current specs. */
export async function tasksOf(context: CliContext, stack: string): Promise<readonly Task[]> {
  return context.api().get<readonly Task[]>('/tasks', {
    filters: JSON.stringify({ label: [`${STACK_LABEL}=${stack}`], '_up-to-date': ['true'] }),
  })
}

function monitorMs(services: readonly Service[]): number {
  const monitors = services.map(({ Spec }) => (Spec?.UpdateConfig?.Monitor ?? 0) / 1e6 || DEFAULT_MONITOR_MS)
  return Math.max(0, ...monitors)
}

function progressLine({ name, done, wanted, note, isDone, isHeld }: ServiceProgress, leftMs: number): string {
  const count = `${name}: ${Math.min(done, wanted)} of ${wanted}`
  if (isHeld === true) return `${count}, paused`
  if (!isDone) return `${count}${note === '' ? '' : ` (${note})`}`
  return leftMs > 0 && leftMs < Infinity
    ? `${count}, monitored for ${Math.round(leftMs / 1000)} more seconds`
    : `${count}, done`
}

async function startFailure(
  context: CliContext,
  service: string,
  { reason, taskId }: Pick<ServiceFailure, 'reason' | 'taskId'>,
  advice = '',
): Promise<ShoalError> {
  const log = taskId === undefined ? [] : await lastLogLines(context, taskId)
  const isUnhealthy = taskId !== undefined && hasText(reason, 'unhealthy')
  const health = isUnhealthy ? await lastHealthLines(context, taskId) : []
  const silence = isUnhealthy && health.length === 0 ? '\nIts health check failed, and printed nothing.' : ''
  const lines = silence + section('Its health check printed', health) + section('Last log lines', log)
  return new ShoalError(
    'failed-precondition',
    'stack-failed',
    `service ${service} failed to start: ${reason}${lines}\n` +
      `All its tasks: shoal service ps --no-trunc ${service}${advice}`,
  )
}

function section(title: string, lines: readonly string[]): string {
  return lines.length === 0 ? '' : `\n${title}:\n${lines.map(line => `  ${line}`).join('\n')}`
}

/** The last log lines of a task; none if they cannot be read. */
async function lastLogLines(context: CliContext, taskId: string): Promise<readonly string[]> {
  const limit = new AbortController()
  const timer = context.clock.after(LOG_TIMEOUT_MS, () => limit.abort())
  const lines: string[] = []
  try {
    const stream = await context.api().stream('GET', `/tasks/${taskId}/logs`, {
      query: { stdout: true, stderr: true, tail: LOG_LINES_MAX },
      signal: AbortSignal.any([context.signal, limit.signal]),
    })
    for await (const { data } of readLogFrames(stream)) lines.push(...data.toString('utf8').trimEnd().split(/\r?\n/))
  } catch (error) {
    context.signal.throwIfAborted()
    if (!(error instanceof ShoalError) && !limit.signal.aborted) throw error
  } finally {
    timer.cancel()
  }
  return lines.slice(-LOG_LINES_MAX)
}

/** What the last health check of a task has printed; none if its container cannot be read. */
async function lastHealthLines(context: CliContext, taskId: string): Promise<readonly string[]> {
  const signal = AbortSignal.any([context.signal, AbortSignal.timeout(LOG_TIMEOUT_MS)])
  try {
    const { Status } = await context.api().json<Task>('GET', `/tasks/${taskId}`, { signal })
    const path = `/containers/${Status?.ContainerStatus?.ContainerID ?? taskId}/json`
    const { State } = await context.api().json<ContainerInspectResponse>('GET', path, { signal })
    const lines = (State?.Health?.Log?.at(-1)?.Output ?? '').split(/\r?\n/)
    return lines.filter(line => line !== '').slice(-LOG_LINES_MAX)
  } catch (error) {
    context.signal.throwIfAborted()
    if (!(error instanceof ShoalError) && !signal.aborted) throw error
    return []
  }
}

/** The full names of a stack's jobs: services that others depend on with `service_completed_successfully`. */
export function jobsAmong(services: readonly Service[]): ReadonlySet<string | undefined> {
  return new Set(services.flatMap(dependenciesOf).flatMap(({ name, isJob }) => (isJob ? name : [])))
}

/**
 * The jobs of `shoal up` that are named, or whose failure blocks a named service. As in manager/start-order, a failed
 * optional job blocks nothing, but the jobs that an optional dependency itself requires still do.
 */
export function jobsBehind(services: readonly Service[], names: readonly string[]): readonly Service[] {
  const byName = new Map(services.map(service => [service.Spec?.Name, service]))
  const reachable = new Set(names)
  const required = new Set(names)
  // The loop also visits the names that it adds.
  for (const each of reachable)
    for (const { name, isOptional } of dependenciesOf(byName.get(each) ?? {})) {
      reachable.add(name)
      if (!isOptional) required.add(name)
    }
  return composeJobs(services).filter(({ Spec }) => required.has(Spec?.Name ?? ''))
}

function composeJobs(services: readonly Service[]): readonly Service[] {
  const jobs = jobsAmong(services)
  return services
    .filter(({ Spec }) => jobs.has(Spec?.Name) && Spec?.Labels?.[COMPOSE_SERVICE_LABEL] !== undefined)
    .filter(({ Spec }) => Spec?.TaskTemplate?.RestartPolicy?.Condition !== 'any')
}

interface Dependency {
  readonly name: string
  readonly isJob: boolean
  readonly isOptional: boolean
}

function dependenciesOf({ Spec }: Service): readonly Dependency[] {
  const dependencies = orReason(() => readDependsOnLabel(Spec?.Labels ?? {}))
  return (typeof dependencies === 'string' ? [] : dependencies).map(({ name, condition, isOptional }) => ({
    name: `${Spec?.Labels?.[STACK_LABEL]}_${name}`,
    isJob: condition === 'completed',
    isOptional,
  }))
}

/** The names of the running jobs of `shoal up`. Jobs are typically migrations, which must not be interrupted. */
function runningJobs(services: readonly Service[], tasks: readonly Task[]): readonly string[] {
  const runs = ({ ServiceID, DesiredState, Status }: Task, id: string | undefined): boolean =>
    ServiceID === id && DesiredState === 'running' && ['starting', 'running'].includes(Status?.State ?? '')
  return composeJobs(services)
    .filter(({ ID }) => tasks.some(task => runs(task, ID)))
    .map(({ Spec }) => Spec?.Name ?? '')
}

/** Waits until no job of `shoal up` runs in the stack, before a change that would replace it. */
export async function awaitJobs(context: CliContext, stack: string): Promise<void> {
  const announced = new Set<string>()
  const haveEnded = async (): Promise<boolean> => {
    const services = await stackServices(context, stack)
    if (jobsAmong(services).size === 0) return true
    const running = runningJobs(
      services,
      await context.api().get<readonly Task[]>('/tasks', { filters: ofStack(stack) }),
    )
    for (const name of running.filter(each => !announced.has(each)))
      printError(context, `Waiting for the job ${name} to end. To cut it off: shoal service rm ${name}`)
    for (const name of running) announced.add(name)
    return running.length === 0
  }
  await poll(haveEnded, { clock: context.clock, intervalMs: JOB_POLL_MS, signal: context.signal })
}
