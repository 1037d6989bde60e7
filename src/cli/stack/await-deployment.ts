import type { StackDeployRequest, StackPlan } from '../../api/engine/stack-json.ts'
import { AFTER_FAILURE, revisionCause } from '../../api/swarm/stack.ts'
import { poll } from '../../base/async/poll.ts'
import { hasCode, messageOf, ShoalError } from '../../base/errors.ts'
import { hasRemoteCode } from '../../client/api-client.ts'
import { printError, type CliContext } from '../cli-context.ts'
import { connectionLost, reconnecting } from '../up/connection.ts'
import { printKeptFolders } from './kept-folders.ts'
import { withAddressCause, type AddressFailure } from './read-addresses.ts'
import { CLIENT_HEADERS, readOutcome, readRevisions, type Revision } from './read-revisions.ts'
import { stackPath, stackServices } from './stack-services.ts'
import { StartFailure } from './start-failure.ts'
import { awaitJobs, tasksOf, watchStack, type Deployment, type WatchOptions, type WatchResult } from './watch-stack.ts'
/** Waits for the outcome of a deployment, and for the rollback that the leader makes if it has failed. */

const POLL_MS = 300
const SCREEN = { rows: 24, columns: 80 }
/** The rows that a rollback prints: its first and last line, with hints, and the progress of a service. */
const ROLLBACK_ROWS = { own: 6, perService: 3 }

export interface AwaitOptions extends WatchOptions {
  /** The failure policy that the deploy request gave the leader. */
  readonly onFailure: StackDeployRequest['OnFailure']
}

export type StackDeployment = Deployment & { readonly stack: string; readonly revision: number }

/** A failed deployment, after any rollback. Its cause has been printed. */
export class DeploymentFailed extends ShoalError {
  readonly failure: StartFailure | AddressFailure
  readonly rolledBackTo: number | undefined

  constructor(stack: string, failure: StartFailure | AddressFailure, { text, rolledBackTo }: RollbackOutcome) {
    super('failed-precondition', 'stack-failed', `The deployment of ${stack} ${text}`, { cause: failure })
    this.failure = failure
    this.rolledBackTo = rolledBackTo
  }
}

interface RollbackOutcome {
  readonly text: string
  readonly rolledBackTo?: number
  readonly hasShownProgress?: true
}

/** @throws DeploymentFailed; ShoalError `stack-changed` if something replaces the deployment, `connection-lost` */
export async function awaitDeployment(
  context: CliContext,
  deployment: StackDeployment,
  options: AwaitOptions,
): Promise<WatchResult> {
  try {
    return await reconnecting(context, async () => watchStack(context, deployment.stack, deployment, options))
  } catch (error) {
    if (hasRemoteCode(error, 'not-signed-in')) throw connectionLost(error)
    if (!(error instanceof StartFailure)) throw error
    const failure = await reconnecting(context, async () => withAddressCause(context, deployment, error))
    printError(context, failure.message)
    const rollbackOutcome = await reconnecting(context, async () => awaitRollbackOutcome(context, deployment, options))
    if (rollbackOutcome.hasShownProgress && !options.quiet && mayHaveScrolled(failure.message, deployment))
      printError(context, `Cause: ${failure.message.split('\n')[0]}`)
    throw new DeploymentFailed(deployment.stack, failure, rollbackOutcome)
  }
}

/** Whether the progress of a rollback may have pushed the first line of a failure off the screen. */
function mayHaveScrolled(message: string, { services }: Deployment): boolean {
  const rows = message.split('\n').reduce((sum, line) => sum + Math.ceil((line.length || 1) / SCREEN.columns), 0)
  return rows + ROLLBACK_ROWS.own + ROLLBACK_ROWS.perService * services.length > SCREEN.rows
}

