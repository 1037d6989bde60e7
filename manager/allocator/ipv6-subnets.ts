import type { Network } from '../../src/api/generated/objects.ts'
import type { IpamConfig } from '../../src/api/generated/specs.ts'
import {
  familyOf,
  formatIp,
  formatIpSubnet,
  parseIpSubnet,
  subnetsOverlap,
  type IpSubnet,
} from '../../src/base/ip-address.ts'
import type { Allocation } from './allocation.ts'

/** RFC 4193: fd, a random global id of 40 bits, and a subnet id of 16 bits. */
const LOCAL_PREFIX = 0xfdn
const SITE_BITS = 40n
const SUBNETS = 2 ** 16

/** The subnet settings of one family in the network's spec. */
export function askedConfig(network: Network, family: 4 | 6): IpamConfig | undefined {
  return network.spec?.ipam?.configs.find(config => familyOf(config.subnet) === family)
}

/** The network's IPv6 subnet: the one in its spec, or one of the cluster's own range. */
export function ipv6Config(allocation: Allocation, network: Network): IpamConfig {
  const asked = askedConfig(network, 6)
  const subnet = parseIpSubnet(asked?.subnet || freeSubnet(allocation, network.id))
  return {
    subnet: formatIpSubnet(subnet),
    range: asked?.range ?? '',
    gateway: asked?.gateway || formatIp({ family: 6, value: subnet.base + 1n }),
    reserved: asked?.reserved ?? {},
  }
}

/** Derives the subnet id from the network's id, which is random. */
function freeSubnet(allocation: Allocation, networkId: string): string {
  const site =
    (LOCAL_PREFIX << SITE_BITS) | BigInt(hashModulo(allocation.view.cluster()?.id ?? '', 2 ** Number(SITE_BITS)))
  const used = [...allocation.networks()].flatMap(({ state }) =>
    state?.ipv6 === undefined ? [] : [parseIpSubnet(state.ipv6.subnet)],
  )
  const start = hashModulo(networkId, SUBNETS)
  const subnetAt = (step: number): IpSubnet => ({
    family: 6,
    base: ((site << 16n) | BigInt((start + step) % SUBNETS)) << 64n,
    prefix: 64,
  })
  let step = 0
  while (step < SUBNETS && used.some(other => subnetsOverlap(other, subnetAt(step)))) step++
  return formatIpSubnet(subnetAt(step))
}

function hashModulo(id: string, size: number): number {
  return [...id].reduce((sum, char) => (sum * 31 + char.charCodeAt(0)) % size, 0)
}
