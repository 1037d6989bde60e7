import type { StackRequest } from '../../api/engine/stack-json.ts'
import { print, printError, type CliContext } from '../cli-context.ts'
import { sendRequest } from '../stack/deploy/deploy-to-shoal.ts'
import { countChanges, showChanges } from '../stack/deploy/show-changes.ts'
import { watchStack, type Watched } from '../stack/deploy/watch-stack.ts'
import { confirmRisks, downgradesOf, orphansOf, risksOf } from './check-plan.ts'
import { followRollout, report, type FollowOptions, type Rollout } from './follow-rollout.ts'
import { reconnecting } from './reconnect.ts'
import type { StackState } from './stack-state.ts'
import { planInTurn, replanning, type Turn } from './take-turns.ts'
import { confirmUnfinished, resumeUnfinished } from './unfinished.ts'

export interface RollOutOptions extends FollowOptions {
  readonly prune: boolean
  readonly withRegistryAuth: boolean
  /** Risks need no confirmation. */
  readonly isAgreed: boolean
  /** With --pull, which asks for the file's own tags. */
  readonly mayDowngrade: boolean
  readonly isDryRun: boolean
  readonly wait: boolean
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
    orphans: options.prune ? [] : orphansOf(request, state.services),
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
  if (!plan.HasChanges) {
    const left = options.isDryRun ? undefined : await resumeUnfinished(context, stack, request, state, options)
    return { plan, state, ...(left !== undefined && { rollout: { ...base, ...left } }) }
  }
  print(context, showChanges(plan.Changes))
  print(context, `Plan: ${countChanges(plan.Changes)}`)
  await confirmRisks(
    context,
    [
      ...(await risksOf(context, plan, request, state.services)),
      ...(options.mayDowngrade ? [] : await downgradesOf(request, state.services)),
    ],
    options.isAgreed || options.isDryRun,
  )
  if (options.isDryRun) return { plan, state }
  await confirmUnfinished(context, stack, state)
  const { Revision: revision } = await sendRequest(context, stack, request, {
    ...options,
    planId: plan.ID,
    isWatched: true,
  })
  if (!options.wait) await report(context, { stack, revision }, 'left')
  return { plan, state, rollout: { ...base, revision, before: state.services } }
}

function namesOf({ Services }: StackRequest): readonly string[] {
  return (Services ?? []).map(({ Name = '' }) => Name)
}
