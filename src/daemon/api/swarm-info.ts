import type { ManagerStatusResponse } from '../../api/generated/control.ts'
import { CONTROL_RPC } from '../../api/generated/methods.ts'
import type { SystemInfo } from '../../api/engine/engine-json.ts'
import type { Network, Node, StoreObject } from '../../api/generated/objects.ts'
import { diskStateOf } from '../../api/swarm/node-disk.ts'
import { ShoalError } from '../../base/errors.ts'
import type { RpcClient } from '../../base/rpc.ts'
import { hostOf } from '../../node/address-parts.ts'
import type { SwarmNode } from '../../node/swarm-node.ts'

type SwarmInfo = NonNullable<SystemInfo['Swarm']>

/** Info must not wait for an election: it omits what is unknown by then. */
const ANSWER_TIMEOUT_MS = 2_000
/** A cluster without a leader for less than this is electing one, which needs no warning. */
const LEADERLESS_WARNING_MS = 5_000
const NO_COUNTS =
  'WARNING: The leader did not answer, so the numbers of nodes and managers and the settings of the swarm are missing.'
const TWO_MANAGERS =
  'WARNING: Running Swarm in a two-manager configuration. This configuration provides no fault tolerance, and ' +
  'poses a high risk to lose control over the cluster. Refer to ' +
  'https://docs.docker.com/engine/swarm/admin_guide/ to configure the Swarm for fault-tolerance.'

/** The Swarm part of info, and warnings for the operator. */
export interface WholeSwarmInfo {
  readonly info: SwarmInfo
  readonly warnings: readonly string[]
}

/** Swarm information that needs no manager. */
export function localSwarmInfo(swarm: SwarmNode): SwarmInfo {
  const state = swarm.state
  return {
    NodeID: state?.nodeId ?? '',
    NodeAddr: hostOf(swarm.advertiseAddress),
    LocalNodeState: swarm.localState,
    ControlAvailable: state?.role === 'manager',
    Error: swarm.error,
    RemoteManagers: swarm.remoteManagers?.map(({ nodeId, addr }) => ({ NodeID: nodeId, Addr: addr })) ?? null,
  }
}

/**
 * Adds the counts and the cluster's data from this host's manager: from the leader, or without one from the manager's
 * own state.
 */
export async function wholeSwarmInfo(
  swarm: SwarmNode,
  clusterJson: (object: StoreObject) => SwarmInfo['Cluster'],
): Promise<WholeSwarmInfo> {
  const local = localSwarmInfo(swarm)
  if (local.ControlAvailable !== true) return { info: local, warnings: [] }
  const status = await swarm.managerStatus()
  // A demotion may have taken the manager away meanwhile.
  const manager = swarm.ownManager
  if (status === undefined || manager === undefined) return { info: local, warnings: failureWarnings(swarm.error) }
  const { info, warnings } = await withCluster(
    { ...local, Error: local.Error || status.error || status.refusal },
    manager.client,
    clusterJson,
  )
  return { info, warnings: [...leaderWarnings(status), ...countWarnings(info.Managers ?? 0), ...warnings] }
}

async function withCluster(
  local: SwarmInfo,
  client: RpcClient,
  clusterJson: (object: StoreObject) => SwarmInfo['Cluster'],
): Promise<WholeSwarmInfo> {
  const list = async (kind: 'node' | 'cluster' | 'network'): Promise<readonly StoreObject[]> =>
    (await client.unary(CONTROL_RPC.list, { kind, filters: {} }, { timeoutMs: ANSWER_TIMEOUT_MS })).objects
  try {
    const [nodes, clusters, networks] = await Promise.all([list('node'), list('cluster'), list('network')])
    const cluster = clusters[0]
    const info = {
      ...local,
      Nodes: nodes.length,
      Managers: nodes.filter(({ node }) => node?.role === 'manager').length,
      ...(cluster === undefined ? {} : { Cluster: clusterJson(cluster) }),
    }
    const known = nodes.flatMap(({ node }) => (node === undefined ? [] : [node]))
    const warnings = meshWarnings(
      known,
      networks.flatMap(({ network }) => (network === undefined ? [] : [network])),
    )
    return { info, warnings: [...warnings, ...httpWarnings(known), ...diskWarnings(known)] }
  } catch (error) {
    // There is neither a leader nor a local state.
    if (!(error instanceof ShoalError)) throw error
    return { info: local, warnings: [NO_COUNTS] }
  }
}

