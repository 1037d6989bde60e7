import type { StickyVolumeJson } from '../api/engine/sticky-volume-json.ts'
import type { Node } from '../api/engine/swarm-json.ts'
import { WARNING_HEADER } from '../api/engine/warning-header.ts'
import { messageOf, ShoalError } from '../base/errors.ts'
import { withUnfinishedNote } from '../base/unfinished.ts'
import type { ApiClient } from '../client/api-client.ts'
import { changeNode, isNodeReady, NODE_LIMIT_MS, connectToManager, readMembership, repointCluster } from './cluster.ts'
import { checkDrain, DrainedNodes, refuseStrandedData, whyVolumeStays } from './drain-nodes.ts'
import { openDriver, SSH_DRIVER } from './drivers/driver-table.ts'
import { KnownMachines, loginOf, type KnownMachine } from './known-machines.ts'
import { machineProblem, onAll, waitFor, type MachineDeps } from './machine-deps.ts'
import { forgetHostKey } from './ssh/ssh-config.ts'
import { SshHost } from './ssh/ssh-host.ts'
import { parseSshTarget } from './ssh/ssh-target.ts'

/**
 * Timeout of a drain. A task may keep running for five minutes while it waits for its replacement, and then has its
 * stop grace period.
 */
const DRAIN_LIMIT_MS = 600_000
const VOLUME_POLL_MS = 500

export interface RemoveOptions {
  /** Go on when a host or its cluster does not answer. */
  readonly isForced: boolean
  /** Asks the user to confirm the plan, before the first change. */
  readonly confirm: (plan: readonly string[]) => Promise<boolean>
}

interface RemoveDeps extends MachineDeps {
  readonly isForced: boolean
  readonly known: KnownMachines
}

/** Why removing these nodes would endanger the remaining cluster's quorum; undefined if it is safe. */
export function majorityProblem(nodes: readonly Node[], ids: readonly (string | undefined)[]): string | undefined {
  const staying = nodes.filter(({ ID }) => !ids.includes(ID))
  const isManager = ({ Spec }: Node): boolean => Spec?.Role === 'manager'
  const [managers, kept] = [nodes.filter(isManager), staying.filter(isManager)]
  if (staying.length === 0 || kept.length === managers.length) return undefined
  if (kept.length * 2 < managers.length)
    return (
      `that would take ${managers.length - kept.length} of ${managers.length} managers. Promote other nodes first` +
      (kept.length > 0 ? ', or remove one manager at a time' : '')
    )
  return kept.filter(isNodeReady).length * 2 > kept.length
    ? undefined
    : 'the remaining managers would have no working majority. Repair or remove those that are down first'
}

/**
 * Drains, demotes and removes nodes, deletes the machines that a driver created, and forgets their contexts. After a
 * failure, the nodes that have not begun to leave get their availability and role back.
 */
export async function removeMachines(
  machines: readonly KnownMachine[],
  { isForced, confirm }: RemoveOptions,
  baseDeps: MachineDeps,
): Promise<void> {
  const deps = { ...baseDeps, isForced, known: new KnownMachines(baseDeps.environment) }
  for (const cluster of new Set(machines.map(({ Cluster }) => Cluster))) {
    const leaving = machines.filter(({ Cluster }) => Cluster === cluster)
    const ids = leaving.map(({ NodeID }) => NodeID)
    const staying = deps.known.membersOf(cluster ?? '').filter(({ NodeID }) => !ids.includes(NodeID))
    await using host =
      cluster === undefined
        ? undefined
        : await skipFailureIfForced(cluster, deps, async () =>
            connectToManager(cluster, [...staying, ...leaving], deps),
          )
    const manager = host?.api()
    const nodes = (await manager?.get('/nodes')) ?? []
    const problem = majorityProblem(nodes, ids)
    if (problem !== undefined) throw machineProblem(problem)
    const removesWholeCluster = nodes.length > 0 && nodes.every(({ ID }) => ids.includes(ID))
    const end = removesWholeCluster
      ? [`The cluster ${cluster ?? ''} ends, with its services, secrets and configs.`]
      : []
    const volumes = manager === undefined ? [] : await listVolumes(manager)
    const lost = volumesLost(leaving, volumes, removesWholeCluster)
    if (lost.length > 0 && !removesWholeCluster && !isForced)
      throw machineProblem(
        `${lost.join('\n')}\nMove each with \`shoal volume move\`, remove it with \`docker volume rm\`, or add --force`,
      )
    const nodesToDrain = removesWholeCluster ? [] : nodes.filter(({ ID }) => ids.includes(ID))
    if (!isForced) await onAll(leaving, async machine => checkAccess(machine, deps))
    if (manager !== undefined) await checkDrain(manager, nodesToDrain, volumes, deps)
    if (await confirm([...leaving.map(describeRemoval), ...lost, ...end]))
      await removeAll(leaving, nodesToDrain, manager, deps)
  }
}

