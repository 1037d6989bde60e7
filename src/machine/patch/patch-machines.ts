import type { Node } from '../../api/engine/swarm-json.ts'
import { counted, someNames } from '../../api/swarm/trouble/new-trouble.ts'
import { nameOfNode, NODE_LIMIT_MS } from '../cluster.ts'
import { KnownMachines, loginOf, type KnownMachine } from '../known-machines.ts'
import { machineProblem, onAll, throwIfProblems, waitFor, type MachineDeps } from '../machine-deps.ts'
import { SshHost } from '../ssh/ssh-host.ts'
import { upgradeOrder } from '../upgrade-machines.ts'
import { ClusterLink } from './cluster-link.ts'
import { awaitNoBlockers, awaitServices, findBlockers, findExcused, type WaitDeps } from './cluster-waits.ts'
import { hasPatchMark } from './node-mark.ts'
import { findOutages } from './outages.ts'
import {
  STANDALONE_OUTAGE,
  patchStandaloneMachine,
  patchNode,
  willReboot,
  type Patch,
  type RebootPolicy,
} from './patch-node.ts'
import { listUpdates } from './system-updates.ts'

export interface PatchOptions {
  readonly reboot: RebootPolicy
  readonly isDryRun: boolean
  /** Kinds and ids of troubles that do not block the patch. */
  readonly ignored: readonly string[]
  /** Timeout for a drain, and for the services to regain all their tasks. */
  readonly timeoutMs: number
  /**
   * Asks the user to accept the outages of a reboot. Called before the first change for planned reboots, and later if
   * an update needs an unplanned one.
   */
  readonly confirm: () => Promise<boolean>
}

type Outage = readonly [machine: KnownMachine, note: string]

/**
 * Installs the system's updates and reboots, one machine at a time. It stops at the first failure.
 * @returns whether there was anything to do
 */
export async function patchMachines(
  machines: readonly KnownMachine[],
  options: PatchOptions,
  deps: MachineDeps,
): Promise<boolean> {
  const known = new KnownMachines(deps.environment)
  let hasWork = false
  for (const cluster of new Set(machines.map(({ Cluster }) => Cluster))) {
    const chosen = machines.filter(({ Cluster }) => Cluster === cluster)
    if (cluster === undefined) {
      hasWork = (await patchStandalone(chosen, options, deps)) || hasWork
      continue
    }
    const members = known.membersOf(cluster)
    await using link = await ClusterLink.open(cluster, members, deps)
    // Services that the patch does not wait for, because of ignored troubles.
    const excused = await link.try(api => findExcused(api, options.ignored))
    hasWork = (await patchCluster(chosen, members, options, { ...deps, ...options, link, excused })) || hasWork
  }
  return hasWork
}

async function patchStandalone(machines: readonly KnownMachine[], options: PatchOptions, deps: MachineDeps) {
  const patches = await plan(machines, [], options, deps)
  const outages = patches.filter(willReboot).map(({ machine }): Outage => [machine, STANDALONE_OUTAGE])
  if (await confirmStart(outages, options, deps)) for (const patch of patches) await patchStandaloneMachine(patch, deps)
  return patches.length > 0
}

async function patchCluster(
  chosen: readonly KnownMachine[],
  members: readonly KnownMachine[],
  options: PatchOptions,
  deps: WaitDeps,
): Promise<boolean> {
  const { link } = deps
  const nodes = await link.get('/nodes')
  const machineOf = ({ ID }: Node): KnownMachine | undefined => members.find(({ NodeID }) => NodeID === ID)
  const unfinished = nodes.filter(hasPatchMark).flatMap(node => machineOf(node) ?? [])
  checkMembership(chosen, nodes, members)
  if (chosen.length === members.length)
    for (const node of nodes.filter(each => machineOf(each) === undefined))
      deps.report(nameOfNode(node), 'plan', 'left out: it is no machine here; "shoal machine add" makes it one')
  // Skip the check for troubles when resuming an interrupted patch: its node is already out of service, and may be
  // causing them.
  const blockers = unfinished.length > 0 ? [] : await link.try(api => findBlockers(api, options.ignored))
  if (blockers.length > 0)
    throw machineProblem(
      ['the cluster has troubles:', ...blockers.map(line => `  ${line}`)].join('\n') +
        '\nSee "shoal status". To patch all the same, give each id in parentheses to --ignore',
    )
  const all = [
    ...unfinished,
    ...upgradeOrder(chosen, nodes).filter(({ Name }) => !unfinished.some(each => each.Name === Name)),
  ]
  const patches = await plan(all, unfinished, options, deps)
  const outages: Outage[] = []
  for (const { machine } of patches.filter(willReboot))
    for (const note of (await findOutages(link, machine.NodeID ?? '')).notes) outages.push([machine, note])
  if (await confirmStart(outages, options, deps)) await patchInTurn(patches, unfinished, deps)
  return patches.length > 0
}

