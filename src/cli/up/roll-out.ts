/** Deploys a request, supervises its rollout, and rolls it back on failure. */
import type { RolloutAnswer, RolloutReport, StackPlan, StackRequest } from '../../api/engine/stack-json.ts'
import type { Service } from '../../api/engine/swarm-json.ts'
import { ROLLOUT_LEASE_MS } from '../../api/swarm/stack.ts'
import { poll } from '../../base/async/poll.ts'
import { hasCode, messageOf, ShoalError } from '../../base/errors.ts'
import { isUnknownRoute, hasRemoteCode } from '../../client/api-client.ts'
import { hasText } from '../../client/error-text.ts'
import type { Project } from '../../compose/project/adapt-project.ts'
import { print, printError, type CliContext } from '../cli-context.ts'
import { hasFailed, progressOf } from '../service/service-progress.ts'
import { planRequest, rollbackStack, sendRequest } from '../stack/deploy-to-shoal.ts'
import { countChanges } from '../stack/show-changes.ts'
import { pathOf, stackServices } from '../stack/stack-services.ts'
import { awaitJobs, tasksOf, watchStack, type Deployment, type Watched } from '../stack/watch-stack.ts'
import {
  confirmRisks,
  downgradesOf,
  foreignStackRisks,
  interruptedServices,
  lostVariableRisks,
  missingEnvFileRisks,
  orphansOf,
  otherProjectRisks,
  risksOf,
  unsetVariableRisks,
  type UsedVariables,
} from './check-plan.ts'
import { changedContext, connectionLost, reconnecting } from './connection.ts'
import { dataLines, volumesToFill, fillVolumes, withoutFilled } from './fill-volumes.ts'
import { showPlan } from './show-plan.ts'
import {
  planWhenIdle,
  readRevisions,
  retryOutdatedPlan,
  rollbackTarget,
  unconfirmedRevision,
  type PlanAndState,
  type Revision,
  type StackState,
} from './stack-state.ts'

const LEASE_RENEWAL_MS = ROLLOUT_LEASE_MS / 4
const ROLLBACK_WAIT_MS = 300_000

/** Age after which an unconfirmed revision whose updates completed is no longer rolled back for new failures. */
const SETTLED_MS = 3_600_000

export interface RollOutOptions extends SuperviseOptions {
  readonly prune: boolean
  readonly withRegistryAuth: boolean
  /** Risks need no confirmation. */
  readonly isAgreed: boolean
  /** Downgrades need no confirmation. Set by --pull, which explicitly asks for the file's tags. */
  readonly mayDowngrade: boolean
  readonly isDryRun: boolean
  readonly wait: boolean
  readonly showsValues: boolean
  /** The names of the file's services that this deployment leaves alone. */
  readonly unselected: readonly string[]
  readonly variables: UsedVariables
  /** By service name: an optional `env_file` that does not exist. */
  readonly missingEnvFiles?: ReadonlyMap<string, string>
  /** A followed stack is deployed, so nobody reads warnings. */
  readonly isUnattended?: boolean
  readonly ignoresOrphans?: boolean
}
export interface Outcome extends Watched {
  readonly hasChanges: boolean
  /** Nothing was deployed, and nothing was left to finish. */
  readonly isIdle: boolean
  /** The names of the deployed services. */
  readonly services: readonly string[]
  /** The names of the services that the files no longer have, and that were not removed. */
  readonly orphans: readonly string[]
  readonly revision: number
}
interface DeployResult extends PlanAndState {
  /** The rollout to supervise; absent if nothing was deployed and no earlier rollout is unfinished. */
  readonly rollout?: Rollout
}

/**
 * Plans a request, deploys it and supervises the rollout. If nothing changes, resumes an interrupted rollout.
 * @param start the stack before the request was made
 * @throws ShoalError `stack-changed`, `not-confirmed`, `stack-failed`, `connection-lost`
 */
export async function rollOut(
  context: CliContext,
  project: Project,
  request: StackRequest,
  start: StackState,
  options: RollOutOptions,
): Promise<Outcome> {
  const { stack } = project
  const { plan, state, rollout } = await reconnecting(context, async () =>
    retryOutdatedPlan(async () => planAndDeploy(context, project, request, start, options)),
  )
  const outcome = {
    hasChanges: plan.HasChanges,
    isIdle: rollout === undefined,
    revision: rollout?.revision ?? plan.Revision,
    services: serviceNames(request),
    orphans: options.prune ? [] : orphansOf(request, withoutUnselected(state, options)),
    paused: [],
  }
  if (options.isDryRun || !options.wait) return outcome
  if (rollout !== undefined) return { ...outcome, ...(await superviseRollout(context, rollout, options)) }
  // Do not wait for orphans: services that are no longer in the file.
  const deployment = { services: serviceNames(request), before: state.services, isPartial: true }
  return { ...outcome, ...(await reconnecting(context, async () => watchStack(context, stack, deployment, options))) }
}

