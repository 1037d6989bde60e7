import type { OverlayService, OverlayTable } from '../../../src/api/engine/overlay.ts'
import { parseIp, parseIpSubnet, withoutMask } from '../../../src/base/ip-address.ts'
import type { LinkOperation } from '../../kernel/links.ts'
import { macOf } from '../addresses/mac-address.ts'
import type { EndpointRecord } from '../network-records.ts'
import {
  FAMILIES,
  ownAddress,
  ownMac,
  subnetSet,
  subnetsIn,
  subnetWith,
  viewOf,
  type Family,
} from './overlay-family.ts'
import { clientHidingPorts, isIngressPort } from './load-balancing-rules.ts'

/**
 * Packet marks and routing table ids: the upper half identifies them as ours, the lower half selects the ingress host.
 */
const MARK_BASE = 0x53480000
const MARK_MASK = '0xffff0000'
/** Conntrack zones have 16 bits, and 0 is the default zone. */
const NUMBERS = 0xffff
/** Rule priorities, before the main table (32766). */
const PRIORITY = { marked: 1000, near: 1001, udp: 1002 }
const TABLE_MAIN = 254
const TABLE_UDP = MARK_BASE

/**
 * Reply routing for clients of the routing mesh, whose addresses are preserved: a reply must leave through the host
 * that the client connected to, not through the container's default route (D-268).
 */
export interface ReplyPaths {
  readonly family: Family
  /** The container's interface on the ingress network, and its address there. */
  readonly link: string
  readonly address: string
  readonly subnet: string
  readonly addedSubnets?: string | undefined
  /** This host's ingress address. */
  readonly own: string
  /** Ingress addresses of all hosts, including this one. */
  readonly hosts: readonly string[]
  /** MACs of hosts that derive from an address of the other family. */
  readonly macs: ReadonlyMap<string, string>
  /** UDP target ports: the source address of a reply is chosen before conntrack knows the connection. */
  readonly udpPorts: readonly number[]
}

/** Reply paths of an endpoint, one for each of its address families. */
export function replyPaths(
  table: OverlayTable,
  endpoint: Pick<EndpointRecord, 'link' | 'address' | 'address6'>,
): readonly ReplyPaths[] {
  const macs = new Map([[withoutMask(table.nodeAddress6 ?? ''), ownMac(table)]])
  for (const { address, address6 } of table.nodes)
    if (address6 !== undefined) macs.set(address6, macOf(address === '' ? address6 : address))
  return FAMILIES.flatMap(family => {
    const view = viewOf(table, family)
    const address = family === 4 ? endpoint.address : (endpoint.address6 ?? '')
    return view === undefined || address === '' ? [] : [pathsOf(view, { family, link: endpoint.link, address, macs })]
  })
}

/** A quick check that every container has the same paths with both tables; false if in doubt. */
export function hasSamePaths(one: OverlayTable, other: OverlayTable): boolean {
  const hasUdp = ({ services }: OverlayTable): boolean =>
    services.some(({ ports }) => ports.some(({ protocol }) => protocol === 'udp'))
  const keys = ['networkId', 'nodes', 'nodeAddress', 'nodeAddress6', 'ipv6Subnet', 'addedSubnets'] as const
  return keys.every(key => one[key] === other[key]) && !hasUdp(one) && !hasUdp(other)
}

function pathsOf(view: OverlayTable, known: Pick<ReplyPaths, 'family' | 'link' | 'address' | 'macs'>): ReplyPaths {
  const own = ownAddress(view)
  const serviceIds = new Set(view.endpoints.filter(each => each.address === known.address).map(each => each.serviceId))
  const services = view.services.filter(service => serviceIds.has(service.serviceId))
  return {
    ...known,
    subnet: view.subnet,
    ...(view.addedSubnets && { addedSubnets: view.addedSubnets }),
    own,
    hosts: [...new Set([own, ...view.nodes.map(node => withoutMask(node.address))])]
      .filter(ip => parseIp(ip) !== undefined)
      .sort(),
    udpPorts: [...new Set(services.flatMap(udpTargets))].sort((a, b) => a - b),
  }
}

const UNKNOWN_HOST = 'a host we have not heard of yet: the client tries again'

/**
 * Complete table of the container. The source MAC identifies the ingress host. Each host has its own conntrack zone,
 * because a client may connect to several hosts from one port.
 */
export function replyRules(paths: ReplyPaths, isAgain: boolean): string {
  const table = tableOf(paths)
  // Neighbour discovery uses link-local addresses.
  const near =
    paths.family === 4 ? `ip saddr != ${subnetSet(paths)}` : `ip6 saddr != { ${paths.subnet}, fe80::/10, :: }`
  const foreign = `iifname "${paths.link}" ${near}`
  // Deleting a table blocks until the kernel has freed it, and a new namespace has none.
  return `${isAgain ? noReplyRules(paths) : ''}table ${table} {
  map zones {
    typeof ether saddr : ct original zone
  }
  map marks {
    typeof ether saddr : ct mark
  }
  chain zoned {
    type filter hook prerouting priority raw; policy accept
    ${foreign} ct original zone set ether saddr map @zones
  }
  chain origin {
    type filter hook prerouting priority mangle; policy accept
    ${foreign} ct state new ct mark set ether saddr map @marks
    ct mark & ${MARK_MASK} == ${MARK_BASE} meta mark set ct mark
    ${foreign} ct mark & ${MARK_MASK} != ${MARK_BASE} drop comment "${UNKNOWN_HOST}"
  }
  chain clashes {
    type nat hook input priority 100; policy accept
  }
  chain replies {
    type route hook output priority mangle; policy accept
    ct state new meta mark & ${MARK_MASK} == ${MARK_BASE} ct mark set meta mark
    ct mark & ${MARK_MASK} == ${MARK_BASE} meta mark set ct mark
  }
}
${hostElements('add', paths, paths.hosts)}`
}

