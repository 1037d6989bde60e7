/**
 * Decides when a commit is deployed or retried, and records the results. A poll that finds no change writes nothing.
 */
import { fingerprintsOf } from '../../../../manager/stack/fingerprints.ts'
import { currentContent } from '../../../../manager/control/revision-content.ts'
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { make } from '../../../api/codec/codec.ts'
import type {
  FollowedStack,
  ReportHeadRequest,
  ReportHeadResponse,
  ReportSyncRequest,
  SyncDeployment,
  SyncOrder,
  SyncResult,
  SyncRun,
} from '../../../api/generated/follow.ts'
import type { StackCommit, StackRevision } from '../../../api/generated/objects.ts'
import { delayAfter } from '../../../base/async/backoff.ts'
import { ANY_COMPOSE_FILE } from '../model/deploy-request.ts'
import { hasFailed } from '../model/status.ts'
import { withDrift } from './drift.ts'
import { FOLLOWED_STACK } from './records.ts'

const RETRY_BACKOFF = { baseMs: 10_000, maxMs: 15 * 60_000 }
/** How long a newer commit waits for the rollout of the last one, which it may be meant to fix. */
const ROLLOUT_WAIT_MS = 30_000
const RETRIES_MAX: Readonly<Record<SyncResult['retry'], number>> = { never: 0, twice: 2, always: Infinity }

export function recordHeadAndPlanRun(tx: StoreTx, request: ReportHeadRequest, nowMs: number): ReportHeadResponse {
  const { name, head, sourceError } = request
  const stored = FOLLOWED_STACK.get(tx, name)?.value
  if (stored?.generation !== request.generation) return make('ReportHeadResponse', {})
  // A manual sync request is handled only by a poll that started after the request.
  const order = stored.order?.number === request.order && request.order > stored.answered ? stored.order : undefined
  const refusal = head === undefined ? sourceError : describeCommitMismatch(order, head)
  const answer = order !== undefined && refusal !== '' ? { answered: order.number, refusal } : undefined
  const resolved = withResolvedRef(stored, request.ref)
  const followed = withDrift(tx, name, resolved, nowMs)
  const run = head && dueRun(followed, head, answer === undefined ? order : undefined, nowMs)
  const begun = run !== undefined && request.begins ? beginRun(followed, run) : undefined
  // A successful ls-remote does not clear the error while a fetch is pending: the server may still fail every fetch.
  const outage = run !== undefined && !request.begins ? undefined : sourceErrorUpdate(followed, request, nowMs)
  if (resolved !== stored || (answer ?? begun ?? outage) !== undefined)
    FOLLOWED_STACK.put(tx, name, { ...followed, ...answer, ...begun, ...outage })
  if (run === undefined) return make('ReportHeadResponse', {})
  const missingImage = run.failures > 0 ? (followed.result?.missingImage ?? '') : ''
  const known = { run, missingImage, files: followed.files }
  const open = unreportedRevision(tx, name, followed)
  if (open === undefined) return { ...known, digests: skippableInputDigests(followed, run) }
  const isStuck = open.commit?.id === followed.run?.commit?.id && nowMs - open.createdAtMs >= ROLLOUT_WAIT_MS
  const inputs = run.generation === followed.run?.generation ? open.inputs : undefined
  const mayTakeOver = run.order === undefined && open.outcome?.isProvisional === false
  const digests = (mayTakeOver && inputs?.digests) || []
  return { ...known, files: inputs?.files ?? known.files, digests, isStuck, openRevision: open.number }
}

/** The revision of a sync that has recorded no result: it is under way, has lost its leader, or was overtaken. */
function unreportedRevision(
  view: StoreView,
  name: string,
  { lastDeployment }: FollowedStack,
): StackRevision | undefined {
  const isUnreported = ({ commit, message, createdAtMs }: StackRevision): boolean =>
    commit !== undefined && message === '' && createdAtMs > (lastDeployment?.endedAtMs ?? 0)
  return view.get('stack', name)?.revisions.findLast(isUnreported)
}

export function recordSyncResult(tx: StoreTx, { name, generation, result }: ReportSyncRequest, nowMs: number): void {
  const followed = FOLLOWED_STACK.get(tx, name)?.value
  const run = followed?.run
  if (followed?.generation !== generation || run?.isRunning !== true || result === undefined) return
  const last = result.isUnchanged ? followed.lastDeployment : undefined
  const ended =
    last === undefined
      ? withAttemptResult(tx, name, followed, run, result, nowMs)
      : withUnchangedCommit(followed, last, result)
  FOLLOWED_STACK.put(tx, name, withDrift(tx, name, { ...followed, ...ended }, nowMs))
}

/** Starts a run. A manually rolled-back stack must not show as drifted while the next commit is checked. */
function beginRun(followed: FollowedStack, run: SyncRun): Partial<FollowedStack> {
  return { run, ...(followed.run?.heldBy && { drift: [] }) }
}

/** The last deployment's digests, for skipping an unchanged commit. Empty if this run must deploy regardless. */
function skippableInputDigests(followed: FollowedStack, run: SyncRun): readonly string[] {
  const { run: last, result } = followed.lastDeployment ?? {}
  const isRetry = run.beganAtMs === last?.beganAtMs
  return run.order !== undefined || run.generation !== last?.generation || isRetry ? [] : (result?.digests ?? [])
}

