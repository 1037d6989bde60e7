/**
 * Snapshots from a host whose clock was wrong. One that is dated ahead would pass for the newest for months: restores
 * would choose it, and `--keep last=1` would keep it in place of each new one.
 * One that is dated back would expire as soon as the clock is right.
 */
import { jumpOf, type Clock } from '../../base/clock.ts'
import type { ResticSnapshot } from './list-snapshots.ts'

/** Tag of a snapshot that was made after an unconfirmed jump of the clock. Its value is the time without that jump. */
const NOT_BEFORE_TAG = 'not-before='
/** The clocks of hosts that share a repository may differ by this much. */
const SKEW_MS = 3_600_000
/** How much newer another backup must be before a misdated one is removed. */
const KEPT_MS = 7 * 24 * 3_600_000

export function clockTags(clock: Clock): readonly string[] {
  const jumpMs = jumpOf(clock)
  return jumpMs === 0 ? [] : [`${NOT_BEFORE_TAG}${new Date(clock.nowMs() - jumpMs).toISOString()}`]
}

/**
 * Gives each misdated snapshot the time of its tag. Its date is in the future, or its own host has refuted it: a host
 * that was really off between the two times has made no snapshot then.
 */
export function withPlausibleTimes(snapshots: readonly ResticSnapshot[], nowMs: number): readonly ResticSnapshot[] {
  return snapshots.map(snapshot => {
    const [atMs, notBefore] = [Date.parse(snapshot.time), notBeforeOf(snapshot)]
    const refutes = (other: ResticSnapshot): boolean =>
      Date.parse(other.time) > Date.parse(notBefore ?? '') &&
      Date.parse(other.time) < atMs &&
      notBeforeOf(other) === undefined &&
      makerOf(other) === makerOf(snapshot)
    const isMisdated = atMs > nowMs + SKEW_MS || (notBefore !== undefined && snapshots.some(refutes))
    return isMisdated ? { ...snapshot, isMisdated, time: notBefore ?? snapshot.time } : snapshot
  })
}

function notBeforeOf({ tags }: ResticSnapshot): string | undefined {
  const time = tags?.find(tag => tag.startsWith(NOT_BEFORE_TAG))?.slice(NOT_BEFORE_TAG.length)
  return Number.isFinite(Date.parse(time ?? '')) ? time : undefined
}

/** Host names repeat between clusters, and the cluster's own backups have the same one on all managers. */
function makerOf({ hostname, tags = [] }: ResticSnapshot): string {
  return [hostname, ...tags.filter(tag => /^(series|node)=/.test(tag)).sort()].join()
}

export interface Retention {
  /** Options of `restic forget`. */
  readonly rules: readonly string[]
  /** Snapshots to forget besides, which restic would keep for their date. */
  readonly misdated: readonly string[]
  /** Snapshots to keep, which restic may forget for their date. */
  readonly backdated: readonly string[]
}

/**
 * Adapts retention rules to wrong clocks, so that no misdated snapshot takes the place of another.
 * @param snapshots those that the rules apply to, oldest first
 * @returns undefined while this host's clock may be ahead: `within=7d` would keep only the backup that it has just made
 */
export function planRetention(
  rules: readonly string[],
  snapshots: readonly ResticSnapshot[],
  clock: Clock,
): Retention | undefined {
  if (jumpOf(clock) > 0) return undefined
  const misdated = snapshots.filter(({ isMisdated }) => isMisdated)
  const newestMs = Date.parse(snapshots.findLast(({ isMisdated }) => !isMisdated)?.time ?? '')
  const isSuperseded = ({ time }: ResticSnapshot): boolean =>
    jumpOf(clock) === 0 && Date.parse(time) + KEPT_MS < newestMs
  // The jump back may also have been a correction, so the tag only keeps such a snapshot, and does not date it.
  const isBackdated = (snapshot: ResticSnapshot): boolean => {
    const expectedMs = Date.parse(notBeforeOf(snapshot) ?? '')
    return expectedMs > Date.parse(snapshot.time) && expectedMs + KEPT_MS >= newestMs
  }
  return {
    rules: rules.map(rule => rule.replace(/=(\d+)$/, (_, count: string) => `=${Number(count) + misdated.length}`)),
    misdated: misdated.filter(isSuperseded).map(({ id }) => id),
    backdated: snapshots.filter(isBackdated).map(({ id }) => id),
  }
}
