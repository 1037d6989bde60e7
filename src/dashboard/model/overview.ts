import type { NodeRow, ServiceRow } from '../../api/dashboard/live.ts'
import { hostEndIn } from '../../api/engine/host-end.ts'
import type { TroubleJson } from '../../api/engine/trouble-json.ts'
import {
  CRASHES_MIN,
  LIFETIME_MAX_MS,
  MIN_READY_MS,
  recoveredAtMs,
  seriesOf,
} from '../../api/swarm/trouble/crash-loop.ts'
import { groupBy } from '../../base/group-by.ts'
import type { ClusterState, Phase, Task } from './cluster-state.ts'
import { counted } from './format.ts'
import { serviceHealth, type Health, type HealthContext, type ServiceFacts } from './health.ts'

/** A replica, such as `web.3`. Its "attempts" are the successive tasks in its slot, which users see as one task. */
export interface Slot {
  /** Identifies the slot across restarts, and in the URL of its page. */
  readonly key: string
  readonly name: string
  readonly service: ServiceRow
  /** The newest attempt that is meant to run and has not ended, or else the newest of all. */
  readonly task: Task
  /** Those that are meant to run and have not ended come first, then the others; each group newest first. */
  readonly attempts: readonly Task[]
  /** Failures of the service's present spec from which it has not recovered, newest first. */
  readonly failures: readonly Task[]
  /** `unknown` on a node that is down, and in place of `running` while the rows are stale. */
  readonly phase: Phase
  /** One of its attempts serves requests. */
  readonly isServing: boolean
}

export interface ServiceSummary extends ServiceFacts {
  readonly health: Health
  /** The number of replicas that run with the current spec. */
  readonly updated: number
}

export interface NodeSummary {
  readonly node: NodeRow
  readonly slots: Slot[]
  /** If the node is down: the replicas that it had, wherever they are now. */
  readonly lostSlots: Slot[]
  reservedCpus: number
  reservedBytes: number
}

/** Rows grouped for the views; services and nodes sorted by name. */
export interface Overview {
  readonly services: ReadonlyMap<string, ServiceSummary>
  readonly nodes: ReadonlyMap<string, NodeSummary>
  /** All slots by key, including those that were scaled away or have completed. */
  readonly slots: ReadonlyMap<string, Slot>
}

/** @param isStale the state may be out of date: there is no leader, or no connection */
export function overviewOf(
  state: ClusterState,
  nowMs: number,
  troubles: readonly TroubleJson[] = [],
  isStale = false,
): Overview {
  const context: HealthContext = { nodes: state.nodes, nowMs, isStale, isPartial: state.info?.role === 'worker' }
  const troublesOf = groupBy(troubles, ({ Subject }) => Subject.ID)
  const { compare } = new Intl.Collator('en', { numeric: true })
  const byName = (one: { name: string }, other: { name: string }): number => compare(one.name, other.name)
  const nodes = new Map(
    [...state.nodes.values()]
      .sort(byName)
      .map((node): [string, NodeSummary] => [
        node.id,
        { node, slots: [], lostSlots: [], reservedCpus: 0, reservedBytes: 0 },
      ]),
  )
  const attemptsOf = new Map<string, Map<number | string, Task[]>>()
  for (const task of state.tasks.values()) {
    const ofService = attemptsOf.get(task.serviceId) ?? new Map<number | string, Task[]>()
    const attempts = ofService.get(task.slot || task.nodeId) ?? []
    attempts.push(task)
    attemptsOf.set(task.serviceId, ofService.set(task.slot || task.nodeId, attempts))
    const node = nodes.get(task.nodeId)
    // Count reservations as the scheduler does: only for tasks that are assigned and have not ended.
    if (node === undefined || task.hasEnded || task.phase === 'pending') continue
    node.reservedCpus += task.reservedCpus
    node.reservedBytes += task.reservedBytes
  }
  const slots = new Map<string, Slot>()
  const services = new Map<string, ServiceSummary>()
  for (const service of [...state.services.values()].sort(byName)) {
    const all = [...(attemptsOf.get(service.id)?.values() ?? [])].flatMap(each => slotOf(service, each, context))
    for (const slot of all) {
      slots.set(slot.key, slot)
      // No agent reports the end of a lost node's tasks, so they keep their last state until they are orphaned.
      const lost = slot.attempts.filter(task => (!task.hasEnded || task.state === 'orphaned') && isLost(task, context))
      for (const nodeId of new Set(lost.map(task => task.nodeId))) nodes.get(nodeId)?.lostSlots.push(slot)
    }
    const shown = replicasOf(service, all, context)
    shown.sort((one, other) => one.task.slot - other.task.slot || byName(one, other))
    for (const slot of shown) nodes.get(slot.task.nodeId)?.slots.push(slot)
    const completed = all.filter(({ task, failures }) => task.state === 'complete' && failures.length === 0).length
    const facts: ServiceFacts = {
      service,
      slots: shown,
      wanted: wantedOf(service, shown, completed),
      completed,
      running: shown.filter(({ isServing }) => isServing).length,
      troubles: troublesOf.get(service.id) ?? [],
    }
    const updated = shown.filter(
      ({ task, isServing }) => isServing && task.phase === 'running' && task.isCurrent,
    ).length
    services.set(service.id, { ...facts, updated, health: serviceHealth(facts, context) })
  }
  return { services, nodes, slots }
}

