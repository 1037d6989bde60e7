import type { Task } from '../../src/api/generated/objects.ts'
import { lastGoodOf } from '../../src/api/swarm/last-good.ts'
import { hasRuns } from '../../src/api/swarm/service-lifetime.ts'
import {
  hasStopped,
  isAtLeast,
  isTaskDesired,
  isTaskHealthy,
  isTaskServing,
  occupiesNode,
  stateOf,
} from '../../src/api/swarm/task-state.ts'
import { isSameData } from '../../src/base/same-data.ts'
import { nextImageOf } from './awaited-images.ts'
import { hasLastGoodSpec } from './fallback.ts'
import { isNodeOpen } from './node-fitness.ts'
import type { ServicePlan } from './service-plan.ts'
import type { Slot } from './slots.ts'
import { configOf, isScheduledRun } from '../../src/api/swarm/update-config.ts'

/** A drain polls while it waits for a slot's first task, whose start does not trigger the reconciler. */
const RECHECK_MS = 2_000

/** Why a task stops without the gate's consent. In each case, waiting would not help. */
export type StopReason =
  /** It has exited or was rejected. */
  | 'ended'
  /** Its slot has a better task, or the handover that it was made for is off. */
  | 'superseded'
  | 'scaled-down'
  | 'volume-moves'
  | 'group-moves'
  | 'owner-stopped'
  | 'node-lost'
  /** With these two, only a task that does not serve, or cannot have a successor beside it, stops at once. */
  | 'node-drained'
  | 'evicted'
  /** A drain or an eviction has waited for its successor long enough. */
  | 'deadline'

/** The gate's answer if a task has to stay. */
export interface Refusal {
  /**
   * `preparing`: its successor cannot take over yet. `queued`: `parallelism` other slots are down. `kept`: the service
   * needs it to fall back on.
   */
  readonly name: 'preparing' | 'queued' | 'kept'
  /** When to ask again even if no task has changed, or Infinity. */
  readonly untilMs: number
}

/**
 * The only way for the orchestrator to stop a task. Updates, drains, node labels, scaling and rebalancing ask, and are
 * refused while the service cannot spare the task. They ask again in a later decision.
 */
export class StopGate {
  readonly #plan: ServicePlan
  #counts: SlotCounts | undefined

  constructor(plan: ServicePlan) {
    this.#plan = plan
  }

  /**
   * Undefined if the task may stop for its successor: the service can spare it, and the successor either serves, or is
   * ready to start but cannot run beside it.
   */
  refusal(task: Task, successor: Task): Refusal | undefined {
    const leavesGap = !isTaskServing(successor)
    const refusal = leavesGap ? this.#refuseGap(task, successor) : undefined
    if (refusal !== undefined || !this.#risksFallback(task, successor)) return refusal
    return this.#mayRiskFallback(task, leavesGap) ? undefined : { name: 'kept', untilMs: Infinity }
  }

  /** Stops a task for which refusal() has none. */
  handOver(task: Task, successor: Task): void {
    const plan = this.#plan
    if (this.#risksFallback(task, successor)) this.#count().onTrial++
    if (!isTaskServing(successor) && isTaskHealthy(task)) this.#count().interrupted++
    plan.desire(task, 'shutdown')
    // Reset `notBeforeMs`: it starts the time limits for the old task to stop, and for holding requests until the
    // successor serves.
    if (successor.restart?.waitForPredecessor === true && successor.restart.notBeforeMs < plan.nowMs)
      plan.update({ ...successor, restart: { ...successor.restart, notBeforeMs: plan.nowMs } })
  }

  /**
   * Whether the task is the last to fall back on, and so must not make room for its successor. A single replica must.
   * @param outgoing the ids of tasks that are about to stop
   */
  mustKeep(task: Task, outgoing?: ReadonlySet<string>): boolean {
    const { service, fallback } = this.#plan
    return !isScheduledRun(service) && !fallback.mayStop(task, outgoing) && this.#count().total > 1
  }

  /**
   * Removes the surplus slots of a scale-down. One with the last healthy task, or the last one of a good version, stays
   * until a kept slot has such a task. None stays at zero replicas or for a scheduled service.
   */
  removeSurplus(surplus: readonly Slot[], kept: readonly Slot[]): void {
    const plan = this.#plan
    const lastWith = (isNeeded: (task: Task) => boolean): Slot | undefined =>
      kept.some(({ live }) => live.some(isNeeded)) ? undefined : surplus.find(({ live }) => live.some(isNeeded))
    // After a return to the last good version, its tasks are current, and those of the bad one count as the fallback.
    const isCurrentGood = (task: Task): boolean =>
      !plan.isDirty(task) && (lastGoodOf(plan.service) === undefined || hasLastGoodSpec(plan, task))
    const needed =
      lastWith(task => isTaskHealthy(task) && isCurrentGood(task)) ??
      lastWith(task => isTaskHealthy(task) && plan.fallback.has(task)) ??
      lastWith(isTaskHealthy)
    for (const slot of surplus)
      if (!plan.isFull && (slot !== needed || kept.length === 0 || plan.service.schedule !== undefined))
        this.removeNow(slot.tasks, 'scaled-down')
  }

  /** Stops a task unconditionally. The manager's log has the reason if the task was serving. */
  stopNow(task: Task, reason: StopReason): void {
    this.#note(task, reason)
    this.#plan.desire(task, 'shutdown')
  }

  /** Like stopNow(), but the tasks leave no history, and their slot is free at once. */
  removeNow(tasks: readonly Task[], reason: StopReason): void {
    for (const task of tasks) {
      this.#note(task, reason)
      if (hasStopped(task)) this.#plan.remove(task)
      else this.#plan.desire(task, 'remove')
    }
  }

  #note(task: Task, reason: StopReason): void {
    if (!isTaskServing(task) || !isTaskDesired(task)) return
    const { forcedStops } = this.#plan
    const ids = forcedStops.get(reason) ?? []
    forcedStops.set(reason, ids)
    ids.push(task.id)
  }

  #refuseGap(task: Task, successor: Task): Refusal | undefined {
    const plan = this.#plan
    const isUpdate = this.#isUpdate(task, successor)
    const { parallelism, maxFailureRatio } = configOf(plan.service)
    // An update need not wait if it tolerates all failures, or if the old task is a scheduled run, which serves no
    // traffic.
    if (waitsForStop(successor) && isUpdate && (maxFailureRatio >= 1 || hasRuns(plan.service))) return undefined
    if (!waitsForStop(successor) || !this.#isPrepared(successor, task)) return { name: 'preparing', untilMs: Infinity }
    if (!isTaskHealthy(task) || parallelism === 0 || (isUpdate && isScheduledRun(plan.service))) return undefined
    // Broken replicas hold up a drain, but not the update that may fix them.
    const broken = isUpdate ? 0 : this.#count().broken
    if (this.#count().interrupted + broken < parallelism) return undefined
    return { name: 'queued', untilMs: broken > 0 ? plan.nowMs + RECHECK_MS : Infinity }
  }

  /** Whether the successor has its place and its image, so that only `task` keeps it from starting. */
  #isPrepared(successor: Task, task: Task): boolean {
    const plan = this.#plan
    if ((successor.restart?.notBeforeMs ?? 0) > plan.nowMs || plan.order?.awaitedBy(successor) !== undefined)
      return false
    if (occupiesNode(successor))
      return isAtLeast(stateOf(successor), 'ready') || this.#count().nodesWithVersion.has(versionOnNode(successor))
    // If the subnet is full, the successor gets the old task's addresses only on the same networks.
    const inheritsPlace =
      needsPlaceOfPredecessor(successor) &&
      (stateOf(successor) === 'pending' || isSameData(successor.spec?.networks, task.spec?.networks))
    return inheritsPlace && (plan.isDirty(successor) || nextImageOf(plan, task) === 'present')
  }

  #isUpdate(task: Task, successor: Task): boolean {
    return this.#plan.isDirty(task) && !this.#plan.isDirty(successor)
  }