/** With --force, a step that fails is skipped. */
async function skipFailureIfForced<T>(name: string, deps: RemoveDeps, step: () => Promise<T>): Promise<T | undefined> {
  try {
    return await step()
  } catch (error) {
    deps.signal.throwIfAborted()
    if (!deps.isForced) throw machineProblem(`${messageOf(error)}\nIf ${name} is lost, add --force`)
    deps.report(name, 'remove', `going on without it: ${messageOf(error).split('\n')[0] ?? ''}`)
    return undefined
  }
}

/** Checks up front that the host or its provider is reachable, so that the removal does not fail at its last step. */
async function checkAccess(machine: KnownMachine, deps: RemoveDeps) {
  const { Name, Cluster, Driver, Options = {} } = machine
  if (Driver !== SSH_DRIVER) await (await openDriver(Driver, deps)).find(Name, Options, deps.signal)
  else if (Cluster !== undefined)
    await skipFailureIfForced(Name, deps, async () => {
      await using host = await SshHost.open(loginOf(machine), deps)
      await readMembership(host)
    })
}

/** @param nodesToDrain empty if the whole cluster is removed */
async function removeAll(
  leaving: readonly KnownMachine[],
  nodesToDrain: readonly Node[],
  manager: ApiClient | undefined,
  deps: RemoveDeps,
): Promise<void> {
  const drained = new DrainedNodes(manager, deps)
  const removeEach = async (): Promise<void> => {
    // Drain all nodes first, so that no task moves to a node that is removed next.
    for (const node of nodesToDrain) await drained.add(node)
    for (const machine of leaving) {
      const { Name, NodeID } = machine
      const node = nodesToDrain.find(({ ID }) => ID === NodeID)
      if (manager !== undefined && node !== undefined) {
        await awaitVolumes(machine, node, manager, deps)
        await retire(machine, node, manager, deps)
        drained.skipRestore(node)
      }
      await withUnfinishedNote(
        () => `${Name} is partly removed. To finish: shoal machine rm ${namesStartingAt(leaving, machine)}`,
        async () => removeOne(machine, node, manager, deps),
      )
    }
  }
  await withUnfinishedNote(async () => drained.restore(), removeEach)
}

function namesStartingAt(machines: readonly KnownMachine[], first: KnownMachine): string {
  return machines
    .slice(machines.indexOf(first))
    .map(({ Name }) => Name)
    .join(' ')
}

async function removeOne(
  machine: KnownMachine,
  node: Node | undefined,
  manager: ApiClient | undefined,
  deps: RemoveDeps,
): Promise<void> {
  const { Name, Driver, Cluster } = machine
  if (Driver !== SSH_DRIVER) await deleteAtProvider(machine, deps)
  else if (
    Cluster !== undefined &&
    (await skipFailureIfForced(Name, deps, async () => leave(machine, deps))) === undefined
  )
    deps.report(Name, 'remove', 'its containers may still run. To stop them, run there: shoal swarm leave --force')
  if (node !== undefined) await manager?.delete(`/nodes/${node.ID ?? ''}`, { force: true })
  await deps.known.forget(Name)
  if (Cluster !== undefined) await repointCluster(Cluster, deps.known)
  deps.report(Name, 'remove', 'done')
}

function describeRemoval({ Name, Driver, Cluster }: KnownMachine): string {
  if (Driver !== SSH_DRIVER)
    return `${Name} is deleted at its provider (${Driver}), with all volumes that do not follow a service.`
  if (Cluster === undefined) return `${Name} is forgotten; its volumes stay on it.`
  return `${Name} leaves the cluster ${Cluster}; volumes that follow no service stay on it.`
}

