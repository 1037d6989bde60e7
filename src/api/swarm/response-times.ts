/** What the HTTP ingress of a node counts of its visitors' requests, in agent/monitor/request-counts.c. */

export const REQUEST_STEP_MS = 10_000
/** A request is unanswered if its visitor left after waiting this long. Earlier ones are not counted at all. */
export const UNANSWERED_AFTER_MS = 1_000
/** A request that sends more is an upload. Its time depends on the client, so it is neither timed nor unanswered. */
export const UPLOAD_BYTES_MIN = 65_536
/** The most paths that a step names for one service. */
export const STEP_PATHS_MAX = 20
/** The name for all paths beyond the limits, and for those with status 404. */
export const OTHER_PATHS = ''

const BUCKETS_PER_DOUBLING = 4
export const TIME_BUCKETS = 65

/**
 * Numbers of responses by their time; zeros at the end may be missing. Bucket 0 holds times below 1 ms, and bucket N
 * those below 2^(N/4) ms. The last bucket holds all from 55 s.
 */
export type Histogram = readonly number[]

export interface RequestCounts {
  /** All requests that have ended, with errors and unanswered ones. Shoal's own probes are left out. */
  readonly requests: number
  /** Responses with a status from 500, of a task or of the proxy. */
  readonly errors: number
  readonly unanswered: number
  /** The times from passing a request on until the task's response began. Unanswered requests have none. */
  readonly times: Histogram
  /** The sum of those times. */
  readonly totalMs: number
}

export interface TaskRequests extends RequestCounts {
  /** Empty for requests that reached no task. */
  readonly taskId: string
  /** As `web.1.ID`; empty likewise. */
  readonly taskName: string
}

export interface PathRequests extends RequestCounts {
  /** Without the query, and with `*` for each segment that looks like an id; or OTHER_PATHS. A visitor chose it. */
  readonly path: string
}

/** A service's counts. Both `tasks` and `paths` add up to them. */
export interface ServiceRequests extends RequestCounts {
  readonly serviceId: string
  readonly serviceName: string
  readonly tasks: readonly TaskRequests[]
  readonly paths: readonly PathRequests[]
  /** Requests that waited for a response through the whole step, and still do. Long polls are among them. */
  readonly waiting: number
}

/** One step on one node. While nothing counts there is no step, so a missing step means "unknown". */
export interface RequestStep {
  /** By the node's clock; a multiple of REQUEST_STEP_MS. */
  readonly endMs: number
  /** The services that had requests. */
  readonly services: readonly ServiceRequests[]
  /** Requests that are missing from the counts, because a queue or table was full. */
  readonly uncounted: number
}

export const NO_REQUESTS: RequestCounts = { requests: 0, errors: 0, unanswered: 0, times: [], totalMs: 0 }

export function addCounts(a: RequestCounts, b: RequestCounts): RequestCounts {
  return {
    requests: a.requests + b.requests,
    errors: a.errors + b.errors,
    unanswered: a.unanswered + b.unanswered,
    times: mergeHistograms(a.times, b.times),
    totalMs: a.totalMs + b.totalMs,
  }
}

export function mergeHistograms(a: Histogram, b: Histogram): Histogram {
  return a.length < b.length ? mergeHistograms(b, a) : a.map((count, bucket) => count + (b[bucket] ?? 0))
}

export function bucketOf(ms: number): number {
  return ms < 1 ? 0 : Math.min(TIME_BUCKETS - 1, 1 + Math.floor(BUCKETS_PER_DOUBLING * Math.log2(ms)))
}

/** The number of responses, or of those in the buckets that end at or below `belowMs`. */
export function countTimes(times: Histogram, belowMs = Infinity): number {
  const buckets = belowMs === Infinity ? times : times.slice(0, bucketOf(belowMs))
  return buckets.reduce((sum, count) => sum + count, 0)
}

/**
 * The time within which a share of the responses began, to within 10 %; undefined if there were none.
 * @param share 0.95 for the 95th percentile
 */
export function percentileMs(times: Histogram, share: number): number | undefined {
  let left = Math.max(1, Math.ceil(countTimes(times) * share))
  const bucket = times.findIndex(count => (left -= count) <= 0)
  if (bucket < 0) return undefined
  return bucket === 0 ? 0.5 : 2 ** ((bucket - 0.5) / BUCKETS_PER_DOUBLING)
}
