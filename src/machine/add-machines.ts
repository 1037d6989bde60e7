import type { SwarmInfo } from '../api/engine/engine-json.ts'
import { ShoalError } from '../base/errors.ts'
import { VERSION } from '../base/version.ts'
import { nameOfNode } from './cluster.ts'
import { SSH_DRIVER } from './drivers/driver-table.ts'
import { formCluster, type FormOptions, type Joiner } from './form-cluster.ts'
import { KnownMachines, type MachineOrigin } from './known-machines.ts'
import { machineProblem, onAll, throwIfProblems, type MachineDeps } from './machine-deps.ts'
import { Logins, type SshHost } from './ssh/ssh-host.ts'
import { describeTarget } from './ssh/ssh-target.ts'
import { checkClock, correctClock } from './steps/clock.ts'
import { awaitPrivateAddress, chooseAddresses, isInSubnet } from './steps/cluster-address.ts'
import { leftDataRisk } from './steps/disks.ts'
import { applySettings, installPackage, startDaemon, type DaemonSettings } from './steps/install.ts'
import { findCluster, type TargetCluster } from './steps/find-cluster.ts'
import { keptClusterRisk } from './steps/findings.ts'
import {
  dockerProblems,
  fitProblems,
  nameProblems,
  outdatedProgramWarnings,
  nameConflictMessage,
  type InspectedHost,
} from './steps/fit.ts'
import { readFacts } from './steps/host-facts.ts'
import { settledMembership, type Role } from './steps/join.ts'
import { Packages } from './steps/packages.ts'
import { surveyHost } from './steps/survey.ts'
import { Consent, surveyMachines, type Risk } from './survey-machines.ts'

const NO_MANAGER = 'there is no cluster yet, so one of the hosts must be a manager: leave out --worker'

export interface NewMachine {
  readonly host: SshHost
  /**
   * If absent, the host joins as a manager while the cluster has fewer than three, and otherwise as a worker. An
   * existing member keeps its role.
   */
  readonly role?: Role | undefined
  /** The driver, options and price of a machine that a driver has created. */
  readonly origin?: Omit<MachineOrigin, 'SSH'> | undefined
  readonly privateAddress?: string | undefined
}

export interface AddOptions extends FormOptions {
  readonly clusterName?: string | undefined
  /** Install only, and join no cluster. */
  readonly isAlone?: boolean
  /** Stop before the first change. */
  readonly isCheck?: boolean
  readonly besideDocker?: boolean
  readonly packageFiles?: readonly string[]
  /** Instead of `packageFiles`, from a caller that has looked for the packages already. */
  readonly packages?: Packages
  readonly daemonSettings?: DaemonSettings
  /** Called after risks were reported. @throws unless the user agrees to them */
  readonly confirm: () => Promise<void>
  /** Called before the first change. From then on, running the command again continues it. */
  readonly onBegin?: () => void
}

interface InspectedMachine extends NewMachine, InspectedHost {
  readonly membership: SwarmInfo | undefined
  readonly isClockOff: boolean
}

/**
 * Turns hosts into nodes of a cluster. Every step is idempotent and no progress is recorded, so a second run resumes,
 * repairs or adds.
 * @returns the name of the cluster's context; undefined if there is none
 * @throws ShoalError `machine-problems`, `machine-timeout`
 */
export async function addMachines(
  machines: readonly NewMachine[],
  options: AddOptions,
  deps: MachineDeps,
): Promise<string | undefined> {
  const known = new KnownMachines(deps.environment)
  await using logins = new Logins(deps)
  using defaultPackages = new Packages(options.packageFiles ?? [], deps)
  const { packages = defaultPackages } = options
  const consent = new Consent(options.confirm, deps)
  const examined = await onAll(machines, async machine =>
    withPrivateAddress(await examine(machine, options, deps), options, deps),
  )
  throwIfProblems(nameProblems(examined))
  const inspected = await reinstallKeptClusters(examined, { packages, consent }, options, deps)
  if (inspected === undefined) return undefined
  const cluster =
    options.isAlone === true ? undefined : await findCluster(inspected, options.clusterName, { ...deps, known, logins })
  throwIfProblems(inspected.flatMap(each => nameConflicts(each, cluster, known)))
  const joiners = cluster === undefined ? [] : toJoiners(inspected, cluster, options, known)
  const withoutShoal = inspected.filter(({ facts }) => facts.shoalVersion === '')
  for (const { facts } of withoutShoal) await packages.check(facts.architecture, facts.family)
  reportOtherVersions(inspected, cluster, deps)
  const newcomers = inspected.filter(({ membership }) => membership === undefined)
  const { surveys, addressPools, risks, problems } = await surveyMachines(
    newcomers,
    { cluster, joiners },
    { ...options, dataRoot: chosenDataRoot(options) },
    deps,
  )
  throwIfProblems([...problems, ...(options.besideDocker === true ? [] : inspected.flatMap(dockerProblems))])
  await consent.require([...risks, ...inspected.flatMap(each => dataRootRisks(each, options))])
  if (options.isCheck === true) return undefined

  options.onBegin?.()
  await onAll(inspected, async ({ host, isClockOff }) => (isClockOff ? correctClock(host, deps) : undefined))
  const clusterId = cluster?.existing?.swarm.ID
  for (const { host, facts } of withoutShoal) await packages.buildIfMissing({ host, facts, clusterId })
  await onAll(inspected, async each => install(each, packages, deps))
  await configure(inspected, options.daemonSettings ?? {}, deps)
  if (cluster !== undefined)
    await formCluster(joiners, cluster, { ...options, addressPools }, { ...deps, known, logins, surveys, consent })
  else
    for (const each of inspected)
      await known.save({ ...known.find(each.name), Name: each.name, ...originOf(each, known) })
  for (const { name, id } of known.clusters()) if (name === cluster?.name) packages.keepForCluster(id)
  return cluster?.name
}