/** Records an unchanged commit. It inherits the last deployment's state, including failure, retries and rollback. */
function withUnchangedCommit(followed: FollowedStack, last: SyncDeployment, { digests }: SyncResult): FollowedStack {
  const commit = followed.run?.commit
  // After a build, these digests save the next commit from building again.
  const result = { ...last.result, ...(digests.length > 1 && { digests }) }
  const isSynced = result.outcome === 'synced'
  return make('FollowedStack', {
    ...followed,
    run: { ...last.run, commit },
    result,
    resultCommit: isSynced ? commit : last.commit,
    lastDeployment: { ...last, result },
    ...(isSynced && { synced: commit }),
  })
}

function withAttemptResult(
  view: StoreView,
  name: string,
  followed: FollowedStack,
  run: SyncRun,
  result: SyncResult,
  nowMs: number,
): FollowedStack {
  const failures = hasFailed(result) ? run.failures + 1 : 0
  const isRetried = failures > 0 && failures <= RETRIES_MAX[result.retry]
  const isRepeatedFailure = run.failures > 0 && failures > 0
  const ended = {
    ...run,
    isRunning: false,
    failures,
    retryAtMs: isRetried ? nowMs + delayAfter(failures, RETRY_BACKOFF) : 0,
  }
  return make('FollowedStack', {
    ...followed,
    ...((run.order?.number ?? 0) > followed.answered && { answered: run.order?.number, refusal: '' }),
    run: ended,
    result,
    resultCommit: run.commit,
    resultSinceMs: isRepeatedFailure ? followed.resultSinceMs : nowMs,
    ...(result.outcome === 'synced' && { synced: run.commit }),
    ...((result.outcome === 'synced' || result.hasTouched || hasCreatedRevision(view, name, run, result)) && {
      fingerprints: driftBaselineOf(view, name, result),
      files: result.files,
      lastDeployment: { run: ended, result, commit: run.commit, endedAtMs: nowMs },
    }),
  })
}

/**
 * Whether the run has created a stack revision. Read from the store, because an attempt that was superseded or
 * disconnected does not know that it changed the stack.
 */
function hasCreatedRevision(view: StoreView, name: string, run: SyncRun, { digests }: SyncResult): boolean {
  const isFromRun = ({ commit, message, createdAtMs }: StackRevision): boolean =>
    commit?.id === run.commit?.id && message === '' && createdAtMs >= run.beganAtMs
  // Without digests, this attempt has ended before it read the files.
  return digests.length > 0 && view.get('stack', name)?.revisions.some(isFromRun) === true
}

function dueRun(
  { run, generation }: FollowedStack,
  head: StackCommit,
  order: SyncOrder | undefined,
  nowMs: number,
): SyncRun | undefined {
  const isKnown = run?.commit?.id === head.id && run.generation === generation
  if (!isKnown || (order !== undefined && order.number !== run.order?.number))
    return make('SyncRun', { commit: head, generation, order, beganAtMs: nowMs, isRunning: true })
  // A run that is still marked as running was interrupted under an earlier leader or daemon, so resume it.
  const isOpen = run.isRunning || (run.retryAtMs > 0 && nowMs >= run.retryAtMs)
  return isOpen && (run.heldBy === 0 || order !== undefined) ? { ...run, isRunning: true } : undefined
}

function describeCommitMismatch(order: SyncOrder | undefined, { id }: StackCommit): string {
  return order === undefined || id.startsWith(order.commit)
    ? ''
    : `the branch or tag is at ${id}, not at ${order.commit}`
}

/** The fields to update if the repository error has changed. Digits (times, ports, addresses) are ignored. */
function sourceErrorUpdate(
  followed: FollowedStack,
  { sourceError, isRefError }: ReportHeadRequest,
  nowMs: number,
): Partial<FollowedStack> | undefined {
  if (sourceError.replace(/\d+/g, '') === followed.sourceError.replace(/\d+/g, '')) return undefined
  return {
    sourceError,
    isRefError,
    sourceErrorSinceMs: followed.sourceError === '' ? nowMs : followed.sourceErrorSinceMs,
  }
}

/**
 * The fingerprints that drift is measured against. Taken from the revision, so that a change made during the rollout
 * counts as drift too.
 */
function driftBaselineOf(view: StoreView, name: string, { revision }: SyncResult): FollowedStack['fingerprints'] {
  const kept = view.get('stack', name)?.revisions.find(({ number }) => number === revision)
  return fingerprintsOf(kept ?? currentContent(view, name))
}

/** Returns the record with the full name of its branch or tag set; the same object if nothing changed. */
function withResolvedRef(followed: FollowedStack, ref: string): FollowedStack {
  if (ref === '' || ref === followed.resolvedRef) return followed
  const isOfOldVersion = followed.resolvedRef === '' && followed.run?.generation === followed.generation
  return { ...followed, resolvedRef: ref, ...(isOfOldVersion && { files: sourceFilesFromLegacyOutput(followed) }) }
}

/** Shoal 0.2.0 stored the names of a stack's files only in the output of its last attempt. */
function sourceFilesFromLegacyOutput({ synced, result }: FollowedStack): readonly string[] {
  if (synced === undefined || result === undefined) return []
  const named = /^Deploying (.+) as the stack \S+ to this cluster$/m.exec(result.output)?.[1]
  // An attempt that waits for --yes may be the one that fell back to the Dockerfile.
  return named === undefined || result.outcome === 'unconfirmed' ? [ANY_COMPOSE_FILE] : named.split(' and ')
}
