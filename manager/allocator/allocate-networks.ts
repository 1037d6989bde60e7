import { DEFAULT_POOL } from '../../src/base/address-pool.ts'
import {
  doIpv4BlocksOverlap,
  formatIpv4,
  formatIpv4Block,
  parseIpv4Block,
  type Ipv4Block,
} from '../../src/base/ip-address.ts'
import type { Network, NetworkState } from '../../src/api/generated/objects.ts'
import type { IpamConfig } from '../../src/api/generated/specs.ts'
import type { Allocation } from './allocation.ts'
import { askedConfig, ipv6Config } from './ipv6-subnets.ts'

const VNI_MIN = 4096
const VNI_MAX = 2 ** 24 - 1
const VNI_COUNT = VNI_MAX - VNI_MIN + 1
const VNI_OPTION = 'com.docker.network.driver.overlay.vxlanid_list'
export const SUBNET_SIZE_DEFAULT = 24

/**
 * Allocates the subnet, gateway and VXLAN id of each new network. The ingress network comes first, and so gets the
 * first subnet.
 */
export function allocateNetworks(allocation: Allocation): void {
  const waiting = [...allocation.networks()].filter(
    network => network.state === undefined && network.spec?.configOnly !== true,
  )
  waiting.sort((a, b) => Number(b.spec?.ingress ?? false) - Number(a.spec?.ingress ?? false))
  for (const network of waiting) {
    const state = stateFor(allocation, network)
    if (state !== undefined) allocation.putNetwork({ ...network, state })
  }
}

function stateFor(allocation: Allocation, network: Network): NetworkState | undefined {
  const driver = network.spec?.driver?.name || 'overlay'
  const options = network.spec?.driver?.options ?? {}
  if (driver !== 'overlay') return { driver, options, vni: 0, lastOffset: 0 }
  const vni = freeVni(allocation, network.id, options[VNI_OPTION])
  const ipv4 = network.spec?.ipv4Disabled === true ? [] : [ipv4Config(allocation, network)]
  const ipv6 = network.spec?.ipv6Enabled === true ? ipv6Config(allocation, network) : undefined
  if (vni === undefined || ipv4.includes(undefined)) return undefined
  return {
    driver,
    options: { ...options, [VNI_OPTION]: String(vni) },
    vni,
    ipam: { driver: { name: 'default', options: {} }, configs: ipv4.filter(config => config !== undefined) },
    lastOffset: 0,
    ...(ipv6 === undefined ? {} : { ipv6 }),
  }
}

function ipv4Config(allocation: Allocation, network: Network): IpamConfig | undefined {
  const asked = askedConfig(network, 4)
  const subnet = subnetFor(allocation, asked?.subnet ?? '')
  return subnet === undefined
    ? undefined
    : {
        subnet: formatIpv4Block(subnet),
        range: asked?.range ?? '',
        gateway: asked?.gateway || formatIpv4(subnet.first + 1),
        reserved: asked?.reserved ?? {},
      }
}

/**
 * Chooses a free VXLAN id, starting at a random one. Hosts keep a removed network until its last container has stopped,
 * so an id that was just freed may still be in use there (D-840).
 */
function freeVni(allocation: Allocation, networkId: string, asked: string | undefined): number | undefined {
  const used = new Set([...allocation.networks()].map(network => network.state?.vni ?? 0))
  const wanted = Number(asked?.split(',')[0])
  if (asked !== undefined && wanted > 0 && wanted <= VNI_MAX) return used.has(wanted) ? undefined : wanted
  const start = placeOf(networkId)
  for (let step = 0; step < VNI_COUNT; step++) {
    const vni = VNI_MIN + ((start + step) % VNI_COUNT)
    if (!used.has(vni)) return vni
  }
  return undefined
}

/** Spreads VXLAN ids evenly, because ids of networks are random. */
function placeOf(networkId: string): number {
  return [...networkId].reduce((sum, char) => (sum * 31 + char.charCodeAt(0)) % VNI_COUNT, 0)
}

function subnetFor(allocation: Allocation, asked: string): Ipv4Block | undefined {
  if (asked !== '') return parseIpv4Block(asked)
  const used = usedBlocks(allocation)
  const cluster = allocation.view.cluster()
  const pools = cluster?.addressPool.length ? cluster.addressPool : [DEFAULT_POOL]
  const size = 2 ** (32 - (cluster?.subnetSize || SUBNET_SIZE_DEFAULT))
  for (const pool of pools) {
    const block = parseIpv4Block(pool)
    const free = block === undefined ? undefined : firstFree(block, size, used)
    if (free !== undefined) return free
  }
  return undefined
}

function usedBlocks(allocation: Allocation): Ipv4Block[] {
  const blocks = [...allocation.networks()]
    .flatMap(network => [...(network.state?.ipam?.configs ?? []), ...(network.spec?.ipam?.configs ?? [])])
    .map(config => parseIpv4Block(config.subnet))
    .filter(block => block !== undefined)
  return blocks.sort((a, b) => a.first - b.first)
}

/** Finds the first free subnet in one pass over the used blocks in order of address. */
function firstFree(pool: Ipv4Block, size: number, used: readonly Ipv4Block[]): Ipv4Block | undefined {
  let candidate: Ipv4Block = { first: pool.first, size, prefixLength: 32 - Math.log2(size) }
  for (const block of used) {
    if (!doIpv4BlocksOverlap(candidate, block)) continue
    candidate = { ...candidate, first: Math.ceil((block.first + block.size) / size) * size }
  }
  return candidate.first + size <= pool.first + pool.size ? candidate : undefined
}
