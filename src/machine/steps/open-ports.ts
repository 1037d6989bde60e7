import { familyOf } from '../../base/ip-address.ts'
import { onAll, throwIfProblems, type MachineDeps } from '../machine-deps.ts'
import { TEXT as OPEN_FIREWALL } from '../scripts/open-firewall.sh.js'
import { withArguments } from '../ssh/with-arguments.ts'
import type { TargetCluster } from './find-cluster.ts'
import { describeBlocked, probePorts, type Peer, type Port } from './probe-ports.ts'

export const SWARM_PORT = 2377
export const VXLAN_PORT = 4789
export const WIREGUARD_PORTS: readonly Port[] = ['4787/udp', '4788/udp']
export const VOLUME_PORT: Port = '7946/tcp'

export interface ClusterPorts {
  readonly swarmPort: number
  readonly dataPathPort: number
  readonly isEncrypted: boolean
}

/** The ports of an existing cluster, or those chosen for a new one. */
export function portsOfCluster(
  { existing }: TargetCluster,
  chosen: { readonly swarmPort?: number | undefined; readonly dataPathPort?: number | undefined },
): Omit<ClusterPorts, 'isEncrypted'> {
  if (existing === undefined)
    return { swarmPort: chosen.swarmPort ?? SWARM_PORT, dataPathPort: chosen.dataPathPort ?? VXLAN_PORT }
  const [address = ''] = existing.nodes.flatMap(({ ManagerStatus }) => ManagerStatus?.Addr ?? [])
  return {
    swarmPort: Number(/:(\d+)$/.exec(address)?.[1] ?? SWARM_PORT),
    dataPathPort: existing.swarm.DataPathPort || VXLAN_PORT,
  }
}

/** The ports that every node needs. Includes the managers' port, because any node may be promoted. */
export function portsOf({ swarmPort, dataPathPort, isEncrypted }: ClusterPorts): readonly Port[] {
  return [`${swarmPort}/tcp`, `${dataPathPort}/udp`, ...(isEncrypted ? WIREGUARD_PORTS : [])]
}

/** The ports to open in a firewall. Includes those for encryption and volume moves, which may be needed later. */
export function firewallPorts(cluster: Omit<ClusterPorts, 'isEncrypted'>): readonly Port[] {
  return [...portsOf({ ...cluster, isEncrypted: true }), VOLUME_PORT]
}

/**
 * Makes sure that the hosts reach each other.
 * @param mayOpenFirewall `--open-firewall`
 * @throws ShoalError `machine-problems` with each closed port
 */
export async function openPorts(
  peers: readonly Peer[],
  cluster: ClusterPorts,
  mayOpenFirewall: boolean,
  deps: MachineDeps,
): Promise<void> {
  if (peers.length < 2 || !peers.some(({ isNew }) => isNew)) return
  const ports = portsOf(cluster)
  let blocked = await probePorts(peers, ports)
  // The hosts whose own firewall (`isLocal`) has dropped probes, rather than one on the way.
  const closed = peers.filter(peer => blocked.some(({ to, isLocal }) => to === peer && isLocal))
  if (mayOpenFirewall && closed.length > 0) {
    await onAll(closed, async peer => {
      const sources = new Set(blocked.flatMap(({ to, from, isLocal }) => (to === peer && isLocal ? from : [])))
      const all = firewallPorts(cluster)
      const openings = [...sources].flatMap(({ address }) => all.map(port => ({ from: address, port })))
      const firewall = (await peer.host.run(openFirewallScript(openings))).replace('\n', ' and ')
      deps.report(peer.host.hostname, 'ports', firewall === '' ? 'unknown firewall' : `opened in ${firewall}`)
    })
    blocked = await probePorts(peers, ports)
  }
  for (const peer of peers)
    if (peer.isNew && !blocked.some(({ to }) => to === peer)) deps.report(peer.host.hostname, 'ports', ports.join(', '))
  throwIfProblems([...new Set(blocked.map(each => describeBlocked(each, mayOpenFirewall)))])
}

export interface Opening {
  /** An address or a subnet. */
  readonly from: string
  readonly port: Port
}

/**
 * A script that opens ports in ufw, firewalld, the chain `inet filter input` of nftables.conf, or the chain INPUT of
 * iptables, now and for later boots. Prints those that it found.
 */
export function openFirewallScript(openings: readonly Opening[]): string {
  const words = openings.flatMap(({ from, port }) => [familyOf(from), from, ...port.split('/')])
  return withArguments(OPEN_FIREWALL, ...words)
}
