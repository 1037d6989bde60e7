import { doIpv4BlocksOverlap, formatIpv4Block, parseIpv4Block, type Ipv4Block } from './ip-address.ts'

/** Docker's pool for the subnets of overlay networks. */
export const DEFAULT_POOL = '10.0.0.0/8'
/** The one private /16 that is in neither that pool nor the default pools of bridges. */
const SPARE_POOL = '172.16.0.0/16'
const [WIDEST, NARROWEST] = [8, 16]
const FIRST = 10 * 2 ** 24

/** Subnets that a host uses, from its addresses, routes and name servers. */
export interface HostSubnets {
  /** Its own addresses and subnets of directly connected links. */
  readonly near: readonly string[]
  /** Subnets behind a gateway. Companies and VPNs route whole private ranges and use little of them. */
  readonly far: readonly string[]
}

/**
 * An address pool for a new cluster that overlaps nothing that its hosts use, since a task cannot reach what has the
 * addresses of its own networks. If every pool overlaps a route, only the directly connected subnets are avoided.
 */
export function freeAddressPool({ near, far }: HostSubnets): string {
  const pools = candidates()
  const freeOf = (used: readonly string[]): string | undefined =>
    pools.find(pool => overlapping([pool], used).length === 0)
  return freeOf([...near, ...far]) ?? freeOf(near) ?? DEFAULT_POOL
}

/** Those of the IPv4 subnets that overlap one of the others. */
export function overlapping(subnets: readonly string[], others: readonly string[]): readonly string[] {
  const blocks = others.flatMap(cidr => parseIpv4Block(cidr) ?? [])
  return subnets.filter(cidr => {
    const block = parseIpv4Block(cidr)
    return block !== undefined && blocks.some(other => doIpv4BlocksOverlap(block, other))
  })
}

/**
 * Parts of the default pool, the widest first. Those at its start come before all others, since networks then get the
 * same subnets as with Docker. The others are taken from its end, since providers number from the start.
 */
function candidates(): readonly string[] {
  const blocks: Ipv4Block[] = []
  for (let prefixLength = WIDEST; prefixLength <= NARROWEST; prefixLength++) {
    const size = 2 ** (32 - prefixLength)
    for (let first = FIRST + 2 ** 24 - size; first >= FIRST; first -= size) blocks.push({ first, size, prefixLength })
  }
  blocks.sort((one, other) => Number(other.first === FIRST) - Number(one.first === FIRST))
  return [...blocks.map(formatIpv4Block), SPARE_POOL]
}
