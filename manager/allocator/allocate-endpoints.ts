import { isDeepStrictEqual } from 'node:util'
import { networksOf } from '../../src/api/swarm/defaults.ts'
import type { Endpoint, Service, VirtualIp } from '../../src/api/generated/objects.ts'
import { isPredefinedNetwork } from '../../src/api/swarm/predefined-networks.ts'
import type { Allocation } from './allocation.ts'
import { hasIpv6, isAddressed, usesIngress } from './network-roles.ts'
import { PortSpace } from './port-space.ts'
import { hasWantedIps, wantedIps } from './shortages.ts'

/**
 * Allocates the published ports of services and one virtual IP per network. A service that cannot get them all now
 * keeps what it has.
 */
export function allocateEndpoints(allocation: Allocation): void {
  const waiting = [...allocation.services()].filter(service => !hasEndpoint(allocation, service))
  if (waiting.length === 0) return
  const ports = new PortSpace(allocation.services())
  for (const service of waiting) {
    const endpoint = endpointFor(allocation, ports, service)
    if (endpoint !== undefined) allocation.putService({ ...service, endpoint })
  }
}

/** Whether the service has the endpoint that its spec asks for, so that its tasks can be allocated. */
export function hasEndpoint(allocation: Allocation, service: Service): boolean {
  const wanted = networksWithVip(allocation, service)
  if (wanted === undefined) return false
  const { endpoint, spec } = service
  // Nothing to write without ports and networks: a write would show up as an update event.
  if (endpoint === undefined) return wanted.length === 0 && (spec?.endpoint?.ports ?? []).length === 0
  const held = new Map(endpoint.virtualIps.map(vip => [vip.networkId, vip]))
  return (
    held.size === wanted.length &&
    wanted.every(id => held.has(id) && (held.get(id)?.address6 !== undefined) === hasIpv6(allocation.network(id))) &&
    endpoint.virtualIps.every(vip => hasWantedIps(service, vip)) &&
    isDeepStrictEqual(endpoint.spec, spec?.endpoint)
  )
}

function endpointFor(allocation: Allocation, ports: PortSpace, service: Service): Endpoint | undefined {
  const networkIds = networksWithVip(allocation, service)
  if (networkIds === undefined) return undefined
  const virtualIps: VirtualIp[] = []
  const taken: VirtualIp[] = []
  for (const networkId of networkIds) {
    const held = service.endpoint?.virtualIps.find(vip => vip.networkId === networkId && hasWantedIps(service, vip))
    const addresses = allocation.takeAddresses(networkId, { held: held ?? {}, wanted: wantedIps(service, networkId) })
    if (addresses === undefined) return giveBack(allocation, taken)
    if (held === undefined) taken.push({ networkId, ...addresses })
    virtualIps.push({ networkId, ...addresses })
  }
  const assigned = ports.assign(service)
  if (assigned === undefined) return giveBack(allocation, taken)
  const endpoint = { ports: assigned, virtualIps }
  return service.spec?.endpoint === undefined ? endpoint : { spec: service.spec.endpoint, ...endpoint }
}

function giveBack(allocation: Allocation, taken: readonly VirtualIp[]): undefined {
  for (const { networkId, ...addresses } of taken) allocation.releaseAddresses(networkId, addresses)
  return undefined
}

/** Undefined while one of the networks is missing or has no subnet yet. */
function networksWithVip(allocation: Allocation, service: Service): string[] | undefined {
  const ids: string[] = []
  const hasVip = service.spec?.endpoint?.mode !== 'dnsrr'
  if (usesIngress(service, allocation.view.cluster())) {
    const ingress = allocation.ingress()
    if (!isAddressed(ingress)) return undefined
    ids.push(ingress.id)
  }
  for (const { target } of networksOf(service.spec)) {
    if (isPredefinedNetwork(target)) continue
    const network = allocation.network(target)
    if (network?.state === undefined) return undefined
    if (hasVip && isAddressed(network) && !ids.includes(network.id)) ids.push(network.id)
  }
  return ids
}
