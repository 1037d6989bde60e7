/** nftables rules between an overlay and the uplinks in its sandbox (D-943). Pure. */
import type { OverlayTable } from '../../../src/api/engine/overlay.ts'
import { familyOf } from '../../../src/base/ip-address.ts'
import type { SubnetSettings } from '../addresses/network-pools.ts'
import type { BridgeSettings, EndpointRecord, PublishedPort } from '../network-records.ts'
import { SANDBOX_BRIDGE } from './load-balancing-rules.ts'
import { subnetOf, viewsOf } from './overlay-family.ts'
import { addressOf, familiesOf, gatewayMac, gatewayOf, UPLINK_PREFIX, type Uplink } from './uplink-links.ts'

/** Mark of packets that a container of this host has sent to its gateway. Isolation's marks are all lower. */
const LOCAL_MARK = 0xd3490001

/** An uplink with the ports that its container publishes on the host. */
export interface PublishingUplink extends Uplink {
  readonly ports: readonly PublishedPort[]
}

/**
 * Complete tables, replacing the existing ones. They are apart from the sandbox's others, so that they outlast a
 * downgrade.
 */
export function uplinkRules(table: OverlayTable, bridge: BridgeSettings, uplinks: readonly PublishingUplink[]): string {
  return viewsOf(table)
    .map(view => {
      const family = familyOf(view.subnet)
      const outside = family === 4 ? bridge : bridge.ipv6
      if (!outside?.subnet) return ''
      const name = `${family === 4 ? 'ip' : 'ip6'} shoal_uplinks`
      const elements = uplinks.flatMap(({ inner, outer, ports }) =>
        ports
          .filter(({ containerIp }) => containerIp === addressOf(outer, family))
          .map(port => `${port.containerIp} . ${port.protocol} . ${port.containerPort} : ${addressOf(inner, family)}`),
      )
      const published = [...new Set(elements)].sort().join(', ')
      return (
        `table ${name}\ndelete table ${name}\ntable ${name} {\n${chains(view, outside, gatewayMac(table))}}\n` +
        (published === '' ? '' : `add element ${name} published { ${published} }\n`)
      )
    })
    .join('')
}

/**
 * Tables for a container that may change its interfaces, which restore what a bridge gives. Other addresses of the
 * subnet leave as the container's own, for which the uplink is selected. ARP gives the gateway's MAC, since the
 * neighbour entry goes when the interface is taken down. Each is a transaction, because a kernel may lack the last.
 */
export function routerRules(table: OverlayTable, inner: EndpointRecord): readonly string[] {
  const replaced = (name: string, hook: string, rule: string): string =>
    `table ${name}\ndelete table ${name}\ntable ${name} {\n  chain gateway {\n    type ${hook}\n    ${rule}\n  }\n}\n`
  const sources = familiesOf(inner).map(family => {
    const [ip, own] = [family === 4 ? 'ip' : 'ip6', addressOf(inner, family)]
    const others = `${ip} saddr ${subnetOf(table, family)} ${ip} saddr != ${own}`
    const rule = `rt ${ip} nexthop ${gatewayOf(inner, family)} ${others} snat to ${own}`
    return replaced(`${ip} shoal_uplinks`, 'nat hook postrouting priority srcnat + 10', rule)
  })
  const arp = `arp saddr ip ${inner.gateway} arp saddr ether set ${gatewayMac(table)}`
  return [...sources, ...(inner.gateway ? [replaced('arp shoal_uplinks', 'filter hook input priority 0', arp)] : [])]
}

/**
 * Only replies and published ports get in. The gateway's address leads to the host, as a bridge's does. Masquerading
 * takes the uplink's address, and its conntrack entries go with the uplink.
 */
function chains({ subnet, gateway }: OverlayTable, outside: SubnetSettings, mac: string): string {
  const ip = familyOf(subnet) === 4 ? 'ip' : 'ip6'
  const [from, to] = [`iifname "${UPLINK_PREFIX}*"`, `oifname "${UPLINK_PREFIX}*"`]
  const discovery = ip === 'ip' ? '' : `${from} icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept\n    `
  return `  map published {
    typeof ${ip} daddr . meta l4proto . th dport : ${ip} daddr
  }
  chain arriving {
    type filter hook prerouting priority raw; policy accept
    ${discovery}${from} ${ip} daddr != ${outside.subnet} drop
    ${from} ${ip} saddr ${subnet} drop
  }
  chain leaving {
    type filter hook prerouting priority -105; policy accept
    iifname "${SANDBOX_BRIDGE}" ether daddr ${mac} meta mark set ${LOCAL_MARK}
  }
  chain prerouting {
    type nat hook prerouting priority dstnat; policy accept
    ${from} dnat to ${ip} daddr . meta l4proto . th dport map @published
    meta mark ${LOCAL_MARK} ${ip} daddr ${gateway} dnat to ${outside.gateway}
  }
  chain forward {
    type filter hook forward priority filter; policy accept
    ${to} meta mark != ${LOCAL_MARK} drop
    ${to} ct state invalid,untracked drop
    ${from} ct state established,related accept
    ${from} ct status dnat accept
    ${from} drop
  }
  chain input {
    type filter hook input priority filter - 1; policy accept
    ${discovery}${from} drop
    ${ip} daddr ${outside.subnet} drop
  }
  chain postrouting {
    type nat hook postrouting priority srcnat; policy accept
    ${to} masquerade
  }
`
}
