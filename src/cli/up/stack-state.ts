import type { Stack } from '../../api/engine/stack-json.ts'
import type { Service } from '../../api/engine/swarm-json.ts'
import { AFTER_FAILURE, NOTED_MESSAGE } from '../../api/swarm/stack.ts'
import { ShoalError } from '../../base/errors.ts'
import type { CliContext } from '../cli-context.ts'
import { pathOf, stackServices } from '../stack/deploy/stack-services.ts'

export type Revision = Stack['Revisions'][number]

/** A stack at one moment; both lists are empty for a new one. */
export interface StackState {
  /** Newest first. */
  readonly revisions: readonly Revision[]
  readonly services: readonly Service[]
}

export async function readState(context: CliContext, stack: string): Promise<StackState> {
  const [revisions, services] = await Promise.all([readRevisions(context, stack), stackServices(context, stack)])
  return { revisions, services }
}

export async function readRevisions(context: CliContext, stack: string): Promise<readonly Revision[]> {
  try {
    return (await context.api().get<Stack>(pathOf(stack))).Revisions
  } catch (error) {
    if (error instanceof ShoalError && error.kind === 'not-found') return []
    throw error
  }
}

/** The last deployment, if nobody has seen it run. */
export function unfinishedOf({ revisions }: StackState): Revision | undefined {
  if (revisions[0]?.Unconfirmed !== true) return undefined
  return revisions.find(({ Message }) => Message !== NOTED_MESSAGE) ?? revisions.at(-1)
}

/** Where to go back to from a failed revision: others that never ran are skipped. */
export function fallbackOf(revisions: readonly Revision[], failed: number): Revision | undefined {
  return revisions.find(
    revision => revision.Number < failed && revision.Unconfirmed !== true && revision.Unapproved !== true,
  )
}

/** Keeps a slow build from overwriting what was deployed meanwhile. @throws ShoalError `stack-changed` */
export function refuseOvertaken(stack: string, start: StackState, now: StackState): void {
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
 * What somebody else has deployed between two moments, in words. Scaling, scheduled runs and rollbacks after a failure
 * are nobody's work that could be lost.
 */
function deployedBetween(start: StackState, now: StackState): string | undefined {
  const [base] = start.revisions
  const isKept = now.revisions.some(({ Number, CreatedAt }) => Number === base?.Number && CreatedAt === base.CreatedAt)
  if (base !== undefined && !isKept) return now.revisions.length === 0 ? 'it was removed' : 'it was deployed anew'
  const newer = now.revisions.filter(({ Number }) => Number > (base?.Number ?? 0))
  const deployed = newer.find(({ Message }) => Message !== NOTED_MESSAGE && !Message.endsWith(AFTER_FAILURE))
  if (deployed !== undefined) return `revision ${deployed.Number} was deployed at ${deployed.CreatedAt}`
  if (newer.some(({ Message }) => Message.endsWith(AFTER_FAILURE))) return undefined
  const containerOf = (service: Service | undefined): string =>
    JSON.stringify(service?.Spec?.TaskTemplate?.ContainerSpec)
  const changed = now.services.find(
    service =>
      service.UpdateStatus?.State?.startsWith('rollback') !== true &&
      containerOf(service) !== containerOf(start.services.find(({ ID }) => ID === service.ID)),
  )
  return changed === undefined ? undefined : `the service ${changed.Spec?.Name} was changed`
}
