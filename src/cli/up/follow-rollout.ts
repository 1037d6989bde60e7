import type { RolloutAnswer, RolloutReport, StackPlan } from '../../api/engine/stack-json.ts'
import { ROLLOUT_LEASE_MS } from '../../api/swarm/stack.ts'
import { hasCode, messageOf, ShoalError } from '../../base/errors.ts'
import { poll } from '../../base/async/poll.ts'
import { isUnknownRoute, hasRemoteCode } from '../../client/api-client.ts'
import { hasText } from '../../client/error-text.ts'
import { printError, type CliContext } from '../cli-context.ts'
import { rollbackStack } from '../stack/deploy/deploy-to-shoal.ts'
import { awaitJobs } from '../stack/deploy/running-jobs.ts'
import { pathOf, stackServices } from '../stack/deploy/stack-services.ts'
import { watchStack, type Deployment, type Watched } from '../stack/deploy/watch-stack.ts'
import { changedContext } from './choose-cluster.ts'
import { connectionLost, reconnecting } from './reconnect.ts'
import { fallbackOf, readRevisions } from './stack-state.ts'
import { replanning } from './take-turns.ts'

const REPORT_MS = ROLLOUT_LEASE_MS / 4

export interface Rollout extends Deployment {
  readonly stack: string
  readonly revision: number
  /** It only replaces the tasks of a revision that has run before, so there is nothing to take back. */
  readonly isRestart?: boolean
}
export interface FollowOptions {
  readonly quiet: boolean
  readonly rollback: boolean
}

/**
 * Waits for a revision and confirms it, or takes it back. Other clients are told to wait meanwhile.
 * @throws ShoalError `stack-failed`; `stack-changed` if another deployment replaces this one
 */
export async function followRollout(context: CliContext, rollout: Rollout, options: FollowOptions): Promise<Watched> {
  const { stack } = rollout
  const [ended, replaced] = [new AbortController(), new AbortController()]
  void keepReporting(context, rollout, ended.signal, by => replaced.abort(replacedError(rollout, by)))
  const watching = changedContext(context, { signal: AbortSignal.any([context.signal, replaced.signal]) })
  let state: RolloutReport['State'] = 'left'
  try {
    const watched = await reconnecting(watching, async () => watchStack(watching, stack, rollout, options))
    await refuseReplaced(context, rollout)
    if (watched.paused.length === 0) state = 'succeeded'
    return watched
  } catch (error) {
    if (hasRemoteCode(error, 'not-signed-in')) throw connectionLost(error)
    if (!hasCode(error, 'stack-failed')) throw error
    printError(context, messageOf(error))
    throw new ShoalError('failed-precondition', 'stack-failed', await takeBack(context, rollout, options), {
      cause: error,
    })
  } finally {
    ended.abort()
    // Without the report the next deployment waits for a few seconds, and checks this revision itself.
    await report(context, rollout, state).catch(() => undefined)
  }
}

/** @returns the later revision that has replaced this one; 0: none, or the managers are too old to say */
export async function report(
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

async function keepReporting(
  context: CliContext,
  rollout: Rollout,
  signal: AbortSignal,
  onReplaced: (by: number) => void,
): Promise<void> {
  const once = async (): Promise<undefined> => {
    // The watcher notices an outage itself.
    const by = await report(context, rollout, 'watching').catch(() => 0)
    if (by !== 0) onReplaced(by)
    return undefined
  }
  await poll(once, { clock: context.clock, intervalMs: REPORT_MS, signal }).catch(() => undefined)
}

async function refuseReplaced(context: CliContext, rollout: Rollout): Promise<void> {
  const by = await reconnecting(context, async () => report(context, rollout, 'watching'))
  if (by !== 0) throw replacedError(rollout, by)
}

function replacedError({ stack, revision }: Rollout, by: number): ShoalError {
  const message =
    `revision ${by} of the stack ${stack} has replaced this deployment (revision ${revision}), and is left alone; ` +
    `see shoal stack history ${stack}`
  return new ShoalError('conflict', 'stack-changed', message)
}

/** @returns the outcome in words */
async function takeBack(context: CliContext, rollout: Rollout, options: FollowOptions): Promise<string> {
  const { stack, revision } = rollout
  const target = fallbackOf(await reconnecting(context, async () => readRevisions(context, stack)), revision)?.Number
  const failed = `The deployment of ${stack} has failed`
  if (rollout.isRestart === true) return `${failed}. It changed nothing but the tasks, so it is not rolled back.`
  if (target === undefined)
    return (
      `${failed}, and there is no earlier version that ran. Its services and their data ` +
      `are kept: fix the cause and deploy again, or remove them with: shoal stack rm ${stack}`
    )
  if (!options.rollback) return `${failed}, and was left as it is. To go back: shoal stack rollback ${stack} ${target}`
  try {
    await rollBack(context, rollout, target, options)
  } catch (error) {
    if (context.signal.aborted || hasCode(error, 'stack-changed')) throw error
    return `${failed}, and the rollback to revision ${target} did not finish: ${messageOf(error)}`
  }
  return `${failed}, and was rolled back to revision ${target}.`
}

async function rollBack(
  context: CliContext,
  rollout: Rollout,
  target: number,
  { quiet }: FollowOptions,
): Promise<void> {
  const { stack } = rollout
  await reconnecting(context, async () => awaitJobs(context, stack))
  const before = await reconnecting(context, async () => stackServices(context, stack))
  await refuseReplaced(context, rollout)
  printError(context, `Rolling the stack ${stack} back to revision ${target}`)
  const send = async (): Promise<void> => {
    // The plan comes before the check, so that a deployment between the two is not overwritten either.
    const plan = await context.api().post<StackPlan>(pathOf(stack, 'rollback'), { Revision: target }, { plan: true })
    // Also after an attempt whose answer was lost.
    if (!plan.HasChanges) return
    await refuseReplaced(context, rollout)
    await rollbackStack(context, stack, target, { wait: false, quiet, isAfterFailure: true, planId: plan.ID })
  }
  await reconnecting(context, async () => replanning(send))
  await reconnecting(context, async () => watchStack(context, stack, { services: [], before }, { quiet }))
}
