/**
 * Waits for the services of a stack, shows their progress, and explains failures. A Compose job is a service that
 * others depend on with `service_completed_successfully`.
 */
import { jobsAmong, runningJobs } from '../../api/engine/stack-jobs.ts'
import type { Service, Task } from '../../api/engine/swarm-json.ts'
import { STACK_LABEL } from '../../api/swarm/stack.ts'
import { WARNING_PREFIX } from '../../api/swarm/task-state.ts'
import { poll } from '../../base/async/poll.ts'
import { printError, type CliContext } from '../cli-context.ts'
import type { Explanation, Verdict } from '../service/judge.ts'
import { heldStatus, heldText, pauseAdvice } from '../service/paused-updates.ts'
import { pollVerdicts } from '../service/poll-verdicts.ts'
import { readOutcome, type RevisionState } from './read-revisions.ts'
import { StackProgress, type ProgressMode } from './stack-progress.ts'
import { stackFilter, stackServices } from './stack-services.ts'
import { StallWatch, stallText, stillInitializing, stoppedWaiting } from './stalls.ts'
import { startFailure, type StartFailure } from './start-failure.ts'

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

export interface WatchOptions {
  readonly quiet: boolean
  /** Default: `all`. */
  readonly progress?: ProgressMode
}

export interface WatchResult {
  /** Services whose updates are paused on request. */
  readonly paused: readonly string[]
}

/**
 * Waits until all services of a stack have succeeded or are paused on request, and shows the progress of each. The
 * revision's stored outcome decides first, and then the verdict on each service.
 * @throws StartFailure; ShoalError `stack-changed`, `still-initializing`, `wait-timeout`
 */
export async function watchStack(
  context: CliContext,
  stack: string,
  deployment: Deployment,
  options: WatchOptions,
): Promise<WatchResult> {
  const progress = new StackProgress(context, options.quiet ? 'quiet' : (options.progress ?? 'all'))
  const stall = new StallWatch(context.clock)
  let revision: RevisionState | undefined
  const read = async () => {
    if (deployment.revision) revision = await readOutcome(context, stack, deployment.revision, revision?.createdAt)
    return Promise.all([stackServices(context, stack), tasksOf(context, stack)])
  }
  const rounds = pollVerdicts(context, {
    read,
    before: deployment.before,
    isWatched: each => isWatched(deployment, each),
  })
  for (;;) {
    const { verdicts, watched, services, tasks, explain, failsStalls } = (await rounds.next()).value
    const { outcome, isOutdated = false } = revision ?? {}
    const fail = async (why: Explanation): Promise<StartFailure> =>
      startFailure(context, why, oldPauseAdvice(why.name, services, deployment))
    if (outcome?.State === 'failed') throw await fail(await explain(outcome))
    const changed = watched.filter(({ before, newRollout }) => before === undefined || newRollout !== undefined)
    progress.show(
      verdicts,
      changed.map(each => each.progress.name),
    )
    if (outcome?.State === 'succeeded' && (isOutdated || deployment.awaitsRevisionOnly === true)) return { paused: [] }

    const isRollingOut = ({ service }: Verdict): boolean =>
      outcome?.State === 'running' || service.Rollout?.State === 'running'
    const removed = deployment.services.find(name => !verdicts.some(each => each.name === name))
    if (removed !== undefined && outcome?.State !== 'running')
      throw await fail({ name: removed, reason: 'it was removed meanwhile' })
    const failure = verdicts.find(each => each.failure !== undefined && !isRollingOut(each))?.failure
    if (failure !== undefined) throw await fail(await failure.explain())
    const pending = verdicts.find(({ state }) => state !== 'succeeded' && state !== 'held')
    if (pending === undefined && (verdicts.some(({ state }) => state === 'held') || outcome?.State !== 'running')) {
      printTaskWarnings(context, verdicts, tasks)
      return reportPausedUpdates(context, stack, verdicts)
    }

    const isBusy = verdicts.some(({ wait }) => wait === 'monitor') || runningJobs(services, tasks).length > 0
    const stalledMs = stall.check(tasks, isBusy, [...watched.map(each => each.service), ...deployment.before])
    if (pending === undefined || stalledMs === undefined) continue
    const initializing = await stillInitializing(context, stack, watched, stalledMs)
    if (initializing !== undefined) throw initializing
    if (!isRollingOut(pending))
      throw failsStalls
        ? await fail({ name: pending.name, reason: stallText(pending, stalledMs) })
        : stoppedWaiting(pending, stalledMs)
    // Stop waiting if an update is paused on request, because the revision gets no outcome until somebody resumes it.
    if (verdicts.some(({ isPaused }) => isPaused)) return reportPausedUpdates(context, stack, verdicts)
  }
}

/**
 * A partial deployment watches only its own services. If it resumes an earlier command's revision, it also watches any
 * other service that is still rolling out.
 */
function isWatched({ isPartial, isResumed, services }: Deployment, { Spec, Rollout }: Service): boolean {
  return (
    isPartial !== true || services.includes(Spec?.Name ?? '') || (isResumed === true && Rollout?.State === 'running')
  )
}

/** Advice for a failed update that was paused before this deployment, since deploying again does not resume it. */
function oldPauseAdvice(name: string, services: readonly Service[], { before }: Deployment): string {
  const service = services.find(({ Spec }) => Spec?.Name === name)
  const old = before.find(({ ID }) => ID === service?.ID)
  return old !== undefined && old.UpdateStatus?.StartedAt === service?.UpdateStatus?.StartedAt ? pauseAdvice(old) : ''
}

function reportPausedUpdates(context: CliContext, stack: string, verdicts: readonly Verdict[]): WatchResult {
  const services = verdicts.filter(({ isPaused }) => isPaused).map(({ service }) => service)
  const paused = services.map(({ Spec }) => Spec?.Name ?? '').sort()
  if (paused.length === 0) return { paused }
  printError(context, heldText(paused, `shoal stack rollback ${stack}`))
  context.setExitCode(heldStatus(services))
  return { paused }
}

function printTaskWarnings({ stderr }: CliContext, verdicts: readonly Verdict[], tasks: readonly Task[]): void {
  for (const { ID, Spec } of verdicts.map(({ service }) => service)) {
    const warned = tasks.find(({ ServiceID, Status }) => ServiceID === ID && Status?.Err?.startsWith(WARNING_PREFIX))
    if (warned !== undefined) stderr.write(`service ${Spec?.Name}: ${warned.Status?.Err}\n`)
  }
}

/** The tasks of the services' current specs. */
export async function tasksOf(context: CliContext, stack: string): Promise<readonly Task[]> {
  return context.api().get('/tasks', {
    filters: JSON.stringify({ label: [`${STACK_LABEL}=${stack}`], '_up-to-date': ['true'] }),
  })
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
