import { make } from '../../src/api/codec/codec.ts'
import { nodeName } from '../../src/api/dashboard/rows.ts'
import type { Node } from '../../src/api/generated/objects.ts'
import type { ClusterSpec } from '../../src/api/generated/specs.ts'
import { supports, versionNeeded, withVersions } from '../../src/api/swarm/capability.ts'
import { INGRESS_SUBNET_ADD } from '../../src/api/swarm/defaults.ts'
import { invalidSpec } from '../../src/api/swarm/validate-annotations.ts'
import {
  formatIpSubnet,
  formatIpv4Block,
  parseIp,
  parseIpSubnet,
  parseIpv4Block,
  subnetHas,
  subnetsOverlap,
} from '../../src/base/ip-address.ts'
import type { StoreTx, StoreView } from '../store/object-store.ts'
import { ingressOf, takenSubnets } from './network-commands.ts'

/**
 * Size limit of the ingress network. To route replies, containers identify a node by its address's position in the
 * network, in 16 bits (agent/network/overlay/reply-paths.ts).
 */
const ADDRESSES_MAX = 2 ** 16
const PREFIX_MAX = 29

/**
 * Adds the subnet that the spec asks for to the ingress network. Existing addresses stay.
 * @returns the spec without that request
 * @throws ShoalError `invalid-spec`
 */
export function growIngress(tx: StoreTx, spec: ClusterSpec): ClusterSpec {
  const { [INGRESS_SUBNET_ADD]: text, ...labels } = spec.annotations?.labels ?? {}
  if (text === undefined) return spec
  const network = ingressOf(tx)
  const ipam = network?.state?.ipam
  if (network?.state === undefined || ipam?.configs[0] === undefined)
    throw invalidSpec('the cluster has no ingress network with IPv4')
  const block = parseIpv4Block(text.trim())
  if (block === undefined || block.prefixLength > PREFIX_MAX)
    throw invalidSpec(
      `invalid subnet "${text}": give an IPv4 subnet of /${PREFIX_MAX} or larger, such as 10.200.0.0/20`,
    )
  const subnet = formatIpv4Block(block)
  if (!ipam.configs.some(config => config.subnet === subnet)) {
    const configs = [...ipam.configs, make('IpamConfig', { subnet })]
    if (configs.reduce((sum, config) => sum + (parseIpv4Block(config.subnet)?.size ?? 0), 0) > ADDRESSES_MAX)
      throw invalidSpec(`the ingress network can grow to ${ADDRESSES_MAX} addresses in all: give a smaller subnet`)
    checkUnused(tx, subnet)
    const older = tx.list('node').filter(node => !supports(node, 'ingress-changes'))
    if (older.length > 0)
      throw invalidSpec(`all nodes need ${versionNeeded('ingress-changes')} for this: upgrade ${withVersions(older)}`)
    tx.update('network', { ...network, state: { ...network.state, ipam: { ...ipam, configs } } })
  }
  return { ...spec, annotations: { name: spec.annotations?.name ?? '', labels } }
}

/**
 * Refuses a subnet that may be in use. Running tasks get a route to it, which would hide whatever else has those
 * addresses.
 */
function checkUnused(view: StoreView, cidr: string): void {
  const subnet = parseIpSubnet(cidr)
  const overlaps = (other: string): boolean => subnetsOverlap(parseIpSubnet(other), subnet)
  const taken = takenSubnets(view).map(formatIpSubnet).find(overlaps)
  if (taken !== undefined) throw invalidSpec(`${cidr} overlaps ${taken}, the subnet of a network`)
  // Other private ranges are refused: hosts allocate their bridge networks there, which the managers cannot check for
  // overlaps.
  if (!['10.0.0.0/8', '100.64.0.0/10', ...(view.cluster()?.addressPool ?? [])].some(overlaps))
    throw invalidSpec(`${cidr} is not in 10.0.0.0/8, 100.64.0.0/10 or the cluster's address pool`)
  const addressesOf = ({ status, description }: Node): readonly string[] => [
    status?.addr ?? '',
    ...(description?.links?.addresses ?? []),
  ]
  const node = view.list('node').find(each =>
    addressesOf(each)
      .flatMap(text => parseIp(text) ?? [])
      .some(ip => subnetHas(subnet, ip)),
  )
  if (node !== undefined) throw invalidSpec(`${cidr} contains an address of node ${nodeName(node)}`)
}
