import type { Network, SwarmInfo } from '../../api/engine/engine-json.ts'
import type { Node, Swarm } from '../../api/engine/swarm-json.ts'
import { messageOf } from '../../base/errors.ts'
import { checkClusterName, DEFAULT_CLUSTER_NAME, nameOfCluster, NODE_LIMIT_MS, connectToManager } from '../cluster.ts'
import { SSH_DRIVER } from '../drivers/driver-table.ts'
import type { KnownMachines } from '../known-machines.ts'
import { machineProblem, throwIfProblems, waitFor, type MachineDeps } from '../machine-deps.ts'
import type { Logins, SshHost } from '../ssh/ssh-host.ts'

/** The cluster that hosts are added to. */
export interface TargetCluster {
  readonly name: string
  /** Absent if the cluster has yet to be created. */
  readonly existing?: {
    readonly manager: SshHost
    readonly swarm: Swarm
    readonly nodes: readonly Node[]
    /** Its overlay networks. */
    readonly networks: readonly Network[]
  }
}

export interface FindClusterDeps extends MachineDeps {
  readonly known: KnownMachines
  readonly logins: Logins
}

/**
 * Chooses the cluster that the hosts join. If one of them is a manager, it is that manager's cluster. Otherwise it is
 * the known cluster called `requestedName` or, without a name, the only known one. Failing that, it is a new one.
 * @throws ShoalError `machine-problems` if a host is in another cluster
 */
export async function findCluster(
  hosts: readonly { readonly host: SshHost; readonly membership: SwarmInfo | undefined }[],
  requestedName: string | undefined,
  deps: FindClusterDeps,
): Promise<TargetCluster> {
  const { known, logins } = deps
  let manager = hosts.find(({ membership }) => membership?.ControlAvailable === true)?.host
  if (manager === undefined) {
    const name = requestedName ?? onlyCluster(known)
    if (known.membersOf(name).length > 0) manager = logins.keep(await connectToKnown(name, deps))
  }
  const api = manager?.api()
  const read = async (): Promise<readonly [Swarm?, (readonly Node[])?]> =>
    api === undefined ? [] : [await api.get('/swarm'), await api.get('/nodes')]
  const [swarm, nodes = []] = await waitFor('a leader of the cluster', NODE_LIMIT_MS, deps, read)
  throwIfProblems(
    hosts.flatMap(({ host, membership }) =>
      membership === undefined || nodes.some(({ ID }) => ID === membership.NodeID)
        ? []
        : `${host.hostname}: it is a node of another cluster, or was removed from this one. Name a manager of its ` +
          'cluster too, or run "shoal swarm leave --force" there',
    ),
  )
  const name = requestedName ?? (swarm === undefined ? DEFAULT_CLUSTER_NAME : nameOfCluster(swarm, known))
  checkClusterName(name, swarm?.ID, known)
  if (manager === undefined || swarm === undefined) return { name }
  const networks = (await manager.api().get('/networks')).filter(({ Driver }) => Driver === 'overlay')
  return { name, existing: { manager, swarm, nodes, networks } }
}

/** @throws ShoalError `machine-problems`, with the ways to go on without this cluster */
async function connectToKnown(name: string, deps: FindClusterDeps): Promise<SshHost> {
  const members = deps.known.membersOf(name)
  try {
    return await connectToManager(name, members, deps)
  } catch (error) {
    deps.signal.throwIfAborted()
    // Removing a driver's machines would delete them at their provider.
    const forget = members.every(({ Driver }) => Driver === SSH_DRIVER)
      ? `If that cluster is gone, as after a reinstallation, forget it: shoal machine rm --force ${name}\n`
      : ''
    throw machineProblem(`${messageOf(error)}\n${forget}To create another cluster, add --cluster NAME`)
  }
}

/**
 * The name of the only known cluster, or the default name if none is known.
 * @throws ShoalError `machine-problems` if several are known
 */
export function onlyCluster(known: KnownMachines): string {
  const names = known.clusters().map(({ name }) => name)
  if (names.length > 1)
    throw machineProblem(`several clusters are known (${names.join(', ')}): name one with --cluster`)
  return names[0] ?? DEFAULT_CLUSTER_NAME
}
