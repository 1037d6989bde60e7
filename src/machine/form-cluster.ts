import type { Node } from '../api/engine/swarm-json.ts'
import { ENCRYPTED_NETWORKS } from '../api/swarm/defaults.ts'
import { messageOf } from '../base/errors.ts'
import { isNodeReady, labelNode, nameOfNode, originOfNode, readMembership, repointCluster } from './cluster.ts'
import { urlOf, type MachineOrigin } from './known-machines.ts'
import type { SshHost } from './ssh/ssh-host.ts'
import { parseSshTarget } from './ssh/ssh-target.ts'
import { isPrivate } from './steps/cluster-address.ts'
import type { FindClusterDeps, TargetCluster } from './steps/find-cluster.ts'
import { assignRoles, initCluster, joinCluster, waitUntilReady, type Role } from './steps/join.ts'
import { openPorts, SWARM_PORT, VXLAN_PORT, type ClusterPorts } from './steps/open-ports.ts'
import type { Peer } from './steps/probe-ports.ts'

/** Limit for the existing members that take part in the port test. Does not apply with `--open-firewall`. */
const TESTED_MEMBERS_MAX = 16

export interface FormOptions {
  readonly openFirewall?: boolean
  /** The ports and address pools apply only when a new cluster is created. */
  readonly swarmPort?: number | undefined
  readonly dataPathPort?: number | undefined
  readonly addressPools?: readonly string[]
}

/** A host with a running daemon. */
export interface Joiner {
  readonly host: SshHost
  readonly address: string
  readonly role: Role | undefined
  readonly origin: MachineOrigin
  /** Set if the host is already a member. */
  readonly nodeId: string | undefined
}

/** Tests ports, creates or joins the cluster, and records each machine in its node's label and in a context. */
export async function formCluster(
  joiners: readonly Joiner[],
  cluster: TargetCluster,
  options: FormOptions,
  deps: FindClusterDeps,
): Promise<void> {
  const { name, existing } = cluster
  const nonMembers = joiners.filter(({ nodeId }) => nodeId === undefined)
  const ports = portsOfCluster(cluster, nonMembers, options)
  const peers = joiners.map(({ host, address, nodeId }): Peer => ({ host, address, isNew: nodeId === undefined }))
  const members = nonMembers.length === 0 ? [] : await otherMembers(joiners, existing?.nodes ?? [], options, deps)
  await openPorts([...peers, ...members], ports, options.openFirewall === true, deps)

  const managers = existing?.nodes.filter(({ Spec }) => Spec?.Role === 'manager').length ?? 0
  const roles = assignRoles(
    nonMembers.map(({ role }) => role),
    managers,
  )
  const founder = existing === undefined ? nonMembers[roles.indexOf('manager')] : undefined
  const manager = existing?.manager ?? founder?.host
  if (manager === undefined) return
  if (founder !== undefined)
    await initCluster(manager, founder.address, { ...ports, name, addressPools: options.addressPools ?? [] })
  // One after another: Raft changes one member at a time.
  for (const joiner of new Set([...(founder === undefined ? [] : [founder]), ...joiners])) {
    const { host, address } = joiner
    const role = roles[nonMembers.indexOf(joiner)]
    if (role !== undefined && joiner !== founder)
      await joinCluster(host, { address, role, port: ports.swarmPort }, manager)
    const currentRole = await recordMachine(joiner, manager, name, deps)
    const encryption = ports.isEncrypted ? '; its addresses are public, so overlay networks are encrypted' : ''
    const outcome =
      joiner === founder ? `founded ${name}${encryption}` : `${currentRole}${role === undefined ? ' already' : ''}`
    deps.report(host.hostname, 'join', outcome)
  }
  if (managers + roles.filter(role => role === 'manager').length === 2)
    deps.report(name, 'join', 'with two managers, the loss of either stops all changes: add a third')
}

function portsOfCluster(
  { existing }: TargetCluster,
  nonMembers: readonly Joiner[],
  options: FormOptions,
): ClusterPorts {
  if (existing === undefined)
    return {
      swarmPort: options.swarmPort ?? SWARM_PORT,
      dataPathPort: options.dataPathPort ?? VXLAN_PORT,
      isEncrypted: !nonMembers.every(({ address }) => isPrivate(address)),
    }
  const [address = ''] = existing.nodes.flatMap(({ ManagerStatus }) => ManagerStatus?.Addr ?? [])
  return {
    swarmPort: Number(/:(\d+)$/.exec(address)?.[1] ?? SWARM_PORT),
    dataPathPort: existing.swarm.DataPathPort || VXLAN_PORT,
    isEncrypted: existing.swarm.Spec?.Labels?.[ENCRYPTED_NETWORKS] === 'true',
  }
}

/**
 * Logs in to existing nodes that the command did not name, for port tests. Unreachable ones are reported and skipped.
 */
async function otherMembers(
  joiners: readonly Joiner[],
  nodes: readonly Node[],
  { openFirewall = false }: FormOptions,
  { known, logins, report, signal }: FindClusterDeps,
): Promise<readonly Peer[]> {
  const others = nodes
    .filter(node => isNodeReady(node) && !joiners.some(({ nodeId }) => nodeId === node.ID))
    .sort((one, other) => Number(other.Spec?.Role === 'manager') - Number(one.Spec?.Role === 'manager'))
  const peers: Peer[] = []
  for (const node of openFirewall ? others : others.slice(0, TESTED_MEMBERS_MAX)) {
    const ssh = (known.list().find(({ NodeID }) => NodeID === node.ID) ?? originOfNode(node))?.SSH
    try {
      if (ssh === undefined) report(nameOfNode(node), 'ports', 'not tested: it joined without "shoal machine add"')
      else peers.push({ host: await logins.open(parseSshTarget(ssh)), address: node.Status?.Addr ?? '', isNew: false })
    } catch (error) {
      signal.throwIfAborted()
      report(nameOfNode(node), 'ports', `not tested: ${messageOf(error)}`)
    }
  }
  return peers
}

async function recordMachine(joiner: Joiner, manager: SshHost, cluster: string, deps: FindClusterDeps): Promise<Role> {
  const { known } = deps
  const Name = joiner.host.hostname
  const NodeID = joiner.nodeId ?? (await readMembership(joiner.host)).NodeID ?? ''
  const node = await waitUntilReady(manager, NodeID, Name, deps)
  // Keep the recorded provider when someone adds the machine again by its SSH address alone.
  const { Driver, Options, Price } =
    joiner.origin.Options === undefined ? (originOfNode(node) ?? joiner.origin) : joiner.origin
  const origin = { ...joiner.origin, Driver, ...(Options && { Options }), ...(Price !== undefined && { Price }) }
  await labelNode(manager.api(), NodeID, origin, deps)
  const Role = node.Spec?.Role ?? 'worker'
  await known.save({ Name, ...origin, Cluster: cluster, NodeID, Role })
  if (Role === 'manager' && !known.clusters().some(({ name }) => name === cluster))
    await known.saveCluster({
      name: cluster,
      id: (await manager.api().get('/swarm')).ID ?? '',
      url: urlOf(origin),
    })
  await repointCluster(cluster, known)
  return Role
}
