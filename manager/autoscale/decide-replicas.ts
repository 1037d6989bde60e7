import type { AutoscaleSettings } from './autoscale-labels.ts'

/** No scaling while a metric is within a tenth of its target. */
const TOLERANCE = 0.1
/** Tolerance for rounding errors of floating point. */
const EPSILON = 1e-9
/** Scaling up at most doubles the replicas, or adds this many if that is more. */
const STEP_UP_MIN = 4

/** A metric's description, and the replicas that would bring it to its target (undefined without data). */
export interface Reading {
  readonly text: string
  readonly wanted: number | undefined
}

/** The number of replicas that the metrics asked for at one time. */
export interface Wish {
  readonly atMs: number
  readonly replicas: number
}

/** Input of a decision. All times are of one clock. */
export interface ScalingInput {
  readonly nowMs: number
  readonly replicas: number
  readonly settings: AutoscaleSettings
  readonly readings: readonly Reading[]
  /** Last change of the number of replicas, by a user or by a manager. */
  readonly changedAtMs: number
  /** Start of this manager's observation, and the past wishes since then, oldest first. */
  readonly watchedSinceMs: number
  readonly wishes: readonly Wish[]
  /** Tasks are waiting for a node with free resources, so more replicas would wait too. */
  readonly isWaitingForCapacity: boolean
}

export interface Outcome {
  /** The present number of replicas, or the new one. */
  readonly replicas: number
  /** The number that the metrics ask for now: an entry in the next decision's `wishes`. */
  readonly wish: number
  readonly reason: string
}

/**
 * Decides on the number of replicas. It scales up as soon as a metric asks for it and the last change has had time to
 * take effect. It scales down only to the highest number wished for during the whole cool-down, and never while a
 * metric is missing.
 */
export function decideReplicas(input: ScalingInput): Outcome {
  const { nowMs, replicas, settings, readings, changedAtMs, watchedSinceMs, wishes, isWaitingForCapacity } = input
  const highest = [...readings].sort((a, b) => (b.wanted ?? -1) - (a.wanted ?? -1))[0]
  const isMetricMissing = readings.some(({ wanted }) => wanted === undefined)
  const wish = clampReplicas(
    settings,
    isMetricMissing ? Math.max(highest?.wanted ?? 0, replicas) : (highest?.wanted ?? replicas),
  )
  const stay = { replicas, wish, reason: '' }
  const reason = highest?.text ?? ''
  if (wish > replicas) {
    if (isWaitingForCapacity || nowMs - changedAtMs < settings.upCooldownMs) return stay
    return { replicas: Math.min(wish, Math.max(2 * replicas, replicas + STEP_UP_MIN)), wish, reason }
  }
  const { downCooldownMs } = settings
  if (wish === replicas || nowMs - Math.max(changedAtMs, watchedSinceMs) < downCooldownMs) return stay
  const recent = wishes.filter(({ atMs }) => nowMs - atMs <= downCooldownMs).map(each => each.replicas)
  const stabilized = Math.min(replicas, Math.max(wish, ...recent))
  return stabilized === replicas ? stay : { replicas: stabilized, wish, reason }
}

export function clampReplicas({ least, most }: Pick<AutoscaleSettings, 'least' | 'most'>, replicas: number): number {
  return Math.min(most, Math.max(least, replicas))
}

/**
 * The replicas needed for a load that tasks share.
 * @param shares usage of each task relative to the target; undefined for a task that does not serve yet or was not
 * measured. Such a task counts as idle when scaling up and as busy when scaling down, so that it never increases a
 * change
 * @returns undefined when no task was measured
 */
export function wantedByShares(shares: readonly (number | undefined)[], replicas: number): number | undefined {
  const known = shares.filter(share => share !== undefined)
  if (known.length === 0) return undefined
  const sum = known.reduce((total, share) => total + share, 0)
  const missing = Math.max(0, replicas - known.length)
  const isUp = sum > known.length
  const wanted = wantedByLoad(isUp ? sum : sum + missing, replicas)
  return isUp ? Math.max(wanted, replicas) : Math.min(wanted, replicas)
}

/** @param load the load in replicas: 3 is what three replicas can handle at their target */
export function wantedByLoad(load: number, replicas: number): number {
  if (Math.abs(load / replicas - 1) <= TOLERANCE) return replicas
  return Math.ceil(load - EPSILON)
}