/**
 * Rules for a server that listens on the address of its host name, as Next.js does, while its clients arrive on the
 * ingress network. A connection that finds no listener there goes to that address.
 */
export function hostnameRules({ family, link, address }: ReplyPaths, named: string | undefined): string {
  if (!named) return ''
  const ip = family === 4 ? 'ip' : 'ip6'
  return `table ${ip} shoal_hostname {
  chain incoming {
    type nat hook prerouting priority -90; policy accept
    socket transparent <= 1 accept comment "matches any socket"
    iifname "${link}" ${ip} daddr ${address} meta l4proto tcp dnat to ${named}
  }
}
`
}

/** Deletes the table. */
export function noReplyRules(paths: Pick<ReplyPaths, 'family'>): string {
  return `table ${tableOf(paths)}\ndelete table ${tableOf(paths)}\n`
}

/** Table in the namespaces of containers on the ingress network. */
function tableOf({ family }: Pick<ReplyPaths, 'family'>): string {
  return family === 4 ? 'ip shoal_mesh' : 'ip6 shoal_mesh'
}

export function changeReplyRules(from: ReplyPaths, to: ReplyPaths): string {
  return (
    hostElements('delete', from, without(from.hosts, to.hosts)) + hostElements('add', to, without(to.hosts, from.hosts))
  )
}

/**
 * Operations that update rules and routes from one state to the next. Adding existing ones and deleting missing ones is
 * harmless.
 */
export function changeReplyRoutes(from: ReplyPaths | undefined, to: ReplyPaths | undefined): LinkOperation[] {
  const after = new Map(replyRoutes(to).map(each => [JSON.stringify(each), each]))
  const before = new Map(replyRoutes(from).map(each => [JSON.stringify(each), each]))
  const gone = [...before].filter(([key]) => !after.has(key)).map(([, each]) => opposite(each))
  return [...gone, ...[...after].filter(([key]) => !before.has(key)).map(([, each]) => each)]
}

function replyRoutes(paths: ReplyPaths | undefined): LinkOperation[] {
  if (paths === undefined) return []
  const { link, own, address } = paths
  const family = paths.family === 4 ? {} : { family: paths.family }
  const others = subnetsIn(paths).filter(subnet => subnet !== subnetWith(paths, address))
  const viaHosts = paths.hosts.flatMap((host): LinkOperation[] => {
    const mark = markOf(paths, host)
    return [
      { kind: 'add-route', to: 'default', via: host, link, table: mark },
      { kind: 'add-rule', priority: PRIORITY.marked, mark, table: mark, ...family },
    ]
  })
  const operations = [...others.map((to): LinkOperation => ({ kind: 'add-route', to, link })), ...viaHosts]
  if (paths.udpPorts.length === 0) return operations
  return [
    ...operations,
    { kind: 'add-rule', priority: PRIORITY.near, table: TABLE_MAIN, isDefaultIgnored: true, ...family },
    { kind: 'add-route', to: 'default', via: own, link, table: TABLE_UDP, source: address },
    ...paths.udpPorts.map((sourcePort): LinkOperation => ({
      kind: 'add-rule',
      priority: PRIORITY.udp,
      udpSourcePort: sourcePort,
      table: TABLE_UDP,
      ...family,
    })),
  ]
}

function opposite(operation: LinkOperation): LinkOperation {
  return { ...operation, kind: operation.kind.replace('add-', 'delete-') } as LinkOperation
}

function hostElements(verb: 'add' | 'delete', paths: ReplyPaths, hosts: readonly string[]): string {
  const { macs } = paths
  const entries = hosts.map(host => ({ mac: macs.get(host) ?? macOf(host), number: numberOf(paths, host) }))
  const element = (map: string, base: number): string =>
    `${verb} element ${tableOf(paths)} ${map} { ` +
    `${entries.map(({ mac, number }) => (verb === 'add' ? `${mac} : ${base + number}` : mac)).join(', ')} }\n`
  return hosts.length === 0 ? '' : element('zones', 0) + element('marks', MARK_BASE)
}

function without(list: readonly string[], taken: readonly string[]): readonly string[] {
  const set = new Set(taken)
  return list.filter(each => !set.has(each))
}

/** Position of the address in the subnets, from 1. It is the same on every host and after a restart. */
function numberOf(paths: ReplyPaths, host: string): number {
  const [all, subnet] = [subnetsIn(paths), subnetWith(paths, host)]
  const before = all
    .slice(0, all.indexOf(subnet))
    .reduce((sum, each) => sum + 2 ** (32 - parseIpSubnet(each).prefix), 0)
  return Number((BigInt(before) + (parseIp(host)?.value ?? 0n) - parseIpSubnet(subnet).base) % BigInt(NUMBERS)) + 1
}

function markOf(paths: ReplyPaths, host: string): number {
  return MARK_BASE + numberOf(paths, host)
}

function udpTargets(service: OverlayService): number[] {
  const hiding = clientHidingPorts(service)
  return service.ports
    .filter(port => port.protocol === 'udp' && isIngressPort(port) && !hiding.includes(port))
    .map(port => port.targetPort)
}
