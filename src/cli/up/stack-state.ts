/** Reads a stack's revisions, and keeps concurrent deployments from overwriting each other. */
import type { StackPlan, StackRequest } from '../../api/engine/stack-json.ts'
import type { Service } from '../../api/engine/swarm-json.ts'
import { jobsAmong } from '../../api/engine/stack-jobs.ts'
import { revisionCause } from '../../api/swarm/stack.ts'
import { poll } from '../../base/async/poll.ts'
import { ShoalError } from '../../base/errors.ts'
import { hasRemoteCode } from '../../client/api-client.ts'
import { printError, type CliContext } from '../cli-context.ts'
import { planRequest } from '../stack/deploy-to-shoal.ts'
import { readRevisions, type Revision } from '../stack/read-revisions.ts'
import { stackServices } from '../stack/stack-services.ts'
import { awaitJobs } from '../stack/watch-stack.ts'

const POLL_MS = 500
/** Maximum number of plans per deployment. Background changes, such as autoscaling, can invalidate a plan. */
const PLAN_ATTEMPTS_MAX = 5

/** A snapshot of a stack's revisions and services. Both lists are empty for a new stack. */
export interface StackState {
  /** Newest first. */
  readonly revisions: readonly Revision[]
  readonly services: readonly Service[]
}

export async function readState(context: CliContext, stack: string): Promise<StackState> {
  const [revisions, services] = await Promise.all([readRevisions(context, stack), stackServices(context, stack)])
  return { revisions, services }
}

/**
 * The newest revision, if it is unfinished. With a stored outcome, that means it has not succeeded and no failed
 * service of it has been rolled back. Without one (older managers), it means `Unconfirmed` is set: a client watched the
 * rollout, which has not succeeded.
 */
export function unfinishedRevision({ revisions: [last], services }: StackState): Revision | undefined {
  if (last?.Outcome === undefined) return last?.Unconfirmed ? last : undefined
  const failed = services.find(({ Spec }) => Spec?.Name === last.Outcome?.Service)
  return last.Outcome.State === 'succeeded' || failed?.UpdateStatus?.State === 'rollback_completed' ? undefined : last
}

/**
 * Fails if the stack was deployed since `start`, so that a slow build cannot overwrite a newer deployment.
 * @throws ShoalError `stack-changed`
 */
export function assertNoConcurrentDeploy(stack: string, start: StackState, now: StackState): void {
  const other = deployedBetween(start, now)
  if (other === undefined) return
  throw new ShoalError(
    'conflict',
    'stack-changed',
    `the stack ${stack} has changed since this command began: ${other}. Nothing was deployed. If this folder is the ` +
      'newer one, run the command again',
  )
}

/**
 * Describes what another client deployed between two snapshots. Ignores scaling, scheduled runs and automatic
 * rollbacks, since overwriting them loses nobody's work.
 */
function deployedBetween(start: StackState, now: StackState): string | undefined {
  const [base] = start.revisions
  const hasBaseRevision = now.revisions.some(
    ({ Number, CreatedAt }) => Number === base?.Number && CreatedAt === base.CreatedAt,
  )
  if (base !== undefined && !hasBaseRevision)
    return now.revisions.length === 0 ? 'it was removed' : 'it was deployed anew'
  const newer = now.revisions.filter(({ Number }) => Number > (base?.Number ?? 0))
  const deployed = newer.find(each => revisionCause(each) === 'deployment' || revisionCause(each) === 'manual-rollback')
  if (deployed !== undefined) return `revision ${deployed.Number} was deployed at ${deployed.CreatedAt}`
  if (newer.some(each => revisionCause(each) === 'automatic-rollback')) return undefined
  const containerOf = (service: Service | undefined): string =>
    JSON.stringify(service?.Spec?.TaskTemplate?.ContainerSpec)
  const changed = now.services.find(
    service =>
      service.UpdateStatus?.State?.startsWith('rollback') !== true &&
      containerOf(service) !== containerOf(start.services.find(({ ID }) => ID === service.ID)),
  )
  return changed === undefined ? undefined : `the service ${changed.Spec?.Name} was changed`
}

export interface PlanAndState {
  readonly plan: StackPlan
  readonly state: StackState
}

/**
 * Plans a request once no other client is watching a rollout of the stack. If the plan would replace the task of a
 * Compose job (a service whose completion others depend on), first waits for the running jobs to end. A dry run waits
 * for neither. Deploying with the plan's ID fails if the stack has changed since.
 * @param start the stack before the request was made
 * @throws ShoalError `stack-changed`
 */
export async function planWhenIdle(
  context: CliContext,
  stack: string,
  request: StackRequest,
  start: StackState,
  options: { readonly prune: boolean; readonly withRegistryAuth: boolean; readonly isDryRun?: boolean },
): Promise<PlanAndState> {
  let [hasPrinted, hasAwaitedJobs] = [false, false]
  const attempt = async (): Promise<PlanAndState | undefined> => {
    const plan = await planRequest(context, stack, request, options)
    const isSameFinishedRevision =
      plan.Revision === start.revisions[0]?.Number && unfinishedRevision(start) === undefined
    const state = isSameFinishedRevision && !plan.HasChanges ? start : await readState(context, stack)
    if (plan.HasChanges) assertNoConcurrentDeploy(stack, start, state)
    // The plan is stale if another deployment landed between planning and reading the state.
    const isFresh = (state.revisions[0]?.Number ?? 0) <= plan.Revision
    if (options.isDryRun === true) return { plan, state }
    if (plan.Watched !== true && isFresh) {
      const jobs = jobsAmong(state.services)
      if (!plan.Changes.some(({ Name, Restarts }) => jobs.has(Name) && Restarts) || hasAwaitedJobs)
        return { plan, state }
      await awaitJobs(context, stack)
      hasAwaitedJobs = true
      return undefined
    }
    if (!hasPrinted && isFresh) printError(context, `Waiting for another deployment of ${stack} to end`)
    hasPrinted ||= isFresh
    return undefined
  }
  return (await poll(attempt, { clock: context.clock, intervalMs: POLL_MS, signal: context.signal })) as PlanAndState
}

/** Repeats planning and deploying while the managers refuse the plan as outdated. */
export async function retryOutdatedPlan<T>(work: () => Promise<T>): Promise<T> {
  for (let plans = 1; ; plans++)
    try {
      return await work()
    } catch (error) {
      if (plans === PLAN_ATTEMPTS_MAX || !hasRemoteCode(error, 'plan-outdated')) throw error
    }
}
