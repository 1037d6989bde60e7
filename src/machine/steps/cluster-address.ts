import { familyOf, parseIp, parseIpSubnet, subnetHas } from '../../base/ip-address.ts'
import { refuse } from '../machine-parts.ts'

/** RFC 1918, shared address space (RFC 6598, as in Tailscale), and unique local addresses. */
const PRIVATE_SUBNETS = ['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16', '100.64.0.0/10', 'fc00::/7']

export interface HostAddresses {
  readonly name: string
  readonly addresses: readonly string[]
  /** Addresses to prefer if the host has them: the provider's private address, then the one that SSH reached. */
  readonly preferred: readonly string[]
}

export interface AddressRule {
  /** `--private` */
  readonly subnet?: string | undefined
  /** The address of a manager, if the cluster exists. New nodes must use the same IP family. */
  readonly manager?: string | undefined
}

/**
 * The address at which other nodes reach each host: IPv4 if all have it, else IPv6.
 * @throws ShoalError `machine-problems`
 */
export function chooseAddresses(hosts: readonly HostAddresses[], { subnet, manager }: AddressRule): readonly string[] {
  const choose = (isFit: (address: string) => boolean): readonly (string | undefined)[] =>
    hosts.map(({ addresses, preferred }) =>
      [...preferred.filter(one => addresses.includes(one)), ...addresses].find(isFit),
    )
  const ofFamily = (family: number): readonly (string | undefined)[] => choose(one => familyOf(one) === family)
  const family = manager === undefined ? 4 : familyOf(manager)
  const first = subnet === undefined ? ofFamily(family) : choose(address => isInSubnet(address, subnet))
  const others = subnet === undefined && manager === undefined ? [ofFamily(6)] : []
  const chosen = [first, ...others].find(found => !found.includes(undefined)) ?? first
  refuse(
    hosts.flatMap(({ name, addresses }, at) => {
      if (chosen[at] !== undefined) return []
      const has = `it has ${addresses.join(', ') || 'none'}`
      return subnet === undefined
        ? `${name}: it has no IPv${family} address, which the other nodes use (${has}). Give it one, also a private ` +
            `one, or make a cluster of hosts that all have IPv${family === 4 ? 6 : 4}`
        : `${name}: it has no address in ${subnet} (${has}). Connect it to that network, or change --private`
    }),
  )
  return chosen.filter(address => address !== undefined)
}

export function isPrivate(address: string): boolean {
  return PRIVATE_SUBNETS.some(subnet => isInSubnet(address, subnet))
}

export function isInSubnet(address: string, subnet: string): boolean {
  const ip = parseIp(address)
  return ip !== undefined && subnetHas(parseIpSubnet(subnet), ip)
}

export function withPort(address: string, port: number): string {
  return `${familyOf(address) === 6 ? `[${address}]` : address}:${port}`
}
