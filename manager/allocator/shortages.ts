import type { Network, Service, VirtualIp } from '../../src/api/generated/objects.ts'
import type { PortConfig } from '../../src/api/generated/specs.ts'
import { networksOf } from '../../src/api/swarm/defaults.ts'
import { listOption, VIRTUAL_IPS } from '../../src/api/swarm/host/endpoint-options.ts'
import { isPredefinedNetwork } from '../../src/api/swarm/predefined-networks.ts'
import { parseIp, parseIpv4Block, withoutMask } from '../../src/base/ip-address.ts'
import { DEFAULT_POOL } from '../../src/base/address-pool.ts'
import { SUBNET_SIZE_DEFAULT } from './allocate-networks.ts'
import type { Allocation } from './allocation.ts'
import { isAddressed, usesIngress } from './network-roles.ts'

/** Why a network has no free address, and how to fix it; shown by `docker service ps`. */
export function fullNetwork(network: Network, family: 'ipv4' | 'ipv6' = 'ipv4'): string {
  const { subnet = '', range = '' } = (family === 'ipv4' ? network.state?.ipam?.configs[0] : network.state?.ipv6) ?? {}
  const name = nameOf(network)
  const remedy =
    network.spec?.ingress === true
      ? 'enlarge it with "shoal swarm update --ingress-subnet-add SUBNET"'
      : 'use a network with a larger subnet (docker network create -d overlay --subnet)'
  return (
    `network ${name} has no free address: all of ${range === '' ? subnet : `the range ${range}`} are in use; ` +
    `remove services or containers from it, or ${remedy}`
  )
}

/** Why the service has no virtual IPs or ports yet; empty if the reason is unknown. */
export function endpointShortage(allocation: Allocation, service: Service): string {
  const ids = networksOf(service.spec).map(({ target }) => target)
  const ingress = allocation.ingress()
  if (usesIngress(service, allocation.view.cluster()) && ingress === undefined)
    return 'the ingress network is missing, which published ports need; make it with "docker network create --ingress"'
  if (usesIngress(service, allocation.view.cluster())) ids.unshift(ingress?.id ?? '')
  for (const port of service.spec?.endpoint?.ports ?? []) {
    const owner = portOwner(allocation, service, port)
    if (owner !== undefined)
      return (
        `port ${port.publishedPort}/${port.protocol} is published by service ${owner} already; publish another one, ` +
        'or remove it there'
      )
  }
  return networkShortage(allocation, ids) || takenIpMessage(allocation, service)
}

/** Describes the first virtual IP that the service requested and did not get. Empty if there is none. */
function takenIpMessage(allocation: Allocation, service: Service): string {
  for (const { target } of networksOf(service.spec)) {
    const held = service.endpoint?.virtualIps.find(vip => vip.networkId === target)
    const [wanted] = wantedIps(service, target)
    const network = allocation.network(target)
    if (wanted === undefined || network === undefined || (held !== undefined && hasWantedIps(service, held))) continue
    const subnet = network.state?.ipam?.configs[0]?.subnet ?? network.state?.ipv6?.subnet ?? ''
    return (
      `the address ${wanted} that the service asks for is in use on network ${nameOf(network)}, or is not of its ` +
      `subnet ${subnet}; ask for another one, or for none`
    )
  }
  return ''
}

/** Why no address can be allocated on one of these networks. Empty if all have free addresses. */
export function networkShortage(allocation: Allocation, networkIds: readonly string[]): string {
  for (const id of networkIds) {
    if (isPredefinedNetwork(id)) continue
    const network = allocation.network(id)
    if (network === undefined) return `network ${id} was removed`
    if (network.state === undefined) return noSubnetMessage(allocation, network)
    const family = isAddressed(network) ? allocation.fullFamily(id) : undefined
    if (family !== undefined) return fullNetwork(network, family)
  }
  return ''
}

function noSubnetMessage(allocation: Allocation, network: Network): string {
  const cluster = allocation.view.cluster()
  const pools = cluster?.addressPool.length ? cluster.addressPool : [DEFAULT_POOL]
  const asked = parseIpv4Block(network.spec?.ipam?.configs[0]?.subnet ?? '')
  if (asked !== undefined)
    return `network ${nameOf(network)} cannot have the VXLAN id that it asks for: another one has it`
  return (
    `network ${nameOf(network)} has no subnet: no /${cluster?.subnetSize || SUBNET_SIZE_DEFAULT} is left in the ` +
    `cluster's address pool ${pools.join(', ')}; remove unused networks, or name a subnet ` +
    '(docker network create -d overlay --subnet)'
  )
}

/** Name of the other service that publishes the port on every node. */
function portOwner(allocation: Allocation, service: Service, port: PortConfig): string | undefined {
  if (port.publishMode !== 'ingress' || port.publishedPort === 0) return undefined
  for (const other of allocation.services()) {
    const isSame = (each: PortConfig): boolean =>
      each.publishMode === 'ingress' && each.protocol === port.protocol && each.publishedPort === port.publishedPort
    if (other.id !== service.id && other.endpoint?.ports.some(isSame) === true)
      return other.spec?.annotations?.name ?? other.id
  }
  return undefined
}

function nameOf(network: Network): string {
  return network.spec?.annotations?.name ?? network.id
}

/** Virtual IPs that the service asks for on a network, at most one of each family. */
export function wantedIps(service: Service, networkId: string): readonly string[] {
  const network = networksOf(service.spec).find(({ target }) => target === networkId)
  return listOption(network?.driverOptions ?? {}, VIRTUAL_IPS)
}

export function hasWantedIps(service: Service, { networkId, address, address6 = '' }: VirtualIp): boolean {
  const held = [address, address6].map(each => parseIp(withoutMask(each))?.value)
  return wantedIps(service, networkId).every(wanted => held.includes(parseIp(wanted)?.value))
}
