import type { Random } from '../../../src/base/random.ts'

/** Back-off for an unavailable log server. */
export interface RetryPace {
  readonly firstMs: number
  /** Factor between consecutive delays. */
  readonly growth: number
  /** After this many attempts, every delay is the maximum. Retries never end, since the log file keeps the output. */
  readonly triesMax: number
  /** If set, each delay before `triesMax` is shortened at random, by up to half. */
  readonly jitter?: Random
}

const PAUSE_MS_MIN = 100
const PAUSE_MS_MAX = 30_000

export const ORDINARY_PACE: RetryPace = { firstMs: 500, growth: 2, triesMax: Infinity }

/** Delay after the nth failed attempt, from 1. */
export function pauseAfter({ firstMs, growth, triesMax, jitter }: RetryPace, tries: number): number {
  if (tries >= triesMax) return PAUSE_MS_MAX
  const pauseMs = Math.min(Math.max(firstMs * growth ** (tries - 1), PAUSE_MS_MIN), PAUSE_MS_MAX)
  return pauseMs * (1 - (jitter?.next() ?? 0) / 2)
}