  #risksFallback(task: Task, successor: Task): boolean {
    const plan = this.#plan
    if (!this.#isUpdate(task, successor) || isScheduledRun(plan.service)) return false
    return (
      plan.fallback.has(task) || (isTaskServing(successor) && plan.fallback.isNeeded && hasLastGoodSpec(plan, task))
    )
  }

  /**
   * Whether an unproven version may replace this task. That version gets `parallelism` slots plus the tolerated
   * failures, and never replaces the old version's last task, unless a single replica must stop first.
   */
  #mayRiskFallback(task: Task, leavesGap: boolean): boolean {
    const { service, fallback } = this.#plan
    const { total, onTrial } = this.#count()
    if (!fallback.mayStop(task)) return leavesGap && total <= 1
    const { parallelism, maxFailureRatio } = configOf(service)
    if (parallelism === 0 || service.updateStatus?.failuresAcceptedAtMs !== undefined) return true
    return onTrial < parallelism + Math.floor(maxFailureRatio * total)
  }

  #count(): SlotCounts {
    return (this.#counts ??= countSlots(this.#plan))
  }
}

interface SlotCounts {
  readonly total: number
  /** Slots whose task was stopped for a successor that does not serve yet. */
  interrupted: number
  /** Other slots whose task does not serve. */
  readonly broken: number
  /** Slots that have only the new version. */
  onTrial: number
  /** Keys from versionOnNode() for each spec version that runs on a node, which therefore has its image. */
  readonly nodesWithVersion: ReadonlySet<string>
}

function countSlots(plan: ServicePlan): SlotCounts {
  const isGlobal = plan.service.spec?.global !== undefined
  // An update skips the paused nodes of a global service.
  const slots = plan
    .slots(isGlobal ? 'node' : 'number')
    .filter(({ nodeId, live }) => !isGlobal || (live.length > 0 && isNodeOpen(plan.node(nodeId))))
    .map(({ live }) => live)
  const down = slots.filter(live => !live.some(isTaskHealthy))
  const isNew = (task: Task): boolean => task.restart !== undefined && !plan.isDirty(task)
  return {
    total: slots.length,
    interrupted: down.filter(live => live.some(followsStop)).length,
    broken: down.filter(live => !live.some(followsStop) && live.length > 0).length,
    onTrial: slots.filter(live => live.some(isNew) && !live.some(task => plan.fallback.has(task))).length,
    nodesWithVersion: new Set(slots.flat().filter(isTaskHealthy).map(versionOnNode)),
  }
}

function versionOnNode({ specVersion, nodeId }: Task): string {
  return `${specVersion} ${nodeId}`
}

/** Whether the task starts only after its predecessor has stopped: by the update order, or for lack of room. */
export function followsStop({ restart }: Task): boolean {
  return restart?.waitForPredecessor === true || restart?.excludesPredecessor === true
}

/** Whether the task still waits for that stop. */
export function waitsForStop(task: Task): boolean {
  if (task.restart?.waitForPredecessor === true) return task.desiredState === 'ready'
  return followsStop(task) && stateOf(task) === 'pending'
}

/** Whether the task can get a node, or an address in a full subnet, only once its predecessor has ended. */
export function needsPlaceOfPredecessor(task: Task): boolean {
  if (stateOf(task) === 'new') return Boolean(task.status?.err) && task.restart?.waitForPredecessor === true
  return stateOf(task) === 'pending' && task.restart?.excludesPredecessor === true
}