async function awaitRollbackOutcome(
  context: CliContext,
  deployment: StackDeployment,
  options: AwaitOptions,
): Promise<RollbackOutcome> {
  const { stack, revision } = deployment
  if (revision === 0) return notRolledBack('some managers are too old to keep revisions of stacks')
  const revisions = await awaitFailurePolicy(context, deployment)
  const [watchedRevision, next] = [revision, revision + 1].map(number => revisions.find(each => each.Number === number))
  if (watchedRevision === undefined) return { text: 'has failed, and the stack was removed.' }
  if (watchedRevision.Outcome === undefined ? deployment.isRestart : watchedRevision.Outcome.State === 'succeeded')
    return { text: 'is not rolled back, because it did not change the version of that service.' }
  if (next?.RollbackTo !== undefined && revisionCause(next) === 'automatic-rollback') {
    // The message says more only if old values of secrets are in use afterwards.
    if (next.Message !== `rollback to ${next.RollbackTo}${AFTER_FAILURE}`)
      printError(context, `WARNING: ${next.Message}`)
    return awaitRollback(context, { stack, revision: next.Number }, next.RollbackTo, options)
  }
  if (watchedRevision.RollbackNote !== undefined) return notRolledBack(watchedRevision.RollbackNote)
  // `Unconfirmed`: a client watched the rollout, which has not succeeded. `Unapproved`: it failed or was superseded.
  const lastGoodRevision = revisions.find(
    each => each.Number < revision && !each.Unconfirmed && !each.Unapproved,
  )?.Number
  const clientMustRollBack = watchedRevision.Outcome === undefined && options.onFailure !== undefined
  if (clientMustRollBack && lastGoodRevision !== undefined)
    return rollBackForOlderManagers(context, deployment, lastGoodRevision, options)
  if (clientMustRollBack && options.onFailure === 'rollback-or-remove' && revisions[0]?.Number === 1) {
    await context.api().delete(stackPath(stack))
    return { text: 'has failed, and the stack was removed.' }
  }
  if (lastGoodRevision !== undefined)
    return { text: `has failed, and the stack was not rolled back. To go back: shoal stack rollback ${stack}` }
  return {
    text:
      'has failed, and there is no earlier version that ran. Its services and their data are kept: fix the cause and ' +
      `deploy again, or remove them with: shoal stack rm ${stack}`,
  }
}

function notRolledBack(reason: string): RollbackOutcome {
  return { text: `has failed, and was not rolled back: ${reason}` }
}

/** The stack's revisions, once the leader has carried out the failure policy or has given up. */
async function awaitFailurePolicy(
  context: CliContext,
  { stack, revision }: StackDeployment,
): Promise<readonly Revision[]> {
  let lastPrinted: string | undefined
  const read = async (): Promise<readonly Revision[] | undefined> => {
    const revisions = await readRevisions(context, stack)
    // The leader clears `OnFailure` when it is done. Until then, `RollbackNote` says what the rollback is waiting for.
    const { OnFailure, RollbackNote: awaited } = revisions.find(each => each.Number === revision) ?? {}
    if (OnFailure === undefined) return revisions
    if (awaited !== undefined && awaited !== lastPrinted)
      printError(context, `Waiting for ${awaited}, before the rollback`)
    lastPrinted = awaited
    return undefined
  }
  return (await poll(read, { clock: context.clock, signal: context.signal, intervalMs: POLL_MS })) ?? []
}

async function awaitRollback(
  context: CliContext,
  { stack, revision }: Pick<StackDeployment, 'stack' | 'revision'>,
  target: number,
  options: AwaitOptions,
): Promise<RollbackOutcome> {
  printError(context, `Rolling the stack ${stack} back to revision ${target}`)
  const before = await stackServices(context, stack)
  printKeptFolders(context, before)
  try {
    await watchStack(context, stack, { services: [], before, revision, awaitsRevisionOnly: true }, options)
  } catch (error) {
    if (!(error instanceof StartFailure) && !hasCode(error, 'stack-changed')) throw error
    const cause = error instanceof StartFailure ? await withAddressCause(context, { stack, revision }, error) : error
    return {
      text: `has failed, and the rollback to revision ${target} did not finish: ${messageOf(cause)}`,
      hasShownProgress: true,
    }
  }
  return {
    text: `has failed, and was rolled back to revision ${target}.`,
    rolledBackTo: target,
    hasShownProgress: true,
  }
}

/** Rolls back from the client, because the leader does not while any manager runs version 0.3.0 or earlier. */
async function rollBackForOlderManagers(
  context: CliContext,
  { stack, revision }: StackDeployment,
  target: number,
  options: AwaitOptions,
): Promise<RollbackOutcome> {
  await awaitJobs(context, stack)
  if ((await tasksOf(context, stack)).some(({ Status }) => Status?.Initializing))
    return notRolledBack(
      `a server is initialising its data. To go back anyway: shoal stack rollback ${stack} ${target}`,
    )
  const [path, body] = [stackPath(stack, 'rollback'), { Revision: target, AfterFailure: true }]
  // Never roll back over a newer deployment: `readOutcome` throws if there is one, and the plan's ID makes the rollback
  // fail if one arrives after that check.
  const plan = (await context.api().post(path, body, { plan: true })) as StackPlan
  await readOutcome(context, stack, revision)
  const made = await context.api().json('POST', path, { body: { ...body, PlanID: plan.ID }, headers: CLIENT_HEADERS })
  return awaitRollback(context, { stack, revision: made.Revision }, target, options)
}
