/** When a service's requests fail, for `shoal status`, `shoal service why` and the dashboard alike. */
import type { ResponseCount } from '../../generated/troubles.ts'

/** Requests fail from this share of responses with a status from 500. */
const ERROR_SHARE = 0.1
/** The same for unanswered requests. It is higher, because some visitors of a healthy site are impatient. */
const UNANSWERED_SHARE = 0.3
const ERRORS_MIN = 3
/** Fewer unanswered requests may be those of impatient visitors, unless hardly any other request is answered. */
const UNANSWERED_MIN = 5
const NEARLY_ALL = 0.9

type Counts = Pick<ResponseCount, 'total' | 'errors' | 'unanswered'>

export function doRequestsFail({ total, errors, unanswered = 0 }: Counts): boolean {
  return (
    errors >= Math.max(ERRORS_MIN, total * ERROR_SHARE) ||
    unanswered >= Math.max(UNANSWERED_MIN, total * UNANSWERED_SHARE) ||
    unanswered >= Math.max(ERRORS_MIN, total * NEARLY_ALL)
  )
}

export function doNearlyAllFail({ total, errors, unanswered = 0 }: Counts): boolean {
  return errors + unanswered >= total * NEARLY_ALL
}

/** Whether half of those shares are reached. That keeps a trouble open, and has a node report its counts. */
export function hasManyFailures({ total, errors, unanswered = 0 }: Counts): boolean {
  return total > 0 && (2 * errors >= total * ERROR_SHARE || 2 * unanswered >= total * UNANSWERED_SHARE)
}
