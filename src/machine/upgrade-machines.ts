import type { Node } from '../api/engine/swarm-json.ts'
import { withUnfinishedNote } from '../base/unfinished.ts'
import { VERSION } from '../base/version.ts'
import { downgradeProblems, versionOfPackage } from './check-downgrade.ts'
import { isNodeReady, nameOfNode, NODE_LIMIT_MS, connectToManager } from './cluster.ts'
import { KnownMachines, loginOf, type KnownMachine } from './known-machines.ts'
import { machineProblem, onAll, throwIfProblems, waitFor, type MachineDeps } from './machine-deps.ts'
import { SshHost } from './ssh/ssh-host.ts'
import { readFacts, type HostFacts } from './steps/host-facts.ts'
import { installPackage, startDaemon } from './steps/install.ts'
import { settledMembership } from './steps/join.ts'
import { Packages } from './steps/packages.ts'
import { restoreHeartbeat, withLongHeartbeat } from './upgrade-heartbeat.ts'

/** The first version whose daemons announce their restart, and whose leader then waits for them. */
const ANNOUNCES_RESTARTS = '0.4.0'

/** Workers first and the leader last, so that leadership changes once. */
export function upgradeOrder(machines: readonly KnownMachine[], nodes: readonly Node[]): readonly KnownMachine[] {
  const rank = ({ NodeID }: KnownMachine): number => {
    const { Spec, ManagerStatus } = nodes.find(({ ID }) => ID === NodeID) ?? {}
    return Number(Spec?.Role === 'manager') + Number(ManagerStatus?.Leader === true)
  }
  return [...machines].sort((one, other) => rank(one) - rank(other))
}

/** By major, minor and patch number alone. */
export function isNewer(version: string, other: string): boolean {
  const numbers = (text: string): string => /^[\d.]*/.exec(text)?.[0] ?? ''
  return numbers(version).localeCompare(numbers(other), 'en', { numeric: true }) > 0
}

/** Installs the package node by node, and stops at the first that does not become ready. Containers keep running. */
export async function upgradeMachines(
  machines: readonly KnownMachine[],
  { packageFiles, isForced }: { readonly packageFiles: readonly string[]; readonly isForced: boolean },
  deps: MachineDeps,
): Promise<void> {
  const known = new KnownMachines(deps.environment)
  for (const cluster of new Set(machines.map(({ Cluster }) => Cluster))) {
    using packages = new Packages(packageFiles, deps)
    await using manager =
      cluster === undefined ? undefined : await connectToManager(cluster, known.membersOf(cluster), deps)
    const nodes = (await manager?.api().get('/nodes')) ?? []
    const members = machines.filter(({ Cluster }) => Cluster === cluster)
    throwIfProblems(
      nodes
        .filter(node => node.Spec?.Role === 'manager' && !isNodeReady(node))
        .map(
          node =>
            `${nameOfNode(node)}: this manager is down, and an upgrade restarts others. Repair or remove it first`,
        ),
    )
    const order = upgradeOrder(members, nodes)
    const checked = await onAll(order, async machine => ({
      machine,
      facts: await checkMachine(machine, packages, deps),
    }))
    if (manager !== undefined && packages.hasExplicitFiles && !isForced)
      await refuseBreakingDowngrade(checked, manager, packages, deps)
    await buildPackages(checked, (await manager?.api().get('/swarm'))?.ID, packages, deps)
    const upgradeAll = async (): Promise<void> => {
      for (const [at, machine] of order.entries())
        await withUnfinishedNote(
          () => describeProgress(order, at),
          async () => upgradeOne(machine, manager, packages, deps),
        )
    }
    if (
      cluster !== undefined &&
      manager !== undefined &&
      nodes.some(node => isNodeReady(node) && !announcesRestarts(node))
    ) {
      deps.report(cluster, 'upgrade', 'a longer heartbeat period applies until the upgrade has finished')
      const reconnect = (): Promise<SshHost> => connectToManager(cluster, known.membersOf(cluster), deps)
      await withLongHeartbeat(manager.api(), reconnect, deps, upgradeAll)
    } else await upgradeAll()
    if (manager !== undefined) await restoreHeartbeat(manager.api(), deps)
  }
}

function announcesRestarts({ Description }: Node): boolean {
  return !isNewer(ANNOUNCES_RESTARTS, Description?.Engine?.EngineVersion ?? '')
}

interface CheckedMachine {
  readonly machine: KnownMachine
  readonly facts: HostFacts
}