async function planAndDeploy(
  context: CliContext,
  project: Project,
  request: StackRequest,
  start: StackState,
  options: RollOutOptions,
): Promise<DeployResult> {
  const { stack } = project
  const { plan, state } = await planWhenIdle(context, stack, request, start, options)
  assertSparesUnselected(plan, options)
  const fills = volumesToFill(project, plan)
  const running = withoutUnselected(state, options)
  const orphans = options.prune ? [] : orphansOf(request, running)
  if (orphans.length > 0 && !options.ignoresOrphans)
    printError(context, `Not in the file, and left running: ${orphans.join(', ')}. --prune removes them`)
  const planAgain = async (): Promise<StackPlan> => planRequest(context, stack, request, options)
  const base = { stack, services: serviceNames(request), isPartial: true }
  const data = dataLines(project, request, plan)
  if (data.length > 0) print(context, data.join('\n'))
  if (!plan.HasChanges) {
    if (!options.isDryRun) await fillVolumes(context, stack, fills, planAgain)
    const left = options.isDryRun ? undefined : await resumeUnfinished(context, stack, request, state, options)
    return { plan, state, ...(left !== undefined && { rollout: { ...base, ...left } }) }
  }
  print(context, showPlan(withoutFilled(plan.Changes, fills), { request, running, showsValues: options.showsValues }))
  print(context, `Plan: ${countChanges(plan.Changes)}`)
  const origin = state.revisions[0]?.Origin
  await confirmRisks(
    context,
    [
      ...otherProjectRisks(stack, origin, request.Origin),
      ...lostVariableRisks(request, options.variables, { origin, services: running }),
      ...missingEnvFileRisks(request, options.missingEnvFiles ?? new Map(), running),
      ...(options.isUnattended ? unsetVariableRisks(request, running) : []),
      ...foreignStackRisks(stack, request, state.services, options.unselected),
      ...(await risksOf(context, plan, request, running)),
      ...(options.mayDowngrade ? [] : await downgradesOf(request, state.services)),
    ],
    options.isAgreed || options.isDryRun,
  )
  if (options.isDryRun) return { plan, state }
  await fillVolumes(context, stack, fills, planAgain)
  await confirmUnfinished(context, stack, state)
  const { Revision: revision } = await sendRequest(context, stack, request, {
    ...options,
    planId: plan.ID,
    isWatched: true,
  })
  if (!options.wait) await reportRollout(context, { stack, revision }, 'left')
  const isRestart = revision === plan.Revision && state.revisions[0]?.Unconfirmed !== true
  return { plan, state, rollout: { ...base, revision, before: state.services, isRestart } }
}

/** Older managers ignore SkippedServices, and would prune them. */
function assertSparesUnselected({ Changes }: StackPlan, { unselected }: RollOutOptions): void {
  const lost = Changes.find(
    ({ Kind, Action, Name }) => Kind === 'service' && Action === 'remove' && unselected.includes(Name),
  )
  if (lost === undefined) return
  const message = `--prune would remove ${lost.Name}, which the file still has: upgrade the managers, or deploy it too`
  throw new ShoalError('not-implemented', 'managers-outdated', message)
}

function withoutUnselected({ services }: StackState, { unselected }: RollOutOptions): StackState['services'] {
  return services.filter(({ Spec }) => !unselected.includes(Spec?.Name ?? ''))
}

function serviceNames({ Services }: StackRequest): readonly string[] {
  return (Services ?? []).map(({ Name = '' }) => Name)
}

export interface Rollout extends Deployment {
  readonly stack: string
  readonly revision: number
  /** The rollout only restarts the tasks of a confirmed revision, so there is nothing to roll back. */
  readonly isRestart?: boolean
}
export interface SuperviseOptions {
  readonly quiet: boolean
  readonly rollback: boolean
}

/**
 * Waits for a revision to run and confirms it, or rolls it back. Holds a lease meanwhile, so that other clients wait
 * with their deployments.
 * @throws ShoalError `stack-failed`; `stack-changed` if another deployment replaces this one
 */
