import { hasHttpIngress } from '../../src/api/swarm/http/ingress-settings.ts'
import { isRouted } from '../../src/api/swarm/http/read-http-routes.ts'
import { isHidden } from '../../src/api/swarm/http/traefik/exposure.ts'
import type { Cluster, Network, Service } from '../../src/api/generated/objects.ts'
import type { IpamConfig } from '../../src/api/generated/specs.ts'

/** Whether the allocator gives out addresses of the network: it is an overlay with allocated subnets. */
export function isAddressed(network: Network | undefined): network is Network {
  return hasIpv4(network) || hasIpv6(network)
}

export function hasIpv4(network: Network | undefined): network is Network {
  return network?.state?.ipam !== undefined && network.state.ipam.configs.length > 0
}

export function hasIpv6(
  network: Network | undefined,
): network is Network & { readonly state: { readonly ipv6: IpamConfig } } {
  return network?.state?.ipv6 !== undefined
}

/**
 * Whether the service's tasks need the ingress network: it publishes a port on every node of the cluster, or has routes
 * of the HTTP ingress.
 */
export function usesIngress(service: Service, cluster: Cluster | undefined): boolean {
  const { endpoint, annotations } = service.spec ?? {}
  const labels = annotations?.labels ?? {}
  return (
    endpoint?.ports.some(port => port.publishMode === 'ingress') === true ||
    (hasHttpIngress(cluster) && isRouted(labels) && !isHidden(labels, cluster))
  )
}
