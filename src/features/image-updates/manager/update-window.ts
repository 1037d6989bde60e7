import { WINDOW_LABEL } from '../../../api/swarm/labels/image-policy.ts'
import { invalidSpec } from '../../../api/swarm/validate-annotations.ts'
import { parseSchedule } from '../../../../manager/schedule/cron-schedule.ts'

const MINUTE_MS = 60_000
const FIVE_FIELDS = /^(?:(?:CRON_TZ|TZ)=\S*\s+)?(?:@[a-z]+|\S+(?:\s+\S+){4})$/

/**
 * The first time from `fromMs` on at which a window is open: in each minute that its schedule names.
 * @throws ShoalError `invalid-spec`
 */
export function windowOpensMs(window: string | undefined, fromMs: number): number {
  if (window === undefined) return fromMs
  if (!FIVE_FIELDS.test(window))
    throw invalidSpec(
      `label ${WINDOW_LABEL}: "${window}" is not the five fields of cron; "* 2-4 * * sat" is Saturday 2:00-4:59 UTC`,
    )
  return Math.max(fromMs, parseSchedule(window)(fromMs - MINUTE_MS) ?? Infinity)
}
