import { JOINING_MARK } from '../../../src/api/engine/overlay.ts'
import { familyOf, formatIp, formatIpSubnet, parseIp, parseIpSubnet } from '../../../src/base/ip-address.ts'
import type { ClusterPorts, HostRules, IngressPort, LinkedPort } from './firewall-rules.ts'

type Family = 4 | 6

/** A port that only some sources may reach. */
interface Restricted {
  readonly protocol: string
  readonly port: number
  /** Empty or a wildcard: any address of the host. */
  readonly address: string
  readonly sources: readonly string[]
}

/** The host's own connections, and answers to them, whose local port may have any number. */
const ALWAYS = ['iifname "lo" accept', 'ct direction reply accept']

/**
 * Commands that replace the part of the host's tables which depends on the sender: the sources of published ports, the
 * cluster's own ports, and links. It is small and changes rarely, so it is always written whole.
 */
export function accessRules(rules: HostRules, families: readonly Family[]): string {
  return families
    .flatMap(family => {
      const table = `${ipOf(family)} shoal`
      const chain = (name: string, all: readonly string[]): readonly string[] => [
        `flush chain ${table} ${name}`,
        ...[...ALWAYS, ...all].map(rule => `add rule ${table} ${name} ${rule}`),
      ]
      const cluster = clusterRules(rules.cluster, family)
      const links = (rules.links ?? []).filter(({ to }) => familyOf(to) === family).map(linkElement)
      return [
        ...chain('published_sources', [...cluster.outgoing, ...sourceRules(restrictedPorts(rules), family)]),
        ...chain('own_sources', [...cluster.incoming, ...relayRules(rules, family)]),
        `flush set ${table} linked`,
        ...(links.length === 0 ? [] : [`add element ${table} linked ${setOf(links)}`]),
      ]
    })
    .map(command => `${command}\n`)
    .join('')
}

/** Mesh ports that the daemon relays from IPv6 to IPv4 (D-941), unless they name their sources. */
export function relayedPorts({ ingress }: Pick<HostRules, 'ingress'>): readonly IngressPort[] {
  const hasIpv6 = ingress.some(({ address }) => familyOf(address) === 6)
  const isOver6 = ({ hostIp }: IngressPort): boolean => hostIp === '' || (familyOf(hostIp) === 6 && hostIp !== '::1')
  return hasIpv6 ? [] : ingress.filter(port => port.sources === undefined && isOver6(port))
}

/** A container's port is also restricted at its own address, where routes may lead. */
function restrictedPorts({ ports, ingress }: HostRules): readonly Restricted[] {
  return [
    ...ingress.flatMap(({ protocol, port, hostIp, sources }) =>
      sources === undefined ? [] : [{ protocol, port, address: hostIp, sources }],
    ),
    ...ports.flatMap(({ protocol, hostIp, hostPort, containerIp, containerPort, sources }) =>
      sources === undefined
        ? []
        : [
            ...(hostIp === '' ? [] : [{ protocol, port: hostPort, address: hostIp, sources }]),
            { protocol, port: containerPort, address: containerIp, sources },
          ],
    ),
  ]
}

/** One rule for all ports with the same sources. They apply before translation, so also to relayed connections. */
function sourceRules(ports: readonly Restricted[], family: Family): readonly string[] {
  const ip = ipOf(family)
  const byCondition = new Map<string, number[]>()
  for (const { protocol, port, address, sources } of ports) {
    if (address !== '' && familyOf(address) !== family) continue
    const to = ['', '0.0.0.0', '::'].includes(address) ? 'fib daddr type local' : `${ip} daddr ${address}`
    const condition = `meta l4proto ${protocol} ${notFrom(sources, family)}${to}`
    const known = byCondition.get(condition)
    if (known === undefined) byCondition.set(condition, [port])
    else known.push(port)
  }
  if (byCondition.size === 0) return []
  // Neighbours on a bridge reach each other on all ports anyway.
  const withinBridge = `iifname . ${ip} daddr @own fib daddr type != local accept`
  return [withinBridge, ...[...byCondition].map(([condition, all]) => `th dport ${setOf(all)} ${condition} drop`)]
}

/** Packets of containers leave with this host's address, so other nodes would take them for a node's. */
function clusterRules(
  cluster: ClusterPorts | undefined,
  family: Family,
): { readonly incoming: readonly string[]; readonly outgoing: readonly string[] } {
  if (cluster === undefined) return { incoming: [], outgoing: [] }
  const [nodes, strangers] = [ofFamily(cluster.nodes, family), notFrom(cluster.nodes, family)]
  const ports = (['udp', 'tcp'] as const).flatMap(protocol =>
    cluster[protocol].length === 0 ? [] : [`${protocol} dport ${setOf(cluster[protocol])}`],
  )
  const toNodes = `iifname @bridges ${strangers}${ipOf(family)} daddr ${setOf(nodes)}`
  return {
    incoming: ports.map(port => `${port} ${strangers}meta mark != ${JOINING_MARK} drop`),
    outgoing: nodes.length === 0 ? [] : ports.map(port => `${port} ${toNodes} drop`),
  }
}

function relayRules(rules: HostRules, family: Family): readonly string[] {
  if (family === 4 || rules.hasUserRules !== true) return []
  const ports = relayedPorts(rules).map(({ protocol, port }) => `${protocol} . ${port}`)
  return ports.length === 0 ? [] : [`meta l4proto . th dport ${setOf(ports)} drop`]
}

/** Condition for all other senders, with a final space. Empty if no source has this family. */
function notFrom(sources: readonly string[], family: Family): string {
  const own = ofFamily(sources, family)
  return own.length === 0 ? '' : `${ipOf(family)} saddr != ${setOf(own)} `
}

/** Addresses and subnets as nftables reads them. Other text is left out: nodes report their own addresses. */
function ofFamily(sources: readonly string[], family: Family): readonly string[] {
  return sources.flatMap(text => {
    const [address = '', prefix] = text.split('/')
    const ip = parseIp(address)
    if (ip?.family !== family) return []
    return [prefix === undefined ? formatIp(ip) : formatIpSubnet(parseIpSubnet(text))]
  })
}

function linkElement({ from, to, protocol, port }: LinkedPort): string {
  return `${from} . ${to} . ${protocol} . ${port}`
}

function setOf(elements: readonly (string | number)[]): string {
  return `{ ${[...new Set(elements)].join(', ')} }`
}

function ipOf(family: Family): string {
  return family === 4 ? 'ip' : 'ip6'
}