function checkMembership(chosen: readonly KnownMachine[], nodes: readonly Node[], members: readonly KnownMachine[]) {
  throwIfProblems([
    ...chosen
      .filter(({ NodeID }) => !nodes.some(({ ID }) => ID === NodeID))
      .map(
        ({ Name }) =>
          `${Name}: it has left its cluster. Run "shoal machine add ${Name}", or "shoal machine rm ${Name}"`,
      ),
    ...nodes
      .filter(node => hasPatchMark(node) && !members.some(({ NodeID }) => NodeID === node.ID))
      .map(
        node => `${nameOfNode(node)}: its patch is unfinished, and it is no machine here. Run "shoal machine attach"`,
      ),
  ])
}

async function patchInTurn(patches: readonly Patch[], unfinished: readonly KnownMachine[], deps: WaitDeps) {
  const left = new Map(patches.map(patch => [patch.machine, patch]))
  for (;;) {
    // The leader may have changed.
    const [next] = upgradeOrder([...left.keys()], await deps.link.get('/nodes'))
    const resumed = unfinished.find(machine => left.has(machine))
    const patch = next && left.get(resumed ?? next)
    if (patch === undefined) return
    if (resumed === undefined) {
      // Wait for the services before the first node too: an earlier run may have been interrupted before its last
      // node's tasks came back.
      if (left.size === patches.length) await awaitServices(deps)
      await awaitNoBlockers(deps)
    }
    await patchNode(patch, patch.machine.NodeID ?? '', deps)
    left.delete(patch.machine)
  }
}

/** Asks all machines at once, and reports what each needs. @returns those that need anything */
async function plan(
  machines: readonly KnownMachine[],
  unfinished: readonly KnownMachine[],
  { reboot, confirm }: PatchOptions,
  deps: MachineDeps,
): Promise<readonly Patch[]> {
  const patches = await onAll(machines, async (machine): Promise<Patch> => {
    const open = async (): Promise<SshHost> => SshHost.open(loginOf(machine), deps)
    const mayBeRebooting = unfinished.includes(machine)
    await using host = await (mayBeRebooting ? waitFor(`${machine.Name} to boot`, NODE_LIMIT_MS, deps, open) : open())
    return { machine, reboot, confirm, ...(await listUpdates(host)) }
  })
  return patches.filter(patch => {
    const { machine, packages, rebootReason } = patch
    const steps = [
      ...(unfinished.includes(machine) ? ['resume the last patch'] : []),
      ...(packages.length > 0 ? [`${counted(packages.length, 'update')} (${someNames(packages)})`] : []),
      ...(willReboot(patch) ? [`reboot${rebootReason === undefined ? '' : ` for ${rebootReason}`}`] : []),
    ]
    const idle = rebootReason === undefined ? 'up to date' : `up to date, but needs a reboot for ${rebootReason}`
    deps.report(machine.Name, 'plan', steps.join(', ') || idle)
    return steps.length > 0
  })
}

async function confirmStart(outages: readonly Outage[], options: PatchOptions, deps: MachineDeps): Promise<boolean> {
  for (const [{ Name }, note] of outages) deps.report(Name, 'outage', `during its reboot ${note}`)
  return !options.isDryRun && (outages.length === 0 || options.confirm())
}
