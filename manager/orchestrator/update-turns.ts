/** Decides for the whole service how many outdated slots may get a successor now, and which. */
import type { Task, UpdateWait } from '../../src/api/generated/objects.ts'
import { DEFAULT_UPDATE_MONITOR_MS, type EffectiveUpdateConfig } from '../../src/api/swarm/defaults.ts'
import {
  isAtLeast,
  isTaskHealthy,
  isTaskServing,
  isTerminal,
  occupiesSlot,
  stateOf,
} from '../../src/api/swarm/task-state.ts'
import { configOf } from '../../src/api/swarm/update-config.ts'
import { waitForMonitor } from '../../src/api/swarm/update-messages.ts'
import { goDuration } from '../../src/base/duration.ts'
import { servingSinceMs } from '../store/verdict.ts'
import { awaitedImages } from './awaited-images.ts'
import { hasLastGoodSpec } from './fallback.ts'
import type { ServicePlan } from './service-plan.ts'
import type { WaitingSlot } from './slot-steps.ts'
import { currentTaskOf } from './slots.ts'
import { awaitsRecovery, failuresIn, isOnTrial } from './update-failures.ts'
import { awaitedResponses, firstLookMs, slotsBeforePause } from './update-gates.ts'
import { isOwn, ownTasks } from './update-status.ts'

/** How long an update waits for an earlier one's task to start on a paused node, where it cannot replace that task. */
const PAUSED_START_MS = 60_000

export interface Turns {
  /** The outdated slots that get a successor now. */
  readonly slots: readonly WaitingSlot[]
  /** Whether nothing is under way or awaited, so that the update may be over. */
  readonly isIdle: boolean
  /** What the update waits for, if users should know of it. */
  readonly wait?: UpdateWait
  /** The other services that it waits for, as the text after "waits for". */
  readonly services?: string
}

/** How many further slots may get a successor. Each limit applies within the one before. */
interface Allowance {
  readonly slots: number
  /** Of those, slots whose task serves. */
  readonly serving: number
  /** Of those, slots with a task to fall back on while the new version is unproven. */
  readonly fallbacks: number
}

export function takeTurns(plan: ServicePlan, slots: readonly WaitingSlot[]): Turns {
  const config = configOf(plan.service)
  const outdated = slots.filter(({ state }) => state.name === 'outdated')
  const unused = outdated.filter(({ state }) => isUnused(plan, state.task))
  const queue = outdated.filter(({ state }) => !isUnused(plan, state.task))
  const services = awaitedServices(plan, slots, queue)
  const forServices = services === undefined ? undefined : ({ kind: 'services', detail: `for ${services}` } as const)
  if (awaitsRecovery(plan, slots)) return { slots: [], isIdle: false, wait: forServices, services }
  const wait = forServices ?? awaitedResponses(plan, config)
  // With start-first the old task serves during the pull, and the new one may go to another node.
  const fetching = config.order === 'stop-first' ? awaitedImages(plan, queue) : undefined
  if (wait !== undefined) return { slots: unused, isIdle: false, wait, services }
  const busy = countBusy(plan, queue.length > 0)
  const allowance = allowanceOf(plan, slots, busy)
  const chosen = choose(plan, slots, queue, fetching === undefined ? allowance : { ...allowance, serving: 0 })
  return {
    slots: [...unused, ...chosen],
    isIdle: busy + unused.length + chosen.length === 0,
    wait: fetching?.wait ?? (chosen.length === 0 ? awaitedProof(plan, slots) : undefined),
  }
}

/**
 * Whether the task waits for other services, and its version has never started. Replacing it needs no turn. The restart
 * of a version that has run keeps its slot, because it may start long before the new version may.
 */
function isUnused(plan: ServicePlan, task: Task): boolean {
  return task.waitsFor !== undefined && plan.order?.hasVersionStarted(task) !== true
}

function allowanceOf(plan: ServicePlan, slots: readonly WaitingSlot[], busy: number): Allowance {
  const config = configOf(plan.service)
  const step = config.parallelism || Infinity
  // Where the old task stops first, one step is enough to try the new version.
  const trialsMax = stopsFirst(plan, slots) ? step : step + standbyMax(config, slots.length)
  return {
    slots: Math.min(step - busy, slotsBeforePause(plan, slots)),
    serving: step - busy - countStarting(plan, slots),
    fallbacks: trialsMax - slots.filter(slot => isOnTrial(plan, slot)).length,
  }
}

