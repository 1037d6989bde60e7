import type { OverlayPort, OverlayService, OverlayTable } from '../../../src/api/engine/overlay.ts'
import { familyOf } from '../../../src/base/ip-address.ts'
import { backendsOf } from '../dns/all-addresses.ts'
import { affinityRules, changeMemory } from './affinity-rules.ts'
import { guardedSets, ingressGuard } from './ingress-guard.ts'
import { changeIsolation, isolationChain } from './isolation-rules.ts'
import { ownAddress, ownMac, subnetOf, subnetSet, subnetsIn, viewOf, viewsOf, type Family } from './overlay-family.ts'
import { groupedRoundRobin, lastResort, roundRobin, type Balancing } from './round-robin.ts'

/** Interfaces in the sandbox. */
export const SANDBOX_BRIDGE = 'br0'
export const SANDBOX_TUNNEL = 'vx0'
/** Tunnel to hosts with IPv6 addresses. */
export const SANDBOX_TUNNEL6 = 'vx6'
/** Encrypted tunnel of a network that was created without encryption. */
export const SANDBOX_LATE_TUNNEL = 'vxe'
export const SANDBOX_GATEWAY = 'gw0'

/** Mark of keepalives for closed connections: conntrack must not create entries for them. */
export const PROBE_MARK = 0x53490001

/** Each port has its own groups of backends: a range of ports would have thousands of chains. */
const GROUPED_PORTS_MAX = 8

/** Headers of IP and TCP, by address family. */
const TCP_HEADER_BYTES = { 4: 40, 6: 60 }

/** Load balancing of one virtual IP or one published port. */
interface Balancer extends Balancing {
  readonly chain: string
  readonly element: string
  readonly map: 'vips' | 'ingress'
}

/**
 * Complete ruleset, replacing the existing one. Established connections keep their translation. Packets without a
 * backend are rejected before conntrack sees them: otherwise a UDP client that retries would never reach a new backend.
 * @param nearSources subnets in which containers may have addresses themselves: their replies would bypass the mesh, so
 * such clients are masqueraded
 */
export function sandboxTable(table: OverlayTable, nearSources: readonly string[] = []): string {
  const mac = ownMac(table)
  return viewsOf(table)
    .map(view => {
      const near = nearSources.filter(subnet => familyOf(subnet) === familyOf(view.subnet))
      return `${skeleton(view, mac)}${view.ingress ? [...subnetsIn(view), ...near].map(addNearSource).join('') : ''}`
    })
    .concat(changeRules(undefined, table))
    .join('')
}

/** Name of the table for the address's family in the sandbox's namespace. */
function tableFor(address: string): string {
  return familyOf(address) === 4 ? 'ip shoal' : 'ip6 shoal'
}

function skeleton(view: OverlayTable, mac: string): string {
  const own = ownAddress(view)
  const ip = familyOf(view.subnet) === 4 ? 'ip' : 'ip6'
  const type = `ipv${familyOf(view.subnet)}_addr`
  const table = tableFor(view.subnet)
  return `table ${table}
delete table ${table}
table ${table} {
  set known_vips {
    type ${type}
  }
  set self {
    type ${type} . ${type}
  }
  set near_sources {
    type ${type}
    flags interval
  }
  set hiding_ports {
    typeof meta l4proto . th dport
  }
  set own_ports {
    type inet_service
  }
  map vips {
    type ${type} : verdict
  }
  map ingress {
    typeof meta l4proto . th dport : verdict
  }
  chain prerouting {
    type nat hook prerouting priority dstnat; policy accept
    iifname "${SANDBOX_GATEWAY}" ${ip} saddr @near_sources ct mark set 1
    iifname "${SANDBOX_GATEWAY}" meta l4proto . th dport @hiding_ports ct mark set 1
    iifname "${SANDBOX_GATEWAY}" meta l4proto . th dport vmap @ingress
    ${ip} daddr vmap @vips
  }
  chain remember {
  }
  chain postrouting {
    type nat hook postrouting priority srcnat; policy accept
    ct status dnat jump remember
    ct mark 1 oifname "${SANDBOX_BRIDGE}" snat to ${own}
    ct status dnat ${ip} saddr . ${ip} daddr @self snat to ${own}
  }
${view.ingress ? meshChains(view, mac) + ingressGuard(view, mac) : ''}${isolationChain(view, own)}  chain input {
    type filter hook input priority filter; policy accept
    ${ip} daddr @known_vips meta l4proto { icmp, ipv6-icmp } accept
    ${ip} daddr @known_vips meta l4proto tcp reject with tcp reset
    ${ip} daddr @known_vips reject
    iifname "${SANDBOX_GATEWAY}" tcp dport @own_ports accept
    iifname "${SANDBOX_GATEWAY}" meta l4proto tcp reject with tcp reset
    iifname "${SANDBOX_GATEWAY}" meta l4proto udp reject
  }
  chain questions {
    type filter hook output priority raw; policy accept
    meta mark ${PROBE_MARK} notrack
  }
}
`
}

