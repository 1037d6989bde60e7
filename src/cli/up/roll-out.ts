/** Deploys a request, and watches its rollout. The leader rolls it back if it fails. */
import type { RolloutReport, StackPlan, StackRequest } from '../../api/engine/stack-json.ts'
import { IMAGE_UPDATES, revisionCause, ROLLOUT_LEASE_MS } from '../../api/swarm/stack.ts'
import { poll } from '../../base/async/poll.ts'
import { ShoalError } from '../../base/errors.ts'
import { hasText } from '../../client/error-text.ts'
import type { Project } from '../../compose/project/adapt-project.ts'
import {
  announceBackup,
  backUpStack,
  withRestoreHint,
  type DeploymentBackup,
} from '../../features/cluster-backups/cli/before-deployment.ts'
import { print, printError, type CliContext } from '../cli-context.ts'
import { awaitDeployment, type StackDeployment } from '../stack/await-deployment.ts'
import { planRequest, sendRequest } from '../stack/deploy-to-shoal.ts'
import { countChanges } from '../stack/show-changes.ts'
import { stackPath } from '../stack/stack-services.ts'
import { watchStack, type WatchOptions, type WatchResult } from '../stack/watch-stack.ts'
import {
  confirmRisks,
  downgradesOf,
  foreignStackRisks,
  lostVariableRisks,
  missingEnvFileRisks,
  orphansOf,
  otherProjectRisks,
  portRisks,
  risksOf,
  unsetVariableRisks,
  type UsedVariables,
} from './check-plan.ts'
import { changedContext, reconnecting } from './connection.ts'
import { volumesToFill, fillVolumes, withoutFilledVolumeNotes } from './fill-volumes.ts'
import { namingWaits } from './observations.ts'
import { readFolders, sendFolders, withFolderVersions, type FolderOptions } from './send-folders.ts'
import { folderRisks, printFolders, unsentFolders } from './show-folders.ts'
import { formatPlan } from './show-plan.ts'
import {
  planWhenIdle,
  retryOutdatedPlan,
  unfinishedRevision,
  type PlanAndState,
  type StackState,
} from './stack-state.ts'

const LEASE_RENEWAL_MS = ROLLOUT_LEASE_MS / 4

export interface RollOutOptions extends FolderOptions, WatchOptions {
  readonly rollback: boolean
  readonly prune: boolean
  readonly withRegistryAuth: boolean
  readonly acceptsRisks: boolean
  /** Downgrades need no confirmation. Set by --pull, which explicitly asks for the file's tags. */
  readonly mayDowngrade: boolean
  readonly isDryRun: boolean
  readonly wait: boolean
  /** The time limit from --wait-timeout; 0 or absent for none. */
  readonly waitTimeoutMs?: number
  readonly showsValues: boolean
  /** The names of the file's services that this deployment leaves alone. */
  readonly unselected: readonly string[]
  readonly variables: UsedVariables
  /** By service name: an optional `env_file` that does not exist. */
  readonly missingEnvFiles?: ReadonlyMap<string, string>
  /** Set when deploying a followed stack, where nobody reads warnings. */
  readonly isUnattended?: boolean
  readonly ignoresOrphans?: boolean
  readonly skipsBackup?: boolean
}
export interface Outcome extends WatchResult {
  readonly hasChanges: boolean
  /** Nothing was deployed, and nothing was left to finish. */
  readonly isIdle: boolean
  /** The names of the deployed services. */
  readonly services: readonly string[]
  /** The names of the services that the files no longer have, and that were not removed. */
  readonly orphans: readonly string[]
  /** The paths of the writable folders whose changes were not sent. */
  readonly unsent?: readonly string[]
  /** The names of the global services whose constraints no active node meets. */
  readonly unplaced?: readonly string[]
  readonly revision: number
  /** The revision was waited for, so what is stored for it is news. */
  readonly isWatched?: boolean
}
interface DeployResult extends PlanAndState, Pick<Outcome, 'unsent'> {
  /** The rollout to watch; absent if nothing was deployed and no earlier rollout is unfinished. */
  readonly rollout?: StackDeployment
  /** The backup that was made before the deployment. */
  readonly backup?: DeploymentBackup
}

/**
 * Plans a request, deploys it and watches the rollout. If nothing changes, watches any unfinished rollout.
 * @param initialState the stack before the request was made
 * @throws ShoalError `stack-changed`, `not-confirmed`, `stack-failed`, `connection-lost`
 */
