import type { NodeRow, ServiceRow } from '../../api/dashboard/live.ts'
import type { ClusterState, Phase, Task } from './cluster-state.ts'

/** A replacement has recovered when it has run this long, and twice as long as the attempt that failed. */
const RECOVERED_MS = 60_000
const RECENT_FAILURE_MS = 600_000

/** A replica with its attempts, which users know as one task: `web.3`. */
export interface Slot {
  /** Stays the same across restarts, and names its page. */
  readonly key: string
  readonly name: string
  readonly service: ServiceRow
  /** The newest attempt. */
  readonly task: Task
  /** Newest first. */
  readonly attempts: readonly Task[]
  /** Failures of the service's present spec from which it has not recovered, newest first. */
  readonly failures: readonly Task[]
  readonly phase: Phase
}

export interface ServiceSummary {
  readonly service: ServiceRow
  readonly slots: readonly Slot[]
  readonly wanted: number
  readonly running: number
  /** Running with the present spec. */
  readonly updated: number
}

export interface NodeSummary {
  readonly node: NodeRow
  readonly slots: Slot[]
  reservedCpus: number
  reservedBytes: number
}

/** Rows grouped for the views; services and nodes sorted by name. */
export interface Overview {
  readonly services: ReadonlyMap<string, ServiceSummary>
  readonly nodes: ReadonlyMap<string, NodeSummary>
  /** Also those that were scaled away or have completed. */
  readonly slots: ReadonlyMap<string, Slot>
}

export function overviewOf(state: ClusterState, nowMs: number): Overview {
  const { compare } = new Intl.Collator('en', { numeric: true })
  const byName = (one: { name: string }, other: { name: string }): number => compare(one.name, other.name)
  const nodes = new Map(
    [...state.nodes.values()]
      .sort(byName)
      .map((node): [string, NodeSummary] => [node.id, { node, slots: [], reservedCpus: 0, reservedBytes: 0 }]),
  )
  const attemptsOf = new Map<string, Map<number | string, Task[]>>()
  for (const task of state.tasks.values()) {
    const ofService = attemptsOf.get(task.serviceId) ?? new Map<number | string, Task[]>()
    const attempts = ofService.get(task.slot || task.nodeId) ?? []
    attempts.push(task)
    attemptsOf.set(task.serviceId, ofService.set(task.slot || task.nodeId, attempts))
    const node = nodes.get(task.nodeId)
    // As the scheduler counts.
    if (node === undefined || task.hasEnded || task.phase === 'pending') continue
    node.reservedCpus += task.reservedCpus
    node.reservedBytes += task.reservedBytes
  }
  const slots = new Map<string, Slot>()
  const services = new Map<string, ServiceSummary>()
  for (const service of [...state.services.values()].sort(byName)) {
    const all = [...(attemptsOf.get(service.id)?.values() ?? [])].flatMap(each => slotOf(service, each, state, nowMs))
    for (const slot of all) slots.set(slot.key, slot)
    const shown = all.filter(({ task, failures }) => (task.isWanted && !task.hasEnded) || failures.length > 0)
    shown.sort((one, other) => one.task.slot - other.task.slot || byName(one, other))
    for (const slot of shown) nodes.get(slot.task.nodeId)?.slots.push(slot)
    const isUp = ({ phase, nodeId }: Task): boolean => phase === 'running' && state.nodes.get(nodeId)?.state !== 'down'
    services.set(service.id, {
      service,
      slots: shown,
      wanted: service.replicas ?? shown.length,
      running: shown.filter(({ attempts }) => attempts.some(isUp)).length,
      updated: shown.filter(({ task }) => isUp(task) && task.isCurrent).length,
    })
  }
  return { services, nodes, slots }
}

export function slotKey({ name }: ServiceRow, { slot, nodeId }: Task): string {
  return `${name}.${slot || nodeId}`
}

function slotOf(service: ServiceRow, attempts: Task[], state: ClusterState, nowMs: number): readonly Slot[] {
  // After a rollback of start-first, the wanted task is older than the failed one.
  const rank = ({ isWanted, hasEnded }: Task): number => Number(isWanted && !hasEnded)
  const [task, last] = attempts.sort((one, other) => rank(other) - rank(one) || other.createdMs - one.createdMs)
  if (task === undefined) return []
  const recoveredMs = Math.max(RECOVERED_MS, 2 * ((last?.sinceMs ?? 0) - (last?.createdMs ?? 0)))
  const hasRecovered = task.phase === 'ended' || (task.phase === 'running' && nowMs - task.sinceMs > recoveredMs)
  const failures = attempts.filter(
    each =>
      !hasRecovered &&
      each.phase === 'failed' &&
      each.isCurrent &&
      (each === task || nowMs - each.sinceMs < RECENT_FAILURE_MS),
  )
  const place = task.slot || (state.nodes.get(task.nodeId)?.name ?? task.nodeId)
  const phase = failures.length > 0 && task.phase !== 'pending' ? 'failed' : task.phase
  return [{ key: slotKey(service, task), name: `${service.name}.${place}`, service, task, attempts, failures, phase }]
}

export function isUpdating({ update }: ServiceRow): boolean {
  return update !== undefined && !update.state.endsWith('completed')
}

/** The name within its stack. */
export function shortName({ name, stack }: ServiceRow): string {
  return stack !== '' && name.startsWith(`${stack}_`) ? name.slice(stack.length + 1) : name
}

/** How many more managers may fail; negative: the majority is lost. */
export function spareManagers(managers: readonly NodeRow[]): number {
  return managers.filter(({ manager }) => manager !== 'unreachable').length - Math.floor(managers.length / 2) - 1
}
