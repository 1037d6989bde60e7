/**
 * Snapshots from a host whose clock was ahead. Once the clock is right, such a snapshot would pass for the newest for
 * months: restores would choose it, and `--keep last=1` would keep it in place of each new one.
 */
import { expiryNowMs, jumpOf, type Clock } from '../../base/clock.ts'
import type { ResticSnapshot } from './list-snapshots.ts'

/** Tag of a snapshot that was made after an unconfirmed jump of the clock. Its value is the time without that jump. */
const NOT_BEFORE_TAG = 'not-before='
/** The clocks of hosts that share a repository may differ by this much. */
const SKEW_MS = 3_600_000
/** How much newer another backup must be before a misdated one is removed. */
const KEPT_MS = 7 * 24 * 3_600_000

export function clockTags(clock: Clock): readonly string[] {
  return jumpOf(clock) > 0 ? [`${NOT_BEFORE_TAG}${new Date(expiryNowMs(clock)).toISOString()}`] : []
}

/** The snapshot with the time of its tag, if its own is in the future. */
export function withPlausibleTime(snapshot: ResticSnapshot, nowMs: number): ResticSnapshot {
  if (Date.parse(snapshot.time) <= nowMs + SKEW_MS) return snapshot
  const tagged = snapshot.tags?.find(tag => tag.startsWith(NOT_BEFORE_TAG))?.slice(NOT_BEFORE_TAG.length) ?? ''
  return { ...snapshot, isInFuture: true, time: Number.isFinite(Date.parse(tagged)) ? tagged : snapshot.time }
}

export interface Retention {
  /** Options of `restic forget`. */
  readonly rules: readonly string[]
  /** Snapshots to forget besides, which restic would keep for their date. */
  readonly misdated: readonly string[]
}

/**
 * Adapts retention rules to wrong clocks, so that no snapshot in the future takes the place of another.
 * @param snapshots those that the rules apply to, oldest first
 * @returns undefined while this host's clock may be ahead: `within=7d` would keep only the backup that it has just made
 */
export function planRetention(
  rules: readonly string[],
  snapshots: readonly ResticSnapshot[],
  clock: Clock,
): Retention | undefined {
  if (jumpOf(clock) > 0) return undefined
  const future = snapshots.filter(({ isInFuture }) => isInFuture)
  const newestMs = Date.parse(snapshots.findLast(({ isInFuture }) => !isInFuture)?.time ?? '')
  const isSuperseded = ({ time }: ResticSnapshot): boolean =>
    jumpOf(clock) === 0 && Date.parse(time) + KEPT_MS < newestMs
  return {
    rules: rules.map(rule => rule.replace(/=(\d+)$/, (_, count: string) => `=${Number(count) + future.length}`)),
    misdated: future.filter(isSuperseded).map(({ id }) => id),
  }
}
