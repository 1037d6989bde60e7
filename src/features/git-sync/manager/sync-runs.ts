/** Which commit of a followed stack is deployed when. A look that finds nothing new writes nothing. */
import { fingerprintsOf } from '../../../../manager/stack/fingerprints.ts'
import { currentContent } from '../../../../manager/stack/revisions.ts'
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
import { FOLLOWED } from './records.ts'

const RETRY = { baseMs: 10_000, maxMs: 15 * 60_000 }
const RETRIES_MAX: Readonly<Record<SyncResult['retry'], number>> = { never: 0, twice: 2, always: Infinity }

export function reportHead(tx: StoreTx, request: ReportHeadRequest, nowMs: number): ReportHeadResponse {
  const { name, head, sourceError } = request
  const stored = FOLLOWED.get(tx, name)?.value
  if (stored?.generation !== request.generation) return make('ReportHeadResponse', {})
  // An order is answered only by a look that began after it.
  const order = stored.order?.number === request.order && request.order > stored.answered ? stored.order : undefined
  const refusal = head === undefined ? sourceError : commitMismatch(order, head)
  const answer = order !== undefined && refusal !== '' ? { answered: order.number, refusal } : undefined
  const resolved = withResolvedRef(stored, request.ref)
  const followed = withDrift(tx, name, resolved, nowMs)
  const run = head && dueRun(followed, head, answer === undefined ? order : undefined, nowMs)
  const begun = run !== undefined && request.begins ? begin(followed, run) : undefined
  // A server may list its branches and still fail each fetch.
  const outage = run !== undefined && !request.begins ? undefined : sourceErrorUpdate(followed, request, nowMs)
  if (resolved !== stored || (answer ?? begun ?? outage) !== undefined)
    FOLLOWED.put(tx, name, { ...followed, ...answer, ...begun, ...outage })
  if (run === undefined) return make('ReportHeadResponse', {})
  const missingImage = run.failures > 0 ? (followed.result?.missingImage ?? '') : ''
  return { run, missingImage, files: followed.files, digests: deployedDigests(tx, name, followed, run) }
}

export function reportSync(tx: StoreTx, { name, generation, result }: ReportSyncRequest, nowMs: number): void {
  const followed = FOLLOWED.get(tx, name)?.value
  const run = followed?.run
  if (followed?.generation !== generation || run?.isRunning !== true || result === undefined) return
  const last = result.isUnchanged ? followed.lastDeployment : undefined
  const ended =
    last === undefined ? afterAttempt(tx, name, followed, run, result, nowMs) : afterUnchanged(followed, last, result)
  FOLLOWED.put(tx, name, withDrift(tx, name, { ...followed, ...ended }, nowMs))
}

/** The differences of a held stack are no drift, also while the next commit is checked. */
function begin(followed: FollowedStack, run: SyncRun): Partial<FollowedStack> {
  return { run, ...(followed.run?.heldBy && { drift: [] }) }
}

/** The digests of the last deployment, unless this run must deploy even the same again. */
function deployedDigests(view: StoreView, name: string, followed: FollowedStack, run: SyncRun): readonly string[] {
  const { run: last, result, endedAtMs = 0 } = followed.lastDeployment ?? {}
  const isRetry = run.beganAtMs === last?.beganAtMs
  if (run.order !== undefined || run.generation !== last?.generation || isRetry) return []
  // A later commit whose run was interrupted has left a revision, and no result.
  const isReplaced = view
    .get('stack', name)
    ?.revisions.some(({ commit, message, createdAtMs }) => commit && message === '' && createdAtMs > endedAtMs)
  return isReplaced === true ? [] : (result?.digests ?? [])
}

/** The new commit takes over the state of the last deployment, with its failure, its retries and its rollback. */
function afterUnchanged(followed: FollowedStack, last: SyncDeployment, { digests }: SyncResult): FollowedStack {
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

function afterAttempt(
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
  const ended = { ...run, isRunning: false, failures, retryAtMs: isRetried ? nowMs + delayAfter(failures, RETRY) : 0 }
  return make('FollowedStack', {
    ...followed,
    ...((run.order?.number ?? 0) > followed.answered && { answered: run.order?.number, refusal: '' }),
    run: ended,
    result,
    resultCommit: run.commit,
    resultSinceMs: isRepeatedFailure ? followed.resultSinceMs : nowMs,
    ...(result.outcome === 'synced' && { synced: run.commit }),
    ...((result.outcome === 'synced' || result.hasTouched || hasCreatedRevision(view, name, run, result)) && {
      fingerprints: baselineOf(view, name, result),
      files: result.files,
      lastDeployment: { run: ended, result, commit: run.commit, endedAtMs: nowMs },
    }),
  })
}

/** An attempt that was replaced or lost its connection does not know that it has changed the stack. The store does. */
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
  // One that is still running was begun by an earlier leader or daemon.
  const isOpen = run.isRunning || (run.retryAtMs > 0 && nowMs >= run.retryAtMs)
  return isOpen && (run.heldBy === 0 || order !== undefined) ? { ...run, isRunning: true } : undefined
}

function commitMismatch(order: SyncOrder | undefined, { id }: StackCommit): string {
  return order === undefined || id.startsWith(order.commit) ? '' : `the branch is at ${id}, not at ${order.commit}`
}

/** Errors that differ only in times, ports or addresses are the same. */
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

/** From the revision, so that a change during the rollout is drift too. */
function baselineOf(view: StoreView, name: string, { revision }: SyncResult): FollowedStack['fingerprints'] {
  const kept = view.get('stack', name)?.revisions.find(({ number }) => number === revision)
  return fingerprintsOf(kept ?? currentContent(view, name))
}

/** The record with the full name of its branch or tag; the same object if it has that name already. */
function withResolvedRef(followed: FollowedStack, ref: string): FollowedStack {
  if (ref === '' || ref === followed.resolvedRef) return followed
  const isOfOldVersion = followed.resolvedRef === '' && followed.run?.generation === followed.generation
  return { ...followed, resolvedRef: ref, ...(isOfOldVersion && { files: filesInOutput(followed) }) }
}

/** Shoal 0.2.0 stored the names of a stack's files only in the output of its last attempt. */
function filesInOutput({ synced, result }: FollowedStack): readonly string[] {
  if (synced === undefined || result === undefined) return []
  const named = /^Deploying (.+) as the stack \S+ to this cluster$/m.exec(result.output)?.[1]
  // An attempt that waits for --yes may be the one that fell back to the Dockerfile.
  return named === undefined || result.outcome === 'unconfirmed' ? [ANY_COMPOSE_FILE] : named.split(' and ')
}
