import type { StackPlan, StackRequest } from '../../api/engine/stack-json.ts'
import type { Project } from '../../compose/project/adapt-project.ts'
import { print, printError, type CliContext } from '../cli-context.ts'
import { planRequest, sendRequest } from '../stack/deploy/deploy-to-shoal.ts'
import { countChanges } from '../stack/deploy/show-changes.ts'
import { watchStack, type Watched } from '../stack/deploy/watch-stack.ts'
import { confirmRisks, downgradesOf, orphansOf, risksOf } from './check-plan.ts'
import { dataLines, fillingsOf, fillVolumes, withoutFilled } from './fill-volumes.ts'
import { followRollout, report, type FollowOptions, type Rollout } from './follow-rollout.ts'
import { lostVariables, otherProject, type UsedVariables } from './origin.ts'
import { reconnecting } from './reconnect.ts'
import { showPlan } from './show-plan.ts'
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
  readonly showsValues: boolean
  /** The names of the file's services that this deployment leaves alone. */
  readonly unselected: readonly string[]
  readonly variables: UsedVariables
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
  project: Project,
  request: StackRequest,
  start: StackState,
  options: RollOutOptions,
): Promise<Outcome> {
  const { stack } = project
  const { plan, state, rollout } = await reconnecting(context, async () =>
    replanning(async () => planAndDeploy(context, project, request, start, options)),
  )
  const outcome = {
    hasChanges: plan.HasChanges,
    isIdle: rollout === undefined,
    revision: rollout?.revision ?? plan.Revision,
    services: namesOf(request),
    orphans: options.prune ? [] : orphansOf(request, withoutUnselected(state, options)),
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
  project: Project,
  request: StackRequest,
  start: StackState,
  options: RollOutOptions,
): Promise<Step> {
  const { stack } = project
  const { plan, state } = await planInTurn(context, stack, request, start, options)
  const fillings = fillingsOf(project, plan)
  const running = withoutUnselected(state, options)
  const orphans = options.prune ? [] : orphansOf(request, running)
  if (orphans.length > 0)
    printError(
      context,
      `Not in the file or its active profiles, and left running: ${orphans.join(', ')}. --prune removes them`,
    )
  const planAgain = async (): Promise<StackPlan> => planRequest(context, stack, request, options)
  const base = { stack, services: namesOf(request), isPartial: true }
  const data = dataLines(project, request, plan)
  if (data.length > 0) print(context, data.join('\n'))
  if (!plan.HasChanges) {
    if (!options.isDryRun) await fillVolumes(context, stack, fillings, planAgain)
    const left = options.isDryRun ? undefined : await resumeUnfinished(context, stack, request, state, options)
    return { plan, state, ...(left !== undefined && { rollout: { ...base, ...left } }) }
  }
  print(
    context,
    showPlan(withoutFilled(plan.Changes, fillings), { request, running, showsValues: options.showsValues }),
  )
  print(context, `Plan: ${countChanges(plan.Changes)}`)
  const origin = state.revisions[0]?.Origin
  await confirmRisks(
    context,
    [
      ...otherProject(stack, origin, request.Origin),
      ...lostVariables(request, options.variables, { origin, services: running }),
      ...(await risksOf(context, plan, request, running)),
      ...(options.mayDowngrade ? [] : await downgradesOf(request, state.services)),
    ],
    options.isAgreed || options.isDryRun,
  )
  if (options.isDryRun) return { plan, state }
  await fillVolumes(context, stack, fillings, planAgain)
  await confirmUnfinished(context, stack, state)
  const { Revision: revision } = await sendRequest(context, stack, request, {
    ...options,
    planId: plan.ID,
    isWatched: true,
  })
  if (!options.wait) await report(context, { stack, revision }, 'left')
  const isRestart = revision === plan.Revision && state.revisions[0]?.Unconfirmed !== true
  return { plan, state, rollout: { ...base, revision, before: state.services, isRestart } }
}

function withoutUnselected({ services }: StackState, { unselected }: RollOutOptions): StackState['services'] {
  return services.filter(({ Spec }) => !unselected.includes(Spec?.Name ?? ''))
}

function namesOf({ Services }: StackRequest): readonly string[] {
  return (Services ?? []).map(({ Name = '' }) => Name)
}