/** Slots where a replacement interrupts nothing come first, and those to fall back on last. */
function choose(
  plan: ServicePlan,
  slots: readonly WaitingSlot[],
  queue: readonly WaitingSlot[],
  allowance: Allowance,
): readonly WaitingSlot[] {
  const { fallback, gate } = plan
  const worthOf = ({ state: { task } }: WaitingSlot): number => Number(isTaskHealthy(task)) + Number(fallback.has(task))
  const outgoing = new Set(slots.flatMap(({ state }) => ('successor' in state ? state.task.id : [])))
  const isDisruptive = stopsFirst(plan, slots)
  const chosen: WaitingSlot[] = []
  for (const slot of allowance.slots > 0 ? queue.toSorted((a, b) => worthOf(a) - worthOf(b)) : []) {
    const { task } = slot.state
    if (chosen.length >= Math.min(allowance.slots, isTaskHealthy(task) ? allowance.serving : Infinity)) break
    const isFallback = fallback.has(task) || (fallback.isNeeded && hasLastGoodSpec(plan, task))
    if ((isFallback && chosen.length >= allowance.fallbacks) || (isDisruptive && gate.mustKeep(task, outgoing)))
      continue
    chosen.push(slot)
    outgoing.add(task.id)
  }
  return chosen
}

/** Whether old tasks stop before their successors serve: by the update's order, or for lack of room. */
function stopsFirst(plan: ServicePlan, slots: readonly WaitingSlot[]): boolean {
  const lacksRoom = (task: Task): boolean => task.restart?.excludesPredecessor === true && isOwn(plan, task)
  return configOf(plan.service).order === 'stop-first' || slots.some(({ tasks }) => tasks.some(lacksRoom))
}

/**
 * How many old tasks may wait on standby until the new version has passed. They keep their memory, so their number is
 * limited, except with the default monitor period, which is shorter than a task may take to stop anyway.
 */
function standbyMax({ monitorMs, parallelism }: EffectiveUpdateConfig, slots: number): number {
  return monitorMs <= DEFAULT_UPDATE_MONITOR_MS ? slots : Math.max(2 * parallelism, Math.ceil(slots / 2))
}

/** The update's own tasks that do not serve yet, or whose delay is not over. */
function countBusy(plan: ServicePlan, hasQueue: boolean): number {
  const [own, { delayMs, parallelism }] = [ownTasks(plan), configOf(plan.service)]
  const pauseMs = Math.max(delayMs, hasQueue && own.length <= parallelism ? firstLookMs(plan) : 0)
  return own.filter(task => {
    const doneMs = servingSinceMs(task) ?? (isTerminal(stateOf(task)) ? task.status?.appliedAtMs : undefined)
    return doneMs === undefined ? occupiesSlot(task) : plan.waitsUntil(doneMs + pauseMs)
  }).length
}

/**
 * The slots whose task has the new version and does not serve yet, although this update is not starting it: an earlier
 * update or a restart is. They count, or each change of a label would take down another replica (D-883). A rollback
 * waits only in the slots that it has replaced.
 */
function countStarting(plan: ServicePlan, slots: readonly WaitingSlot[]): number {
  const isRollback = plan.service.updateStatus?.state === 'rollback-started'
  const starting = slots.filter(slot => {
    const task = currentTaskOf(plan, slot)
    if (task?.restart === undefined || isTaskServing(task) || isOwn(plan, task)) return false
    const own = slot.tasks.filter(each => isOwn(plan, each))
    return own.length === 0 ? !isRollback : !failuresIn(plan, slot).some(each => own.includes(each))
  })
  return starting.length + (isRollback ? 0 : countStartingOnPausedNodes(plan))
}

function countStartingOnPausedNodes(plan: ServicePlan): number {
  if (plan.service.spec?.global === undefined) return 0
  return plan
    .tasks()
    .filter(task => task.restart?.byUpdate === true && occupiesSlot(task) && !isAtLeast(stateOf(task), 'running'))
    .filter(task => !isOwn(plan, task) && plan.node(task.nodeId)?.spec?.availability === 'pause')
    .filter(task => plan.waitsUntil((task.meta?.createdAtMs ?? 0) + PAUSED_START_MS)).length
}

function awaitedServices(
  plan: ServicePlan,
  slots: readonly WaitingSlot[],
  queue: readonly WaitingSlot[],
): string | undefined {
  if (plan.order === undefined) return undefined
  if (queue.length > 0) return plan.order.awaitedByUpdate(plan.service.updateStatus)
  return slots.map(slot => currentTaskOf(plan, slot)?.waitsFor).find(services => services !== undefined)
}

/** The wait of an update that only needs a new task to pass. */
function awaitedProof(plan: ServicePlan, slots: readonly WaitingSlot[]): UpdateWait | undefined {
  const isStarting = (task: Task): boolean =>
    occupiesSlot(task) && !isTaskHealthy(task) && task.restart?.excludesPredecessor !== true
  const isWaiting =
    slots.some(({ state }) => plan.fallback.has(state.task)) &&
    slots.some(slot => isOnTrial(plan, slot)) &&
    !ownTasks(plan).some(isStarting)
  return isWaiting ? waitForMonitor(goDuration(configOf(plan.service).monitorMs * 1e6)) : undefined
}
