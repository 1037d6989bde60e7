import { badLabel, type Labels } from './label-values.ts'
import type { NetworkSpec } from '../../generated/specs.ts'
import { invalidSpec } from '../validate-annotations.ts'

export const ISOLATION_OPTION = 'shoal.isolation'
const KINDS = ['stack', 'service']
const REACHES_LABEL = 'shoal.reaches'
/** Service names, with `*` and `?` as wildcards. */
const NAME = /^[\w.*?-]+$/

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
