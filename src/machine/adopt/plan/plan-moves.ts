/** Decides what moves, in which groups, and what cannot. Pure. */
import type { Secret } from '../../../api/engine/swarm-json.ts'
import { humanSize } from '../../../base/human-size.ts'
import type { MoveRecord } from '../move-record.ts'
import { refusal } from '../requests.ts'
import type { ClusterState, DiskState, Survey } from '../survey.ts'
import { serviceNotes } from './notes.ts'
import { findObstacles } from './obstacles.ts'
import { staysInDocker } from './placement.ts'
import { planService, type PlannedService } from './service-needs.ts'
import { isParked, mountsOf } from './service-specs.ts'

/** A group of stacks that moves in one step. */
export interface Move extends ServiceGroup {
  /** Present once the move has begun. */
  readonly record?: MoveRecord
  readonly volumes: readonly string[]
  readonly obstacles: readonly string[]
  readonly notes: readonly string[]
}

/**
 * Groups Docker's services into moves to Shoal, including moves that have already begun.
 * @param stacks names of stacks, or of services that are in no stack; empty selects all
 * @throws ShoalError `adopt-refused` for an unknown name
 */
export function planMoves(survey: Survey, stacks: readonly string[]): readonly Move[] {
  const services = survey.docker.services
    .filter(service => !staysInDocker(service, survey.docker.tasks))
    .map(service => planService(service, survey))
    .sort((one, other) => one.name.localeCompare(other.name))
  const begun = survey.records.map(record => begunMove(record, services, survey))
  const rest = services.filter(service => !begun.some(move => move.services.includes(service)))
  const moves = [...begun, ...groupServices(rest).map(group => newMove(group, survey))]
  if (stacks.length === 0) return moves
  const known = moves.flatMap(move => move.stacks)
  const unknown = stacks.find(name => !known.includes(name))
  if (unknown !== undefined)
    throw refusal(`the swarm has no stack ${unknown}; it has ${known.length === 0 ? 'none' : known.join(', ')}`)
  return moves
    .filter(move => move.stacks.some(name => stacks.includes(name)))
    .map(move => {
      const flags = move.stacks.filter(name => !stacks.includes(name)).map(name => `--stack ${name}`)
      return flags.length === 0 ? move : withObstacles(move, [`these stacks move together: add ${flags.join(' ')}`])
    })
}

/**
 * Adds obstacles for volumes that cannot be copied. The disk space that earlier moves need counts as used for later
 * ones.
 */
export function checkDisks(moves: readonly Move[], disks: ReadonlyMap<string, DiskState>): readonly Move[] {
  const used = new Map<string, number>()
  return moves.map(move => {
    if (move.record !== undefined || move.obstacles.length > 0) return move
    const obstacles: string[] = []
    const needed = new Map<string, number>()
    for (const [hostname, { volumes, freeBytes }] of disks) {
      let bytes = 0
      for (const name of move.volumes) {
        const size = volumes.get(name) ?? 0
        if (size !== 'elsewhere') bytes += size
        else obstacles.push(`volume ${name} on ${hostname} is a link or a mount point: use a bind mount of its data`)
      }
      const free = freeBytes - (used.get(hostname) ?? 0)
      if (bytes > free)
        obstacles.push(
          `copies of the volumes need ${humanSize(bytes, 3)} on ${hostname}, ` +
            `which has ${humanSize(free, 3)}: make room`,
        )
      needed.set(hostname, bytes)
    }
    if (obstacles.length === 0) for (const [name, bytes] of needed) used.set(name, (used.get(name) ?? 0) + bytes)
    return withObstacles(move, obstacles)
  })
}

export function isPending({ record, obstacles }: Move): boolean {
  return obstacles.length === 0 && record?.phase !== 'adopted'
}

export function secretsOf(services: readonly PlannedService[], { docker }: Survey): readonly Secret[] {
  const ids = services.flatMap(({ spec }) => spec.TaskTemplate?.ContainerSpec?.Secrets ?? []).map(s => s.SecretID)
  return docker.secrets.filter(({ ID }) => ids.includes(ID))
}

