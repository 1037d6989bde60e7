import type { OverlayTable } from '../../../src/api/engine/overlay.ts'
import { parseIp, parseIpSubnet, subnetHas, withoutMask } from '../../../src/base/ip-address.ts'
import { macOf } from '../addresses/mac-address.ts'

export type Family = 4 | 6
export const FAMILIES: readonly Family[] = [4, 6]

/** Subnet of the family; empty if the network has none. */
export function subnetOf({ subnet, ipv6Subnet = '' }: OverlayTable, family: Family): string {
  return family === 4 ? subnet : ipv6Subnet
}

/**
 * The table with the addresses of one family only, so that the same code makes links and rules for both. Undefined if
 * the network does not have the family.
 */
export function viewOf(table: OverlayTable | undefined, family: Family): OverlayTable | undefined {
  if (table === undefined || family === 4) return table?.subnet === '' ? undefined : table
  if ((table.ipv6Subnet ?? '') === '') return undefined
  return {
    ...table,
    subnet: table.ipv6Subnet ?? '',
    addedSubnets: '',
    gateway: table.ipv6Gateway ?? '',
    nodeAddress: table.nodeAddress6 ?? '',
    endpoints: table.endpoints.flatMap(({ address6 = '', ...rest }) =>
      address6 === '' ? [] : [{ ...rest, address: address6 }],
    ),
    nodes: table.nodes.flatMap(({ address6 = '', ...rest }) =>
      address6 === '' ? [] : [{ ...rest, address: address6 }],
    ),
    services: table.services.map(service => ({
      ...service,
      virtualIp: service.virtualIp6 ?? '',
      backends: service.backends6 ?? [],
    })),
  }
}

export function viewsOf(table: OverlayTable): readonly OverlayTable[] {
  return FAMILIES.flatMap(family => viewOf(table, family) ?? [])
}

/** This host's address on the network, the source of hairpin and ingress traffic. */
export function ownAddress(view: OverlayTable): string {
  return view.nodeAddress === '' ? view.gateway : withoutMask(view.nodeAddress)
}

/** MAC address of the sandbox's bridge. */
export function ownMac(table: OverlayTable): string {
  const { nodeAddress6 = '', ipv6Gateway = '' } = table
  const own = table.subnet === '' ? { ...table, nodeAddress: nodeAddress6, gateway: ipv6Gateway } : table
  return macOf(ownAddress(own))
}

/** All subnets of one family's view, in the order in which they were added. */
export function subnetsIn({ subnet, addedSubnets }: Pick<OverlayTable, 'subnet' | 'addedSubnets'>): readonly string[] {
  return addedSubnets ? [subnet, ...addedSubnets.split(',')] : [subnet]
}

/** All subnets of one family's view, as an nftables operand. */
export function subnetSet(view: Pick<OverlayTable, 'subnet' | 'addedSubnets'>): string {
  return view.addedSubnets ? `{ ${subnetsIn(view).join(', ')} }` : view.subnet
}

/** The subnet that has the address, or else the first. */
export function subnetWith(view: Pick<OverlayTable, 'subnet' | 'addedSubnets'>, address: string): string {
  const ip = view.addedSubnets ? parseIp(withoutMask(address)) : undefined
  return (ip && subnetsIn(view).find(subnet => subnetHas(parseIpSubnet(subnet), ip))) ?? view.subnet
}
