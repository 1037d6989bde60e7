/** Chooses the overlay through which a container of `shoal up` leaves (D-943). */
import { parseIpSubnet, subnetsOverlap } from '../../../src/base/ip-address.ts'
import { BridgeNetwork } from '../bridge/bridge-network.ts'
import { asksForFirstLink } from '../link-names.ts'
import type { Joining } from '../sandboxes.ts'
import { FAMILIES, subnetOf, type Family } from './overlay-family.ts'
import { OverlayNetwork } from './overlay-network.ts'

type OverlayJoining = Joining & { readonly network: OverlayNetwork }

/**
 * Moves the container's interface on the gateway bridge into the sandbox of one of its overlays. For an address family
 * that this overlay lacks, the container keeps an interface of its own.
 * @returns undefined if the overlay's subnet overlaps the gateway bridge's, so that no sandbox can route between them
 */
export function withUplink(joinings: readonly Joining[]): readonly Joining[] | undefined {
  const gateway = joinings.find(({ isHidden }) => isHidden)
  const [chosen] = joinings.filter(mayLeadOut).sort(byPreference)
  if (chosen === undefined || !(gateway?.network instanceof BridgeNetwork)) return joinings
  const { settings } = gateway.network
  const outside = { 4: settings.subnet, 6: gateway.onlyFamily === 4 ? '' : (settings.ipv6?.subnet ?? '') }
  const offered = FAMILIES.filter(family => outside[family] !== '')
  const routed = offered.filter(family => hasAddress(chosen, family))
  const [first, second] = routed
  if (first === undefined) return joinings
  const overlaps = (family: Family): boolean =>
    subnetsOverlap(parseIpSubnet(outside[family]), parseIpSubnet(subnetOf(chosen.network.table, family)))
  if (routed.some(overlaps)) return undefined
  const { gateway: via, ipv6Gateway: via6 = '' } = chosen.network.table
  const leadsOut = {
    gateway: routed.includes(4) ? via : '',
    gateway6: routed.includes(6) ? via6 : '',
    outerMtu: settings.mtu,
  }
  return [
    ...joinings.filter(each => each !== gateway).map(each => (each === chosen ? { ...each, leadsOut } : each)),
    { ...gateway, uplinkOf: chosen.network, onlyFamily: second === undefined ? first : undefined },
    ...offered.filter(family => !routed.includes(family)).map(onlyFamily => ({ ...gateway, onlyFamily })),
  ]
}

function mayLeadOut(joining: Joining): joining is OverlayJoining {
  const { network } = joining
  return network instanceof OverlayNetwork && !network.isInternal && !network.table.ingress
}

/** Among networks of equal priority, the one that becomes eth0 leads out, unless it lacks IPv4. */
function byPreference(a: OverlayJoining, b: OverlayJoining): number {
  return (
    (b.settings.GwPriority ?? 0) - (a.settings.GwPriority ?? 0) ||
    Number(asksForFirstLink(b)) - Number(asksForFirstLink(a)) ||
    Number(hasAddress(b, 4)) - Number(hasAddress(a, 4)) ||
    (a.network.name < b.network.name ? -1 : 1)
  )
}

function hasAddress({ network, settings: { IPAMConfig } }: OverlayJoining, family: Family): boolean {
  return network.has(family) && Boolean(family === 4 ? IPAMConfig?.IPv4Address : IPAMConfig?.IPv6Address)
}
