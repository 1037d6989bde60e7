/** When a service that used to answer quickly has become slow. */
import type { ResponseCount } from '../../generated/troubles.ts'

/** A response has slowed if it takes this long to begin on a path that is usually quick. */
export const SLOWED_MS = 5_000
const SLOWED_SHARE = 0.5
const SLOWED_MIN = 3

type Counts = Pick<ResponseCount, 'usuallyQuick' | 'slowed'>

export function hasSlowed({ usuallyQuick = 0, slowed = 0 }: Counts): boolean {
  return slowed >= Math.max(SLOWED_MIN, usuallyQuick * SLOWED_SHARE)
}

/** Whether half of that share is reached. That keeps a trouble open, and has a node report its counts. */
export function hasManySlowed({ usuallyQuick = 0, slowed = 0 }: Counts): boolean {
  return slowed > 0 && 2 * slowed >= usuallyQuick * SLOWED_SHARE
}
