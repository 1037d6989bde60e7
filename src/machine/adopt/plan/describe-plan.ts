import { humanSize } from '../../../base/human-size.ts'
import type { Phase } from '../move-record.ts'
import type { DiskState, Survey } from '../survey.ts'
import type { ClusterPlan } from './plan-cluster.ts'
import { configNames, secretsOf, type Move } from './plan-moves.ts'
import type { PlannedService } from './service-needs.ts'

const PHASES: Readonly<Record<Phase, string>> = {
  stopping: 'continues its move to Shoal',
  starting: 'continues its move to Shoal',
  adopted: 'runs in Shoal',
  returning: 'completes its return to Docker, then moves',
  restarting: 'completes its return to Docker, then moves',
}

export function titleOf({ stacks }: Pick<Move, 'stacks'>): string {
  return stacks.join(' + ')
}

export function describeCluster({ nodes, swarmPort, dataPathPort, addressPools }: ClusterPlan): string {
  const names = nodes.map(({ hostname, role }) => `${hostname} (${role})`).join(', ')
  return (
    `Shoal is set up beside dockerd on ${names},\nwith the ports ${swarmPort}/tcp and ${dataPathPort}/udp, and the ` +
    `address pool ${addressPools.join(', ')}.`
  )
}

export function describeMove(move: Move, survey: Survey, disks: ReadonlyMap<string, DiskState>): string {
  const { services, record, obstacles } = move
  const verdict = obstacles.length > 0 ? 'cannot move' : record === undefined ? 'moves' : PHASES[record.phase]
  if (record?.phase === 'adopted') return block(move, verdict, [])
  const secrets = secretsOf(services, survey).map(({ Spec }) => {
    const existsInShoal = survey.shoal?.secrets.some(each => each.Spec?.Name === Spec?.Name) === true
    return `${Spec?.Name ?? ''}${existsInShoal ? ' (in Shoal already)' : ''}`
  })
  return block(move, verdict, [
    ['together', move.ties],
    ['service', services.map(describeService)],
    ['network', [...new Set(services.flatMap(({ networks }) => networks.map(({ Name = '' }) => Name)))]],
    ['volume', move.volumes.map(name => describeVolume(name, disks))],
    ['secret', secrets],
    ['config', configNames(services)],
  ])
}

export function describeUnfinishedMove(move: Move): string {
  const flags = move.stacks.map(name => `--stack ${name}`).join(' ')
  return (
    `${titleOf(move)} may be down until its move is complete: it is stopped in Docker before it starts in Shoal. ` +
    `To return it to Docker: shoal swarm adopt --back ${flags} HOST...`
  )
}

export function describeReturn(move: Move): string {
  return block(move, move.obstacles.length > 0 ? 'cannot return' : 'returns to Docker', [
    ['service', move.services.map(describeService)],
    ['volume', move.volumes],
  ])
}

function block(move: Move, verdict: string, rows: readonly (readonly [string, readonly string[]])[]): string {
  const all = [...rows, ['note', move.notes] as const, ['obstacle', move.obstacles] as const]
  const lines = all.flatMap(([kind, texts]) => texts.map(text => `  ${kind.padEnd(9)} ${text}`))
  return [`\n${titleOf(move)}: ${verdict}`, ...lines].join('\n')
}

function describeService({ name, replicas, ports, spec }: PlannedService): string {
  const image = spec.TaskTemplate?.ContainerSpec?.Image?.replace(/@.*/, '') ?? ''
  const published = ports.flatMap(({ PublishedPort = 0, Protocol = 'tcp' }) =>
    PublishedPort === 0 ? [] : `port ${PublishedPort}/${Protocol}`,
  )
  return `${name}: ${[replicas === undefined ? 'global' : `${replicas} replica(s)`, image, ...published].join(', ')}`
}

function describeVolume(name: string, disks: ReadonlyMap<string, DiskState>): string {
  const places = [...disks].flatMap(([hostname, { volumes }]) => {
    const size = volumes.get(name)
    return typeof size === 'number' ? `${humanSize(size, 3)} on ${hostname}` : []
  })
  return `${name}: ${places.length === 0 ? 'no data to copy' : places.join(', ')}`
}
