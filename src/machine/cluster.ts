import { isDeepStrictEqual } from 'node:util'
import type { SwarmInfo } from '../api/engine/engine-json.ts'
import type { Node, NodeSpec, Swarm } from '../api/engine/swarm-json.ts'
import { messageOf } from '../base/errors.ts'
import type { ApiClient } from '../client/api-client.ts'
import { SSH_DRIVER } from './drivers/driver-table.ts'
import { loginOf, urlOf, type KnownMachine, type KnownMachines, type MachineOrigin } from './known-machines.ts'
import { machineProblem, waitFor, type MachineDeps } from './machine-deps.ts'
import { resolveTarget } from './ssh/ssh-config.ts'
import { SshHost } from './ssh/ssh-host.ts'
import { describeTarget, parseSshTarget } from './ssh/ssh-target.ts'

/** Node label with a `MachineOrigin` in JSON: the machine's SSH address and provider. */
const ORIGIN_LABEL = 'shoal.machine'
/** Cluster label with the name of the cluster's CLI context. */
export const CLUSTER_NAME_LABEL = 'shoal.machine.cluster'
export const DEFAULT_CLUSTER_NAME = 'swarm'
/** Timeout for a node to start or catch up, long enough for a slow machine. */
export const NODE_LIMIT_MS = 180_000

export async function readMembership(host: SshHost): Promise<SwarmInfo> {
  return (await host.api().get('/info')).Swarm ?? {}
}

export function isNodeReady({ Spec, Status, ManagerStatus }: Node): boolean {
  return Status?.State === 'ready' && (Spec?.Role !== 'manager' || ManagerStatus?.Reachability === 'reachable')
}

export function nameOfNode({ ID = '', Description }: Node): string {
  return Description?.Hostname ?? ID
}

/** Updates a node's spec, and retries on errors such as version conflicts. Writes nothing if it is unchanged. */
export async function changeNode(
  manager: ApiClient,
  id: string,
  deps: MachineDeps,
  change: (spec: NodeSpec) => NodeSpec,
): Promise<void> {
  await waitFor(`the update of node ${id}`, NODE_LIMIT_MS, deps, async () => {
    const { Spec, Version } = await manager.get(`/nodes/${id}`)
    const spec = change(Spec ?? {})
    if (!isDeepStrictEqual(spec, Spec))
      await manager.post(`/nodes/${id}/update`, spec, { version: Version?.Index ?? 0 })
    return true
  })
}

export async function labelNode(
  manager: ApiClient,
  id: string,
  { SSH, Driver, Options, Price, HasDockerd }: MachineOrigin,
  deps: MachineDeps,
): Promise<void> {
  const login = describeTarget(await resolveTarget(parseSshTarget(SSH), deps))
  const label = JSON.stringify({ SSH: login, Driver, Options, Price, HasDockerd })
  await changeNode(manager, id, deps, spec => ({ ...spec, Labels: { ...spec.Labels, [ORIGIN_LABEL]: label } }))
}

/** Undefined for a node that joined by hand, or whose label was damaged. */
export function originOfNode({ Spec }: Node): MachineOrigin | undefined {
  try {
    // A label must not choose a file of this computer.
    const { KeyFile: _keyFile, ...origin } = JSON.parse(Spec?.Labels?.[ORIGIN_LABEL] ?? '') as MachineOrigin
    parseSshTarget(origin.SSH)
    return { ...origin, Driver: origin.Driver || SSH_DRIVER }
  } catch {
    return undefined
  }
}

/** The cluster's local context name, or else the name that it was created with. */
export function nameOfCluster({ ID, Spec }: Swarm, known: KnownMachines): string {
  const localName = known.clusters().find(({ id }) => id === ID)?.name
  return localName ?? Spec?.Labels?.[CLUSTER_NAME_LABEL] ?? DEFAULT_CLUSTER_NAME
}

/** @throws ShoalError `machine-problems` if the name belongs to another cluster or context */
export function checkClusterName(name: string, id: string | undefined, known: KnownMachines): void {
  if (known.isTaken(name, 'ShoalCluster') || known.clusters().some(each => each.name === name && each.id !== id))
    throw machineProblem(`the context "${name}" exists, and is not this cluster's: choose a name with --cluster`)
}

/** Logs in to the first of the machines that is a working manager. @throws ShoalError `machine-problems` */
export async function connectToManager(
  cluster: string,
  machines: readonly KnownMachine[],
  deps: MachineDeps,
): Promise<SshHost> {
  const reasons: string[] = []
  for (const machine of machines) {
    let host: SshHost | undefined
    try {
      host = await SshHost.open(loginOf(machine), deps)
      await host.api().get('/swarm')
      return host
    } catch (error) {
      await host?.[Symbol.asyncDispose]()
      deps.signal.throwIfAborted()
      reasons.push(`  ${machine.Name}: ${messageOf(error)}`)
    }
  }
  throw machineProblem([`no manager of the cluster "${cluster}" answers`, ...reasons.slice(0, 5)].join('\n'))
}

/** Points the cluster's context at a known manager, or removes the context if no machine is left. */
export async function repointCluster(name: string, known: KnownMachines): Promise<void> {
  const cluster = known.clusters().find(each => each.name === name)
  const members = known.membersOf(name)
  const [first] = members
  if (cluster === undefined) return
  if (first === undefined) await known.forget(name)
  else if (!members.some(member => member.Role === 'manager' && urlOf(member) === cluster.url))
    await known.saveCluster({ ...cluster, url: urlOf(first) })
}
