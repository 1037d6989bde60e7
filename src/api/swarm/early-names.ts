import { flagLabel, type Labels } from './label-values.ts'

export const EARLY_NAMES_LABEL = 'shoal.dns.before-healthy'

/**
 * Whether the names of a service's tasks resolve before the tasks are healthy. Members of a cluster such as etcd need
 * that if their health check needs their peers.
 * @throws ShoalError `invalid-spec` for an invalid label
 */
export function readEarlyNamesLabel(labels: Labels | undefined): boolean {
  return flagLabel(labels ?? {}, EARLY_NAMES_LABEL, false)
}
