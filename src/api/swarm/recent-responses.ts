import type { ResponseSecond } from '../generated/updates.ts'

/** Fewer responses are not enough to judge a task. */
export const RESPONSES_MIN = 10
/** Older responses do not count. */
export const RESPONSES_KEPT_S = 120
/** Maximum number of tasks in one node's report. */
export const REPORTED_TASKS_MAX = 500
/** Minimum time window: under heavy traffic, ten responses would cover only milliseconds and be unrepresentative. */
const SPAN_MIN_S = 3

/**
 * Merges per-second counts of equal age, and returns enough of the newest to cover RESPONSES_MIN and SPAN_MIN_S, newest
 * first.
 */
export function recentSeconds(seconds: Iterable<ResponseSecond>): readonly ResponseSecond[] {
  const byAge = new Map<number, ResponseSecond>()
  for (const second of seconds)
    if (second.ageS < RESPONSES_KEPT_S)
      byAge.set(second.ageS, { ...sumOf([second, byAge.get(second.ageS) ?? NONE]), ageS: second.ageS })
  const sorted = [...byAge.values()].sort((a, b) => a.ageS - b.ageS)
  const newestS = sorted[0]?.ageS ?? 0
  let newerResponses = 0
  return sorted.filter(({ ageS, total }) => {
    const isNeeded = newerResponses < RESPONSES_MIN || ageS < newestS + SPAN_MIN_S
    newerResponses += total
    return isNeeded
  })
}

export type ResponseSum = Omit<ResponseSecond, 'ageS'>
const NONE: ResponseSum = { total: 0, errors: 0, refused: 0 }

export function sumOf(seconds: readonly ResponseSum[]): ResponseSum {
  return seconds.reduce(
    (sum, { total, errors, refused }) => ({
      total: sum.total + total,
      errors: sum.errors + errors,
      refused: sum.refused + refused,
    }),
    NONE,
  )
}
