/** What the command line and the dashboard say of a stack's revisions and rollbacks. */
import { dashboardPersonOf } from '../dashboard/access.ts'
import { revisionCause } from '../swarm/stack.ts'
import type { Stack, StackPlan } from './stack-json.ts'

type Revision = Stack['Revisions'][number]

const COMMIT_DIGITS = 7

/** Who made a revision. `Origin` is ignored for rollbacks and restores (which have a `Message`): they only copy it. */
export function personOf({ Client, Cause, Message, Origin, Person }: Revision): string {
  if (revisionCause({ Cause, Message }) === 'automatic-rollback') return ''
  return dashboardPersonOf(Client) ?? ((Message === '' && Origin?.Person) || (Person ?? ''))
}

/** A revision's message with the rotations that it is the first to use; only those if it changes nothing else. */
export function withRotations(message: string, { Rotations = [], IsRotation }: Revision): string {
  return [...(IsRotation === true || message === '' ? [] : [message]), ...Rotations].join('; ')
}

/** "revision 3 (commit 1a2b3c4, Fix the cart)" */
export function targetText({ Revision, Commit }: NonNullable<StackPlan['Target']>): string {
  if (Commit === undefined) return `revision ${Revision}`
  const subject = Commit.Subject && `, ${Commit.Subject}`
  return `revision ${Revision} (commit ${Commit.ID.slice(0, COMMIT_DIGITS)}${subject})`
}

/** Whether a rollback gives a secret a value that has been replaced. */
export function restoresSecrets({ Changes }: Pick<StackPlan, 'Changes'>): boolean {
  return Changes.some(({ Kind, Fields }) => Kind === 'secret' && Fields.some(({ Path }) => Path === 'Data'))
}