export function configNames(services: readonly PlannedService[]): readonly string[] {
  const references = services.flatMap(({ spec }) => spec.TaskTemplate?.ContainerSpec?.Configs ?? [])
  return [...new Set(references.map(({ ConfigName = '' }) => ConfigName))]
}

function newMove(group: ServiceGroup, survey: Survey): Move {
  return {
    ...group,
    volumes: [...new Set(group.services.flatMap(({ volumes }) => volumes))],
    obstacles: findObstacles(group.services, survey),
    notes: [...new Set(group.services.flatMap(service => [...serviceNotes(service, group.services, survey)]))],
  }
}

function begunMove(record: MoveRecord, all: readonly PlannedService[], { docker }: Survey): Move {
  const services = all.filter(({ id }) => record.services.some(each => each.id === id))
  const notes = [
    ...record.services
      .filter(({ id }) => !docker.services.some(({ ID }) => ID === id))
      .map(({ name }) => `${name} was removed from Docker, and cannot go back`),
    ...findRedeployed(record, docker),
  ]
  return { stacks: record.stacks, services, ties: [], record, volumes: record.volumes, obstacles: [], notes }
}

/** A sentence for each service that was deployed to Docker after its move: Shoal lacks that deployment. */
export function findRedeployed({ phase, services }: MoveRecord, docker: ClusterState): readonly string[] {
  if (phase === 'stopping' || phase === 'restarting') return []
  return services
    .filter(({ id }) => docker.services.some(({ ID, Spec }) => ID === id && !isParked(Spec ?? {})))
    .map(
      ({ name }) =>
        `${name} was deployed to Docker again, where its volumes are stale: ` +
        'use --back, or deploy to Shoal and remove it from Docker, which ends its way back',
    )
}

export function withObstacles(move: Move, more: readonly string[]): Move {
  return { ...move, obstacles: [...move.obstacles, ...more] }
}

interface ServiceGroup {
  readonly stacks: readonly string[]
  readonly services: readonly PlannedService[]
  /** Why several stacks are one group: "shop and blog share the network proxy". */
  readonly ties: readonly string[]
}

/**
 * Groups stacks that share a network, a volume or a writable host path. An overlay network cannot span both clusters,
 * and data must not have a writer in each.
 */
function groupServices(services: readonly PlannedService[]): readonly ServiceGroup[] {
  const users = new Map<string, Set<string>>()
  for (const service of services)
    for (const resource of shareableResources(service))
      users.set(resource, (users.get(resource) ?? new Set()).add(service.stack))
  const shared = [...users].filter(([, stacks]) => stacks.size > 1)
  const left = new Set(services.map(({ stack }) => stack).sort())
  const groups: ServiceGroup[] = []
  for (const first of left) {
    const stacks = new Set([first])
    // Iteration of a Set includes what is added meanwhile, and skips what is deleted.
    for (const stack of stacks) {
      left.delete(stack)
      for (const [, others] of shared) if (others.has(stack)) for (const other of others) stacks.add(other)
    }
    groups.push({
      stacks: [...stacks].sort(),
      services: services.filter(({ stack }) => stacks.has(stack)),
      ties: shared
        .filter(([, others]) => [...others].some(other => stacks.has(other)))
        .map(([resource, others]) => `${[...others].sort().join(' and ')} share ${resource}`),
    })
  }
  return groups
}

function shareableResources({ networks, volumes, paths, spec }: PlannedService): readonly string[] {
  const bound = mountsOf(spec).flatMap(({ Source = '' }) => /\/volumes\/([^/]+)\/_data(\/|$)/.exec(Source)?.[1] ?? [])
  return [
    ...networks.map(({ Name = '' }) => `the network ${Name}`),
    ...[...volumes, ...bound].map(name => `the volume ${name}`),
    ...paths.map(path => `the host path ${path}`),
  ]
}
