import type { Secret } from '../../api/engine/swarm-json.ts'
import { messageOf, ShoalError } from '../../base/errors.ts'
import { withInterruptNote, withUnfinishedNote } from '../../base/unfinished.ts'
import type { AdoptDeps, AdoptHost, Clusters } from './adopt-host.ts'
import { connectDocker, connectShoal, findShoal, type DockerSwarm } from './connect.ts'
import { moveToDocker } from './move-to-docker.ts'
import { moveToShoal } from './move-to-shoal.ts'
import { describeCluster, describeMove, describeReturn, describeUnfinishedMove, titleOf } from './plan/describe-plan.ts'
import { swarmNotes } from './plan/notes.ts'
import { networkObstacle } from './plan/obstacles.ts'
import { planCluster, type ClusterPlan, type ClusterOverrides } from './plan/plan-cluster.ts'
import { checkDisks, configNames, isPending, planMoves, secretsOf, type Move } from './plan/plan-moves.ts'
import { planReturn } from './plan/plan-return.ts'
import { isUserNetwork } from './plan/service-needs.ts'
import { inParallel, refusal } from './requests.ts'
import { copyImage } from './steps/copy-images.ts'
import { copyConfigs, copyHeartbeat, copyNetworks, copyNodes } from './steps/copy-objects.ts'
import { copySecrets, isReadable, needsData, type SecretSources } from './steps/copy-secrets.ts'
import { recordDockerRoots } from './steps/copy-volumes.ts'
import { measureDisk, readStickyVolumes, survey, type DiskState, type Survey } from './survey.ts'

export interface Selection {
  /** Names of stacks, or of services that are in no stack. Empty selects all. */
  readonly stacks: readonly string[]
  /** Show the plan and change nothing. */
  readonly isCheck: boolean
  /** Asked once, after the plan and before the first change. @throws if the user declines */
  readonly confirm: (question: string) => Promise<void>
}

export interface AdoptOptions extends Selection {
  readonly cluster: ClusterOverrides
  /** Installs Shoal and forms its cluster; idempotent. */
  readonly setUp: (plan: ClusterPlan) => Promise<void>
  /** Data of secrets by name. */
  readonly secrets: ReadonlyMap<string, Buffer>
  /** Whether the user allows a Docker task to read the secrets that are not in `secrets`. */
  readonly mayReadSecrets: boolean
  /** Asks for the data of a secret; undefined without an answer. */
  readonly askSecret: (name: string) => Promise<Buffer | undefined>
}

/**
 * Moves the stacks of a Docker swarm to Shoal on the same hosts, one group after the other.
 * @throws ShoalError `adopt-refused` if some cannot move, after the others have; `adopt-failed` at the first failure
 */
export async function adoptSwarm(hosts: readonly AdoptHost[], options: AdoptOptions, deps: AdoptDeps): Promise<void> {
  const swarm = await connectDocker(hosts)
  const state = await survey(swarm)
  const cluster = planCluster(state, options.cluster)
  const unknown = [...options.secrets.keys()].find(name => !state.docker.secrets.some(s => s.Spec?.Name === name))
  if (unknown !== undefined) throw refusal(`the swarm has no secret ${unknown}: docker secret ls has the names`)
  const planned = planMoves(state, options.stacks)
  const disks = await measureDisks(swarm, state, planned)
  const moves = checkDisks(planned, disks)
  const isSetUp = state.shoal?.nodes.length === hosts.length
  deps.report(isSetUp ? 'Shoal runs beside dockerd on all nodes.' : describeCluster(cluster))
  for (const note of swarmNotes(state)) deps.report(`Note: ${note}`)
  for (const move of moves) deps.report(describeMove(move, state, disks))
  const pending = moves.filter(isPending)
  if (!options.isCheck) {
    const sources = await findSecretSources(state, pending, options)
    if (pending.length > 0) await options.confirm('Each stack is down while it moves. Go on?')
    else if (!isSetUp) await options.confirm('Set up Shoal?')
    await options.setUp(cluster)
    const clusters = { ...swarm, shoal: await connectShoal(swarm.hosts) }
    await recordDockerRoots(clusters.hosts)
    await copyHeartbeat(clusters)
    await copyNodes(clusters.shoal, state.docker.nodes, deps)
    const secrets = secretsFor(state, pending, options)
    await copySecrets(clusters, await survey(swarm), { secrets, sources }, deps)
    for (const move of pending) await adoptGroup(clusters, move, deps)
    if (options.stacks.length === 0) await copyUnused(clusters, deps)
  }
  const blocked = moves.filter(({ obstacles }) => obstacles.length > 0)
  if (blocked.length > 0)
    throw refusal(`${blocked.map(titleOf).join(', ')} cannot move: remove the obstacles above and run this again`)
}

async function measureDisks(
  { hosts }: DockerSwarm,
  state: Survey,
  moves: readonly Move[],
): Promise<ReadonlyMap<string, DiskState>> {
  const names = new Set(moves.filter(({ record }) => record?.phase !== 'adopted').flatMap(({ volumes }) => volumes))
  const disks = await inParallel(hosts, async host => {
    const hostState = state.hosts.find(({ hostname }) => hostname === host.hostname)
    return hostState === undefined ? [] : [[host.hostname, await measureDisk(host, hostState, names)] as const]
  })
  return new Map(disks.flat())
}

function secretsFor(state: Survey, moves: readonly Move[], { stacks }: Selection): readonly Secret[] {
  const services = moves.flatMap(move => move.services)
  return stacks.length === 0 ? state.docker.secrets : secretsOf(services, state)
}

