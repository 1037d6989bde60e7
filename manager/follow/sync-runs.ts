/** Which commit of a followed stack is deployed when. A look that finds nothing new writes nothing. */
import { make } from '../../src/api/codec/codec.ts'
import { hasFailed } from '../../src/api/swarm/follow-state.ts'
import type {
  FollowedStack,
  ReportHeadRequest,
  ReportHeadResponse,
  ReportSyncRequest,
  SyncOrder,
  SyncResult,
  SyncRun,
} from '../../src/api/swarm/follow.ts'
import type { StackCommit } from '../../src/api/swarm/objects.ts'
import { delayAfter } from '../../src/base/backoff.ts'
import { fingerprintsOf } from '../stack/fingerprints.ts'
import { currentContent } from '../stack/revisions.ts'
import { FOLLOWED } from '../store/follow-records.ts'
import type { StoreTx, StoreView } from '../store/object-store.ts'
import { withDrift } from './drift.ts'

const RETRY = { baseMs: 10_000, maxMs: 15 * 60_000 }
const RETRIES_MAX: Readonly<Record<SyncResult['retry'], number>> = { never: 0, twice: 2, always: Infinity }

export function reportHead(tx: StoreTx, request: ReportHeadRequest, nowMs: number): ReportHeadResponse {
  const { name, head, sourceError } = request
  const stored = FOLLOWED.get(tx, name)?.value
  if (stored?.generation !== request.generation) return { missingImage: '' }
  // An order is answered only by a look that began after it.
  const order = stored.order?.number === request.order && request.order > stored.answered ? stored.order : undefined
  const refusal = head === undefined ? sourceError : refusalOf(order, head)
  const answer = order !== undefined && refusal !== '' ? { answered: order.number, refusal } : undefined
  const followed = withDrift(tx, name, stored, nowMs)
  const run = head && dueRun(followed, head, answer === undefined ? order : undefined, nowMs)
  const begun = run !== undefined && request.begins ? { run } : undefined
  // A server may list its branches and still fail each fetch.
  const outage = run !== undefined && !request.begins ? undefined : outageNews(followed, sourceError, nowMs)
  if ((answer ?? begun ?? outage) !== undefined) FOLLOWED.put(tx, name, { ...followed, ...answer, ...begun, ...outage })
  if (run === undefined) return { missingImage: '' }
  return { run, missingImage: run.failures > 0 ? (followed.result?.missingImage ?? '') : '' }
}

export function reportSync(tx: StoreTx, { name, generation, result }: ReportSyncRequest, nowMs: number): void {
  const followed = FOLLOWED.get(tx, name)?.value
  const run = followed?.run
  if (followed?.generation !== generation || run?.isRunning !== true || result === undefined) return
  const failures = hasFailed(result) ? run.failures + 1 : 0
  const isRetried = failures > 0 && failures <= RETRIES_MAX[result.retry]
  const isSameNews = run.failures > 0 && failures > 0
  const ended = make('FollowedStack', {
    ...followed,
    ...((run.order?.number ?? 0) > followed.answered && { answered: run.order?.number, refusal: '' }),
    run: { ...run, isRunning: false, failures, retryAtMs: isRetried ? nowMs + delayAfter(failures, RETRY) : 0 },
    result,
    resultCommit: run.commit,
    resultSinceMs: isSameNews ? followed.resultSinceMs : nowMs,
    ...(result.outcome === 'synced' && { synced: run.commit }),
    ...((result.outcome === 'synced' || result.hasTouched) && { fingerprints: baselineOf(tx, name, result) }),
  })
  FOLLOWED.put(tx, name, withDrift(tx, name, { ...followed, ...ended }, nowMs))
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

function refusalOf(order: SyncOrder | undefined, { id }: StackCommit): string {
  return order === undefined || id.startsWith(order.commit) ? '' : `the branch is at ${id}, not at ${order.commit}`
}

/** Errors that differ only in times, ports or addresses are the same. */
function outageNews(followed: FollowedStack, sourceError: string, nowMs: number): Partial<FollowedStack> | undefined {
  if (sourceError.replace(/\d+/g, '') === followed.sourceError.replace(/\d+/g, '')) return undefined
  return { sourceError, sourceErrorSinceMs: followed.sourceError === '' ? nowMs : followed.sourceErrorSinceMs }
}

/** From the revision, so that a change during the rollout is drift too. */
function baselineOf(view: StoreView, name: string, { revision }: SyncResult): FollowedStack['fingerprints'] {
  const kept = view.get('stack', name)?.revisions.find(({ number }) => number === revision)
  return fingerprintsOf(kept ?? currentContent(view, name))
}
