import { familyOf } from '../../../src/base/ip-address.ts'
import { accessRules } from './access-rules.ts'
import type { BridgeSettings, PublishedPort } from '../network-records.ts'
import { INGRESS_OWNER, type TakenPort } from '../../../src/api/engine/port-check.ts'

/** nftables tables in the host's namespace, one for each family. Other firewalls' tables are not part of them. */
export const HOST_TABLE = 'ip shoal'
export const HOST_TABLE6 = 'ip6 shoal'

/** A service's port on the routing mesh; `address` is that of this host's ingress sandbox. */
export interface IngressPort {
  readonly protocol: PublishedPort['protocol']
  readonly port: number
  readonly address: string
  /** Host address that clients connect to. 0.0.0.0 and :: mean all of a family, an empty one all. */
  readonly hostIp: string
  /** Addresses and subnets that may reach the port; absent: all. */
  readonly sources?: readonly string[]
  /** The HTTP ingress answers it. */
  readonly isProxy?: boolean
  /** The proxy's network has no IPv6, so the user may not expect such clients. */
  readonly isIpv4Network?: boolean
}

/** A port that one container may reach on another, although their bridge has no icc. */
export interface LinkedPort {
  readonly from: string
  readonly to: string
  readonly protocol: PublishedPort['protocol']
  readonly port: number
}

/** Ports of the host that only the cluster's nodes may reach. */
export interface ClusterPorts {
  readonly udp: readonly number[]
  readonly tcp: readonly number[]
  /** Addresses of the other nodes. */
  readonly nodes: readonly string[]
}

export interface HostRules {
  readonly bridges: readonly BridgeSettings[]
  readonly ports: readonly PublishedPort[]
  readonly ingress: readonly IngressPort[]
  readonly links?: readonly LinkedPort[]
  /** Absent: open to all. */
  readonly cluster?: ClusterPorts | undefined
  /** The families in which the user filters published ports with the chain DOCKER-USER. */
  readonly userFamilies?: readonly Family[]
  /**
   * Families in which the host forwards only containers' packets, each with the bridges that no other engine uses
   * (D-805).
   */
  readonly closed?: Readonly<Partial<Record<Family, readonly string[]>>>
}

type Family = 4 | 6

/**
 * What the HTTP ingress sees of clients that the daemon relays from the other address family (D-941): a dummy address
 * (RFC 7600, RFC 6666). The bridge's own address is a private one, which lists of allowed clients often include.
 */
const RELAYED_CLIENT = { 4: '192.0.0.8', 6: '100::1' }

/** Deletes the tables of families that rules are no longer wanted for. */
export function noTables(families: readonly Family[]): string {
  return families.map(family => `table ${tableOf(family)}\ndelete table ${tableOf(family)}\n`).join('')
}

/**
 * Both tables in one transaction. From outside, only published ports of a bridge are reachable. Internal networks are
 * closed in both directions. Containers' outgoing packets are masqueraded. Published ports work from outside, from the
 * host's own addresses, from 127.0.0.1, and from containers; a container that connects to its own published port is
 * masqueraded, or the reply would bypass the translation. Packets for 127.0.0.0/8 that arrive on a link are not
 * translated, so that the kernel drops them as it does for ::1 (D-770). The MSS of containers' TCP connections is
 * clamped to the host's link, which may be narrower than their bridge.
 */
export function hostTables(rules: HostRules, families: readonly Family[]): string {
  return (
    families.map(family => skeleton(family, rules.closed?.[family])).join('') +
    rules.bridges.map(bridge => addBridge(bridge, families)).join('') +
    addPorts(rules.ports, families) +
    rules.ingress.map(port => addIngressPort(port, families)).join('') +
    accessRules(rules, families)
  )
}

