import type { StackRequest } from '../../api/engine/stack-json.ts'
import type { Service } from '../../api/engine/swarm-json.ts'
import { print, printError, type CliContext } from '../cli-context.ts'
import { hasFailed, progressOf } from '../service/service-progress.ts'
import { sendRequest } from '../stack/deploy/deploy-to-shoal.ts'
import { countChanges, showChanges } from '../stack/deploy/show-changes.ts'
import { tasksOf, watchStack, type Watched } from '../stack/deploy/watch-stack.ts'
import { confirmRisks, orphansOf, risksOf } from './check-plan.ts'
import { followRollout, report, type FollowOptions, type Rollout } from './follow-rollout.ts'
import { reconnecting } from './reconnect.ts'
import { unfinishedOf, type Revision, type StackState } from './stack-state.ts'
import { planInTurn, replanning, type Turn } from './take-turns.ts'

/** A revision that has been out this long without a stopped update is not rolled back for what fails later. */
const SETTLED_MS = 3_600_000

export interface RollOutOptions extends FollowOptions {
  readonly prune: boolean
  readonly withRegistryAuth: boolean
  /** Risks need no confirmation. */
  readonly isAgreed: boolean
  readonly isDryRun: boolean
  readonly wait: boolean
}
export interface Outcome extends Watched {
  readonly hasChanges: boolean
  /** Nothing was deployed, and nothing was left to finish. */
  readonly isIdle: boolean
  /** The names of the deployed services. */
  readonly services: readonly string[]
  readonly revision: number
}
interface Step extends Turn {
  /** Absent: nothing was deployed, and nothing is left to finish. */
  readonly rollout?: Rollout
}

/**
 * Plans a request, deploys it and follows it; with nothing to change, finishes what an interrupted command has left.
 * @param start the stack before the request was made
 * @throws ShoalError `stack-changed`, `not-confirmed`, `stack-failed`, `connection-lost`
 */
export async function rollOut(
  context: CliContext,
  stack: string,
  request: StackRequest,
  start: StackState,
  options: RollOutOptions,
): Promise<Outcome> {
  const { plan, state, rollout } = await reconnecting(context, async () =>
    replanning(async () => planAndDeploy(context, stack, request, start, options)),
  )
  const outcome = {
    hasChanges: plan.HasChanges,
    isIdle: rollout === undefined,
    revision: rollout?.revision ?? plan.Revision,
    services: namesOf(request),
    paused: [],
  }
  if (options.isDryRun || !options.wait) return outcome
  if (rollout !== undefined) return { ...outcome, ...(await followRollout(context, rollout, options)) }
  // Services that have left the file are none of this deployment's business.
  const deployment = { services: namesOf(request), before: state.services, isPartial: true }
  return { ...outcome, ...(await reconnecting(context, async () => watchStack(context, stack, deployment, options))) }
}

async function planAndDeploy(
  context: CliContext,
  stack: string,
  request: StackRequest,
  start: StackState,
  options: RollOutOptions,
): Promise<Step> {
  const { plan, state } = await planInTurn(context, stack, request, start, options)
  const orphans = options.prune ? [] : orphansOf(request, state.services)
  if (orphans.length > 0)
    printError(
      context,
      `Not in the file or its active profiles, and left running: ${orphans.join(', ')}. --prune removes them`,
    )
  const base = { stack, services: namesOf(request), isPartial: true }
  const unfinished = unfinishedOf(state)
  if (!plan.HasChanges) {
    if (options.isDryRun) return { plan, state }
    // New credentials are no change in a plan. Jobs would run again.
    if (options.withRegistryAuth) await sendRequest(context, stack, withoutJobs(request), { ...options, prune: false })
    if (unfinished === undefined || !options.wait || isSettled(context, unfinished, state)) return { plan, state }
    print(context, `Finishing revision ${unfinished.Number}, which was not seen to run`)
    const before = state.services.filter(service => !isTouched(service, unfinished))
    return { plan, state, rollout: { ...base, revision: unfinished.Number, before } }
  }
  print(context, showChanges(plan.Changes))
  print(context, `Plan: ${countChanges(plan.Changes)}`)
  await confirmRisks(
    context,
    await risksOf(context, plan, request, state.services),
    options.isAgreed || options.isDryRun,
  )
  if (options.isDryRun) return { plan, state }
  if (unfinished !== undefined && (await hasProvedItself(context, stack, unfinished, state)))
    await report(context, { stack, revision: unfinished.Number }, 'succeeded')
  const { Revision: revision } = await sendRequest(context, stack, request, {
    ...options,
    planId: plan.ID,
    isWatched: true,
  })
  if (!options.wait) await report(context, { stack, revision }, 'left')
  return { plan, state, rollout: { ...base, revision, before: state.services } }
}

/** Whether a revision whose client went away is good enough to roll back to. */
async function hasProvedItself(
  context: CliContext,
  stack: string,
  revision: Revision,
  state: StackState,
): Promise<boolean> {
  if (hasOpenUpdate(revision, state)) return false
  const tasks = await tasksOf(context, stack)
  const isOld = isSettled(context, revision, state)
  return state.services.every(service => {
    const own = tasks.filter(({ ServiceID }) => ServiceID === service.ID)
    const mayCrash = !isOld && isTouched(service, revision) && own.some(task => hasFailed(service, task))
    return progressOf(service, own, { ended: new Set() }).isDone && !mayCrash
  })
}

function isSettled({ clock }: CliContext, revision: Revision, state: StackState): boolean {
  return clock.nowMs() - Date.parse(revision.CreatedAt) > SETTLED_MS && !hasOpenUpdate(revision, state)
}

function hasOpenUpdate(revision: Revision, { services }: StackState): boolean {
  return services.some(each => isTouched(each, revision) && (each.UpdateStatus?.State ?? 'completed') !== 'completed')
}

function isTouched({ UpdatedAt = '' }: Service, { CreatedAt }: Revision): boolean {
  return Date.parse(UpdatedAt) >= Date.parse(CreatedAt)
}

function withoutJobs(request: StackRequest): StackRequest {
  const services = request.Services?.filter(({ Mode }) => Mode?.ReplicatedJob == null && Mode?.GlobalJob == null)
  return { ...request, Services: services ?? [] }
}

function namesOf({ Services }: StackRequest): readonly string[] {
  return (Services ?? []).map(({ Name = '' }) => Name)
}
