import { JOINING_MARK } from '../../../src/api/engine/overlay.ts'
import { familyOf, formatIp, formatIpSubnet, parseIp, parseIpSubnet } from '../../../src/base/ip-address.ts'
import type { ClusterPorts, HostRules, IngressPort, LinkedPort } from './firewall-rules.ts'

type Family = 4 | 6

/** A port that only some sources may reach. */
interface RestrictedPort {
  readonly protocol: string
  readonly port: number
  /** Empty or a wildcard: any address of the host. */
  readonly address: string
  readonly sources: readonly string[]
}

/** Accepts the host's own connections and their replies, whose local port may have any number. */
const ALWAYS_ACCEPTED = ['iifname "lo" accept', 'ct direction reply accept']

/**
 * nftables commands that replace the host's filters by source address: for published ports, the cluster's own ports,
 * IPv6 clients of the userland proxy, and `--link`. They are few and change rarely, so all are rewritten each time.
 */
export function accessRules(rules: HostRules, families: readonly Family[]): string {
  const proxies = rules.ingress.flatMap(({ isProxy, address }) => (isProxy === true ? address : []))
  return families
    .flatMap(family => {
      const table = `${ipKeyword(family)} shoal`
      // A chain costs every packet some time, so it exists only while it has something to drop.
      const chain = (name: string, hook: string, first: readonly string[], drops: readonly string[]): string[] => {
        const add = `add chain ${table} ${name} { type filter hook ${hook}; }`
        const rules = [...first, ...drops].map(rule => `add rule ${table} ${name} ${rule}`)
        return drops.length === 0 ? [] : [add, `flush chain ${table} ${name}`, ...rules]
      }
      const set = (name: string, elements: readonly string[]): readonly string[] => [
        `flush set ${table} ${name}`,
        ...(elements.length === 0 ? [] : [`add element ${table} ${name} ${setOf(elements)}`]),
      ]
      const cluster = clusterRules(rules.cluster, family)
      return [
        ...chain(
          'published_sources',
          'prerouting priority -110',
          ALWAYS_ACCEPTED,
          sourceRules(restrictedPorts(rules), family),
        ),
        ...chain('relay_sources', 'prerouting priority -110', ALWAYS_ACCEPTED, dropBypassingRules(rules, family)),
        ...chain(
          'cluster_sources',
          'input priority 0',
          [`${ipKeyword(family)} saddr @nodes accept`, ...ALWAYS_ACCEPTED],
          cluster.incoming,
        ),
        `flush chain ${table} to_nodes`,
        ...[...cluster.outgoing, 'return'].map(rule => `add rule ${table} to_nodes ${rule}`),
        ...set(
          'proxy',
          proxies.filter(address => familyOf(address) === family),
        ),
        ...set(
          'nodes',
          (rules.cluster?.nodes ?? []).filter(address => familyOf(address) === family),
        ),
        ...set('linked', (rules.links ?? []).filter(({ to }) => familyOf(to) === family).map(linkElement)),
      ]
    })
    .map(command => `${command}\n`)
    .join('')
}

/** Commands that change the rules from one result of accessRules() to the next. */
export function changeAccessRules(from: string, to: string): string {
  if (from === to) return ''
  const chainsOf = (text: string): readonly string[] => text.match(/(?<=^add )chain \S+ \S+ \S+/gm) ?? []
  const gone = chainsOf(from).filter(chain => !chainsOf(to).includes(chain))
  return gone.map(chain => `flush ${chain}\ndelete ${chain}\n`).join('') + to
}

/**
 * The published ports to close to IPv6 clients, who would bypass the user's rules in DOCKER-USER (D-941): they go
 * through the userland proxy, or the rules are only for IPv4. Ports with their own list of allowed sources stay open.
 */
export function bypassingPorts({ ingress, ports, userFamilies = [] }: HostRules): readonly string[] {
  if (userFamilies.length === 0) return []
  const isFiltered = ({ address, isIpv4Network }: IngressPort): boolean =>
    familyOf(address) === 6 && (isIpv4Network !== true || userFamilies.includes(6))
  const isNonLoopbackIpv6 = (hostIp: string): boolean => hostIp.includes(':') && hostIp !== '::1'
  const filtered = new Set(ingress.filter(isFiltered).map(({ port }) => port))
  return [
    ...ingress.filter(({ port, hostIp }) => !filtered.has(port) && (hostIp === '' || isNonLoopbackIpv6(hostIp))),
    ...ports
      .filter(({ hostIp, containerIp }) => isNonLoopbackIpv6(hostIp) && familyOf(containerIp) === 4)
      .map(each => ({ ...each, port: each.hostPort })),
  ].flatMap(({ protocol, port, sources }) => (sources === undefined ? `${protocol} . ${port}` : []))
}

/** A container's port is also restricted at the container's address, which clients may reach by direct routing. */
function restrictedPorts({ ports, ingress }: HostRules): readonly RestrictedPort[] {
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

/** One rule for all ports with the same sources. The rules run before DNAT, so they also cover relayed connections. */
function sourceRules(ports: readonly RestrictedPort[], family: Family): readonly string[] {
  const ip = ipKeyword(family)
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

/**
 * Rules for the cluster's own ports. Containers' packets to them are dropped on the way out: they leave with this
 * host's address, so other nodes would trust them.
 */
function clusterRules(
  cluster: ClusterPorts | undefined,
  family: Family,
): { readonly incoming: readonly string[]; readonly outgoing: readonly string[] } {
  const ports = (['udp', 'tcp'] as const).flatMap(protocol =>
    cluster === undefined || cluster[protocol].length === 0 ? [] : [`${protocol} dport ${setOf(cluster[protocol])}`],
  )
  const ip = ipKeyword(family)
  return {
    // JOINING_MARK exempts the port probes of a host that is about to join.
    incoming: ports.map(port => `${port} meta mark != ${JOINING_MARK} drop`),
    outgoing: ports.map(port => `${port} iifname @bridges ${ip} saddr != @nodes drop`),
  }
}

function dropBypassingRules(rules: HostRules, family: Family): readonly string[] {
  const ports = family === 4 ? [] : bypassingPorts(rules)
  return ports.length === 0 ? [] : [`meta l4proto . th dport ${setOf(ports)} fib daddr type local drop`]
}

/** Condition for all other senders, with a final space. Empty if no source has this family. */
function notFrom(sources: readonly string[], family: Family): string {
  const familySources = ofFamily(sources, family)
  return familySources.length === 0 ? '' : `${ipKeyword(family)} saddr != ${setOf(familySources)} `
}

/** The family's addresses and subnets, as nftables reads them. */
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

function ipKeyword(family: Family): string {
  return family === 4 ? 'ip' : 'ip6'
}
