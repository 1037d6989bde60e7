import { LONG_POLL_PATH, longPollsAmong, pathHistory } from '../../../api/swarm/http/long-polls.ts'
import {
  countTimes,
  NO_REQUESTS,
  percentileMs,
  REQUEST_STEP_MS,
  type RequestCounts,
} from '../../../api/swarm/response-times.ts'
import { doRequestsFail } from '../../../api/swarm/trouble/failing-requests.ts'
import { responseMs, totalOf, type PathSums } from '../node/sums.ts'
import type { Observations, ObservedTask } from './observe.ts'

/** A request is slow if its response takes this long to begin, or never does. */
export const SLOW_MS = 300
/** Slow requests, or errors, are worth explaining if there are at least this many and this share of them. */
const BAD_MIN = 3
export const BAD_SHARE = 0.05
/** Fewer requests say nothing about a task or a path. */
export const SAMPLE_MIN = 5

/** A service's requests in the window, without its long polls, which are slow on purpose. */
export interface Traffic {
  readonly counts: RequestCounts
  readonly paths: readonly PathSums[]
  readonly tasks: readonly ObservedTask[]
  readonly longPolls: readonly PathSums[]
  /** Requests are still waiting, and no long poll explains them. */
  readonly hasWaiting: boolean
  /** Requests are still waiting, and next to none is answered. */
  readonly isHanging: boolean
  readonly isSlow: boolean
  readonly hasErrors: boolean
  /** Errors matter more than slowness: they are enough for a trouble, or outnumber the slow requests. */
  readonly isFailing: boolean
}

export function trafficOf(seen: Observations): Traffic {
  const known = longPollsOf(seen)
  const isLongPoll = ({ key }: PathSums): boolean => known.has(key)
  const longPolls = seen.paths.filter(isLongPoll)
  const held = totalOf(longPolls).counts
  const counts = without(seen.counts, held)
  // No node counts by task and path at once, so each task is relieved of its share of the long polls.
  const tasks = seen.tasks.map(task => {
    const share = task.counts.requests / Math.max(1, seen.counts.requests)
    const totalMs = (task.counts.totalMs * counts.totalMs) / Math.max(1, seen.counts.totalMs)
    return { ...task, counts: { ...without(task.counts, held, share), totalMs } }
  })
  const hasWaiting = seen.waiting > 0 && known.size === 0
  const isHanging = hasWaiting && seen.waiting >= BAD_MIN && countTimes(counts.times) < SAMPLE_MIN
  const { requests: total, errors } = counts
  const hasErrors = isOften(errors, counts)
  return {
    ...{ counts, tasks, longPolls, hasWaiting, isHanging, hasErrors },
    paths: seen.paths.filter(path => !isLongPoll(path)),
    isSlow: isHanging || isOften(slowRequests(counts), counts),
    isFailing: hasErrors && (doRequestsFail({ total, errors }) || errors > slowRequests(counts)),
  }
}

/** The number of requests that were slow or unanswered. */
export function slowRequests({ times, unanswered }: RequestCounts): number {
  return countTimes(times) - countTimes(times, SLOW_MS) + unanswered
}

export function badRequests(counts: RequestCounts): number {
  return Math.min(counts.requests, slowRequests(counts) + counts.errors)
}

/** The median, in which unanswered requests are the slowest; undefined with too few requests. */
export function medianMs({ times, unanswered }: RequestCounts): number | undefined {
  const answered = countTimes(times)
  if (answered + unanswered < SAMPLE_MIN) return undefined
  return unanswered > answered ? Infinity : percentileMs(times, (answered + unanswered) / 2 / answered)
}

/**
 * How long visitors waited for these responses. Requests overlap, so it is at most the window. Without responses to go
 * by, it is the whole window.
 */
export function busyMs(counts: RequestCounts, { windowMs, isRouted }: Observations, { isHanging }: Traffic): number {
  return !isRouted || isHanging ? windowMs : Math.min(windowMs, responseMs(counts))
}

/** `all` less a share of `part`. */
export function without(all: RequestCounts, part: RequestCounts = NO_REQUESTS, share = 1): RequestCounts {
  const less = (count: number, removed = 0): number => Math.max(0, Math.round(count - removed * share))
  return {
    requests: less(all.requests, part.requests),
    errors: less(all.errors, part.errors),
    unanswered: less(all.unanswered, part.unanswered),
    times: all.times.map((count, bucket) => less(count, part.times[bucket])),
    totalMs: less(all.totalMs, part.totalMs),
  }
}

export function isOften(count: number, { requests }: RequestCounts): boolean {
  return count >= BAD_MIN && count >= BAD_SHARE * requests
}

/** An overloaded site also takes long, so time alone counts only beside other answers, in tasks that are idle. */
function longPollsOf({ hourPaths, counts, paths, usage, dependencies }: Observations): ReadonlySet<string> {
  const polls = longPollsAmong(hourPaths.map(path => pathHistory(path.key, path.counts)))
  const others = without(counts, totalOf(paths.filter(({ key }) => polls.includes(key))).counts)
  const isIdle = usage !== undefined && usage.cpuMs + (usage.waitingMs ?? usage.throttledMs) < usage.observedMs / 2
  const isUnlocked = dependencies.every(({ lockWaitMs }) => lockWaitMs <= REQUEST_STEP_MS)
  const isPlausible = countTimes(others.times) >= SAMPLE_MIN && isIdle && isUnlocked
  return new Set(polls.filter(path => isPlausible || LONG_POLL_PATH.test(path)))
}
