import type { NetworkFault } from '../../../src/api/engine/network-examination.ts'
import type { OverlayTable } from '../../../src/api/engine/overlay.ts'
import { formatIpSubnet, parseIpSubnet, subnetsOverlap, type IpSubnet } from '../../../src/base/ip-address.ts'
import type { HostSubnets } from '../../../src/base/address-pool.ts'
import type { NetworkRecord } from '../network-records.ts'
import { GATEWAY_BRIDGE } from '../network-registry.ts'

const OWN_SUBNET_REMEDY =
  'remove the network with what uses it, and create it again with an unused subnet: network create --subnet, ' +
  'or ipam.config.subnet in a Compose file'
const INGRESS_REMEDY =
  'remove the services that have ports or routes, run "shoal network rm NAME" and ' +
  '"shoal network create -d overlay --ingress --subnet SUBNET NAME" with an unused subnet, and deploy them again'
const BRIDGE_REMEDIES: Readonly<Record<string, string>> = {
  bridge: 'set "bip" in daemon.json to an unused subnet, stop the containers on it, and restart the daemon',
  [GATEWAY_BRIDGE]:
    `take the node out of the swarm, run "shoal network rm ${GATEWAY_BRIDGE}" there, and join again. ` +
    'On the only manager, remove the services and the ingress network instead of leaving',
}

/**
 * Networks whose subnet overlaps an address or a route of the host. Their containers take those addresses for
 * neighbours, and so never reach them. Pure.
 */
export function hiddenRouteFaults(
  host: HostSubnets,
  overlays: readonly OverlayTable[],
  local: readonly NetworkRecord[],
): readonly NetworkFault[] {
  // The widest first: a route is the same on many nodes, whose findings then merge.
  const routes = [...host.near, ...host.far].map(parseIpSubnet).sort((a, b) => a.prefix - b.prefix)
  const faults = (Network: string, subnets: readonly (string | undefined)[], Remedy: string): readonly NetworkFault[] =>
    subnets.flatMap(subnet => {
      const route = subnet ? routes.find(each => hides(parseIpSubnet(subnet), each)) : undefined
      if (route === undefined) return []
      const Problem =
        `the subnet ${subnet} overlaps the host's ${formatIpSubnet(route)}, ` +
        'so containers cannot reach those addresses outside the network'
      return [{ Code: 'route-hidden', Network, Problem, Remedy }]
    })
  return [
    ...overlays.flatMap(({ name, subnet, ipv6Subnet, addedSubnets = '', ingress }) =>
      faults(
        name,
        [subnet, ...addedSubnets.split(','), ipv6Subnet],
        ingress ? INGRESS_REMEDY.replaceAll('NAME', () => name) : OWN_SUBNET_REMEDY,
      ),
    ),
    ...local.flatMap(({ name, bridge }) =>
      faults(name, [bridge?.subnet, bridge?.ipv6?.subnet], BRIDGE_REMEDIES[name] ?? OWN_SUBNET_REMEDY),
    ),
  ]
}

/** A part of the host's IPv6 prefix is the usual way to give containers public addresses. */
function hides(subnet: IpSubnet, route: IpSubnet): boolean {
  return subnetsOverlap(subnet, route) && (subnet.family === 4 || subnet.prefix <= route.prefix)
}
