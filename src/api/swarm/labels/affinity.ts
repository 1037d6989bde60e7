import { badLabel, type Labels } from './label-values.ts'
import type { ServiceSpec } from '../../generated/specs.ts'
import { invalidSpec } from '../validate-annotations.ts'

const AFFINITY_LABEL = 'shoal.affinity'

/**
 * Whether the service has source-IP affinity: each client gets the same task every time.
 * @throws ShoalError `invalid-spec` for an invalid label
 */
export function readAffinityLabel(spec: ServiceSpec | undefined): boolean {
  const labels: Labels = spec?.annotations?.labels ?? {}
  const text = labels[AFFINITY_LABEL]
  if (text === undefined || text === 'none') return false
  if (text !== 'client') throw badLabel(labels, AFFINITY_LABEL, 'client or none')
  if (spec?.endpoint?.mode === 'dnsrr')
    throw invalidSpec(
      `label ${AFFINITY_LABEL}: with endpoint mode dnsrr clients choose a task by themselves; leave one of them out`,
    )
  return true
}
