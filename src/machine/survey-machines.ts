/** What `machine add` looks at, reports and asks before its first change. */
import { DEFAULT_POOL, freeAddressPool } from '../base/address-pool.ts'
import type { FormOptions, Joiner } from './form-cluster.ts'
import { onAll, type MachineDeps } from './machine-deps.ts'
import type { SshHost } from './ssh/ssh-host.ts'
import { diskFindings } from './steps/disks.ts'
import { planEncryption, type Participant } from './steps/encryption.ts'
import type { TargetCluster } from './steps/find-cluster.ts'
import { networkFindings, packageFindings, portFindings, type Destination, type Finding } from './steps/findings.ts'
import { readFacts, type HostFacts } from './steps/host-facts.ts'
import { rolesOf } from './steps/join.ts'
import { portsOfCluster } from './steps/open-ports.ts'
import { planPackages, surveyHost, type Survey } from './steps/survey.ts'

const UNTESTED_FIREWALLS: Finding = {
  kind: 'note',
  text: 'firewalls between the hosts are tested after the installation',
}

export interface Risk {
  /** A machine or the cluster. */
  readonly name: string
  readonly text: string
}

/** Shows risks, and asks for consent to each only once. */
export class Consent {
  readonly #confirm: () => Promise<void>
  readonly #deps: MachineDeps
  readonly #shown = new Set<string>()

  /** @param confirm throws unless the user agrees */
  constructor(confirm: () => Promise<void>, deps: MachineDeps) {
    this.#confirm = confirm
    this.#deps = deps
  }

  async require(risks: readonly Risk[]): Promise<void> {
    const fresh = risks.filter(({ name, text }) => !this.#shown.has(`${name} ${text}`))
    for (const { name, text } of fresh) {
      this.#shown.add(`${name} ${text}`)
      this.#deps.report(name, 'risk', text)
    }
    if (fresh.length > 0) await this.#confirm()
  }
}

export interface SurveyResult {
  /** By host name: of the new hosts, and of the node of a cluster that has only one. */
  readonly surveys: ReadonlyMap<string, Survey>
  readonly addressPools: readonly string[]
  readonly risks: readonly Risk[]
  readonly problems: readonly string[]
}

/**
 * Reports what the installation and the cluster would do to each host, and chooses the address pool of a new cluster.
 * @param newcomers the hosts that are in no cluster
 * @param joiners empty with `--alone`
 */
export async function surveyMachines(
  newcomers: readonly { readonly host: SshHost; readonly facts: HostFacts }[],
  { cluster, joiners }: { readonly cluster: TargetCluster | undefined; readonly joiners: readonly Joiner[] },
  options: FormOptions & { readonly dataRoot: string | undefined },
  deps: MachineDeps,
): Promise<SurveyResult> {
  const surveyed = await onAll(newcomers, async ({ host, facts }) => ({
    name: host.hostname,
    survey: await surveyHost(host, facts, deps),
    packages: facts.shoalVersion === '' ? packageFindings(await planPackages(host, facts), facts.family === 'apt') : [],
  }))
  const surveys = new Map(surveyed.map(({ name, survey }) => [name, survey]))
  const { manager, nodes = [] } = cluster?.existing ?? {}
  if (manager !== undefined && nodes.length === 1 && newcomers.length > 0)
    surveys.set(manager.hostname, await surveyHost(manager, await readFacts(manager), deps))
  const destination = cluster && (await destinationOf(cluster, [...surveys.values()], options))
  const roles = rolesOf(joiners, nodes)
  const findings = surveyed.flatMap(({ name, survey, packages }) => {
    const isManager = joiners.some(joiner => joiner.host.hostname === name && roles.get(joiner) === 'manager')
    const ports = destination === undefined ? [] : portFindings(survey, destination, isManager)
    const disks = diskFindings(survey.disks, options.dataRoot)
    return [...ports, ...networkFindings(survey, destination), ...disks, ...packages].map(finding => ({
      name,
      ...finding,
    }))
  })
  if (cluster !== undefined && newcomers.length > 0) {
    const own = clusterFindings(cluster, participantsOf(joiners, cluster, surveys), destination?.addressPools, options)
    findings.push(...own.map(finding => ({ name: cluster.name, ...finding })))
  }
  for (const { name, kind, text } of findings) if (kind === 'note') deps.report(name, 'survey', text)
  return {
    surveys,
    addressPools: destination?.addressPools ?? [],
    risks: findings.filter(({ kind }) => kind === 'risk'),
    problems: findings.flatMap(({ name, kind, text }) => (kind === 'problem' ? `${name}: ${text}` : [])),
  }
}

async function destinationOf(
  cluster: TargetCluster,
  surveys: readonly Survey[],
  options: FormOptions,
): Promise<Destination> {
  const { swarm, networks = [], manager } = cluster.existing ?? {}
  const used = {
    near: surveys.flatMap(({ subnets }) => subnets.near),
    far: surveys.flatMap(({ subnets }) => subnets.far),
  }
  const { addressPools = [] } = options
  return {
    ...portsOfCluster(cluster, options),
    swarm,
    networks,
    services: (await manager?.api().get('/services')) ?? [],
    addressPools: swarm?.DefaultAddrPool ?? (addressPools.length > 0 ? addressPools : [freeAddressPool(used)]),
  }
}

/** The new hosts, and the cluster's node if it has only one. */
function participantsOf(
  joiners: readonly Joiner[],
  { existing }: TargetCluster,
  surveys: ReadonlyMap<string, Survey>,
): readonly Participant[] {
  return [...surveys].map(([name, { lacksWireGuard }]) => {
    const address = joiners.find(({ host }) => host.hostname === name)?.address ?? existing?.nodes[0]?.Status?.Addr
    return { name, address: address ?? '', lacksWireGuard }
  })
}

function clusterFindings(
  cluster: TargetCluster,
  participants: readonly Participant[],
  [pool = DEFAULT_POOL]: readonly string[] = [],
  { addressPools = [] }: FormOptions,
): readonly Finding[] {
  const isChosen = cluster.existing === undefined && addressPools.length === 0
  const reason = pool === DEFAULT_POOL ? '' : `, since its hosts use other parts of ${DEFAULT_POOL}`
  return [
    ...(isChosen ? [{ kind: 'note', text: `address pool ${pool}${reason}` } as const] : []),
    ...(participants.length > 1 || (cluster.existing?.nodes.length ?? 0) > 1 ? [UNTESTED_FIREWALLS] : []),
    ...planEncryption(participants, cluster).risks.map(text => ({ kind: 'risk', text }) as const),
  ]
}
