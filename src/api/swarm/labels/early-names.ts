import { flagLabel, type Labels } from './label-values.ts'
import { invalidSpec } from '../validate-annotations.ts'

export const EARLY_NAMES_LABEL = 'shoal.dns.before-healthy'

/**
 * Whether the names of a service's tasks resolve before the tasks are healthy. Members of a cluster such as etcd need
 * that if their health check needs their peers.
 * @throws ShoalError `invalid-spec` for an invalid label
 */
export function readEarlyNamesLabel(labels: Labels | undefined): boolean {
  const unknown = Object.keys(labels ?? {}).find(name => name.startsWith('shoal.dns') && name !== EARLY_NAMES_LABEL)
  if (unknown !== undefined) throw invalidSpec(`label ${unknown} is unknown; did you mean ${EARLY_NAMES_LABEL}?`)
  return flagLabel(labels ?? {}, EARLY_NAMES_LABEL, false)
}
