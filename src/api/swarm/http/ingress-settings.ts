import type { Cluster } from '../objects.ts'
import type { ServiceSpec } from '../specs.ts'

/** Cluster labels of the HTTP ingress, set by `shoal swarm update`. */
export const HTTP_INGRESS = 'shoal.http.ingress'
/** URL of the directory of the ACME certificate authority, and the address that it writes to. */
export const ACME_DIRECTORY = 'shoal.http.acme-directory'
export const ACME_EMAIL = 'shoal.http.acme-email'

export function hasHttpIngress(cluster: Cluster | undefined): boolean {
  return cluster?.spec?.annotations?.labels[HTTP_INGRESS] === 'true'
}

/** Ports of the service's tasks: a route without a port takes the only one. */
export function targetPorts(spec: ServiceSpec | undefined): readonly number[] {
  return (spec?.endpoint?.ports ?? [])
    .filter(({ protocol, publishMode }) => protocol === 'tcp' && publishMode === 'ingress')
    .map(({ targetPort }) => targetPort)
}
