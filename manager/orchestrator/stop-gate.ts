import type { Task } from '../../src/api/generated/objects.ts'
import { hasRuns } from '../../src/api/swarm/service-lifetime.ts'
import {
  hasStopped,
  isAtLeast,
  isTaskHealthy,
  isTaskServing,
  occupiesNode,
  occupiesSlot,
  stateOf,
} from '../../src/api/swarm/task-state.ts'
import { isSameData } from '../../src/base/same-data.ts'
import { nextImageOf } from './awaited-images.ts'
import { hasLastGoodSpec } from './fallback.ts'
import { isNodeOpen } from './node-fitness.ts'
import type { ServicePlan } from './service-plan.ts'
import type { Slot } from './slots.ts'
import { configOf, isScheduledRun } from './update-config.ts'

/** A drain polls while it waits for a slot's first task, whose start does not trigger the reconciler. */
const RECHECK_MS = 2_000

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
   * Stops a task if the service can spare it, and its successor either serves, or is ready to start but cannot run
   * beside it.
   * @returns whether the task has been told to stop, now or earlier
   */
  stopFor(task: Task, successor: Task): boolean {
    const plan = this.#plan
    if (!occupiesSlot(plan.task(task.id) ?? task)) return true
    const isUpdate = plan.isDirty(task) && !plan.isDirty(successor)
    const leavesGap = !isTaskServing(successor)
    const isNeededLastGoodTask = !leavesGap && plan.fallback.isNeeded && hasLastGoodSpec(plan, task)
    const risksFallback = isUpdate && !isScheduledRun(plan.service) && (plan.fallback.has(task) || isNeededLastGoodTask)
    if (leavesGap && !this.#mayLeaveGap(task, successor, isUpdate)) return false
    if (risksFallback && !this.#mayRiskFallback(task, leavesGap)) return false
    if (risksFallback) this.#count().onTrial++
    if (leavesGap && isTaskHealthy(task)) this.#count().interrupted++
    this.stopNow(task)
    const next = plan.task(successor.id) ?? successor
    // Reset `notBeforeMs`: it starts the time limits for the old task to stop, and for holding requests until the
    // successor serves.
    if (next.restart?.waitForPredecessor === true && next.restart.notBeforeMs < plan.nowMs)
      plan.update({ ...next, restart: { ...next.restart, notBeforeMs: plan.nowMs } })
    return true
  }

  /**
   * Removes the surplus slots of a scale-down. One stays for now if it has a healthy task, or a healthy fallback task
   * of an update, and no kept slot does. None stays at zero replicas or for a scheduled service.
   */
  removeSurplus(surplus: readonly Slot[], kept: readonly Slot[]): void {
    const plan = this.#plan
    const lastWith = (isNeeded: (task: Task) => boolean): Slot | undefined =>
      kept.some(({ live }) => live.some(isNeeded)) ? undefined : surplus.find(({ live }) => live.some(isNeeded))
    const needed = lastWith(task => isTaskHealthy(task) && plan.fallback.has(task)) ?? lastWith(isTaskHealthy)
    for (const slot of surplus)
      if (!plan.isFull && (slot !== needed || kept.length === 0 || plan.service.schedule !== undefined))
        this.removeNow(slot.tasks)
  }

  /**
   * Stops a task unconditionally, when waiting would not help: it has ended or does not serve, its slot has a better
   * task, its node or data is gone, or its deadline has passed.
   */
  stopNow(task: Task): void {
    this.#plan.desire(task, 'shutdown')
  }

  /** Like stopNow(), but the tasks leave no history, and their slot is free at once. */
  removeNow(tasks: readonly Task[]): void {
    for (const task of tasks) {
      if (hasStopped(task)) this.#plan.remove(task)
      else this.#plan.desire(task, 'remove')
    }
  }

  #mayLeaveGap(task: Task, successor: Task, isUpdate: boolean): boolean {
    const plan = this.#plan
    if (!followsStop(successor)) return false
    const { parallelism, maxFailureRatio } = configOf(plan.service)
    // An update need not wait if it tolerates all failures, or if the old task is a scheduled run, which serves no
    // traffic.
    if (isUpdate && (maxFailureRatio >= 1 || hasRuns(plan.service))) return true
    if (!this.#isPrepared(successor, task)) return false
    if (!isTaskHealthy(task) || parallelism === 0 || (isUpdate && isScheduledRun(plan.service))) return true
    // Broken replicas hold up a drain, but not the update that may fix them.
    const { interrupted, broken } = this.#count()
    if (!isUpdate && broken > 0) plan.wakeAt(plan.nowMs + RECHECK_MS)
    return interrupted + (isUpdate ? 0 : broken) < parallelism
  }

  /** Whether the successor has its place and its image, so that only `task` keeps it from starting. */
  #isPrepared(successor: Task, task: Task): boolean {
    const plan = this.#plan
    const { notBeforeMs = 0, excludesPredecessor = false } = successor.restart ?? {}
    if (notBeforeMs > plan.nowMs) plan.wakeAt(notBeforeMs)
    if (notBeforeMs > plan.nowMs || plan.order?.awaitedBy(successor) !== undefined) return false
    if (occupiesNode(successor))
      return isAtLeast(stateOf(successor), 'ready') || this.#count().nodesWithVersion.has(versionOnNode(successor))
    // If the subnet is full, the successor can get an IP address only once the old task has ended.
    const needsAddress = lacksAddress(successor) && isSameData(successor.spec?.networks, task.spec?.networks)
    const inheritsPlace = needsAddress || (excludesPredecessor && stateOf(successor) === 'pending')
    return inheritsPlace && (plan.isDirty(successor) || nextImageOf(plan, task) === 'present')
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

export function lacksAddress(task: Task): boolean {
  return stateOf(task) === 'new' && Boolean(task.status?.err)
}