async function superviseRollout(context: CliContext, rollout: Rollout, options: SuperviseOptions): Promise<Watched> {
  const { stack } = rollout
  const [ended, replaced] = [new AbortController(), new AbortController()]
  void keepLeaseAlive(context, rollout, ended.signal, by => replaced.abort(replacedError(rollout, by)))
  const watching = changedContext(context, { signal: AbortSignal.any([context.signal, replaced.signal]) })
  let state: RolloutReport['State'] = 'left'
  try {
    const watched = await reconnecting(watching, async () => watchStack(watching, stack, rollout, options))
    await assertNotReplaced(context, rollout)
    if (watched.paused.length === 0) state = 'succeeded'
    return watched
  } catch (error) {
    if (hasRemoteCode(error, 'not-signed-in')) throw connectionLost(error)
    if (!hasCode(error, 'stack-failed')) throw error
    printError(context, messageOf(error))
    throw new ShoalError('failed-precondition', 'stack-failed', await handleFailure(context, rollout, options), {
      cause: error,
    })
  } finally {
    ended.abort()
    // If this report is lost, the next deployment waits for the lease to expire and checks the revision itself.
    await reportRollout(context, rollout, state).catch(() => undefined)
  }
}

/**
 * Reports a rollout's state to the managers. `watching` renews this client's lease.
 * @returns the newer revision that has replaced this one; 0 if there is none, or the managers are too old to say
 */
async function reportRollout(
  context: CliContext,
  { stack, revision }: Pick<Rollout, 'stack' | 'revision'>,
  state: RolloutReport['State'],
): Promise<number> {
  const body: RolloutReport = { Revision: revision, State: state }
  try {
    return (await context.api().post<RolloutAnswer>(pathOf(stack, 'rollout'), body)).ReplacedBy
  } catch (error) {
    if (isUnknownRoute(error) || hasText(error, 'rpcUnimplemented') || revision === 0) return 0
    throw error
  }
}

async function keepLeaseAlive(
  context: CliContext,
  rollout: Rollout,
  signal: AbortSignal,
  onReplaced: (by: number) => void,
): Promise<void> {
  const once = async (): Promise<undefined> => {
    // Errors are ignored here, because watchStack() detects an outage itself.
    const by = await reportRollout(context, rollout, 'watching').catch(() => 0)
    if (by !== 0) onReplaced(by)
    return undefined
  }
  await poll(once, { clock: context.clock, intervalMs: LEASE_RENEWAL_MS, signal }).catch(() => undefined)
}

async function assertNotReplaced(context: CliContext, rollout: Rollout): Promise<void> {
  const by = await reconnecting(context, async () => reportRollout(context, rollout, 'watching'))
  if (by !== 0) throw replacedError(rollout, by)
}

function replacedError({ stack, revision }: Rollout, by: number): ShoalError {
  const message =
    `revision ${by} of the stack ${stack} has replaced this deployment (revision ${revision}), and is left alone; ` +
    `see shoal stack history ${stack}`
  return new ShoalError('conflict', 'stack-changed', message)
}

/** Rolls a failed deployment back if possible. @returns the message for the user */
async function handleFailure(context: CliContext, rollout: Rollout, options: SuperviseOptions): Promise<string> {
  const { stack, revision } = rollout
  const target = rollbackTarget(
    await reconnecting(context, async () => readRevisions(context, stack)),
    revision,
  )?.Number
  const failed = `The deployment of ${stack} has failed`
  if (rollout.isRestart === true) return `${failed}. It changed nothing but the tasks, so it is not rolled back.`
  if (target === undefined)
    return (
      `${failed}, and there is no earlier version that ran. Its services and their data ` +
      `are kept: fix the cause and deploy again, or remove them with: shoal stack rm ${stack}`
    )
  if (!options.rollback) return `${failed}, and was left as it is. To go back: shoal stack rollback ${stack} ${target}`
  try {
    const busy = await reconnecting(context, async () => awaitInitialized(context, stack, target))
    if (busy.length > 0)
      return (
        `${failed}, and was left as it is, because ${busy.join(', ')} is still initialising its data. Run shoal up ` +
        `again to keep waiting. To go back anyway: shoal stack rollback ${stack} ${target}`
      )
    await rollBack(context, rollout, target, options)
  } catch (error) {
    if (context.signal.aborted || hasCode(error, 'stack-changed')) throw error
    return `${failed}, and the rollback to revision ${target} did not finish: ${messageOf(error)}`
  }
  return `${failed}, and was rolled back to revision ${target}.`
}

/** Waits for the servers that a rollback would interrupt. @returns those that are still initialising after the limit */
async function awaitInitialized(context: CliContext, stack: string, target: number): Promise<readonly string[]> {
  if (!(await tasksOf(context, stack)).some(({ Status }) => Status?.Initializing)) return []
  const plan = await context.api().post<StackPlan>(pathOf(stack, 'rollback'), { Revision: target }, { plan: true })
  const services = await stackServices(context, stack)
  let busy = await interruptedServices(context, plan, services)
  if (busy.length > 0) printError(context, `Waiting for ${busy.join(', ')} to finish initialising, before the rollback`)
  const isOver = async (): Promise<boolean> => (busy = await interruptedServices(context, plan, services)).length === 0
  await poll(isOver, { clock: context.clock, signal: context.signal, intervalMs: 1_000, timeoutMs: ROLLBACK_WAIT_MS })
  return busy
}