/** @throws ShoalError `machine-problems` if a package is too old for a service of the cluster */
async function refuseBreakingDowngrade(
  checked: readonly CheckedMachine[],
  manager: SshHost,
  packages: Packages,
  deps: MachineDeps,
): Promise<void> {
  const versions = new Map<string, string>()
  const versionFor = async ({ machine, facts: { architecture, family = 'apt' } }: CheckedMachine): Promise<string> => {
    const file = await packages.fileFor(architecture, family)
    if (!versions.has(file)) {
      await using host = await SshHost.open(loginOf(machine), deps)
      versions.set(file, await versionOfPackage(host, family, file))
    }
    return versions.get(file) ?? ''
  }
  const problems = await downgradeProblems(
    manager.api(),
    checked.map(each => ({
      nodeId: each.machine.NodeID ?? '',
      from: each.facts.shoalVersion,
      to: () => versionFor(each),
    })),
  )
  if (problems.length > 0) throwIfProblems([...problems, 'To go back anyway, add --force'])
}

/** Builds missing packages, on a manager where possible, so that managers never run code that a worker built. */
async function buildPackages(
  checked: readonly CheckedMachine[],
  clusterId: string | undefined,
  packages: Packages,
  deps: MachineDeps,
): Promise<void> {
  const lastOfEachKind = new Map(checked.map(each => [`${each.facts.family} ${each.facts.architecture}`, each]))
  for (const { machine, facts } of lastOfEachKind.values()) {
    await using host = await SshHost.open(loginOf(machine), deps)
    await packages.buildIfMissing({ host, facts, clusterId })
  }
}

/** @throws ShoalError `machine-problems` if the machine cannot be upgraded */
async function checkMachine(machine: KnownMachine, packages: Packages, deps: MachineDeps): Promise<HostFacts> {
  const { Name } = machine
  await using host = await SshHost.open(loginOf(machine), deps)
  const facts = await readFacts(host)
  const { shoalVersion, problems, architecture, family } = facts
  throwIfProblems(problems.map(problem => `${Name}: ${problem}`))
  if (!packages.hasExplicitFiles && isNewer(shoalVersion, VERSION))
    throw machineProblem(
      `${Name}: it has ${shoalVersion}, and this command line would install ${VERSION}. ` +
        'Upgrade the command line, or go back on purpose with --package',
    )
  await packages.check(architecture, family)
  return facts
}

function describeProgress(order: readonly KnownMachine[], at: number): string {
  const names = order.map(({ Name }) => Name)
  const [done, waiting] = [names.slice(0, at), names.slice(at + 1)]
  return [
    `The upgrade of ${names[at]} is unfinished.`,
    ...(done.length > 0 ? [`Upgraded: ${done.join(', ')}.`] : []),
    ...(waiting.length > 0 ? [`Not started: ${waiting.join(', ')}.`] : []),
    'Run the same command again to finish.',
  ].join(' ')
}

/** @param before empty if an interrupted run left the package half installed */
export function describeUpgrade(before: string, version: string, isChanged: boolean): string {
  if (before === '') return `installation of ${version} completed, ready`
  if (before !== version) return `${before} to ${version}, ready`
  return isChanged ? `${version} reinstalled, ready` : `${version} is there`
}

/**
 * The package restarts the daemon, but a policy-rc.d of the host may forbid that. Version 0.1.0 names no build.
 * @throws ShoalError `machine-problems` if the daemon runs another build than the installed one
 */
export async function checkDaemonIsReplaced(host: Pick<SshHost, 'hostname' | 'run' | 'api'>): Promise<void> {
  const installed = /, build (\S+)/.exec(await host.run('/usr/bin/shoal --version'))?.[1]
  if (installed === undefined || installed === (await host.api().get('/version')).GitCommit) return
  throw machineProblem(
    `${host.hostname}: the package is installed, but the old daemon still runs. Run "systemctl restart shoal" there`,
  )
}

async function upgradeOne(
  machine: KnownMachine,
  manager: SshHost | undefined,
  packages: Packages,
  deps: MachineDeps,
): Promise<void> {
  const { Name, NodeID } = machine
  await using host = await SshHost.open(loginOf(machine), deps)
  const facts = await readFacts(host)
  const { version, isChanged } = await installPackage(host, facts, packages, deps)
  await startDaemon(host, deps)
  await checkDaemonIsReplaced(host)
  if (manager !== undefined) {
    const membership = await settledMembership(host, deps)
    if (membership === undefined)
      throw machineProblem(`${Name}: it has left its cluster. Run "shoal machine add ${Name}"`)
    // If the upgraded node is a manager, ask it directly: its answer shows that its new process has caught up.
    const witness = membership.ControlAvailable === true ? host : manager
    await waitFor(`${Name} and all managers to be ready`, NODE_LIMIT_MS, deps, async () => {
      const nodes = await witness.api().get('/nodes')
      return (
        nodes.every(node => isNodeReady(node) || (node.ID !== NodeID && node.Spec?.Role !== 'manager')) || undefined
      )
    })
  }
  deps.report(Name, 'upgrade', describeUpgrade(facts.shoalVersion, version, isChanged))
}
