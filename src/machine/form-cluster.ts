import type { Node } from '../api/engine/swarm-json.ts'
import { messageOf } from '../base/errors.ts'
import type { ApiClient } from '../client/api-client.ts'
import { isNodeReady, labelNode, nameOfNode, originOfNode, readMembership, repointCluster } from './cluster.ts'
import { loginOf, urlOf, type MachineOrigin } from './known-machines.ts'
import type { SshHost } from './ssh/ssh-host.ts'
import { isPrivate } from './steps/cluster-address.ts'
import { encryptCluster, encryptionOf, planEncryption } from './steps/encryption.ts'
import type { FindClusterDeps, TargetCluster } from './steps/find-cluster.ts'
import { announceAddress, initCluster, joinCluster, rolesOf, waitUntilReady, type Role } from './steps/join.ts'
import { reachAcrossNat } from './steps/nat.ts'
import { openPorts, portsOf, portsOfCluster, type ClusterPorts } from './steps/open-ports.ts'
import type { Peer } from './steps/probe-ports.ts'
import type { Survey } from './steps/survey.ts'
import type { Consent } from './survey-machines.ts'

/** Limit for the existing members that take part in the port test. Does not apply with `--open-firewall`. */
const TESTED_MEMBERS_MAX = 16

export interface FormOptions {
  /** Called with a manager's API once all hosts have joined. */
  readonly onFormed?: (api: ApiClient, cluster: string) => Promise<void>
  readonly openFirewall?: boolean
  readonly privateSubnet?: string | undefined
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

export interface FormDeps extends FindClusterDeps {
  /** By host name. Only these hosts may get another address: the new ones, and a cluster's only node. */
  readonly surveys: ReadonlyMap<string, Survey>
  readonly consent: Consent
}

/** Tests ports, creates or joins the cluster, and records each machine in its node's label and in a context. */
export async function formCluster(
  joiners: readonly Joiner[],
  cluster: TargetCluster,
  options: FormOptions,
  deps: FormDeps,
): Promise<void> {
  const { name, existing } = cluster
  const { ports, addresses } = await connectHosts(joiners, cluster, options, deps)
  const addressOf = ({ host, address }: Joiner): string => addresses.get(host.hostname) ?? address
  const roles = rolesOf(joiners, existing?.nodes ?? [])
  const founder = existing === undefined ? joiners.find(joiner => roles.get(joiner) === 'manager') : undefined
  const manager = existing?.manager ?? founder?.host
  if (manager === undefined) return
  if (founder !== undefined)
    await initCluster(manager, addressOf(founder), { ...ports, name, addressPools: options.addressPools ?? [] })
  // One after another: Raft changes one member at a time.
  for (const joiner of new Set([...(founder === undefined ? [] : [founder]), ...joiners])) {
    const [role, address] = [roles.get(joiner), addressOf(joiner)]
    if (role !== undefined && joiner !== founder)
      await joinCluster(joiner.host, { address, role, port: ports.swarmPort }, manager)
    const currentRole = await recordMachine(joiner, manager, name, deps)
    const outcome =
      joiner === founder
        ? `founded ${name}${describeEncryption(ports, address)}`
        : `${currentRole}${role === undefined ? ' already' : ''}`
    deps.report(joiner.host.hostname, 'join', outcome)
  }
  const allRoles = [...(existing?.nodes.map(({ Spec }) => Spec?.Role) ?? []), ...roles.values()]
  if (allRoles.filter(role => role === 'manager').length === 2)
    deps.report(name, 'join', 'with two managers, the loss of either stops all changes: add a third')
  await options.onFormed?.(manager.api(), name)
}

function describeEncryption({ isEncrypted }: ClusterPorts, address: string): string {
  if (isEncrypted) return '; its addresses are public, so overlay networks are encrypted'
  return isPrivate(address) ? '' : '; without WireGuard, overlay networks are not encrypted'
}

/**
 * Finds addresses at which the new hosts and the nodes reach each other, and makes an existing cluster ready for them.
 * @returns the addresses by host name
 */
async function connectHosts(
  joiners: readonly Joiner[],
  cluster: TargetCluster,
  options: FormOptions,
  deps: FormDeps,
): Promise<{ readonly ports: ClusterPorts; readonly addresses: ReadonlyMap<string, string> }> {
  const { name, existing } = cluster
  const plain = { ...portsOfCluster(cluster, options), isEncrypted: false }
  const named = joiners.map(({ host, address, nodeId }): Peer => ({ host, address, isNew: nodeId === undefined }))
  if (!named.some(({ isNew }) => isNew)) return { ports: plain, addresses: new Map() }
  const direct = [...named, ...(await otherMembers(joiners, existing?.nodes ?? [], options, deps))]
  const surveyOf = ({ host }: Peer): Survey | undefined => deps.surveys.get(host.hostname)
  const outsideOf = (peer: Peer) => (options.privateSubnet === undefined ? surveyOf(peer)?.outsideAddress : undefined)
  const peers = await reachAcrossNat(direct, outsideOf, portsOf(plain), deps)
  const participants = peers.map(peer => {
    return { name: peer.host.hostname, address: peer.address, lacksWireGuard: surveyOf(peer)?.lacksWireGuard === true }
  })
  const { isEncrypted, risks } = planEncryption(participants, cluster)
  await deps.consent.require(risks.map(text => ({ name, text })))
  const ports = { ...plain, isEncrypted }
  await openPorts(peers, ports, options.openFirewall === true, deps)
  if (existing !== undefined && isEncrypted && encryptionOf(cluster) !== true) {
    await encryptCluster(existing.manager, deps)
    deps.report(name, 'join', 'its addresses are public, so the ingress network and new networks are encrypted')
  }
  for (const { host, address, isNew } of peers.filter(peer => !direct.includes(peer)))
    if (!isNew) await announceAddress(host, address, deps)
  return { ports, addresses: new Map(participants.map(each => [each.name, each.address])) }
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
    const machine = known.list().find(({ NodeID }) => NodeID === node.ID) ?? originOfNode(node)
    try {
      if (machine === undefined) report(nameOfNode(node), 'ports', 'not tested: it joined without "shoal machine add"')
      else peers.push({ host: await logins.open(loginOf(machine)), address: node.Status?.Addr ?? '', isNew: false })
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
