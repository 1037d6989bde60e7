import type { OverlayTable } from '../../../src/api/engine/overlay.ts'
import { familyOf, withoutMask } from '../../../src/base/ip-address.ts'
import { macOf } from '../addresses/mac-address.ts'
import { addressesIn } from '../dns/all-addresses.ts'
import { subnetSet, viewOf, type Family } from './overlay-family.ts'

/**
 * Rules of the ingress sandbox: only hosts open connections on the ingress network, and tasks only reply (D-269).
 * Tasks' bridge ports are isolated, so a frame for a local task must have come through the tunnel, and a task gains
 * nothing by spoofing a host's address. The routing mesh's rules come first, since every packet passes them.
 * @param view one family's view of the table
 * @param mac the MAC address of this host's sandbox
 */
export function ingressGuard(view: OverlayTable, mac: string): string {
  const { subnet } = view
  const ip = familyOf(subnet) === 4 ? 'ip' : 'ip6'
  return `  set host_macs {
    type ether_addr
  }
  set host_addresses {
    type ipv${familyOf(subnet)}_addr
  }
  set task_macs {
    type ether_addr
  }
  chain guard {
    type filter hook prerouting priority -120; policy accept
    ct status dnat accept
    ether daddr @host_macs accept
    ether daddr @task_macs ether saddr @host_macs accept
    iifname "gw0" ${ip} daddr ${subnetSet(view)} drop
    iifname != "br0" accept
    ether daddr ${mac} ct state established,related accept
    ether daddr ${mac} ${ip} saddr @host_addresses fib daddr type local accept
    ${ip === 'ip' ? '' : 'icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept\n    '}drop
  }
`
}

/** Elements of the guard's sets, by set. */
export function guardedSets(table: OverlayTable, family: Family): ReadonlyMap<string, readonly string[]> {
  const macs = (all: readonly { readonly address: string; readonly address6?: string }[]): readonly string[] => [
    ...new Set(all.flatMap(each => addressesIn(each).slice(0, 1)).map(ip => macOf(withoutMask(ip)))),
  ]
  const { nodes, endpoints, nodeDataAddress } = table
  return new Map([
    ['host_macs', macs(nodes)],
    [
      'host_addresses',
      (viewOf(table, family)?.nodes ?? []).map(({ address }) => withoutMask(address)).filter(ip => ip !== ''),
    ],
    // Only this host's tasks, or all tasks if the managers run 0.1.0 and send no `nodeDataAddress`.
    ['task_macs', macs(endpoints.filter(({ dataAddress }) => dataAddress === (nodeDataAddress ?? dataAddress)))],
  ])
}