/** A message for each service volume that would be deleted with its machine. A drain moves only volumes in use. */
export function volumesLost(
  leaving: readonly Pick<KnownMachine, 'Name' | 'NodeID' | 'Driver'>[],
  volumes: readonly Pick<StickyVolumeJson, 'Name' | 'NodeID' | 'Services'>[],
  removesWholeCluster: boolean,
): readonly string[] {
  return leaving
    .filter(({ Driver }) => Driver !== SSH_DRIVER)
    .flatMap(machine =>
      volumes
        .filter(({ NodeID, Services }) => NodeID === machine.NodeID && (removesWholeCluster || Services.length === 0))
        .map(({ Name }) => `The volume ${Name}, which a service has used, would be deleted with ${machine.Name}.`),
    )
}

async function listVolumes(manager: ApiClient): Promise<readonly StickyVolumeJson[]> {
  const list = await manager.get('/shoal/volumes').catch((error: unknown) => {
    // Managers of an older version have no sticky volumes.
    if (!(error instanceof ShoalError) || !['not-found', 'not-implemented'].includes(error.kind)) throw error
  })
  return list?.Volumes ?? []
}

/** Waits until the drain has moved the volumes of services. @throws if one cannot leave the node */
async function awaitVolumes({ Name }: KnownMachine, node: Node, manager: ApiClient, deps: RemoveDeps): Promise<void> {
  for (let reported = ''; ; await deps.clock.sleep(VOLUME_POLL_MS, deps.signal)) {
    const left = (await listVolumes(manager)).filter(
      ({ NodeID, Services }) => NodeID === node.ID && Services.length > 0,
    )
    if (left.length === 0) return
    const problems = left.flatMap(volume => whyVolumeStays(volume) ?? [])
    if (problems.length > 0) return refuseStrandedData(Name, problems, deps)
    const failure = left.find(({ MoveFailure }) => MoveFailure !== undefined)?.MoveFailure?.Message
    const names = left.map(each => each.Name).join(', ')
    const text = `moving the volumes ${names}${failure ? `; last failure: ${failure}` : ''}`
    if (text !== reported) deps.report(Name, 'remove', (reported = text))
  }
}

/** Waits until the node's tasks have ended, and demotes the node. */
async function retire({ Name }: KnownMachine, node: Node, manager: ApiClient, deps: MachineDeps): Promise<void> {
  const { ID = '' } = node
  if (node.Status?.State === 'ready') {
    await waitFor(`the tasks of ${Name} to end`, DRAIN_LIMIT_MS, deps, async () => {
      const tasks = await manager.get('/tasks', { filters: JSON.stringify({ node: [ID] }) })
      return tasks.every(({ Status }) => Status?.State !== 'running') || undefined
    })
    deps.report(Name, 'remove', 'drained')
  }
  await changeNode(manager, ID, deps, spec => ({ ...spec, Role: 'worker' }))
  await waitFor(`the demotion of ${Name}`, NODE_LIMIT_MS, deps, async () => {
    const { ManagerStatus } = await manager.get(`/nodes/${ID}`)
    return (ManagerStatus ?? undefined) === undefined || undefined
  })
}

async function leave(machine: KnownMachine, deps: MachineDeps): Promise<'left'> {
  await using host = await SshHost.open(loginOf(machine), deps)
  const { NodeID: currentNodeId = '', LocalNodeState } = await readMembership(host)
  // The host may have left in an interrupted run, or joined another cluster since.
  if (LocalNodeState === 'inactive' || ![machine.NodeID, ''].includes(currentNodeId)) return 'left'
  const response = await host.api().stream('POST', '/swarm/leave', { query: { force: true } })
  const warning = response.resume().headers[WARNING_HEADER]
  if (typeof warning === 'string') deps.report(machine.Name, 'remove', warning)
  return 'left'
}

async function deleteAtProvider({ Name, SSH, Driver, Options = {} }: KnownMachine, deps: MachineDeps): Promise<void> {
  const driver = await openDriver(Driver, deps)
  // Remove even a machine that is gone: an interrupted removal may have left its disk, address or firewall.
  const gone = { name: Name, options: Options, id: '', state: 'stopped', sshUser: '' } as const
  await driver.act((await driver.find(Name, Options, deps.signal)) ?? gone, 'remove', deps.signal)
  await forgetHostKey(parseSshTarget(SSH), deps)
}
