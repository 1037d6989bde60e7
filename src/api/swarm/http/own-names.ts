import type { Labels } from '../label-values.ts'
import { badLabelText, unknownName, type Label } from './http-values.ts'
import { CLUSTER_LABELS } from './ingress-settings.ts'
import { TRANSPORT_NAMES } from './own-transport.ts'

export const PREFIX = 'shoal.http.'
const NAMES = [
  'host',
  'port',
  'path',
  'strip',
  'tls',
  'redirect',
  'www',
  'sticky',
  'weight',
  'auth',
  'forward-auth',
  'forward-auth-headers',
  'rate',
  'body',
  'allow',
  'protocol',
  ...TRANSPORT_NAMES,
] as const
export type Name = (typeof NAMES)[number]
/** Groups of labels that end with the name of a header. */
export const HEADER_GROUPS = ['headers', 'request-headers'] as const

/** Reads the value of a label; undefined when it is absent. */
export type Read = <T>(name: Name, reader: (label: Label) => T) => T | undefined

/** @throws ShoalError `invalid-spec` for a label `shoal.http.*` that does not exist */
export function checkNames(labels: Labels): void {
  for (const [name, value] of Object.entries(labels)) {
    if (!name.startsWith(PREFIX)) continue
    const rest = name.slice(PREFIX.length)
    if (HEADER_GROUPS.some(group => rest.startsWith(`${group}.`)) || NAMES.some(known => known === rest)) continue
    if (CLUSTER_LABELS.includes(name))
      throw badLabelText({ name }, 'it is for the cluster, not for a service; set it with shoal swarm update')
    const [first = ''] = rest.split('.', 1)
    const known = [...NAMES, ...HEADER_GROUPS.map(group => `${group}.NAME`)]
    throw unknownName({ name, value }, rest === first ? rest : `${first}.NAME`, known)
  }
}
