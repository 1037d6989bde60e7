/** The decisions about a commit of a followed stack that read no file. */
import { ANY_COMPOSE_FILE, type CheckoutOrder } from '../model/follow-order.ts'
import type { SyncResult } from '../../../api/generated/follow.ts'
import { someNames } from '../../../api/swarm/trouble/new-trouble.ts'
import { ShoalError } from '../../../base/errors.ts'
import type { Outcome } from '../../../cli/up/roll-out.ts'

/**
 * A file that appears or vanishes changes what `shoal up` reads by default, and nobody is there to notice.
 * @param found the files that this commit would be deployed from
 * @throws ShoalError `source-changed`
 */
export function refuseOtherFiles(
  { files }: Pick<CheckoutOrder, 'files'>,
  found: readonly string[],
  isDockerfile: boolean,
): void {
  const isAny = files[0] === ANY_COMPOSE_FILE
  if (files.length === 0 || (isAny ? !isDockerfile : found.join() === files.join())) return
  const message =
    `the stack is deployed from ${isAny ? 'a Compose file' : files.join(' and ')}, but this commit would be deployed ` +
    `from ${found.join(' and ')}. If that is intended, repeat "shoal stack follow" with -f ${found.join(' -f ')}`
  throw new ShoalError('failed-precondition', 'source-changed', message)
}

/** The result of a `shoal up` that has ended without an error. */
export function resultOf({ hasChanges, revision, orphans }: Outcome, isDryRun: boolean): Partial<SyncResult> {
  if (hasChanges && isDryRun) return { outcome: 'planned' }
  const reason = orphans.length === 0 ? '' : `No longer in the files, and left running: ${someNames(orphans)}.`
  return { outcome: 'synced', revision, reason }
}
