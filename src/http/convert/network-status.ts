import type { IPAMConfig } from '../../api/engine/engine-json.ts'
import { isTaskLive } from '../../api/swarm/task-state.ts'
import {
  bitsOf,
  parseIp,
  parseIpSubnet,
  subnetHas,
  subnetSize,
  withoutMask,
  type Ip,
  type IpSubnet,
} from '../../base/ip-address.ts'
import type { ClusterObjects } from './network-services.ts'

/** The cap on address counts, which clients parse as 64-bit integers: the largest double below 2^64. */
const COUNT_MAX = 18_446_744_073_709_549_568

export interface NetworkStatus {
  readonly IPAM: {
    readonly Subnets: Readonly<Record<string, { readonly IPsInUse: number; readonly DynamicIPsAvailable: number }>>
  }
}

/**
 * The Status of GET /networks/{id}, since API 1.52.
 * @param addresses used addresses on the network, with or without a mask
 */
export function networkStatus(configs: readonly IPAMConfig[], addresses: readonly string[]): NetworkStatus {
  const taken = addresses.flatMap(ipOf)
  return {
    IPAM: {
      Subnets: Object.fromEntries(
        configs.flatMap(config => (config.Subnet ? [[config.Subnet, subnetStatus(config, config.Subnet, taken)]] : [])),
      ),
    },
  }
}

function subnetStatus(
  { IPRange, Gateway, AuxiliaryAddresses }: IPAMConfig,
  cidr: string,
  taken: readonly Ip[],
): { readonly IPsInUse: number; readonly DynamicIPsAvailable: number } {
  const subnet = parseIpSubnet(cidr)
  const range = IPRange ? parseIpSubnet(IPRange) : subnet
  const reserved = [Gateway ?? '', ...Object.values(AuxiliaryAddresses ?? {})].flatMap(ipOf)
  const inUse = new Set([
    ...edgesOf(subnet),
    ...[...reserved, ...taken].filter(ip => subnetHas(subnet, ip)).map(({ value }) => value),
  ])
  const inRange = [...inUse].filter(value => subnetHas(range, { family: range.family, value })).length
  return { IPsInUse: inUse.size, DynamicIPsAvailable: countOf(subnetSize(range) - BigInt(inRange)) }
}

/** The network address, and IPv4's broadcast address, which are never assigned. */
function edgesOf(subnet: IpSubnet): readonly bigint[] {
  if (bitsOf(subnet.family) - subnet.prefix <= 1) return []
  return subnet.family === 4 ? [subnet.base, subnet.base + subnetSize(subnet) - 1n] : [subnet.base]
}

function countOf(value: bigint): number {
  return Math.min(Number(value), COUNT_MAX)
}

function ipOf(address: string): readonly Ip[] {
  const ip = parseIp(withoutMask(address))
  return ip === undefined ? [] : [ip]
}

/** All addresses that the managers have assigned on a network: to tasks, services and nodes. */
export function clusterAddresses(networkId: string, { services, tasks, nodes }: ClusterObjects): readonly string[] {
  const attachments = [
    ...tasks.filter(isTaskLive).flatMap(({ networks }) => networks),
    ...nodes.flatMap(node => node.attachments),
  ].filter(each => each.networkId === networkId)
  const virtual = services.flatMap(({ endpoint }) => endpoint?.virtualIps ?? [])
  return [
    ...attachments.flatMap(({ addresses, address6 = '' }) => [...addresses, address6]),
    ...virtual.filter(vip => vip.networkId === networkId).flatMap(({ address, address6 = '' }) => [address, address6]),
  ]
}
