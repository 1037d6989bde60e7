import { isAllClear, type TroubleJson, type TroublesJson } from '../../api/engine/trouble-json.ts'
import type { Overview, ServiceSummary } from './overview.ts'
import { counted, firstSentence } from './format.ts'

/** The classes of troubles, worst first. All but the last two are red. */
const CLASSES = ['no-leader', 'service-down', 'node-down', 'critical', 'degraded', 'warning'] as const
type TroubleClass = (typeof CLASSES)[number]

/** One line in the list of troubles: a service with all its troubles, or any other trouble. */
export interface TroubleGroup {
  readonly key: string
  readonly class: TroubleClass
  readonly isSevere: boolean
  readonly title: string
  /** Serving and wanted replicas, such as `0/3`; empty unless the title is a service's health. */
  readonly figure: string
  readonly reason: string
  /** Empty for a service whose fault is too new to be a trouble, or follows from the trouble of a node. */
  readonly troubles: readonly TroubleJson[]
  readonly summary?: ServiceSummary
}

/** Everything that needs an operator's attention, worst first. */
export function groupTroubles({ services, nodes }: Overview, all: readonly TroubleJson[]): TroubleGroup[] {
  // Hide `node-down` once the node is ready again: the managers still list a trouble for a while after it ends.
  const isOver = ({ Kind, Subject }: TroubleJson): boolean =>
    Kind === 'node-down' && nodes.get(Subject.ID)?.node.state === 'ready'
  const others = all.filter(trouble => !services.has(trouble.Subject.ID) && !isOver(trouble))
  return [...[...services.values()].flatMap(serviceGroup), ...others.map(groupOfOne)].sort(
    (one, other) => CLASSES.indexOf(one.class) - CLASSES.indexOf(other.class),
  )
}

/** What is down, such as `2 services and 1 node are down`; undefined if nothing is known to be. */
export function outageHeadline(troubleGroups: readonly TroubleGroup[]): string | undefined {
  const count = (troubleClass: TroubleClass): number =>
    troubleGroups.filter(group => group.class === troubleClass).length
  if (count('no-leader') > 0) return 'The present state is unknown'
  const [services, nodes] = [count('service-down'), count('node-down')]
  if (services + nodes === 0) return undefined
  const parts = [
    ...(services > 0 ? [counted(services, 'service')] : []),
    ...(nodes > 0 ? [counted(nodes, 'node')] : []),
  ]
  return `${parts.join(' and ')} ${services + nodes === 1 ? 'is' : 'are'} down`
}

/** The headline while no line needs attention. */
export function quietHeadline(status: TroublesJson): string {
  const [pending] = status.Pending ?? []
  if (pending !== undefined) return `Pending: ${pending.Title}`
  if (status.Incomplete === true) return 'No troubles found so far'
  // The page hides the trouble of a node that is ready again.
  return isAllClear({ ...status, Troubles: [] }) ? 'Nothing needs attention' : 'Not all nodes answer'
}

/** The troubles of a node's disks other than the data root's. Their ids have the mount point after the node. */
export function taskDiskTroubles(all: readonly TroubleJson[], nodeId: string): readonly TroubleJson[] {
  return all.filter(({ ID }) => ID.startsWith(`disk-full/${nodeId}:`))
}

function serviceGroup(summary: ServiceSummary): readonly TroubleGroup[] {
  const { service, health, running, wanted, troubles } = summary
  const worst = troubles.find(({ Severity }) => Severity === 'critical') ?? troubles[0]
  const serviceFields = { key: service.id, troubles, summary }
  // Prefer the trouble's title where a replica count says little: the health shows no fault, no replica is missing, or
  // it is a job or scheduled service (`hasRuns`).
  const isTroubleClearer = health.reason === '' || running >= wanted || service.hasRuns
  if (worst !== undefined && isTroubleClearer)
    return [{ ...groupOfOne(worst), ...(health.level === 'failing' && classFields('critical')), ...serviceFields }]
  if (health.reason === '') return []
  const troubleClass = health.level === 'down' ? 'service-down' : health.level === 'failing' ? 'critical' : 'degraded'
  const title = `${service.name} is ${health.level}`
  return [
    { ...serviceFields, ...classFields(troubleClass), title, figure: `${running}/${wanted}`, reason: health.reason },
  ]
}

function groupOfOne(trouble: TroubleJson): TroubleGroup {
  const { ID, Kind, Severity, Title, Cause } = trouble
  const troubleClass = Kind === 'quorum-lost' ? 'no-leader' : Kind === 'node-down' ? Kind : Severity
  // A title may end in a count. Drop it for a down node: it counts services, which have their own lines.
  const [title = '', ...figure] = Title.split(': ')
  const lead = figure.length === 0 || Kind === 'node-down' ? '' : `${figure.join(': ')}. `
  const reason = lead + firstSentence(Cause)
  return { key: ID, ...classFields(troubleClass), title, figure: '', reason, troubles: [trouble] }
}

function classFields(troubleClass: TroubleClass): Pick<TroubleGroup, 'class' | 'isSevere'> {
  return { class: troubleClass, isSevere: CLASSES.indexOf(troubleClass) <= CLASSES.indexOf('critical') }
}