/** Keeps TCP segments within `mtu`, on a network whose interfaces cannot be that narrow because it has IPv6. */
export function clampSegments(table: OverlayTable, mtu: number): string {
  const clamp = (subnet: string, hook: string): string => `table ${tableFor(subnet)} {
  chain narrow_${hook} {
    type filter hook ${hook} priority mangle; policy accept
    tcp flags & (syn | rst) == syn tcp option maxseg size set ${mtu - TCP_HEADER_BYTES[familyOf(subnet)]}
  }
}
`
  return viewsOf(table)
    .flatMap(({ subnet }) => [clamp(subnet, 'prerouting'), clamp(subnet, 'output')])
    .join('')
}

export function addNearSource(subnet: string): string {
  return `add element ${tableFor(subnet)} near_sources { ${subnet} }\n`
}

/**
 * Client addresses are preserved (D-268), so connections of one client port to two hosts would look the same on a host
 * that only bridges them: such frames are not tracked there. MSS clamping is needed because containers announce the MTU
 * of another interface.
 */
function meshChains(view: OverlayTable, mac: string): string {
  const subnet = subnetSet(view)
  const ip = familyOf(view.subnet) === 4 ? 'ip' : 'ip6'
  return `  chain bridged {
    type filter hook prerouting priority raw; policy accept
    iifname "${SANDBOX_BRIDGE}" ${ip} saddr != ${subnet} ether saddr != ${mac} notrack
    iifname "${SANDBOX_BRIDGE}" ${ip} daddr != ${subnet} ether daddr != ${mac} notrack
  }
  chain segments {
    type filter hook forward priority mangle; policy accept
    tcp flags & (syn | rst) == syn tcp option maxseg size set rt mtu
  }
`
}

interface Change {
  readonly from: OverlayTable | undefined
  readonly to: OverlayTable
}

/**
 * Commands that update the rules from one table to the next; empty if nothing changes.
 * @param whole the complete tables, if `from` and `to` only have the differing parts: affinity and isolation need all
 */
export function changeRules(from: OverlayTable | undefined, to: OverlayTable, whole: Change = { from, to }): string {
  return viewsOf(to)
    .map(view => {
      const family = familyOf(view.subnet)
      const all = { from: viewOf(whole.from, family), to: viewOf(whole.to, family) ?? view }
      return changeView({ from: viewOf(from, family), to: view }, all) + changeGuard({ from, to }, family)
    })
    .join('')
}

function changeGuard({ from, to }: Change, family: Family): string {
  if (!to.ingress) return ''
  const before = from === undefined ? undefined : guardedSets(from, family)
  return [...guardedSets(to, family)]
    .flatMap(([set, elements]) =>
      changeSet(`${tableFor(subnetOf(to, family))} ${set}`, before?.get(set) ?? [], elements),
    )
    .map(command => `${command}\n`)
    .join('')
}

function changeView({ from, to }: Change, whole: Change): string {
  const table = tableFor(to.subnet)
  const before = new Map((from === undefined ? [] : balancers(from)).map(each => [each.chain, each]))
  const after = new Map(balancers(to).map(each => [each.chain, each]))
  const memory = changeMemory(table, whole.from, whole.to)
  const [oldGroups, groups] = [groupsOf(before), groupsOf(after)]
  const commands: string[] = [...memory.before]
  for (const [chain, old] of before)
    if (!after.has(chain))
      commands.push(`delete element ${table} ${old.map} { ${old.element} }`, ...deleteChain(`${table} ${chain}`))
  for (const [chain, rules] of groups) commands.push(...changeChain(`${table} ${chain}`, oldGroups.get(chain), rules))
  for (const [chain, next] of after) {
    commands.push(...changeChain(`${table} ${chain}`, before.get(chain)?.rules, next.rules))
    if (!before.has(chain)) commands.push(`add element ${table} ${next.map} { ${next.element} : goto ${chain} }`)
  }
  for (const chain of oldGroups.keys()) if (!groups.has(chain)) commands.push(...deleteChain(`${table} ${chain}`))
  commands.push(...changeSet(`${table} hiding_ports`, hidingPorts(from), hidingPorts(to)))
  commands.push(...changeSet(`${table} own_ports`, ownPorts(from), ownPorts(to)))
  commands.push(
    ...changeSet(`${table} known_vips`, virtualIps(from), virtualIps(to)),
    // Connections from a backend to itself are masqueraded: otherwise the reply would not pass the translation.
    ...changeSet(`${table} self`, allBackends(from), allBackends(to), ip => `${ip} . ${ip}`),
  )
  commands.push(...memory.after, ...changeIsolation(table, whole.from, whole.to))
  return commands.map(command => `${command}\n`).join('')
}