/**
 * Checks, before any machine is created, that machines with these names and this role could join the cluster.
 * @throws ShoalError `machine-problems`
 */
export async function checkCluster(
  names: readonly string[],
  role: Role | undefined,
  { isAlone, clusterName }: Pick<AddOptions, 'isAlone' | 'clusterName'>,
  deps: MachineDeps,
): Promise<void> {
  if (isAlone === true) return
  await using logins = new Logins(deps)
  const { name, existing } = await findCluster([], clusterName, {
    ...deps,
    known: new KnownMachines(deps.environment),
    logins,
  })
  if (existing === undefined && role === 'worker') throw machineProblem(NO_MANAGER)
  const taken = [name, ...(existing?.nodes.map(nameOfNode) ?? [])]
  throwIfProblems(
    names
      .filter(each => taken.includes(each))
      .map(each => `${each}: the cluster or one of its nodes has this name. Choose another, or remove a lost node`),
  )
}

function chosenDataRoot({ daemonSettings }: AddOptions): string | undefined {
  const root = daemonSettings?.['data-root']
  return typeof root === 'string' ? root : undefined
}

function dataRootRisks({ name, facts }: InspectedMachine, options: AddOptions): readonly Risk[] {
  const text = leftDataRisk(facts.clusterData, chosenDataRoot(options))
  return text === undefined ? [] : [{ name, text }]
}

async function examine(machine: NewMachine, options: AddOptions, deps: MachineDeps): Promise<InspectedMachine> {
  const { host } = machine
  const facts = await readFacts(host)
  const [name, ssh] = [host.hostname, describeTarget(host.target)]
  deps.report(name, 'reach', `${ssh}${host.login.hasSudo ? ' with sudo' : ''}, ${facts.system}`)
  throwIfProblems(fitProblems({ name, ssh, facts }))
  const clockNote = await checkClock(host, deps)
  for (const note of [clockNote || 'ok', ...facts.notes]) deps.report(name, 'fit', note)
  const inspected = { ...machine, name, ssh, facts, isClockOff: clockNote !== '' }
  if (facts.shoalVersion === '') return { ...inspected, membership: undefined }
  if (options.isCheck !== true) await startDaemon(host, deps)
  return { ...inspected, membership: await settledMembership(host, deps) }
}

/**
 * Installs Shoal on hosts that have kept a cluster's state without it, since only its daemon can say which cluster that
 * is. They are members from then on.
 * @returns all hosts as they are afterwards; undefined if a check must end here
 */
async function reinstallKeptClusters(
  all: readonly InspectedMachine[],
  { packages, consent }: { readonly packages: Packages; readonly consent: Consent },
  options: AddOptions,
  deps: MachineDeps,
): Promise<readonly InspectedMachine[] | undefined> {
  const kept = all.filter(({ facts }) => facts.shoalVersion === '' && facts.clusterData !== undefined)
  if (kept.length === 0) return all
  if (options.besideDocker !== true) throwIfProblems(kept.flatMap(dockerProblems))
  await consent.require(
    await onAll(kept, async ({ host, name, facts }) => ({
      name,
      text: keptClusterRisk(facts.clusterData ?? '', await surveyHost(host, facts, deps)),
    })),
  )
  if (options.isCheck === true) return undefined
  options.onBegin?.()
  for (const { host, facts } of kept) await packages.buildIfMissing({ host, facts, clusterId: undefined })
  await onAll(kept, async each => install(each, packages, deps))
  return onAll(all, async each => (kept.includes(each) ? examine(each, options, deps) : each))
}

async function withPrivateAddress(
  inspected: InspectedMachine,
  { isAlone, privateSubnet }: AddOptions,
  deps: MachineDeps,
): Promise<InspectedMachine> {
  const { host, origin, privateAddress, facts, membership } = inspected
  const willJoin = origin !== undefined && membership === undefined && isAlone !== true
  if (!willJoin || privateAddress === undefined || facts.addresses.includes(privateAddress)) return inspected
  if (privateSubnet !== undefined && !isInSubnet(privateAddress, privateSubnet)) return inspected
  return { ...inspected, facts: await awaitPrivateAddress(host, privateAddress, deps) }
}