function skeleton(family: Family, idleBridges: readonly string[] | undefined): string {
  const ip = family === 4 ? 'ip' : 'ip6'
  const table = `${ip} shoal`
  const fromLoopback = family === 6 ? '' : 'ip saddr 127.0.0.0/8 oifname @bridges masquerade\n    '
  return `table ${table}
delete table ${table}
table ${table} {
  set bridges {
    type ifname
  }
  set internal {
    type ifname
  }
  set within {
    type ifname . ifname
  }
  set apart {
    type ifname . ifname
  }
  set unprotected {
    type ifname
  }
  set routed {
    type ifname
  }
  set trusted {
    type ifname . ifname
  }
  set targets {
    typeof ${ip} daddr . meta l4proto . th dport
  }
  set proxy {
    type ipv${family}_addr
  }
  set nodes {
    type ipv${family}_addr
  }
  set linked {
    typeof ${ip} saddr . ${ip} daddr . meta l4proto . th dport
  }
  set opened {
    typeof ${ip} daddr . meta l4proto . th dport
  }
  set outgoing {
    type ipv${family}_addr
    flags interval
  }
  set own {
    type ifname . ipv${family}_addr
    flags interval
  }
  map published {
    typeof meta l4proto . th dport : ${ip} daddr . th dport
  }
  map published_on {
    typeof ${ip} daddr . meta l4proto . th dport : ${ip} daddr . th dport
  }
  map ingress {
    typeof meta l4proto . th dport : ${ip} daddr . th dport
  }
  map ingress_on {
    typeof ${ip} daddr . meta l4proto . th dport : ${ip} daddr . th dport
  }
${
  family === 6
    ? ''
    : `  chain guard {
    type filter hook prerouting priority raw; policy accept
    iifname @bridges ip daddr 127.0.0.0/8 drop
  }
`
}  chain to_published {
    dnat ${ip} to ${ip} daddr . meta l4proto . th dport map @published_on
    fib daddr type local dnat ${ip} to meta l4proto . th dport map @published
    fib daddr type local dnat ${ip} to meta l4proto . th dport map @ingress
    fib daddr type local dnat ${ip} to ${ip} daddr . meta l4proto . th dport map @ingress_on
  }
  chain prerouting {
    type nat hook prerouting priority dstnat; policy accept
    ${family === 6 ? '' : 'iifname != "loopback0" ip daddr 127.0.0.0/8 return\n    '}jump to_published
  }
  chain output {
    type nat hook output priority -100; policy accept
    ${family === 6 ? 'ip6 daddr ::1 return\n    ' : ''}jump to_published
  }
  chain postrouting {
    type nat hook postrouting priority srcnat; policy accept
    ct original ${ip} daddr @proxy tcp dport { 80, 443 } snat to ${RELAYED_CLIENT[family]}
    ${fromLoopback}ct status dnat oifname . ${ip} saddr @own masquerade
    ${ip} saddr @outgoing oifname != @bridges masquerade
  }
  chain segments {
    iifname @bridges tcp option maxseg size set rt mtu
    oifname @bridges tcp option maxseg size set rt mtu
  }
  chain to_nodes {
  }
  chain forward {
    type filter hook forward priority filter; policy accept
    tcp flags & (syn | rst) == syn jump segments
    ct state established,related accept
    ${ip} daddr @nodes jump to_nodes
    iifname . oifname @within accept
    iifname @internal drop
    oifname @internal drop
    oifname @bridges ct status dnat accept
    iifname @bridges ${ip} saddr . ${ip} daddr . meta l4proto . th dport @linked accept
    oifname @routed meta l4proto ${family === 4 ? 'icmp' : 'ipv6-icmp'} accept
    iifname . oifname @apart drop
    oifname @bridges ${ip} daddr . meta l4proto . th dport @opened accept
    iifname . oifname @trusted iifname != @bridges ${ip} daddr . meta l4proto . th dport @targets accept
    oifname @unprotected iifname != @bridges accept
    oifname @bridges drop
${idleBridges === undefined ? '' : onlyForContainers(idleBridges)}  }
}
`
}

/** Leaves the packets of other bridges alone: they belong to other engines or to virtual machines. */
function onlyForContainers(idleBridges: readonly string[]): string {
  const others = (side: 'iif' | 'oif'): string =>
    `    meta ${side}kind "bridge" ` + `${idleBridges.map(name => `${side}name != "${name}" `).join('')}accept\n`
  return `    iifname @bridges accept\n${others('iif')}${others('oif')}    drop\n`
}

export function addBridge(bridge: BridgeSettings, families: readonly Family[]): string {
  return bridgeElements('add', bridge, families)
}
export function removeBridge(bridge: BridgeSettings, families: readonly Family[]): string {
  return bridgeElements('delete', bridge, families)
}
export function addPorts(ports: readonly PublishedPort[], families: readonly Family[]): string {
  return portElements('add', ports, families)
}
/** @param ports all ports that lead to a container's address: they share elements */
export function removePorts(ports: readonly PublishedPort[], families: readonly Family[]): string {
  return portElements('delete', ports, families)
}
export function addIngressPort(port: IngressPort, families: readonly Family[]): string {
  return ingressElement('add', port, families)
}
export function removeIngressPort(port: IngressPort, families: readonly Family[]): string {
  return ingressElement('delete', port, families)
}

/**
 * Redirects queries for 127.0.0.11:53 to the resolver's own ports, so that a container can run a DNS server on port 53.
 */
export function resolverTable(udpPort: number, tcpPort: number, isAgain: boolean): string {
  // Deleting a table blocks until the kernel has freed it, and a new namespace has none.
  return `${isAgain ? 'table ip shoal_dns\ndelete table ip shoal_dns\n' : ''}table ip shoal_dns {
  chain output {
    type nat hook output priority -100; policy accept
    ip daddr 127.0.0.11 udp dport 53 dnat to 127.0.0.11:${udpPort}
    ip daddr 127.0.0.11 tcp dport 53 dnat to 127.0.0.11:${tcpPort}
  }
}
`
}