function groupsOf(byChain: ReadonlyMap<string, Balancer>): ReadonlyMap<string, readonly string[]> {
  return new Map([...byChain.values()].flatMap(({ groups = [] }) => [...groups]))
}

function changeChain(chain: string, from: readonly string[] | undefined, to: readonly string[]): readonly string[] {
  if (from?.join('\n') === to.join('\n')) return []
  return [`${from === undefined ? 'add' : 'flush'} chain ${chain}`, ...to.map(rule => `add rule ${chain} ${rule}`)]
}

function deleteChain(chain: string): readonly string[] {
  return [`flush chain ${chain}`, `delete chain ${chain}`]
}

/** Backends that no service of the new table has. */
export function removedBackends(from: OverlayTable | undefined, to: OverlayTable): ReadonlySet<string> {
  const kept = new Set(to.services.flatMap(backendsOf))
  return new Set((from?.services ?? []).flatMap(backendsOf).filter(ip => !kept.has(ip)))
}

export function virtualIps(table: OverlayTable | undefined): readonly string[] {
  return [...new Set((table?.services ?? []).map(service => service.virtualIp).filter(ip => ip !== ''))]
}

function balancers(table: OverlayTable): Balancer[] {
  const live = table.services.filter(service => service.backends.length > 0)
  // Tasks may not call each other on the ingress network, so its virtual IPs lead nowhere.
  return table.ingress
    ? live.flatMap(service => service.ports.filter(isBalanced).map(port => ingressBalancer(service, port)))
    : live.filter(service => service.virtualIp !== '').map(vipBalancer)
}

function vipBalancer(service: OverlayService): Balancer {
  const chain = `vip_${service.virtualIp.replaceAll(/[.:]/g, '_')}`
  return { chain, element: service.virtualIp, map: 'vips', ...balancing(chain, service, '') }
}

function ingressBalancer(service: OverlayService, port: OverlayPort): Balancer {
  const chain = `port_${port.protocol}_${port.publishedPort}`
  const { rules, groups = [] } = balancing(chain, service, ` : ${port.targetPort}`)
  const ofProtocol = (rule: string): string => `meta l4proto ${port.protocol} ${rule}`
  return {
    chain,
    element: `${port.protocol} . ${port.publishedPort}`,
    map: 'ingress',
    rules: rules.map(ofProtocol),
    groups: new Map([...groups].map(([name, each]) => [name, each.map(ofProtocol)])),
  }
}

/** Whether the port is published on the routing mesh. */
export function isIngressPort(port: OverlayPort): boolean {
  return port.publishedPort > 0 && port.publishMode !== 'host'
}

/** SCTP is not supported: conntrack and numgen could do it, but it is not tested. */
export function isBalanced(port: OverlayPort): boolean {
  return (port.protocol === 'tcp' || port.protocol === 'udp') && isIngressPort(port)
}

/**
 * UDP ports that are also published in host mode. Replies are routed by the port alone, so the mesh must masquerade
 * these clients (D-268).
 */
export function clientHidingPorts(service: OverlayService): readonly OverlayPort[] {
  const inHostMode = new Set(
    service.ports.filter(port => port.protocol === 'udp' && port.publishMode === 'host').map(port => port.targetPort),
  )
  return service.ports.filter(port => port.protocol === 'udp' && isIngressPort(port) && inHostMode.has(port.targetPort))
}

/** TCP ports of the routing mesh that the host itself answers in the sandbox: those of the HTTP ingress. */
export function ownPorts(table: OverlayTable | undefined): readonly string[] {
  return table?.httpIngress === undefined ? [] : ['80', '443']
}

function hidingPorts(table: OverlayTable | undefined): readonly string[] {
  const services = table?.ingress === true ? table.services : []
  return [...new Set(services.flatMap(clientHidingPorts).map(port => `${port.protocol} . ${port.publishedPort}`))]
}

function balancing(chain: string, service: OverlayService, port: string): Balancing {
  const { backends, ports, clientAffinity } = service
  if (clientAffinity === true)
    return { rules: [...affinityRules(service, port), ...(backends.length > 1 ? [lastResort(backends, port)] : [])] }
  if (ports.length > GROUPED_PORTS_MAX) return { rules: roundRobin(backends, port) }
  return groupedRoundRobin(chain, backends, port)
}

function allBackends(table: OverlayTable | undefined): readonly string[] {
  return [...new Set((table?.services ?? []).flatMap(service => service.backends))]
}

function changeSet(
  set: string,
  from: readonly string[],
  to: readonly string[],
  elementOf = (key: string) => key,
): string[] {
  const before = new Set(from)
  const after = new Set(to)
  const gone = from.filter(each => !after.has(each)).map(elementOf)
  const added = to.filter(each => !before.has(each)).map(elementOf)
  return [
    ...(gone.length > 0 ? [`delete element ${set} { ${gone.join(', ')} }`] : []),
    ...(added.length > 0 ? [`add element ${set} { ${added.join(', ')} }`] : []),
  ]
}
