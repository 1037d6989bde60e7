import type { Stack } from '../../api/engine/stack-json.ts'
import type { RolloutOutcome } from '../../api/engine/swarm-json.ts'
import { revisionCause } from '../../api/swarm/stack.ts'
import { ShoalError } from '../../base/errors.ts'
import type { CliContext } from '../cli-context.ts'
import { stackPath } from './stack-services.ts'

export type Revision = Stack['Revisions'][number]

/** Identifies this client, which `stack history` shows for each revision. */
export const CLIENT_HEADERS = { 'user-agent': 'shoal' }

/** A stack's revisions, newest first; empty if the stack does not exist. */
export async function readRevisions(context: CliContext, stack: string): Promise<readonly Revision[]> {
  try {
    return (await context.api().get(stackPath(stack))).Revisions
  } catch (error) {
    if (error instanceof ShoalError && error.kind === 'not-found') return []
    throw error
  }
}

export interface RevisionState {
  /** Undefined while some managers are too old to store outcomes. */
  readonly outcome: RolloutOutcome | undefined
  readonly createdAt: string
  /** A client has deployed a newer revision. */
  readonly isOutdated: boolean
}

/** A deployment has made its revision, which was replaced or removed before its rollout had ended. */
export class RevisionLostError extends ShoalError {
  /** Somebody has changed or removed the stack's services, as opposed to deploying another revision. */
  readonly isByHand: boolean
  constructor(message: string, isByHand: boolean) {
    super('conflict', 'stack-changed', message)
    this.isByHand = isByHand
  }
}

/**
 * @param createdAt from an earlier call; distinguishes the revision from one of the same number in a recreated stack
 * @throws RevisionLostError
 */
export async function readOutcome(
  context: CliContext,
  stack: string,
  number: number,
  createdAt?: string,
): Promise<RevisionState> {
  const revisions = await readRevisions(context, stack)
  const revision = revisions.find(each => each.Number === number && each.CreatedAt === (createdAt ?? each.CreatedAt))
  const newer = revisions.find(each => each.Number > number && revisionCause(each) !== 'outside-change')
  const outcome = revision?.Outcome
  if (revision !== undefined && (outcome === undefined ? newer === undefined : outcome.State !== 'superseded'))
    return { outcome, createdAt: revision.CreatedAt, isOutdated: newer !== undefined }
  const what =
    newer === undefined
      ? `this deployment (revision ${number}) has ended, because ${outcome?.Reason ?? 'its stack was removed'}`
      : `revision ${newer.Number} of the stack ${stack} has replaced this deployment (revision ${number})`
  throw new RevisionLostError(`${what}; see shoal stack history ${stack}`, newer === undefined)
}
