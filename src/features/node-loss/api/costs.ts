/** Puts a forecast into words, each cost with its remedy. */
import type { LossForecast, LossObstacle, ServiceLoss, VolumeLoss } from '../../../api/generated/node-loss.ts'
import { counted } from '../../../api/swarm/trouble/new-trouble.ts'
import { humanDuration } from '../../../base/duration.ts'
import { groupBy } from '../../../base/group-by.ts'
import type { LossCost, NodeLossJson } from '../model.ts'
import type { Domain } from './domains.ts'

const ADD_MANAGERS = 'Run three managers: add hosts with "shoal machine add", or promote workers.'
const ADD_COPY = 'Keep a copy on another node, with the label shoal.volume.copies=1.'
const ADD_FAILOVER = 'Let a copy take over, with the labels shoal.volume.copies=1 and shoal.volume.failover=1m.'
const SHORTEN_FAILOVER = 'Shorten shoal.volume.failover, or let the application replicate its data itself.'

/** Why a service lacks replicas, and the remedy. */
const OBSTACLES: Readonly<Record<LossObstacle, readonly [cause: string, remedy: string]>> = {
  none: ['', 'Run a second replica on another node.'],
  majority: ['no manager could start a replacement', ADD_MANAGERS],
  lease: ['a volume with automatic failover needs a leader', ADD_MANAGERS],
  data: ['the data is on this node', ADD_FAILOVER],
  placement: [
    'no other node is suitable',
    'Add a node that meets the constraints, ports and reservations, or relax them.',
  ],
  policy: ['the restart policy allows no replacement', 'Set "restart: always", or allow more attempts.'],
  dependency: ['a dependency would not run', 'Keep the services in depends_on running.'],
}

const DOMAINS: Readonly<Record<Domain['names'], readonly [text: string, remedy: string]>> = {
  only: ['visitors reach no other node', 'Add a second ingress node to DNS, or use a load balancer.'],
  also: [
    'DNS would still send some visitors here, who wait before their browser tries another node',
    "Use a load balancer or DNS with health checks, or remove this node's record when it fails.",
  ],
  unknown: [
    'Shoal has found no address of a node in DNS, and cannot tell where visitors go',
    'Check that DNS or your load balancer has another node too.',
  ],
}

export function describeLoss(forecast: LossForecast, domains: readonly Domain[], nowMs: number): NodeLossJson {
  const { services, volumes } = forecast
  const costs = [
    ...managerCosts(forecast),
    ...grouped('services', services.map(serviceCost)),
    ...volumes.map(volume => volumeCost(volume, nowMs)),
    ...grouped(
      'domains',
      domains.map(({ host, names }) => [host, ...DOMAINS[names]]),
    ),
  ]
  return { Summary: summaryOf(forecast, domains, costs), Costs: costs }
}

type NamedCost = readonly [name: string, text: string, remedy: string]

/** Names that share their text and remedy share a cost. */
function grouped(Kind: LossCost['Kind'], costs: readonly NamedCost[]): readonly LossCost[] {
  return [...groupBy(costs, ([, text, remedy]) => text + remedy).values()].map(group => {
    const [, text = '', remedy = ''] = group[0] ?? []
    const Names = group.map(([name]) => name)
    return { Kind, Names, Text: `${Names.join(', ')}: ${text}.`, Remedy: remedy }
  })
}

function managerCosts({ managers, remainingManagers: remaining }: LossForecast): readonly LossCost[] {
  if (2 * remaining > managers) return []
  const left = managers === 1 ? 'The only manager would be gone' : `${remaining} of ${managers} managers would be left`
  const Text = `${left}: nothing could be deployed, restarted or moved until the node is back.`
  return [
    {
      Kind: 'managers',
      Names: [],
      Text,
      Remedy: managers < 3 ? ADD_MANAGERS : 'Bring back the managers that are down.',
    },
  ]
}

function serviceCost({ name, replicas, remaining, downMs, obstacle, hasVolumes }: ServiceLoss): NamedCost {
  const [cause, remedy] = OBSTACLES[obstacle]
  const pause = downMs === undefined ? [] : [`down for about ${durationText(downMs)}, plus the time to start`]
  const state = remaining === 0 ? 'down' : `${remaining} of ${replicas} replicas`
  const rest = obstacle === 'none' ? [] : [`${state} until the node is back, since ${cause}`]
  // A second replica of a database would have other data.
  return [name, [...pause, ...rest].join('; then '), obstacle === 'none' && hasVolumes ? SHORTEN_FAILOVER : remedy]
}

function volumeCost({ name, copyAtMs, backupAtMs, failsOver }: VolumeLoss, nowMs: number): LossCost {
  const age = (what: string, atMs: number): string =>
    atMs === 0 ? `no ${what}` : `a ${what} from ${humanDuration(nowMs - atMs).toLowerCase()} ago`
  const has = `The volume ${name} has ${age('copy', copyAtMs)} and ${age('backup', backupAtMs)}`
  const cost = { Kind: 'volume', Names: [name] } as const
  if (copyAtMs + backupAtMs === 0)
    return { ...cost, Text: `${has}: its data is lost if the disk is.`, Remedy: 'Back it up: "shoal backup enable".' }
  const loss = failsOver ? 'the copy takes over, and later writes are lost' : 'later writes are lost if the disk is'
  const Text = `${has}: ${loss}.`
  return { ...cost, Text, Remedy: copyAtMs === 0 ? ADD_COPY : 'Copy it more often, with the label shoal.volume.every.' }
}

function summaryOf(
  { services, volumes }: LossForecast,
  domains: readonly Domain[],
  costs: readonly LossCost[],
): string {
  const some = (items: readonly unknown[], noun: string, text: string): readonly string[] =>
    items.length === 0 ? [] : [`${counted(items.length, noun)} ${text}`]
  return [
    ...(costs.some(({ Kind }) => Kind === 'managers') ? ['no majority of managers'] : []),
    ...some(
      services.filter(({ remaining }) => remaining === 0),
      'service',
      'down',
    ),
    ...some(
      services.filter(({ downMs }) => downMs !== undefined),
      'service',
      'interrupted',
    ),
    ...some(
      services.filter(({ remaining, downMs }) => remaining > 0 && downMs === undefined),
      'service',
      'short of replicas',
    ),
    ...some(volumes, 'volume', 'at risk'),
    ...some(domains, 'host name', 'affected'),
  ].join(', ')
}

function durationText(ms: number): string {
  return ms < 120_000 ? `${Math.round(ms / 1000)} seconds` : humanDuration(ms).toLowerCase().replace('about ', '')
}