export function slotKey({ name }: ServiceRow, { slot, nodeId }: Task): string {
  return `${name}.${slot || nodeId}`
}

function isLost({ nodeId }: Task, { nodes }: HealthContext): boolean {
  return nodes.get(nodeId)?.state === 'down'
}

function isLive({ task }: Slot): boolean {
  return task.isWanted && !task.hasEnded
}

/** The slots that have a task to run, and those that should have one: not those that were scaled away or drained. */
function replicasOf(service: ServiceRow, all: readonly Slot[], context: HealthContext): Slot[] {
  const live = all.filter(isLive)
  // A worker knows only its own tasks, so it cannot tell which replicas are missing.
  if (context.isPartial) return live
  const dead = all.filter(
    slot => !isLive(slot) && (slot.failures.length > 0 || (!slot.task.hasEnded && isLost(slot.task, context))),
  )
  if (service.replicas !== undefined) return [...live, ...dead.slice(0, Math.max(0, service.replicas - live.length))]
  // A global service's replica on a down node counts as missing only if the service has no live replica, and is no job
  // or scheduled service (`hasRuns`).
  const countsAsMissing = ({ task }: Slot): boolean =>
    isLost(task, context)
      ? live.length === 0 && !service.hasRuns
      : service.hasRuns || context.nodes.get(task.nodeId)?.availability === 'active'
  return [...live, ...dead.filter(countsAsMissing)]
}

/** The desired number of replicas, without those that have finished their work. */
function wantedOf({ replicas, hasRuns }: ServiceRow, shown: readonly Slot[], completed: number): number {
  if (hasRuns || replicas === undefined) return shown.length
  return Math.min(replicas, Math.max(shown.length, replicas - completed))
}

function slotOf(service: ServiceRow, attempts: Task[], context: HealthContext): readonly Slot[] {
  const { nodes, nowMs, isStale } = context
  // After a rollback of start-first, the wanted task is older than the failed one.
  const rank = ({ isWanted, hasEnded }: Task): number => Number(isWanted && !hasEnded)
  const [task] = attempts.sort((one, other) => rank(other) - rank(one) || other.createdMs - one.createdMs)
  if (task === undefined) return []
  // A task that ended with its host has not crashed, and matters only while nothing replaces it.
  const isReplacedAfterReboot = (each: Task): boolean => each !== task && hostEndIn(each.error) !== undefined
  const failed = attempts.filter(each => each.phase === 'failed' && each.isCurrent && !isReplacedAfterReboot(each))
  // The rows do not have the restart delay.
  const series = seriesOf(failed.map(({ sinceMs }) => ({ atMs: sinceMs, restartAtMs: sinceMs })))
  const hasRecovered =
    series === undefined ||
    task.phase === 'ended' ||
    (task.phase === 'running' && nowMs > recoveredAtMs({ ...series, restartAtMs: task.sinceMs })) ||
    (task.phase !== 'failed' && nowMs > series.restartAtMs + 2 * LIFETIME_MAX_MS)
  const failures = hasRecovered ? [] : failed.filter(({ sinceMs }) => sinceMs >= series.firstMs)
  const isSteady = (each: Task): boolean => failures.length < CRASHES_MIN || nowMs - each.sinceMs >= MIN_READY_MS
  const isServing = attempts.some(
    each => each.phase === 'running' && !each.isOutOfRotation && !isLost(each, context) && isSteady(each),
  )
  const name = `${service.name}.${task.slot || (nodes.get(task.nodeId)?.name ?? task.nodeId)}`
  const known = failures.length > 0 && task.phase !== 'pending' ? 'failed' : task.phase
  const phase = (isStale && known === 'running') || (isLost(task, context) && !task.hasEnded) ? 'unknown' : known
  return [{ key: slotKey(service, task), name, service, task, attempts, failures, phase, isServing }]
}

/**
 * The count in a service's heading. A full count is left out beside a trouble, whose own count may be lower: the
 * managers do not count a replica that has just restarted.
 */
export function replicaCount(facts: Pick<ServiceFacts, 'running' | 'wanted' | 'troubles'>): string | undefined {
  const { running, wanted, troubles } = facts
  const isTroubled = troubles.some(({ IsEvent }) => !IsEvent)
  return isTroubled && running >= wanted ? undefined : `${running} of ${counted(wanted, 'task')} running`
}

/** The name within its stack. */
export function shortName({ name, stack }: ServiceRow): string {
  return stack !== '' && name.startsWith(`${stack}_`) ? name.slice(stack.length + 1) : name
}

/** How many more managers may fail; negative: the majority is lost. */
export function spareManagers(managers: readonly NodeRow[]): number {
  return managers.filter(({ manager }) => manager !== 'unreachable').length - Math.floor(managers.length / 2) - 1
}