/** Finds each secret's data, or `read` if a Docker task is to read it. Only those of moving services are required. */
async function findSecretSources(state: Survey, moves: readonly Move[], options: AdoptOptions): Promise<SecretSources> {
  const required = moves.flatMap(({ services }) => secretsOf(services, state))
  const sources = new Map<string, Buffer | 'read'>()
  const missing: string[] = []
  for (const secret of secretsFor(state, moves, options).filter(each => needsData(each, state))) {
    const name = secret.Spec?.Name ?? ''
    const source =
      options.secrets.get(name) ??
      (options.mayReadSecrets && isReadable(secret) ? 'read' : undefined) ??
      (required.includes(secret) ? await options.askSecret(name) : undefined)
    if (source !== undefined) sources.set(name, source)
    else if (required.includes(secret)) missing.push(name)
  }
  if (missing.length > 0)
    throw refusal(
      `Docker's API does not show the data of secrets. Give --secret NAME=FILE for ${missing.join(', ')}, or allow ` +
        'a task to read those that are not templates: --read-secrets',
    )
  return sources
}

async function adoptGroup(clusters: Clusters, planned: Move, deps: AdoptDeps): Promise<void> {
  deps.report(`\nMoving ${titleOf(planned)}`)
  const { record } = planned
  if (record?.phase === 'returning' || record?.phase === 'restarting')
    await withUnfinishedNote(
      () => describeUnfinishedMove(planned),
      async () => moveToDocker(clusters, { ...planned, record }, deps),
    )
  const images = new Map<string, string>()
  try {
    const { docker } = await survey(clusters)
    const configs = docker.configs.filter(({ Spec }) => configNames(planned.services).includes(Spec?.Name ?? ''))
    await copyConfigs(clusters.shoal, configs)
    // `all` is the services that move together.
    const places = { hosts: clusters.hosts, nodes: docker.nodes, all: planned.services }
    for (const service of planned.services) {
      await copyNetworks(clusters.shoal, service.networks)
      images.set(service.name, await copyImage(service, places, deps))
    }
  } catch (cause) {
    deps.signal.throwIfAborted()
    const message = `${titleOf(planned)} could not be prepared, and this run has not stopped it: ${messageOf(cause)}`
    throw new ShoalError('failed-precondition', 'adopt-failed', message, { cause })
  }
  // Plan again: while earlier groups moved and images were copied, tasks may have moved to other nodes, or specs
  // changed.
  const state = await survey(clusters)
  const move = planMoves(state, []).find(
    ({ services }) => specFingerprint(services) === specFingerprint(planned.services),
  )
  if (move === undefined || move.obstacles.length > 0)
    throw refusal(`${titleOf(planned)} has changed since the plan was made: run the command again`)
  if (!isPending(move)) return
  await withInterruptNote(deps.signal, describeUnfinishedMove(move), async () =>
    moveToShoal(clusters, { ...move, docker: state.docker, images }, deps),
  )
}

/** Serializes the parts of the specs that the preparation depends on, to detect changes. */
function specFingerprint(services: Move['services']): string {
  return JSON.stringify(
    services.map(({ id, spec, networks }) => [id, spec.TaskTemplate?.ContainerSpec, networks.length]),
  )
}

/** Networks and configs that no service uses, such as external ones for later deployments. */
async function copyUnused(clusters: Clusters, deps: AdoptDeps): Promise<void> {
  const state = await survey(clusters)
  await copyConfigs(clusters.shoal, state.docker.configs)
  for (const network of state.docker.networks.filter(isUserNetwork)) {
    const obstacle = networkObstacle(network, state)
    if (obstacle === undefined) await copyNetworks(clusters.shoal, [network])
    else deps.report(`Not copied: ${obstacle}`)
  }
  for (const { Spec } of state.docker.secrets.filter(secret => needsData(secret, state)))
    deps.report(`Not copied: secret ${Spec?.Name ?? ''}; use --secret or --read-secrets if you need it`)
}

/**
 * Returns adopted stacks to Docker, with the data that they have now.
 * @throws ShoalError `adopt-refused` if some cannot return, after the others have
 */
export async function returnSwarm(hosts: readonly AdoptHost[], options: Selection, deps: AdoptDeps): Promise<void> {
  const swarm = await connectDocker(hosts)
  const state = await survey(swarm)
  const shoal = await findShoal(swarm.hosts)
  const sticky = shoal === undefined ? [] : await readStickyVolumes(shoal)
  const moves = planMoves(state, options.stacks).flatMap(move =>
    move.record === undefined ? [] : { ...planReturn(move, state, sticky), record: move.record },
  )
  if (moves.length === 0) return deps.report('Nothing has to return: it runs in Docker.')
  const clusters = { ...swarm, shoal: await connectShoal(swarm.hosts) }
  for (const move of moves) deps.report(describeReturn(move))
  const possible = moves.filter(({ obstacles }) => obstacles.length === 0)
  if (!options.isCheck && possible.length > 0) {
    await options.confirm('Each stack is down while it returns, and its services and volumes leave Shoal. Go on?')
    for (const move of possible) {
      deps.report(`\nReturning ${titleOf(move)}`)
      const note =
        `${titleOf(move)} may be down until its return is complete: ` +
        'it is stopped in Shoal before it starts in Docker.'
      await withUnfinishedNote(
        () => note,
        async () => moveToDocker(clusters, move, deps),
      )
    }
  }
  const blocked = moves.filter(move => !possible.includes(move))
  if (blocked.length > 0)
    throw refusal(`${blocked.map(titleOf).join(', ')} cannot return: remove the obstacles above and run this again`)
}