export async function rollOut(
  context: CliContext,
  project: Project,
  request: StackRequest,
  initialState: StackState,
  options: RollOutOptions,
): Promise<Outcome> {
  const { stack } = project
  const { plan, state, rollout, backup, unsent } = await reconnecting(context, async () =>
    retryOutdatedPlan(async () => planAndDeploy(context, project, request, initialState, options)),
  )
  const outcome = {
    hasChanges: plan.HasChanges,
    isIdle: rollout === undefined,
    revision: rollout?.revision ?? plan.Revision,
    services: serviceNames(request),
    orphans: options.prune ? [] : orphansOf(request, withoutUnselected(state, options)),
    unsent,
    unplaced: unplacedServices(plan),
    paused: [],
  }
  if (options.isDryRun || !options.wait) return outcome
  if (rollout !== undefined) {
    const watched = await watchRollout(context, rollout, options).catch((error: unknown) => {
      throw withRestoreHint(error, backup)
    })
    return { ...outcome, ...watched, isWatched: rollout.isRestart !== true }
  }
  // Do not wait for orphans: services that are no longer in the file.
  const deployment = { services: serviceNames(request), before: state.services, isPartial: true }
  return {
    ...outcome,
    ...(await withWaitTimeout(context, options, timed =>
      reconnecting(timed, async () => watchStack(timed, stack, deployment, options)),
    )),
  }
}

/** Applies `--wait-timeout`. @throws ShoalError `wait-timeout` */
async function withWaitTimeout(
  context: CliContext,
  { waitTimeoutMs }: RollOutOptions,
  wait: (context: CliContext) => Promise<WatchResult>,
): Promise<WatchResult> {
  if (!waitTimeoutMs) return wait(context)
  const timeout = AbortSignal.timeout(Math.min(waitTimeoutMs, 2 ** 31 - 1))
  return wait(changedContext(context, { signal: AbortSignal.any([context.signal, timeout]) })).catch(
    (error: unknown) => {
      const message = 'the services are not up within --wait-timeout. The deployment goes on; shoal up follows it again'
      throw timeout.aborted ? new ShoalError('deadline-exceeded', 'wait-timeout', message) : error
    },
  )
}

async function planAndDeploy(
  context: CliContext,
  project: Project,
  plainRequest: StackRequest,
  initialState: StackState,
  options: RollOutOptions,
): Promise<DeployResult> {
  const { stack } = project
  const folders = await readFolders(context, project, plainRequest, initialState.services, options)
  const request = withFolderVersions(plainRequest, folders, initialState.services)
  const { plan, state } = await planWhenIdle(context, stack, request, initialState, options)
  assertUnselectedNotPruned(plan, options)
  const fills = volumesToFill(project, folders, plan)
  const running = withoutUnselected(state, options)
  const orphans = options.prune ? [] : orphansOf(request, running)
  if (orphans.length > 0 && !options.ignoresOrphans)
    printError(context, `Not in the file, and left running: ${orphans.join(', ')}. --prune removes them`)
  const planAgain = async (): Promise<StackPlan> => planRequest(context, stack, request, options)
  // `isPartial`: wait only for these services, not for the rest of the stack.
  const base = { stack, services: serviceNames(request), isPartial: true }
  printFolders(context, folders, plan, { listsAll: options.isDryRun || options.progress === 'plain' })
  const unsent = unsentFolders(folders, plan)
  const sendFiles = async (): Promise<void> => {
    await fillVolumes(context, stack, fills, planAgain)
    await sendFolders(
      context,
      stack,
      folders.filter(({ name }) => !fills.some(fill => fill.name === name)),
    )
  }
  if (!plan.HasChanges) {
    await confirmRisks(context, folderRisks(folders, plan), options.acceptsRisks || options.isDryRun)
    if (!options.isDryRun) await sendFiles()
    const resumedRollout = options.isDryRun
      ? undefined
      : await resumeUnfinished(context, stack, request, state, options)
    return { plan, state, unsent, ...(resumedRollout !== undefined && { rollout: { ...base, ...resumedRollout } }) }
  }
  print(
    context,
    formatPlan(withoutFilledVolumeNotes(plan.Changes, fills), { request, running, showsValues: options.showsValues }),
  )
  for (const line of project.groups ?? []) print(context, line)
  print(context, `Plan: ${countChanges(plan.Changes)}`)
  const planned = options.skipsBackup ? undefined : await announceBackup(context, stack, request, async () => plan)
  const origin = state.revisions[0]?.Origin
  await confirmRisks(
    context,
    [
      ...otherProjectRisks(stack, origin, request.Origin),
      ...lostVariableRisks(request, options.variables, { origin, services: running }),
      ...missingEnvFileRisks(request, options.missingEnvFiles ?? new Map(), running),
      ...(options.isUnattended ? unsetVariableRisks(request, running) : []),
      ...foreignStackRisks(stack, request, state.services, options.unselected),
      ...portRisks(plan),
      ...folderRisks(folders, plan),
      ...(await risksOf(context, plan, request, running)),
      ...(options.mayDowngrade ? [] : await downgradesOf(request, state.services)),
    ],
    options.acceptsRisks || options.isDryRun,
  )
  if (options.isDryRun) return { plan, state }
  const backup = planned && (await backUpStack(context, planned))
  await sendFiles()
  const { Revision: revision } = await sendRequest(context, stack, request, {
    ...options,
    planId: plan.ID,
    ...watchOptions(options),
  })
  const isRestart = revision === plan.Revision && unfinishedRevision(state) === undefined
  return {
    plan,
    state,
    backup,
    unsent,
    rollout: {
      ...base,
      revision,
      before: state.services,
      isRestart,
      isResumed: revision === plan.Revision && !isRestart,
    },
  }
}

