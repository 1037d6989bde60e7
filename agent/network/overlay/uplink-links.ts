/** Interfaces and routes by which a container leaves through its overlay (D-943). Pure. */
import type { OverlayTable } from '../../../src/api/engine/overlay.ts'
import { bitsOf, formatIpSubnet, parseIp, parseIpSubnet } from '../../../src/base/ip-address.ts'
import type { LinkOperation } from '../../kernel/links.ts'
import { macOf } from '../addresses/mac-address.ts'
import type { EndpointRecord } from '../network-records.ts'
import { SANDBOX_BRIDGE } from './load-balancing-rules.ts'
import { FAMILIES, subnetOf, type Family } from './overlay-family.ts'

/** Prefix of the names of uplinks in a sandbox. */
export const UPLINK_PREFIX = 'up'

/** Priority of the rules that select uplinks: after the main table, which has the overlay's subnet. */
const RULE_PRIORITY = 40_000
/** The largest prime that is a valid id of a routing table. */
const TABLES = 4_294_967_291n

/** A container's two endpoints: on the overlay, and on the gateway bridge, whose interface is in the sandbox. */
export interface Uplink {
  readonly inner: EndpointRecord
  readonly outer: EndpointRecord
}

/**
 * The gateway's MAC, which the bridge ports of its containers have. It is the same on every host, so no tunnel has an
 * entry for it, and frames to it never leave their host.
 */
export function gatewayMac({ gateway, ipv6Gateway = '' }: OverlayTable): string {
  return macOf(gateway === '' ? ipv6Gateway : gateway)
}

export function addressOf({ address, address6 = '' }: EndpointRecord, family: Family): string {
  return family === 4 ? address : address6
}

export function gatewayOf({ gateway, gateway6 = '' }: EndpointRecord, family: Family): string {
  return family === 4 ? gateway : gateway6
}

/**
 * Entries in the container's namespace. Its interface is as wide as the way out, so that a VPN's packets are not
 * fragmented, and the route to the subnet has the tunnel's MTU. The gateway needs a neighbour entry, since the sandbox
 * would answer a request with the MAC of its bridge.
 */
export function containerEntries(table: OverlayTable, inner: EndpointRecord, mtu: number): readonly LinkOperation[] {
  const { link } = inner
  return FAMILIES.filter(family => addressOf(inner, family) !== '').flatMap((family): LinkOperation[] => {
    const [to, ip] = [formatIpSubnet(parseIpSubnet(subnetOf(table, family))), gatewayOf(inner, family)]
    return [
      { kind: 'add-route', to, link, mtu, isConnected: true, ...(family === 4 && { source: inner.address }) },
      ...(ip === '' ? [] : [{ kind: 'add-neighbour', link, ip, mac: gatewayMac(table) } as const]),
    ]
  })
}

/**
 * Entries in the sandbox that go with the container's interfaces. The forwarding entry keeps a neighbour that forges
 * the container's MAC from getting its replies.
 */
export function boundEntries({ inner, outer }: Uplink): readonly LinkOperation[] {
  const routes = familiesOf(inner).flatMap((family): LinkOperation[] => {
    const [via, link, table] = [gatewayOf(outer, family), outer.link, tableOf(inner)]
    return [
      { kind: 'add-route', to: `${via}/${bitsOf(family)}`, link, table },
      { kind: 'add-route', to: 'default', via, link, table },
    ]
  })
  return [{ kind: 'add-forwarding', link: inner.hostLink, mac: inner.mac }, ...routes]
}

/** Entries in the sandbox that outlast the container's interfaces. Left over, they lead to an empty table. */
export function lastingEntries(verb: 'add' | 'delete', inner: EndpointRecord): readonly LinkOperation[] {
  return familiesOf(inner).flatMap((family): LinkOperation[] => {
    const [ip, link] = [addressOf(inner, family), SANDBOX_BRIDGE]
    const mtu = verb === 'add' && inner.outerMtu !== undefined ? { mtu: inner.outerMtu } : {}
    return [
      { kind: `${verb}-rule`, priority: RULE_PRIORITY, source: ip, table: tableOf(inner), family },
      { kind: `${verb}-route`, to: `${ip}/${bitsOf(family)}`, link, ...mtu },
      { kind: `${verb}-neighbour`, link, ip, mac: inner.mac },
    ]
  })
}

/** The address families for which the endpoint leads out. */
export function familiesOf(inner: EndpointRecord): readonly Family[] {
  return FAMILIES.filter(family => gatewayOf(inner, family) !== '')
}

/** The id derives from the address, because the kernel never frees a table. */
function tableOf({ address, address6 = '' }: EndpointRecord): number {
  return Number((parseIp(address || address6)?.value ?? 0n) % TABLES)
}
