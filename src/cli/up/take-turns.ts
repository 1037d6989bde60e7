import type { StackPlan, StackRequest } from '../../api/engine/stack-json.ts'
import { poll } from '../../base/async/poll.ts'
import { hasRemoteCode } from '../../client/api-client.ts'
import { printError, type CliContext } from '../cli-context.ts'
import { planRequest } from '../stack/deploy/deploy-to-shoal.ts'
import { awaitJobs, jobsAmong } from '../stack/deploy/running-jobs.ts'
import { readState, refuseOvertaken, unfinishedOf, type StackState } from './stack-state.ts'

const POLL_MS = 500
/** Plans that the autoscaler or the like may outdate, one after the other. */
const PLANS_MAX = 5

export interface Turn {
  readonly plan: StackPlan
  readonly state: StackState
}

/**
 * Plans a request once no other client follows a rollout, and no job runs that it would replace.
 * The plan's ID guards the time until the deployment.
 * @param start the stack before the request was made
 * @throws ShoalError `stack-changed`
 */
export async function planInTurn(
  context: CliContext,
  stack: string,
  request: StackRequest,
  start: StackState,
  options: { readonly prune: boolean; readonly withRegistryAuth: boolean; readonly isDryRun?: boolean },
): Promise<Turn> {
  let [isTold, hasWaited] = [false, false]
  const attempt = async (): Promise<Turn | undefined> => {
    const plan = await planRequest(context, stack, request, options)
    const isAsBefore = plan.Revision === start.revisions[0]?.Number && unfinishedOf(start) === undefined
    const state = isAsBefore && !plan.HasChanges ? start : await readState(context, stack)
    if (plan.HasChanges) refuseOvertaken(stack, start, state)
    // A deployment between the plan and the state makes the plan say too little.
    const isFresh = (state.revisions[0]?.Number ?? 0) <= plan.Revision
    if (options.isDryRun === true) return { plan, state }
    if (plan.Watched !== true && isFresh) {
      const jobs = jobsAmong(state.services)
      if (!plan.Changes.some(({ Name, Restarts }) => jobs.has(Name) && Restarts) || hasWaited) return { plan, state }
      await awaitJobs(context, stack)
      hasWaited = true
      return undefined
    }
    if (!isTold && isFresh) printError(context, `Waiting for another deployment of ${stack} to end`)
    isTold ||= isFresh
    return undefined
  }
  return (await poll(attempt, { clock: context.clock, intervalMs: POLL_MS, signal: context.signal })) as Turn
}

/** Repeats planning and deploying while the managers refuse the plan as outdated. */
export async function replanning<T>(work: () => Promise<T>): Promise<T> {
  for (let plans = 1; ; plans++)
    try {
      return await work()
    } catch (error) {
      if (plans === PLANS_MAX || !hasRemoteCode(error, 'plan-outdated')) throw error
    }
}
