import type { ResponseCount } from '../../generated/troubles.ts'

/** Maximum number of services in one node's report, and of services that the leader watches. */
export const RESPONSE_COUNTS_MAX = 50
/** A trouble begins at twice this share of errors, and ends below it. */
export const ERROR_SHARE = 0.05

/** Whether the error rate reaches ERROR_SHARE. The cluster's rate can reach it only if some node's does. */
export function hasManyErrors({ total, errors }: ResponseCount): boolean {
  return errors > 0 && errors >= total * ERROR_SHARE
}
