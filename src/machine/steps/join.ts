import type { SwarmInfo } from '../../api/engine/engine-json.ts'
import { namesMissingDisk } from '../../api/engine/missing-disk.ts'
import type { Node } from '../../api/engine/swarm-json.ts'
import { ENCRYPTED_NETWORKS } from '../../api/swarm/defaults.ts'
import { messageOf } from '../../base/errors.ts'
import { familyOf } from '../../base/ip-address.ts'
import { CLUSTER_NAME_LABEL, isNodeReady, NODE_LIMIT_MS, readMembership } from '../cluster.ts'
import { machineProblem, waitFor, type MachineDeps } from '../machine-deps.ts'
import type { SshHost } from '../ssh/ssh-host.ts'
import { withArguments } from '../ssh/with-arguments.ts'
import { withPort } from './cluster-address.ts'
import type { ClusterPorts } from './open-ports.ts'

/** The default number of managers: three tolerate the loss of one. */
const MANAGERS = 3
const RESTART = 'Run "systemctl restart shoal" there, and try again'

export type Role = 'manager' | 'worker'

/**
 * Waits for a pending join to finish, and returns the host's membership; undefined if it is in no cluster.
 * @throws ShoalError `machine-problems` if the node is locked, is in an error state, waits for a disk, or has not
 * loaded its cluster
 */
export async function settledMembership(host: SshHost, deps: MachineDeps): Promise<SwarmInfo | undefined> {
  await readMembership(host).catch((error: unknown) => {
    if (namesMissingDisk(messageOf(error))) throw machineProblem(`${host.hostname}: ${messageOf(error)}`)
  })
  const what = `${host.hostname} to reach its cluster ("shoal swarm leave --force" there gives it up)`
  const info = await waitFor(what, NODE_LIMIT_MS, deps, async () => {
    const info = await readMembership(host)
    return info.LocalNodeState === 'pending' ? undefined : info
  })
  if (info.LocalNodeState === 'locked')
    throw machineProblem(`${host.hostname}: its manager is locked. Run "shoal swarm unlock" there`)
  if (info.LocalNodeState === 'error') throw machineProblem(`${host.hostname}: ${info.Error ?? ''}. ${RESTART}`)
  if (info.LocalNodeState === 'active') return info
  // Daemons before 0.6.0 overlook a cluster on a disk that was mounted late, and their init or join destroys it.
  const { DockerRootDir: dataRoot = '' } = await host.api().get('/info')
  if ((await host.run(withArguments('[ ! -e "$1/swarm/state.json" ] || echo found', dataRoot))) !== '')
    throw machineProblem(`${host.hostname}: ${dataRoot} has a cluster that its daemon has not loaded. ${RESTART}`)
  return undefined
}

/** Hosts without a role become managers until the cluster has three. */
export function assignRoles(requested: readonly (Role | undefined)[], managers: number): readonly Role[] {
  let free = MANAGERS - managers - requested.filter(role => role === 'manager').length
  return requested.map(role => role ?? (free-- > 0 ? 'manager' : 'worker'))
}

/** The role of each host that is not a member yet. */
export function rolesOf<Host extends { readonly role: Role | undefined; readonly nodeId: string | undefined }>(
  hosts: readonly Host[],
  nodes: readonly Node[],
): ReadonlyMap<Host, Role | undefined> {
  const nonMembers = hosts.filter(({ nodeId }) => nodeId === undefined)
  const requested = nonMembers.map(({ role }) => role)
  const roles = assignRoles(requested, nodes.filter(({ Spec }) => Spec?.Role === 'manager').length)
  return new Map(nonMembers.map((host, at) => [host, roles[at]]))
}

function addresses(address: string, port: number): object {
  return {
    ListenAddr: withPort(familyOf(address) === 4 ? '0.0.0.0' : '::', port),
    AdvertiseAddr: withPort(address, port),
  }
}

export async function initCluster(
  host: SshHost,
  address: string,
  cluster: ClusterPorts & { readonly name: string; readonly addressPools: readonly string[] },
): Promise<void> {
  const Labels = { [CLUSTER_NAME_LABEL]: cluster.name, ...(cluster.isEncrypted && { [ENCRYPTED_NETWORKS]: 'true' }) }
  await post(host, '/swarm/init', {
    ...addresses(address, cluster.swarmPort),
    DataPathPort: cluster.dataPathPort,
    DefaultAddrPool: cluster.addressPools.length === 0 ? null : cluster.addressPools,
    Spec: { Labels },
  })
}

/** Joins through the Engine API, so that the join token never appears on a command line. */
export async function joinCluster(
  host: SshHost,
  { address, role, port }: { readonly address: string; readonly role: Role; readonly port: number },
  manager: SshHost,
): Promise<void> {
  const [{ JoinTokens }, nodes] = [await manager.api().get('/swarm'), await manager.api().get('/nodes')]
  await post(host, '/swarm/join', {
    ...addresses(address, port),
    RemoteAddrs: nodes.filter(isNodeReady).flatMap(({ ManagerStatus }) => ManagerStatus?.Addr ?? []),
    JoinToken: role === 'manager' ? JoinTokens?.Manager : JoinTokens?.Worker,
  })
}

/** Gives a cluster's only node another address. Its manager restarts, and its tasks keep running. */
export async function announceAddress(host: SshHost, address: string, deps: MachineDeps): Promise<void> {
  await host.api().post('/shoal/swarm/announce', undefined, { remoteAddrs: '', advertiseAddr: address })
  await waitFor(`${host.hostname} to be ready at ${address}`, NODE_LIMIT_MS, deps, async () =>
    (await host.api().get('/nodes')).find(
      node => isNodeReady(node) && node.Status?.Addr === address && node.ManagerStatus?.Addr?.startsWith(`${address}:`),
    ),
  )
}

export async function waitUntilReady(manager: SshHost, id: string, name: string, deps: MachineDeps): Promise<Node> {
  return waitFor(`node ${name} to be ready`, NODE_LIMIT_MS, deps, async () => {
    const node = await manager.api().get(`/nodes/${id}`)
    return isNodeReady(node) ? node : undefined
  })
}

async function post(host: SshHost, path: '/swarm/init' | '/swarm/join', body: object): Promise<void> {
  try {
    await host.api().post(path, body)
  } catch (error) {
    throw machineProblem(`${host.hostname}: ${messageOf(error)}`)
  }
}
