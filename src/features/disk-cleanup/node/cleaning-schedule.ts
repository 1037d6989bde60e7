import type { DiskMarks } from '../../../daemon/config/disk-marks.ts'

/** After a cleaning that fell short of the low mark, the disk must grow by this much before the next. */
const GROWTH_PERCENT = { min: 1, max: 5 }
/** Between two thorough passes, if the first fell short. */
const PAUSE_MS = 10_000
/** Interval for taking what has become free meanwhile, such as the images of a removed service. */
const REVIEW_MS = 60_000

/** `thorough` takes whatever may go. `review` leaves the build cache that was used since the last thorough one. */
export type Pass = 'thorough' | 'review'

/**
 * When to clean. On a disk that others have filled, each cleaning takes the whole build cache and gains little. So the
 * next one waits until there is something to gain.
 */
export class CleaningSchedule {
  /** The lowest use since the last thorough pass, if that fell short of the low mark. */
  #floorPercent: number | undefined
  #lastPassMs = -Infinity
  #lastThoroughMs = -Infinity

  /** Call with each sample. @param nowMs monotonic */
  due(percent: number, marks: DiskMarks, nowMs: number): Pass | undefined {
    if (this.#floorPercent !== undefined) this.#lowerFloor(percent, marks)
    if (!marks.isCleaning || percent < marks.high) return undefined
    if (this.#floorPercent === undefined) return 'thorough'
    if (percent >= nextLevel(this.#floorPercent, marks))
      return nowMs - this.#lastThoroughMs >= PAUSE_MS ? 'thorough' : undefined
    return nowMs - this.#lastPassMs >= REVIEW_MS ? 'review' : undefined
  }

  /** @param percent the use after the pass */
  done(pass: Pass, percent: number, marks: DiskMarks, nowMs: number): void {
    this.#lastPassMs = nowMs
    if (pass === 'thorough') {
      this.#lastThoroughMs = nowMs
      this.#floorPercent = percent
    }
    this.#lowerFloor(percent, marks)
  }

  /** Whether a thorough pass has run since the disk was last below this level. */
  hasTriedAt(percent: number): boolean {
    return (this.#floorPercent ?? -Infinity) >= percent
  }

  /** The next sample above the high mark starts a thorough pass. */
  reset(): void {
    this.#floorPercent = undefined
  }

  #lowerFloor(percent: number, { low }: DiskMarks): void {
    const floor = Math.min(this.#floorPercent ?? -Infinity, percent)
    this.#floorPercent = floor > low ? floor : undefined
  }
}

/** Halfway to the next limit, and never past the mark at which the node gets no new tasks. */
function nextLevel(floor: number, { full }: DiskMarks): number {
  const limit = floor < full ? Math.min(full, 100) : 100
  const growth = Math.min(GROWTH_PERCENT.max, Math.max(GROWTH_PERCENT.min, (limit - floor) / 2))
  return floor < full ? Math.min(floor + growth, full) : floor + growth
}