/** Older managers ignore SkippedServices, and would prune the unselected services. */
function assertUnselectedNotPruned({ Changes }: StackPlan, { unselected }: RollOutOptions): void {
  const lost = Changes.find(
    ({ Kind, Action, Name }) => Kind === 'service' && Action === 'remove' && unselected.includes(Name),
  )
  if (lost === undefined) return
  const message = `--prune would remove ${lost.Name}, which the file still has: upgrade the managers, or deploy it too`
  throw new ShoalError('not-implemented', 'managers-outdated', message)
}

function unplacedServices({ Changes }: StackPlan): readonly string[] {
  return Changes.flatMap(({ Name, Problems = [] }) =>
    Problems.some(problem => hasText(problem, 'noNodeForGlobalService')) ? Name : [],
  )
}

function withoutUnselected({ services }: StackState, { unselected }: RollOutOptions): StackState['services'] {
  return services.filter(({ Spec }) => !unselected.includes(Spec?.Name ?? ''))
}

function serviceNames({ Services }: StackRequest): readonly string[] {
  return (Services ?? []).map(({ Name = '' }) => Name)
}

function watchOptions({ wait, rollback }: RollOutOptions) {
  return { isWatched: wait || undefined, onFailure: rollback ? 'rollback' : undefined, checksAddresses: true } as const
}

/** Waits for the outcome of a revision. Holds a lease meanwhile, so that other clients wait with their deployments. */
async function watchRollout(
  context: CliContext,
  rollout: StackDeployment,
  options: RollOutOptions,
): Promise<WatchResult> {
  // Errors are ignored: a lost report only lets the lease expire, and awaitDeployment() notices an outage itself.
  const report = async (State: RolloutReport['State']): Promise<undefined> => {
    const body: RolloutReport = { Revision: rollout.revision, State }
    await context
      .api()
      .post(stackPath(rollout.stack, 'rollout'), body)
      .catch(() => undefined)
  }
  const ended = new AbortController()
  const renewal = { clock: context.clock, intervalMs: LEASE_RENEWAL_MS, signal: ended.signal }
  void poll(async () => report('watching'), renewal).catch(() => undefined)
  let watched: WatchResult | undefined
  try {
    const naming = namingWaits(context, rollout, { quiet: options.quiet, signal: ended.signal })
    return (watched = await withWaitTimeout(naming, options, timed =>
      awaitDeployment(timed, rollout, { ...options, ...watchOptions(options) }),
    ))
  } finally {
    ended.abort()
    // 'left': this client stops watching without having seen the rollout succeed.
    await report(watched?.paused.length === 0 ? 'succeeded' : 'left')
  }
}

/**
 * Resends an unchanged request if that has an effect: it takes over a revision that is still rolling out, retries a
 * failed one, clears a rollback's trouble from `shoal status`, or updates registry credentials. Services in Swarm's job
 * modes are left out unless they have failed, so that they do not run again.
 * @returns the rollout to watch
 */
async function resumeUnfinished(
  context: CliContext,
  stack: string,
  request: StackRequest,
  state: StackState,
  options: RollOutOptions,
): Promise<Pick<StackDeployment, 'revision' | 'before' | 'isResumed'> | undefined> {
  const unfinished = unfinishedRevision(state)
  const { Cause, Message = '', Outcome: outcome, Client } = state.revisions[0] ?? {}
  const isRolledBack =
    revisionCause({ Cause, Message }) === 'automatic-rollback' ||
    (outcome?.State === 'failed' && Client !== IMAGE_UPDATES)
  if (unfinished === undefined && !isRolledBack && !options.withRegistryAuth) return undefined
  const Services = request.Services?.filter(({ Name }) => {
    const { Spec, ServiceStatus: tasks, Rollout } = state.services.find(each => each.Spec?.Name === Name) ?? {}
    if (Spec?.Mode?.ReplicatedJob == null && Spec?.Mode?.GlobalJob == null) return true
    return (
      unfinished !== undefined &&
      (Rollout ? Rollout.State === 'failed' : !tasks?.RunningTasks && !tasks?.CompletedTasks)
    )
  })
  const resendOptions = { ...options, prune: false, ...(unfinished ? watchOptions(options) : { onFailure: undefined }) }
  const { Revision: revision } = await sendRequest(context, stack, { ...request, Services }, resendOptions)
  if (unfinished === undefined) return undefined
  print(
    context,
    revision === unfinished.Number ? `Finishing revision ${revision}` : `Trying revision ${unfinished.Number} again`,
  )
  return { revision, before: state.services, isResumed: revision === unfinished.Number }
}
