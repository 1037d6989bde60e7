import type { NetworkSpec, ServiceSpec } from '../../generated/specs.ts'
import { invalidSpec } from '../validate-annotations.ts'
import { badLabel, flagLabel, type Labels } from './label-values.ts'

export const ISOLATION_OPTION = 'shoal.isolation'
const KINDS = ['stack', 'service']
const REACHES_LABEL = 'shoal.reaches'
/** Service names, with `*` and `?` as wildcards. */
const NAME = /^[\w.*?-]+$/

const AFFINITY_LABEL = 'shoal.affinity'

export const EARLY_NAMES_LABEL = 'shoal.dns.before-healthy'

/**
 * Checks the isolation option: services on the network reach only their own stack, or only themselves.
 * @throws ShoalError `invalid-spec` for an unknown value, or a network driver that does not support isolation
 */
export function validateIsolation({ driver, ingress }: NetworkSpec): void {
  const value = driver?.options[ISOLATION_OPTION]
  if (value === undefined) return
  if (!KINDS.includes(value)) throw invalidSpec(`option ${ISOLATION_OPTION}: "${value}" is not ${KINDS.join(' or ')}`)
  if (ingress || !['', 'overlay'].includes(driver?.name ?? ''))
    throw invalidSpec(`option ${ISOLATION_OPTION} is for overlay networks of services; leave it out`)
}

/**
 * Services that this one may reach on networks with isolated services, in addition to itself.
 * @throws ShoalError `invalid-spec` for a malformed list
 */
export function readReachesLabel(labels: Labels): readonly string[] {
  const text = labels[REACHES_LABEL]
  if (text === undefined) return []
  const names = text.split(',').map(name => name.trim())
  if (!names.every(name => NAME.test(name)))
    throw badLabel(labels, REACHES_LABEL, 'a list of services such as web,shop_db or *')
  return names
}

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
