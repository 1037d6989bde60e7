import { JOINING_MARK } from '../../api/engine/overlay.ts'
import { familyOf, formatIp, parseIp } from '../../base/ip-address.ts'
import { onAll } from '../machine-deps.ts'
import type { SshHost } from '../ssh/ssh-host.ts'
import { withArguments } from '../ssh/with-arguments.ts'
import { TEXT as PROBE_PORTS } from '../scripts/probe-ports.sh.js'
import { isPrivate } from './cluster-address.ts'

const TABLE = 'inet shoal_probe'
/** How a new host, and the nodes of a cluster, get their public addresses. */
const BY_LOGIN = 'Log in by its public address and without a jump host, or connect the hosts by a VPN and add --private'
const BY_HAND =
  'Connect the hosts by a VPN and add --private. Or run "shoal swarm update --encrypted-networks true", and then on ' +
  'each node "shoal swarm announce --advertise-addr ITS_PUBLIC_ADDRESS"'

/** Such as `4789/udp`. */
export type Port = `${number}/${'tcp' | 'udp'}`

export interface Peer {
  readonly host: SshHost
  readonly address: string
  /** The host is about to join. Only pairs that include a new host are probed. */
  readonly isNew: boolean
}

/** Probes that did not get through to a host. */
export interface Blocked {
  readonly to: Peer
  readonly from: readonly Peer[]
  readonly port: Port
  /** True if the probes reached the host and its own firewall dropped them; false if they never arrived. */
  readonly isLocal: boolean
}

/**
 * Sends a packet to each port between all pairs with a new host. nftables counts them before and after the host's
 * firewall: that needs no listener, works while an overlay holds its port, and tells whose firewall is closed.
 */
export async function probePorts(peers: readonly Peer[], ports: readonly Port[]): Promise<readonly Blocked[]> {
  const othersOf = (peer: Peer): readonly Peer[] => peers.filter(other => other !== peer && (other.isNew || peer.isNew))
  await onAll(peers, async peer =>
    peer.host.run('nft -f -', { input: recordingRules(peer.address, othersOf(peer), ports) }),
  )
  await onAll(peers, async peer => peer.host.run('bash -s', { input: probeScript(othersOf(peer), ports) }))
  const found = await onAll(peers, async to => {
    const seen = parseRecordedProbes(await to.host.run(`nft -j list table ${TABLE}; nft delete table ${TABLE}`))
    return ports.flatMap(port =>
      [true, false].flatMap((isLocal): readonly Blocked[] => {
        const from = othersOf(to).filter(({ address }) => {
          const key = `${canonical(address)} ${port}`
          return !seen.has(`passed ${key}`) && seen.has(`arrived ${key}`) === isLocal
        })
        return from.length === 0 ? [] : [{ to, from, port, isLocal }]
      }),
    )
  })
  return found.flat()
}

function recordingRules(address: string, senders: readonly Peer[], ports: readonly Port[]): string {
  const [ip, type] = familyOf(address) === 4 ? ['ip', 'ipv4_addr'] : ['ip6', 'ipv6_addr']
  const stage = (name: string, hook: string): readonly string[] => [
    `set ${name} { type ${type} . inet_proto . inet_service; flags dynamic; size 65535; }`,
    `chain count_${name} { type filter hook ${hook};`,
    ...ports.map(port => {
      const [number = '', protocol = ''] = port.split('/')
      return `${protocol} dport ${number} add @${name} { ${ip} saddr . meta l4proto . th dport }`
    }),
    '}',
  ]
  // Mark the probes so that they pass Shoal's own rules, which block these ports for a host until it has joined.
  const marks = senders
    .filter(sender => familyOf(sender.address) === familyOf(address))
    .flatMap(sender =>
      ports.map(port => {
        const [number = '', protocol = ''] = port.split('/')
        return `${ip} saddr ${sender.address} ${protocol} dport ${number} meta mark set ${JOINING_MARK}`
      }),
    )
  const stages = [
    ...stage('arrived', 'prerouting priority -500'),
    ...['chain joining { type filter hook input priority -500;', ...marks, '}'],
    ...stage('passed', 'input priority 1000'),
  ]
  // A killed run may have left the table.
  return [`table ${TABLE}`, `delete table ${TABLE}`, `table ${TABLE} {`, ...stages, '}', ''].join('\n')
}

function probeScript(peers: readonly Peer[], ports: readonly Port[]): string {
  const targets = peers.flatMap(({ address }) =>
    ports.map(port => {
      const [number = '', protocol = ''] = port.split('/')
      return `${protocol}/${address}/${number}`
    }),
  )
  return withArguments(PROBE_PORTS, ...targets)
}

interface ListedSet {
  readonly name: string
  readonly elem?: readonly { readonly concat: readonly [string, string, number] }[]
}

/** Entries such as `passed 192.0.2.1 2377/tcp`. */
function parseRecordedProbes(json: string): ReadonlySet<string> {
  const { nftables } = JSON.parse(json) as { readonly nftables: readonly { readonly set?: ListedSet }[] }
  return new Set(
    nftables.flatMap(({ set }) =>
      (set?.elem ?? []).map(
        ({ concat: [address, protocol, port] }) => `${set?.name ?? ''} ${canonical(address)} ${port}/${protocol}`,
      ),
    ),
  )
}

function canonical(address: string): string {
  const ip = parseIp(address)
  return ip === undefined ? address : formatIp(ip)
}

export function describeBlocked({ to, from, port, isLocal }: Blocked, triedOpeningFirewall: boolean): string {
  const names = from.map(({ host }) => host.hostname).join(', ')
  const addresses = from.map(({ address }) => address).join(', ')
  if (!isLocal && isPrivate(to.address) && !from.some(({ address }) => isPrivate(address))) {
    const remedy = to.isNew ? BY_LOGIN : BY_HAND
    return `${to.host.hostname}: ${names} cannot reach its private address ${to.address}. ${remedy}`
  }
  const hint = triedOpeningFirewall ? '' : ', or add --open-firewall'
  const text = isLocal
    ? `its own firewall drops ${port} from ${names}. Open it for ${addresses}${hint}`
    : `nothing arrives on ${port} from ${names}. Open it for ${addresses} at the provider or router; if the hosts ` +
      `should use another network than that of ${to.address}, name it with --private`
  return `${to.host.hostname}: ${text}`
}
