import { addCounts, NO_REQUESTS, type RequestCounts } from '../../../api/swarm/response-times.ts'

/** The most tasks and paths that the sums of one service keep apart. */
export const TASKS_MAX = 500
export const PATHS_MAX = 100

/** What tasks used, added up. Peaks and limits are those of one task. */
export interface Usage {
  /** How long the tasks were observed. */
  readonly observedMs: number
  readonly cpuMs: number
  readonly periods: number
  readonly throttledPeriods: number
  readonly throttledMs: number
  /** Includes the throttled time. Absent if it could not be measured. */
  readonly waitingMs?: number | undefined
  readonly memoryPeakBytes: number
  readonly limitKills: number
  readonly hostKills: number
  readonly cpuLimit?: number | undefined
  readonly memoryLimitBytes?: number | undefined
  /** Pages that were evicted and read back while the task was at its memory limit. Absent if there were none. */
  readonly limitRefaults?: number | undefined
  /** TCP segments that the task sent for the first time, and again. Absent if there were none, or none were counted. */
  readonly segments?: number | undefined
  readonly retransmits?: number | undefined
}

/** What assigns a task to a deployment. */
export interface TaskOrigin {
  readonly createdAtMs: number
  readonly specVersion: number
  /** A hash of the task's spec. Scaling changes the version, but not this. */
  readonly template: string
}

/** Nodes with the ingress know a task's `counts`, and its own node the rest. */
export interface TaskSums {
  /** The task's id; empty for requests that reached no task. */
  readonly key: string
  readonly lastSeenMs: number
  readonly counts?: RequestCounts | undefined
  readonly usage?: Usage | undefined
  readonly origin?: TaskOrigin | undefined
}

export interface PathSums {
  readonly key: string
  readonly counts: RequestCounts
}

/** How long the sessions of one client address waited for locks in a database. */
export interface LockWait {
  readonly key: string
  readonly waitedMs: number
}

/** The figures of one service over some time. Sums of different times and nodes can be added. */
export interface ServiceSums {
  readonly tasks: readonly TaskSums[]
  readonly paths?: readonly PathSums[]
  readonly lockWaits?: readonly LockWait[]
  /** Requests that had waited through a whole step, added up over the steps. */
  readonly waiting?: number
}

export const NO_SUMS: ServiceSums = { tasks: [] }

/** Beyond the limits, the tasks that were seen last and the paths that took the most time stay. */
export function addSums(a: ServiceSums, b: ServiceSums): ServiceSums {
  const tasks = mergeRows(a.tasks, b.tasks, addTasks)
  const paths = mergeRows(a.paths, b.paths, (x, y) => ({ key: x.key, counts: addCounts(x.counts, y.counts) }))
  return {
    tasks: tasks.sort((x, y) => y.lastSeenMs - x.lastSeenMs).slice(0, TASKS_MAX),
    paths: paths.sort((x, y) => responseMs(y.counts) - responseMs(x.counts)).slice(0, PATHS_MAX),
    lockWaits: mergeRows(a.lockWaits, b.lockWaits, (x, y) => ({ key: x.key, waitedMs: x.waitedMs + y.waitedMs })),
    waiting: (a.waiting ?? 0) + (b.waiting ?? 0),
  }
}

export interface Total {
  readonly counts: RequestCounts
  readonly usage?: Usage | undefined
}

export function totalOf(rows: readonly Pick<TaskSums, 'counts' | 'usage'>[]): Total {
  return {
    counts: rows.reduce((sum, { counts }) => (counts === undefined ? sum : addCounts(sum, counts)), NO_REQUESTS),
    usage: rows.reduce<Usage | undefined>((sum, { usage }) => combine(sum, usage, addUsage), undefined),
  }
}

/** An unanswered request has no time of its own, and counts as this long. */
const UNANSWERED_MS = 10_000

/** How long all visitors together waited for responses. */
export function responseMs({ totalMs, unanswered }: RequestCounts): number {
  return totalMs + unanswered * UNANSWERED_MS
}

function mergeRows<Row extends { readonly key: string }>(
  a: readonly Row[] = [],
  b: readonly Row[] = [],
  add: (a: Row, b: Row) => Row,
): Row[] {
  const rows = new Map(a.map(row => [row.key, row]))
  for (const row of b) rows.set(row.key, combine(rows.get(row.key), row, add) ?? row)
  return [...rows.values()]
}

function addTasks(a: TaskSums, b: TaskSums): TaskSums {
  return {
    key: a.key,
    lastSeenMs: Math.max(a.lastSeenMs, b.lastSeenMs),
    counts: combine(a.counts, b.counts, addCounts),
    usage: combine(a.usage, b.usage, addUsage),
    origin: a.origin ?? b.origin,
  }
}

function addUsage(a: Usage, b: Usage): Usage {
  return {
    observedMs: a.observedMs + b.observedMs,
    cpuMs: a.cpuMs + b.cpuMs,
    periods: a.periods + b.periods,
    throttledPeriods: a.throttledPeriods + b.throttledPeriods,
    throttledMs: a.throttledMs + b.throttledMs,
    waitingMs: combine(a.waitingMs, b.waitingMs, plus),
    memoryPeakBytes: Math.max(a.memoryPeakBytes, b.memoryPeakBytes),
    limitKills: a.limitKills + b.limitKills,
    hostKills: a.hostKills + b.hostKills,
    cpuLimit: combine(a.cpuLimit, b.cpuLimit, Math.max),
    memoryLimitBytes: combine(a.memoryLimitBytes, b.memoryLimitBytes, Math.max),
    limitRefaults: combine(a.limitRefaults, b.limitRefaults, plus),
    segments: combine(a.segments, b.segments, plus),
    retransmits: combine(a.retransmits, b.retransmits, plus),
  }
}

function plus(a: number, b: number): number {
  return a + b
}

function combine<T>(a: T | undefined, b: T | undefined, add: (a: T, b: T) => T): T | undefined {
  return a === undefined || b === undefined ? (a ?? b) : add(a, b)
}