/** Warns of nodes that joined when the ingress network had no free address: published ports do not answer there. */
export function meshWarnings(
  nodes: readonly Pick<Node, 'attachments'>[],
  networks: readonly Network[],
): readonly string[] {
  const ingress = networks.find(network => network.spec?.ingress === true)
  const subnet = ingress?.state?.ipam?.configs[0]?.subnet
  if (ingress === undefined || subnet === undefined) return []
  const without = nodes.filter(({ attachments }) => !attachments.some(({ networkId }) => networkId === ingress.id))
  return without.length === 0
    ? []
    : [
        `WARNING: ${without.length} of ${nodes.length} nodes have no address on the ingress network, and published ` +
          `ports do not answer there: ${subnet} is too small for the nodes, published services and their tasks. ` +
          'Enlarge it with "shoal swarm update --ingress-subnet-add SUBNET".',
      ]
}

/** Warns of nodes on which the HTTP ingress does not answer. */
export function httpWarnings(nodes: readonly Pick<Node, 'description' | 'status'>[]): readonly string[] {
  return nodes.flatMap(({ description: { hostname, httpProblem } = {}, status }) =>
    httpProblem === undefined || status?.state !== 'ready'
      ? []
      : [`WARNING: Node ${hostname} does not serve the newest routes of the HTTP ingress: ${httpProblem}`],
  )
}

function diskWarnings(nodes: readonly Pick<Node, 'description' | 'status'>[]): readonly string[] {
  return nodes.flatMap(({ description, status }) => {
    const disk = diskStateOf(description)
    if (disk === undefined || disk.level === 'filling' || status?.state !== 'ready') return []
    return [`WARNING: Node ${description?.hostname} gets no new tasks: ${disk.reason}`]
  })
}

/**
 * Warns of an even number of managers: it tolerates no more failures than one manager less, and needs a larger quorum.
 * For two managers the message is dockerd's.
 */
export function countWarnings(managers: number): readonly string[] {
  if (managers === 2) return [TWO_MANAGERS]
  if (managers === 0 || managers % 2 === 1) return []
  return [
    `WARNING: Running Swarm with ${managers} managers, an even number. It tolerates the loss of ` +
      `${managers / 2 - 1}, as ${managers - 1} do, and is more likely to lose that many. Promote another node ` +
      '(docker node promote) or demote one (docker node demote).',
  ]
}

function failureWarnings(failure: string): readonly string[] {
  return failure === ''
    ? []
    : [
        `WARNING: The manager of this host does not run: ${failure}. Nothing that it acknowledged is lost, tasks ` +
          'go on running, and it is started again by itself every few seconds.',
      ]
}

function leaderWarnings(status: ManagerStatusResponse): readonly string[] {
  const { hasLeader, leaderlessMs, leaderlessReason, raftId } = status
  if (hasLeader || leaderlessMs < LEADERLESS_WARNING_MS) return []
  // The cluster may be healthy, and a recovery from here would split it.
  if (raftId === 0)
    return [
      'WARNING: This node has not joined the managers yet. They must reach its manager port at its advertise ' +
        'address, which NAT or a firewall can prevent. Open that port, or run docker node demote on a manager.',
    ]
  return [
    `WARNING: The swarm has had no leader for ${Math.round(leaderlessMs / 1000)} s, as this manager sees it: ` +
      `nothing can be changed, and what is shown is as old. ${leaderlessReason}` +
      (' Tasks go on running. Bring the missing managers back; if their addresses changed, see shoal swarm ' +
        'announce; if they are lost for good, shoal swarm recover.'),
  ]
}