/** Warns if new hosts, which get the CLI's version of Shoal, will differ from the cluster's leader. */
function reportOtherVersions(
  inspected: readonly InspectedMachine[],
  cluster: TargetCluster | undefined,
  deps: MachineDeps,
): void {
  const leader = cluster?.existing?.nodes.find(({ ManagerStatus }) => ManagerStatus?.Leader)
  const version = leader?.Description?.Engine?.EngineVersion?.replace(/\+.*/, '') ?? VERSION
  if (version === VERSION) return
  const text = `the leader has Shoal ${version}, and this command line ${VERSION}: see "shoal machine upgrade"`
  for (const { name, facts } of inspected) if (facts.shoalVersion === '') deps.report(name, 'fit', text)
}

/** Returns an error message if another node, machine or context already has this host's name. */
function nameConflicts(
  { name, ssh, membership }: InspectedMachine,
  cluster: TargetCluster | undefined,
  known: KnownMachines,
): readonly string[] {
  const node = cluster?.existing?.nodes.find(node => nameOfNode(node) === name && node.ID !== membership?.NodeID)
  if (node !== undefined && membership === undefined)
    return [
      nameConflictMessage(ssh, name, `the node at ${node.Status?.Addr ?? ''}`) +
        (node.Status?.State === 'ready' ? '' : `; or remove that lost node: shoal machine rm -f ${name}`),
    ]
  const other = known.find(name)
  const isDifferentMachine = other !== undefined && other.SSH !== ssh && other.NodeID !== (membership?.NodeID ?? '')
  if (isDifferentMachine) return [nameConflictMessage(ssh, name, `the known machine ${other.SSH}`)]
  return known.isTaken(name, 'ShoalMachine') || name === cluster?.name
    ? [nameConflictMessage(ssh, name, 'a context')]
    : []
}

function toJoiners(
  inspected: readonly InspectedMachine[],
  { existing }: TargetCluster,
  { privateSubnet }: AddOptions,
  known: KnownMachines,
): readonly Joiner[] {
  const nonMembers = inspected.filter(({ membership }) => membership === undefined)
  if (existing === undefined && nonMembers.every(({ role }) => role === 'worker')) throw machineProblem(NO_MANAGER)
  const addresses = chooseAddresses(
    nonMembers.map(({ name, facts, host, privateAddress = '' }) => ({
      name,
      addresses: facts.addresses,
      preferred: [privateAddress, host.login.sshAddress],
    })),
    {
      subnet: privateSubnet,
      manager: existing?.nodes.find(({ ManagerStatus }) => ManagerStatus?.Leader)?.Status?.Addr,
    },
  )
  return inspected.map(each => ({
    host: each.host,
    role: each.role,
    origin: originOf(each, known),
    nodeId: each.membership?.NodeID,
    address: each.membership?.NodeAddr ?? addresses[nonMembers.indexOf(each)] ?? '',
  }))
}

function originOf({ host, name, ssh, facts, origin }: InspectedMachine, known: KnownMachines): MachineOrigin {
  const { Driver = SSH_DRIVER, Options, Price } = { ...known.find(name), ...origin }
  return {
    SSH: ssh,
    ...(host.target.keyFile !== undefined && { KeyFile: host.target.keyFile }),
    Driver,
    ...(Options !== undefined && { Options }),
    ...(Price !== undefined && { Price }),
    ...(facts.hasDockerd && { HasDockerd: true }),
  }
}

async function install({ host, name, facts }: InspectedMachine, packages: Packages, deps: MachineDeps): Promise<void> {
  const { clock, report } = deps
  if (facts.shoalVersion === '') {
    const beganMs = clock.monotonicMs()
    const { version } = await installPackage(host, facts, packages, deps)
    await startDaemon(host, deps)
    report(name, 'install', `${version} in ${Math.round((clock.monotonicMs() - beganMs) / 1000)} s`)
  } else {
    const hint = facts.shoalVersion === VERSION ? '' : `; "shoal machine upgrade" installs ${VERSION}`
    report(name, 'install', `${facts.shoalVersion} is there${hint}`)
  }
  for (const warning of await outdatedProgramWarnings(host)) report(name, 'install', warning)
}

/** @throws ShoalError `bad-daemon-config` if a daemon refuses the settings, so that the same command cannot succeed */
async function configure(
  hosts: readonly InspectedMachine[],
  settings: DaemonSettings,
  deps: MachineDeps,
): Promise<void> {
  const refusals = await onAll(hosts, async ({ host, name }) => {
    const { isChanged, refusal } = await applySettings(host, settings)
    if (isChanged) deps.report(name, 'install', 'daemon.json changed')
    return refusal === undefined ? [] : [`${name}: ${refusal}`]
  })
  if (refusals.flat().length === 0) return
  const message = [...refusals.flat(), 'Shoal is installed. To go on, correct the --engine flags of the command']
  throw new ShoalError('invalid-argument', 'bad-daemon-config', message.join('\n'))
}
