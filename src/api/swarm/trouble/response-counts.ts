import type { ResponseCount } from '../../generated/troubles.ts'

/** Services in one report of a node, and those that the leader watches. */
export const RESPONSE_COUNTS_MAX = 50
/** A trouble begins at twice this share of errors, and ends below it. */
export const ERROR_SHARE = 0.05

/** If this holds on no node, it does not hold for the cluster. */
export function hasManyErrors({ total, errors }: ResponseCount): boolean {
  return errors > 0 && errors >= total * ERROR_SHARE
}
