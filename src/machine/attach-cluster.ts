import { checkClusterName, nameOfCluster, nameOfNode, originOfNode, readMembership } from './cluster.ts'
import { SSH_DRIVER } from './drivers/driver-table.ts'
import { KnownMachines, urlOf, type KnownMachine } from './known-machines.ts'
import { machineProblem, throwIfProblems, type MachineDeps } from './machine-deps.ts'
import type { SshHost } from './ssh/ssh-host.ts'
import { describeTarget, parseSshTarget } from './ssh/ssh-target.ts'
import { readFacts } from './steps/host-facts.ts'

/**
 * Writes contexts for a manager's cluster and all its nodes, and forgets machines that have left it. Changes no host.
 * @returns the name of the cluster's context
 */
export async function attachCluster(
  manager: SshHost,
  requestedName: string | undefined,
  deps: MachineDeps,
): Promise<string> {
  const known = new KnownMachines(deps.environment)
  const { shoalVersion, hasDockerd } = await readFacts(manager)
  const membership = shoalVersion === '' ? {} : await readMembership(manager)
  if (membership.ControlAvailable !== true) {
    const managers = (membership.RemoteManagers ?? []).map(({ Addr = '' }) => Addr.replace(/:\d+$/, ''))
    const remedy = managers.length > 0 ? `Attach to one of ${managers.join(', ')}` : 'Use "shoal machine add"'
    throw machineProblem(`${manager.hostname}: it is not a manager of a cluster. ${remedy}`)
  }
  const [swarm, nodes] = [await manager.api().get('/swarm'), await manager.api().get('/nodes')]
  const Cluster = requestedName ?? nameOfCluster(swarm, known)
  checkClusterName(Cluster, swarm.ID, known)
  const self = nodes.find(({ ID }) => ID === membership.NodeID) ?? {}
  const foundersUser = parseSshTarget(originOfNode(self)?.SSH ?? 'unknown').user
  const before = known.list()
  const machines = nodes.map((node): KnownMachine => {
    const origin = originOfNode(node) ?? { SSH: node.Status?.Addr ?? '', Driver: SSH_DRIVER, HasDockerd: hasDockerd }
    const { user, ...hostAndPort } = parseSshTarget(origin.SSH)
    // Use the caller's SSH user for nodes that have no recorded user, or the same recorded user as this manager.
    const sshUser = user === undefined || user === foundersUser ? manager.target.user : user
    const target = node === self ? manager.target : { ...hostAndPort, ...(sshUser !== undefined && { user: sshUser }) }
    const kept = before.find(({ NodeID }) => NodeID === node.ID && node !== self)
    const [SSH, KeyFile] = [kept?.SSH ?? describeTarget(target), kept?.KeyFile ?? manager.target.keyFile]
    return {
      ...origin,
      ...(KeyFile !== undefined && { KeyFile }),
      Name: nameOfNode(node),
      SSH,
      Cluster,
      NodeID: node.ID ?? '',
      Role: node.Spec?.Role ?? 'worker',
    }
  })
  throwIfProblems(
    machines
      .filter(({ Name }) => known.isTaken(Name, 'ShoalMachine') || (known.find(Name)?.Cluster ?? Cluster) !== Cluster)
      .map(({ Name }) => `${Name}: another context has this name. Remove it first: shoal context rm ${Name}`),
  )
  for (const { Name } of known.membersOf(Cluster))
    if (!machines.some(each => each.Name === Name)) await known.forget(Name)
  for (const machine of machines) {
    await known.save(machine)
    if (machine.NodeID === self.ID) await known.saveCluster({ name: Cluster, id: swarm.ID ?? '', url: urlOf(machine) })
    deps.report(machine.Name, 'attach', `${machine.Role ?? ''}, ${machine.SSH}`)
  }
  return Cluster
}
