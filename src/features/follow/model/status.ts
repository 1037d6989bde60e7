/** Derives state, reason and remedy from a followed stack's record, for `stack status` and for trouble reports. */
import type { FollowedStack, SyncResult } from '../../../api/generated/follow.ts'
import { safeError, someNames } from '../../../api/swarm/trouble/new-trouble.ts'
import type { FollowState } from './json.ts'

export interface StatusSummary {
  readonly state: FollowState
  readonly reason: string
  readonly remedy: string
}

/** Returns the stack's sync status. If several conditions apply, the most urgent wins. */
export function summarizeStatus(name: string, followed: FollowedStack, isPaused: boolean): StatusSummary {
  const { run, generation, order, answered } = followed
  const plain = (state: FollowState): StatusSummary => ({ state, reason: '', remedy: '' })
  const outage = unreachableRepoStatus(name, followed)
  if (outage !== undefined) return outage
  if (run === undefined || run.generation !== generation) return plain('pending')
  if ((run.isRunning && run.heldBy === 0) || (order?.number ?? 0) > answered) return plain('syncing')
  const paused: StatusSummary = {
    state: 'paused',
    reason: 'The update of a service is paused, so not all of its tasks run this commit.',
    remedy: `Continue with "shoal service resume", or roll back with "shoal stack rollback ${name}".`,
  }
  return (
    rollbackHoldStatus(name, followed) ??
    failureStatus(name, followed) ??
    plannedStatus(name, followed) ??
    driftStatus(name, followed) ??
    (isPaused ? paused : { ...plain('synced'), reason: followed.result?.reason ?? '' })
  )
}

export function unreachableRepoStatus(
  name: string,
  { sourceError, isRefError }: FollowedStack,
): StatusSummary | undefined {
  if (sourceError === '') return undefined
  if (isRefError)
    return {
      state: 'unreachable',
      reason: safeError(sourceError),
      remedy: 'Correct the repository, or repeat "shoal stack follow" with #refs/heads/NAME or #refs/tags/NAME.',
    }
  const remedy = /host key/i.test(sourceError)
    ? 'If its host key was really replaced, repeat "shoal stack follow" with --new-host-key.'
    : /Permission denied/.test(sourceError)
      ? `Give the repository the deploy key that "shoal stack status ${name}" shows.`
      : /Authentication failed|could not read Username|error: 40[13]/.test(sourceError)
        ? 'Repeat "shoal stack follow" with --username and --password-stdin.'
        : /certificate/.test(sourceError)
          ? 'If it uses a private CA, repeat "shoal stack follow" with --ca-cert.'
          : 'The stack keeps running, and the leader keeps trying. To correct the address, repeat "shoal stack follow".'
  return { state: 'unreachable', reason: safeError(`The repository cannot be read: ${sourceError}`), remedy }
}

export function failureStatus(name: string, { result, resultCommit, run }: FollowedStack): StatusSummary | undefined {
  if (result === undefined || !hasFailed(result)) return undefined
  const commit = resultCommit?.id.slice(0, 7) ?? ''
  const detailsHint = `See the details with "shoal stack status ${name}".`
  const reason = `Commit ${commit} is not deployed. ${result.reason}`
  if (result.outcome === 'unconfirmed') {
    const flags = run?.order?.prunes === true ? '--prune --yes' : '--yes'
    const newest = run?.commit?.id.slice(0, 7) ?? commit
    const remedy = `${detailsHint} If it is intended: "shoal stack sync ${name} --commit ${newest} ${flags}".`
    return { state: 'unconfirmed', reason, remedy }
  }
  const isRetried = run !== undefined && run.retryAtMs > 0 && run.heldBy === 0
  const next = isRetried ? 'It is tried again.' : `Push a correction, or try again with "shoal stack sync ${name}".`
  return {
    state: result.outcome === 'rolled-back' ? 'rolled back' : 'failed',
    reason,
    remedy: `${detailsHint} ${next}`,
  }
}

export function driftStatus(name: string, { drift }: FollowedStack): StatusSummary | undefined {
  if (drift.length === 0) return undefined
  return {
    state: 'drifted',
    reason: `Changed by other means than git: ${someNames(drift)}.`,
    remedy:
      `Commit the change, or revert it with "shoal stack sync ${name}". ` +
      'The next commit that changes this stack reverts it too.',
  }
}

export function hasFailed({ outcome }: SyncResult): boolean {
  return outcome !== 'synced' && outcome !== 'planned'
}

function rollbackHoldStatus(name: string, { run }: FollowedStack): StatusSummary | undefined {
  if (!run?.heldBy) return undefined
  const reason = `Revision ${run.heldBy} is a rollback, which holds until the next commit that changes this stack.`
  return { state: 'held', reason, remedy: `Push a correction, or end it with "shoal stack sync ${name}".` }
}

function plannedStatus(name: string, { result, resultCommit }: FollowedStack): StatusSummary | undefined {
  if (result?.outcome !== 'planned') return undefined
  const commit = resultCommit?.id.slice(0, 7) ?? ''
  const remedy = `Deploy it with "shoal stack sync ${name} --commit ${commit}".`
  return { state: 'planned', reason: `Commit ${commit} would change the stack.`, remedy }
}