function tableOf(family: Family): string {
  return family === 4 ? HOST_TABLE : HOST_TABLE6
}

function bridgeElements(verb: 'add' | 'delete', bridge: BridgeSettings, families: readonly Family[]): string {
  const name = `"${bridge.name}"`
  return families
    .map(family => {
      const element = (set: string, value: string): string => `${verb} element ${tableOf(family)} ${set} { ${value} }\n`
      const subnet = family === 4 ? bridge.subnet : (bridge.ipv6?.subnet ?? '')
      const mode = (family === 4 ? bridge.gatewayMode : bridge.gatewayMode6) ?? 'nat'
      const hides = subnet !== '' && bridge.masquerade && !bridge.internal && mode !== 'routed'
      return (
        element('bridges', name) +
        (subnet === '' ? '' : element('own', `${name} . ${subnet}`)) +
        element(bridge.icc ? 'within' : 'apart', `${name} . ${name}`) +
        (bridge.trusted ?? []).map(link => element('trusted', `"${link}" . ${name}`)).join('') +
        (bridge.internal ? element('internal', name) : '') +
        (mode === 'nat-unprotected' ? element('unprotected', name) : '') +
        (mode === 'routed' ? element('routed', name) : '') +
        (hides ? element('outgoing', subnet) : '')
      )
    })
    .join('')
}

/** Empty for a port that the daemon proxies between address families. */
function ingressElement(
  verb: 'add' | 'delete',
  { protocol, port, address, hostIp }: IngressPort,
  families: readonly Family[],
): string {
  const family = familyOf(address)
  if (!families.includes(family) || (hostIp !== '' && familyOf(hostIp) !== family)) return ''
  const key = `${isAnyIp(hostIp) ? '' : `${hostIp} . `}${protocol} . ${port}`
  const value = verb === 'add' ? ` : ${address} . ${port}` : ''
  return `${verb} element ${tableOf(family)} ${isAnyIp(hostIp) ? 'ingress' : 'ingress_on'} { ${key}${value} }\n`
}

/**
 * The ports of the host that these rules translate.
 * @param ownerOf names the service that has a port of the routing mesh
 */
export function takenPorts(
  { ports, ingress }: HostRules,
  families: readonly Family[],
  ownerOf: (port: IngressPort) => string,
): readonly TakenPort[] {
  const taken = (port: Omit<TakenPort, 'address'>, hostIp: string, target: string): readonly TakenPort[] => {
    const family = familyOf(target)
    const address = hostIp || (family === 4 ? '0.0.0.0' : '::')
    return families.includes(family) && familyOf(address) === family ? [{ ...port, address }] : []
  }
  return [
    ...ports.flatMap(({ protocol, hostPort: port, hostIp, containerIp }) =>
      hostIp === '' ? [] : taken({ protocol, port, owner: 'a container' }, hostIp, containerIp),
    ),
    ...ingress.flatMap(each => {
      const owner = each.isProxy === true ? INGRESS_OWNER : ownerOf(each)
      return taken({ protocol: each.protocol, port: each.port, owner }, each.hostIp, each.address)
    }),
  ]
}

function isAnyIp(hostIp: string): boolean {
  return hostIp === '' || hostIp === '0.0.0.0' || hostIp === '::'
}

/** A container's port may be published several times, and deleting an element twice would fail. */
function portElements(verb: 'add' | 'delete', ports: readonly PublishedPort[], families: readonly Family[]): string {
  return [...new Set(ports.flatMap(port => elementsOfPort(verb, port, families)))].join('')
}

/** None for a port that the daemon proxies between address families. */
function elementsOfPort(verb: 'add' | 'delete', port: PublishedPort, families: readonly Family[]): readonly string[] {
  const { protocol, hostIp, hostPort, containerIp, containerPort } = port
  const family = familyOf(containerIp)
  if (!families.includes(family) || (hostIp !== '' && familyOf(hostIp) !== family)) return []
  const element = (set: string, value: string): string => `${verb} element ${tableOf(family)} ${set} { ${value} }\n`
  const target = `${containerIp} . ${protocol} . ${containerPort}`
  if (hostIp === '') return [element('opened', target)]
  const key = `${isAnyIp(hostIp) ? '' : `${hostIp} . `}${protocol} . ${hostPort}`
  const value = verb === 'add' ? ` : ${containerIp} . ${containerPort}` : ''
  return [element(isAnyIp(hostIp) ? 'published' : 'published_on', `${key}${value}`), element('targets', target)]
}