async function rollBack(
  context: CliContext,
  rollout: Rollout,
  target: number,
  { quiet }: SuperviseOptions,
): Promise<void> {
  const { stack } = rollout
  await reconnecting(context, async () => awaitJobs(context, stack))
  const before = await reconnecting(context, async () => stackServices(context, stack))
  await assertNotReplaced(context, rollout)
  printError(context, `Rolling the stack ${stack} back to revision ${target}`)
  const send = async (): Promise<void> => {
    // Plan before checking for a newer revision: the plan's ID then guards against a deployment after the check.
    const plan = await context.api().post<StackPlan>(pathOf(stack, 'rollback'), { Revision: target }, { plan: true })
    // Nothing to roll back, for example because an earlier attempt succeeded and its response was lost.
    if (!plan.HasChanges) return
    await assertNotReplaced(context, rollout)
    await rollbackStack(context, stack, target, { wait: false, quiet, isAfterFailure: true, planId: plan.ID })
  }
  await reconnecting(context, async () => retryOutdatedPlan(send))
  await reconnecting(context, async () => watchStack(context, stack, { services: [], before }, { quiet }))
}

/**
 * Resumes the rollout of an interrupted or failed command when the plan has no changes. Reruns failed jobs that cannot
 * be rolled back, since the cause may have been external.
 * @returns the rollout that an earlier command has left
 */
async function resumeUnfinished(
  context: CliContext,
  stack: string,
  request: StackRequest,
  state: StackState,
  options: { readonly rollback: boolean; readonly withRegistryAuth: boolean },
): Promise<Pick<Rollout, 'revision' | 'before'> | undefined> {
  const { rollback, withRegistryAuth } = options
  const last = unconfirmedRevision(state)
  const unfinished = last === undefined || isSettled(context, last, state) ? undefined : last
  const mayRollBack =
    rollback && unfinished !== undefined && rollbackTarget(state.revisions, unfinished.Number) !== undefined
  const again = (request.Services ?? []).filter(({ Name }) => {
    const { Spec, ServiceStatus: tasks } = state.services.find(each => each.Spec?.Name === Name) ?? {}
    if (Spec?.Mode?.ReplicatedJob != null || Spec?.Mode?.GlobalJob != null)
      return !mayRollBack && last !== undefined && !tasks?.RunningTasks && !tasks?.CompletedTasks
    // Send the service again, because new registry credentials do not show up as a change in the plan.
    return withRegistryAuth
  })
  if (again.length > 0)
    await sendRequest(context, stack, { ...request, Services: again }, { prune: false, withRegistryAuth })
  if (unfinished === undefined) return undefined
  print(context, `Finishing revision ${unfinished.Number}, whose rollout was not confirmed`)
  return { revision: unfinished.Number, before: state.services.filter(service => !isUpdatedSince(service, unfinished)) }
}

/** Confirms the previous revision if it is healthy, so that the next deployment can roll back to it. */
async function confirmUnfinished(context: CliContext, stack: string, state: StackState): Promise<void> {
  const unfinished = unconfirmedRevision(state)
  if (unfinished !== undefined && (await isRevisionHealthy(context, stack, unfinished, state)))
    await reportRollout(context, { stack, revision: unfinished.Number }, 'succeeded')
}

async function isRevisionHealthy(
  context: CliContext,
  stack: string,
  revision: Revision,
  state: StackState,
): Promise<boolean> {
  if (hasIncompleteUpdate(revision, state)) return false
  const tasks = await tasksOf(context, stack)
  const isOld = isSettled(context, revision, state)
  return state.services.every(service => {
    const own = tasks.filter(({ ServiceID }) => ServiceID === service.ID)
    const mayCrash = !isOld && isUpdatedSince(service, revision) && own.some(task => hasFailed(service, task))
    return progressOf(service, own, { ended: new Set() }).isDone && !mayCrash
  })
}

function isSettled({ clock }: CliContext, revision: Revision, state: StackState): boolean {
  return clock.nowMs() - Date.parse(revision.CreatedAt) > SETTLED_MS && !hasIncompleteUpdate(revision, state)
}

function hasIncompleteUpdate(revision: Revision, { services }: StackState): boolean {
  return services.some(
    each => isUpdatedSince(each, revision) && (each.UpdateStatus?.State ?? 'completed') !== 'completed',
  )
}

function isUpdatedSince({ UpdatedAt = '' }: Service, { CreatedAt }: Revision): boolean {
  return Date.parse(UpdatedAt) >= Date.parse(CreatedAt)
}
