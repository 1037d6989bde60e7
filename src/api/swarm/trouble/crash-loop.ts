/** What a crash loop is, for deployments, `shoal status` and the dashboard alike. */

/** A replica is in a crash loop once this many of its tasks have crashed in a row. */
export const CRASHES_MIN = 3
/** A task that lives longer than this ends the row. */
export const LIFETIME_MAX_MS = 300_000
/** A crash loop is over once a task has lived this long, and twice as long as the one before. */
export const RECOVERY_MS = 60_000
/**
 * How long a restarted task must run before it counts as serving, like `minReadySeconds` in Kubernetes. Otherwise a
 * crash-looping replica would count intermittently.
 */
export const MIN_READY_MS = 10_000

export interface Crash {
  readonly atMs: number
  /** When the next task is due. */
  readonly restartAtMs: number
  /** An update made the task. Repeated failed updates are no crash loop. */
  readonly isOfUpdate?: boolean
  /** A dependency was still starting, so the row begins anew. */
  readonly isExcused?: boolean
}

/** The consecutive crashes of one replica. */
export interface CrashSeries {
  readonly count: number
  readonly firstMs: number
  readonly restartAtMs: number
  /** How long the last task lived. */
  readonly lifetimeMs: number
}

export function withCrash(before: CrashSeries | undefined, crash: Crash): CrashSeries {
  const { atMs, restartAtMs, isOfUpdate = false, isExcused = false } = crash
  const lifetimeMs = before === undefined ? Infinity : Math.max(0, atMs - before.restartAtMs)
  if (before === undefined || isExcused || lifetimeMs > LIFETIME_MAX_MS || hasRecovered(before, atMs))
    return { count: isExcused ? 0 : 1, firstMs: atMs, restartAtMs, lifetimeMs: 0 }
  const firstMs = before.count === 0 ? atMs : before.firstMs
  return { count: before.count + (isOfUpdate ? 0 : 1), firstMs, restartAtMs, lifetimeMs }
}

export function seriesOf(crashes: readonly Crash[]): CrashSeries | undefined {
  return crashes.toSorted((a, b) => a.atMs - b.atMs).reduce<CrashSeries | undefined>(withCrash, undefined)
}

export function isCrashLoop(series: CrashSeries | undefined, nowMs: number): boolean {
  return series !== undefined && series.count >= CRASHES_MIN && nowMs < recoveredAtMs(series)
}

/** When the replica has recovered, unless it crashes again. */
export function recoveredAtMs({ count, restartAtMs, lifetimeMs }: CrashSeries): number {
  return restartAtMs + Math.max(RECOVERY_MS, count >= CRASHES_MIN ? 2 * lifetimeMs : 0)
}

/** Whether the replica's task has clearly outlived its predecessor, although the crash loop may not be over yet. */
export function isRecovering({ restartAtMs, lifetimeMs }: CrashSeries, nowMs: number): boolean {
  return nowMs > restartAtMs + MIN_READY_MS + 2 * lifetimeMs
}

/** Whether the series was a crash loop, and that has ended. One more crash must not revive it. */
function hasRecovered(series: CrashSeries, nowMs: number): boolean {
  return series.count >= CRASHES_MIN && !isCrashLoop(series, nowMs)
}
