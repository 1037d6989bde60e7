/** Hosts behind a provider's 1:1 NAT, which have only a private address of their own. */
import { promises as dns } from 'node:dns'
import type { MachineDeps } from '../machine-deps.ts'
import { sshSettings } from '../ssh/ssh-config.ts'
import type { SshTarget } from '../ssh/ssh-target.ts'
import { probePorts, type Peer, type Port } from './probe-ports.ts'

/**
 * The IPv4 address that ssh connects to, if it is not one of the host's own. Through a tunnel or a jump host, that
 * address says nothing about the host.
 */
export async function findOutsideAddress(
  target: SshTarget,
  ownAddresses: readonly string[],
  deps: MachineDeps,
): Promise<string | undefined> {
  const [[name = target.host], ...proxies] = await Promise.all([
    sshSettings('hostname', target, deps),
    sshSettings('proxyjump', target, deps),
    sshSettings('proxycommand', target, deps),
  ])
  if (proxies.flat().length > 0) return undefined
  // A name may have only IPv6 addresses.
  const found = await dns.lookup(name, { family: 4, all: true }).catch(() => [])
  const isDirect = found.some(({ address }) => ownAddresses.includes(address) || address.startsWith('127.'))
  return isDirect || name.includes(':') ? undefined : found[0]?.address
}

/**
 * The peers with the addresses at which they reach each other: their own if packets arrive there, as within one
 * provider's network, and otherwise their outside addresses.
 * @param outsideOf undefined for a peer that is not behind NAT, or that must keep its address
 */
export async function reachAcrossNat(
  peers: readonly Peer[],
  outsideOf: (peer: Peer) => string | undefined,
  ports: readonly Port[],
  { report }: MachineDeps,
): Promise<readonly Peer[]> {
  const moving = peers.filter(peer => (outsideOf(peer) ?? peer.address) !== peer.address)
  if (peers.length < 2 || moving.length === 0 || (await shareNetwork(peers, ports))) return peers
  return peers.map(peer => {
    if (!moving.includes(peer)) return peer
    const address = outsideOf(peer) ?? peer.address
    report(peer.host.hostname, 'ports', `not all nodes reach each other directly, so it uses ${address}`)
    return { ...peer, address }
  })
}

/** Whether a packet to at least one port gets from each peer to each other. */
async function shareNetwork(peers: readonly Peer[], ports: readonly Port[]): Promise<boolean> {
  // Providers hand out the same private addresses, and a host would take its own probe for its peer's.
  if (new Set(peers.map(({ address }) => address)).size < peers.length) return false
  const lost = (await probePorts(peers, ports)).filter(({ isLocal }) => !isLocal)
  return !lost.some(({ to, from }) =>
    from.some(sender => lost.filter(other => other.to === to && other.from.includes(sender)).length === ports.length),
  )
}
