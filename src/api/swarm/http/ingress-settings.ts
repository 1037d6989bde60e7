import type { HttpDashboard, HttpIngress } from '../../generated/dispatcher.ts'
import { orReason, type Labels } from '../labels/label-values.ts'
import type { Cluster, Node } from '../../generated/objects.ts'
import type { ServiceSpec } from '../../generated/specs.ts'
import { ACME_CHALLENGE, ACME_LABELS, validateAcmeLabels } from './acme-settings.ts'
import { DASHBOARD_HOST, DASHBOARD_SECRET, dashboardOf, readDashboard } from './dashboard-route.ts'
import { badValue, listOf, readAddresses } from './http-values.ts'
import { LIMIT_LABELS, readLimits } from './proxy-limits.ts'

export { ACME_CHALLENGE, ACME_DIRECTORY } from './acme-settings.ts'

/** Cluster labels of the HTTP ingress, set by `shoal swarm update`. */
export const HTTP_INGRESS = 'shoal.http.ingress'
/** `NAME` or `NAME=VALUE`: only nodes with this label serve the ingress and get its keys. Absent: all nodes. */
export const HTTP_NODES = 'shoal.http.nodes'
/** Addresses and subnets of load balancers that name the client in X-Forwarded-For, or by the PROXY protocol. */
export const TRUSTED_PROXIES = 'shoal.http.trusted-proxies'
export const PROXY_PROTOCOL = 'shoal.http.proxy-protocol'

export const CLUSTER_LABELS: readonly string[] = [
  ...[HTTP_INGRESS, ...ACME_LABELS],
  ...[HTTP_NODES, TRUSTED_PROXIES, PROXY_PROTOCOL, DASHBOARD_HOST, DASHBOARD_SECRET],
  ...Object.values(LIMIT_LABELS),
]

export function hasHttpIngress(cluster: Cluster | undefined): boolean {
  return settingOf(cluster, HTTP_INGRESS) === 'true'
}

/** Undefined while the ingress is off. */
export function servedDashboard(cluster: Cluster | undefined): HttpDashboard | undefined {
  return hasHttpIngress(cluster) ? dashboardOf(cluster) : undefined
}

function usesTlsAlpn(cluster: Cluster | undefined): boolean {
  return settingOf(cluster, ACME_CHALLENGE) === 'tls-alpn-01'
}

/** Whether the node listens on ports 80 and 443 while the ingress is on. */
export function isIngressNode(cluster: Cluster | undefined, node: Node | undefined): boolean {
  const [name = '', ...value] = settingOf(cluster, HTTP_NODES).split('=')
  if (name === '') return true
  const labels = node?.spec?.annotations?.labels ?? {}
  return Object.hasOwn(labels, name) && (value.length === 0 || labels[name] === value.join('='))
}

/** The settings that the proxies of nodes need. */
export function proxySettings(cluster: Cluster | undefined): HttpIngress {
  // Ignore invalid limits: a manager of 0.1.0 stores these labels unchecked.
  const limits = orReason(() => readLimits(cluster?.spec?.annotations?.labels ?? {}))
  const dashboard = dashboardOf(cluster)
  return {
    ...(typeof limits === 'string' ? {} : { limits }),
    ...(dashboard !== undefined && { dashboard }),
    acmeThumbprint: cluster?.acmeThumbprint ?? '',
    tlsAlpn: usesTlsAlpn(cluster),
    trustedProxies: listOf(settingOf(cluster, TRUSTED_PROXIES)),
    proxyProtocol: listOf(settingOf(cluster, PROXY_PROTOCOL)),
  }
}

/** Validates the cluster's ingress labels. An empty label counts as absent. @throws ShoalError `invalid-spec` */
export function validateIngressLabels(labels: Labels = {}): void {
  readLimits(labels)
  validateAcmeLabels(labels)
  readDashboard(labels)
  for (const [name, value] of Object.entries(labels)) {
    if (value === '') continue
    if (name === TRUSTED_PROXIES || name === PROXY_PROTOCOL) readAddresses({ name, value })
    if (name === HTTP_NODES && !/^[^\s=!]+(?:=(?!=).*)?$/.test(value))
      throw badValue({ name, value }, 'a node label such as edge or zone=dmz')
  }
}

function settingOf(cluster: Cluster | undefined, label: string): string {
  return cluster?.spec?.annotations?.labels[label] ?? ''
}

/** The service's TCP target ports in the routing mesh. If there is only one, it is the default port of its routes. */
export function targetPorts(spec: ServiceSpec | undefined): readonly number[] {
  return (spec?.endpoint?.ports ?? [])
    .filter(({ protocol, publishMode }) => protocol === 'tcp' && publishMode === 'ingress')
    .map(({ targetPort }) => targetPort)
}
