import type { EffectiveUpdateConfig } from '../../src/api/swarm/defaults.ts'
import type { Service, Task } from '../../src/api/swarm/objects.ts'
import { isTaskServing, isTerminal, occupiesSlot, stateOf } from '../../src/api/swarm/task-state.ts'
import { dueToHttpErrors } from '../../src/api/swarm/update-messages.ts'
import { awaitedImages } from './awaited-images.ts'
import { awaitsRecovery, inheritedBy, type UpdateSlot } from './failed-slots.ts'
import { isLeaving } from './leave-node.ts'
import { newTask } from './new-task.ts'
import type { ServicePlan } from './service-plan.ts'
import { type Slot, youngest } from './slots.ts'
import { isSpared, stopForSuccessors } from './spared-tasks.ts'
import { isTaskDirty, lacksIngress } from './task-dirty.ts'
import { configOf } from './update-config.ts'
import { awaitedResponses, failingTasks, firstLookMs, pauseAsAsked, slotsBeforePause } from './update-gates.ts'
import { act, complete, dueToFailure, failedTask, monitorMsOf, noteWait, startUpdate } from './update-status.ts'

/**
 * Replaces outdated tasks a few slots at a time, and watches for failures. All state is in the service's update status
 * and in the tasks (TaskRestart.byUpdate), so a new leader continues where the last one stopped (D-121).
 * @param isImmediate replaces all slots at once and keeps no status: for nodes that return after the update, and for
 * scheduled runs
 */
export function updateSlots(
  plan: ServicePlan,
  slots: readonly Slot[],
  { isImmediate }: { readonly isImmediate: boolean },
): void {
  if (plan.service.updateStatus === undefined && slots.every(slot => isCurrent(plan.service, slot))) return
  const split = slots.map(slot => splitSlot(plan, slot))
  for (const slot of split) retireReplaced(plan, slot)
  const own = ownTasks(plan)
  const ownIds = new Set(own.map(({ id }) => id))
  const judged = withoutAcceptedFailures(plan, own)
  // A resume tries again where a task was rejected: its image may be there now.
  const tried = new Set([...judged, ...own.filter(task => stateOf(task) !== 'rejected')].map(({ id }) => id))
  // Each slot is tried once: if a start-first task fails and is not restarted, the old one stays. The HTTP ingress may
  // have been turned on after the update.
  const pending = split.filter(
    ({ slot, clean, dirty }) =>
      clean.length === 0 &&
      dirty.length > 0 &&
      !slot.tasks.some(task => tried.has(task.id) && !lacksIngress(plan.service, task)),
  )
  if (isImmediate) {
    for (const slot of pending) if (!plan.isFull) replace(plan, slot, 'stop-first')
    return
  }
  if (plan.service.updateStatus === undefined && pending.length === 0) return
  startUpdate(plan, pending.length)
  const state = plan.service.updateStatus?.state
  const config = configOf(plan.service)
  if (state === 'paused' || state === 'rollback-paused') {
    // The monitor period of a task that starts during the pause must not begin at the resume.
    if (plan.service.updateStatus?.pausedByUser === true) noteRunning(plan, own, monitorMsOf(config))
    return
  }
  const isRolling = state === 'updating' || state === 'rollback-started'
  const inherited = inheritedBy(plan, split, ownIds)
  if (isRolling && stopsForFailure(plan, judged, withoutAcceptedFailures(plan, inherited.failed), config)) return
  if (isRolling && awaitsRecovery(plan, split, judged, config)) return noteRunning(plan, own, monitorMsOf(config))
  rollOn(plan, split, { own, pending, config, isRolling, inherited: inherited.waiting.length })
}

/** Whether the change is a scheduled run, which needs no rolling update and may end. */
export function isScheduledRun({ schedule, specVersion }: Service): boolean {
  return schedule !== undefined && schedule.runVersion !== 0 && schedule.runVersion === specVersion
}

/** A quick check for the common case, without a look at specs. */
function isCurrent(service: Service, slot: Slot): boolean {
  const task = slot.live[0] ?? youngest(slot)
  return slot.live.length <= 1 && task?.specVersion === service.specVersion && !lacksIngress(service, task)
}

/** Omits the tasks whose last status is from before a user resumed the update in spite of its failures. */
function withoutAcceptedFailures(plan: ServicePlan, tasks: readonly Task[]): readonly Task[] {
  const acceptedAtMs = plan.service.updateStatus?.failuresAcceptedAtMs
  return acceptedAtMs === undefined ? tasks : tasks.filter(task => (task.status?.appliedAtMs ?? 0) > acceptedAtMs)
}

/** Tasks created by this update, without their replacements after failures. */
function ownTasks(plan: ServicePlan): Task[] {
  const { specVersion, updateStatus } = plan.service
  return plan
    .tasks()
    .filter(
      task =>
        task.restart?.byUpdate === true &&
        task.specVersion === specVersion &&
        task.restart.updateStartedAtMs === updateStatus?.startedAtMs,
    )
}

function splitSlot(plan: ServicePlan, slot: Slot): UpdateSlot {
  const candidates = slot.live.length > 0 ? slot.live : [youngest(slot)].filter(task => task !== undefined)
  const isDirty = (task: Task): boolean => isTaskDirty(plan.service, task, plan.node(task.nodeId), plan.plainSpecs)
  return { slot, clean: candidates.filter(task => !isDirty(task)), dirty: candidates.filter(isDirty) }
}

/**
 * Stops the old tasks of a slot once the new one runs; with stop-first, or without room for both, as soon as the new
 * one exists. Of two new tasks the running one stays, unless its node is being drained.
 */
function retireReplaced(plan: ServicePlan, { slot, clean, dirty }: UpdateSlot): void {
  if (clean.length === 0) return
  const staying = clean.length === 1 ? clean : clean.filter(task => !isLeaving(plan, task, slot))
  const kept = staying.find(isTaskServing) ?? staying[0]
  for (const task of staying) if (task !== kept) plan.desire(task, 'shutdown')
  const isStopFirst = configOf(plan.service).order === 'stop-first' || clean.some(hasNoPlaceBeside)
  if (isStopFirst || clean.some(task => isTaskServing(task) && occupiesSlot(task))) {
    for (const task of dirty) stopForSuccessors(plan, task, clean)
  }
}

/**
 * The scheduler found no room for the task until its predecessor stops: a host port is taken, or the maximum per node
 * is reached.
 */
function hasNoPlaceBeside(task: Task): boolean {
  return stateOf(task) === 'pending' && task.restart?.excludesPredecessor === true
}

interface Rollout {
  readonly own: readonly Task[]
  readonly pending: readonly UpdateSlot[]
  readonly config: EffectiveUpdateConfig
  readonly isRolling: boolean
  readonly inherited: number
}

function rollOn(plan: ServicePlan, split: readonly UpdateSlot[], rollout: Rollout): void {
  const { own, config, isRolling, inherited } = rollout
  // Tasks that never started can be replaced at once.
  const unused = rollout.pending.filter(({ dirty }) => dirty.every(task => task.waitsFor !== undefined))
  for (const slot of unused) if (!plan.isFull) replace(plan, slot, 'stop-first')
  const pending = unused.length === 0 ? rollout.pending : rollout.pending.filter(slot => !unused.includes(slot))
  noteRunning(plan, own, monitorMsOf(config))
  const noted = own.map(task => plan.task(task.id) ?? task)
  const isFirstStep = own.length <= config.parallelism && pending.length > 0
  const busy = countBusy(plan, noted, Math.max(config.delayMs, isFirstStep ? firstLookMs(plan) : 0))
  const free = config.parallelism === 0 ? Infinity : config.parallelism - busy
  const wait = (pending.length > 0 ? awaitedServices(plan) : undefined) ?? awaitedResponses(plan, config)
  // With start-first the old task serves during the pull, and the new one may go to another node.
  const fetching = config.order === 'stop-first' ? awaitedImages(plan, pending) : undefined
  noteWait(plan, wait ?? fetching?.message)
  if (wait !== undefined) return
  const beforePause = slotsBeforePause(plan, split)
  let started = 0
  // Slots without a running task first: replacing them interrupts nothing.
  const serves = ({ dirty }: UpdateSlot): boolean => dirty.some(isTaskServing)
  for (const slot of pending.toSorted((a, b) => Number(serves(a)) - Number(serves(b)))) {
    if (started >= beforePause || started >= free - (serves(slot) ? inherited : 0) || plan.isFull) break
    if (fetching !== undefined && serves(slot)) break
    replace(plan, slot, config.order)
    started++
  }
  const isTwofold = split.some(({ slot, clean, dirty }) => clean.length > 0 && dirty.length > 0 && slot.live.length > 1)
  if (!isRolling || busy > 0 || isTwofold) return
  if (pending.length === 0) complete(plan, config)
  else if (beforePause === 0) pauseAsAsked(plan, { own: noted, slots: split.length, left: pending.length }, config)
}

/** The status message of an update that waits for other services. */
function awaitedServices(plan: ServicePlan): string | undefined {
  const awaited = plan.order?.awaitedByUpdate(plan.service.updateStatus)
  return awaited === undefined ? undefined : `update waits for ${awaited}`
}

/** Slots that the update is busy with: their new task does not run yet, or the update delay is not over. */
function countBusy(plan: ServicePlan, own: readonly Task[], delayMs: number): number {
  let busy = 0
  for (const task of own) {
    const doneMs = doneAtMs(task)
    if (doneMs === undefined) {
      if (occupiesSlot(task)) busy++
    } else if (doneMs + delayMs > plan.nowMs) {
      busy++
      plan.wakeAt(doneMs + delayMs)
    }
  }
  return busy
}

function doneAtMs(task: Task): number | undefined {
  if (task.restart !== undefined && task.restart.runningAtMs > 0) return task.restart.runningAtMs
  return isTerminal(stateOf(task)) ? (task.status?.appliedAtMs ?? 0) : undefined
}

/**
 * Stores when a task was first seen running, as the start of the update delay and of the monitor period. A task that
 * became unhealthy within that period counts as never having run, so that it stays a failure while it stops.
 */
function noteRunning(plan: ServicePlan, own: readonly Task[], monitorMs: number): void {
  for (const task of own) {
    if (plan.isFull) return
    const { restart } = task
    if (stateOf(task) !== 'running' || restart === undefined) continue
    const runningAtMs = failedTask(plan, task, monitorMs)
      ? 0
      : restart.runningAtMs || task.status?.appliedAtMs || plan.nowMs
    if (runningAtMs !== restart.runningAtMs)
      plan.update({ ...(plan.task(task.id) ?? task), restart: { ...restart, runningAtMs } })
  }
}

/** Pauses or rolls back the update if its failures exceed the ratio. @returns whether it did */
function stopsForFailure(
  plan: ServicePlan,
  own: readonly Task[],
  inherited: readonly Task[],
  config: EffectiveUpdateConfig,
): boolean {
  if (config.failureAction === 'continue') return false
  const failed = [...inherited, ...own.filter(task => failedTask(plan, task, monitorMsOf(config)))]
  const failing = failingTasks(plan).filter(({ taskId }) => !failed.some(({ id }) => id === taskId))
  const because = [...failing.map(dueToHttpErrors), ...failed.map(dueToFailure)]
  const last = because.at(-1)
  const total = Math.max(1, plan.service.updateStatus?.dirtySlotsTotal ?? 0)
  if (last === undefined || because.length / total <= config.maxFailureRatio) return false
  act(plan, config.failureAction, last)
  return true
}

/**
 * Creates the new task of a slot. stop-first: it waits until the old one has stopped. start-first: it runs beside the
 * old one.
 */
function replace(plan: ServicePlan, { slot, dirty }: UpdateSlot, order: 'stop-first' | 'start-first'): void {
  const isStartFirst = order === 'start-first'
  // An interrupted update may have left two old tasks: the running one counts.
  const predecessor = dirty.find(task => stateOf(task) === 'running') ?? dirty.at(-1)
  for (const task of dirty)
    if (isStartFirst ? task !== predecessor : !isSpared(plan, task)) plan.desire(task, 'shutdown')
  plan.create(
    newTask({
      id: plan.createId(),
      service: plan.service,
      cluster: plan.cluster,
      nowMs: plan.nowMs,
      slot: slot.number,
      nodeId: slot.nodeId,
      desiredState: isStartFirst ? 'running' : 'ready',
      restart: {
        predecessorId: predecessor?.id ?? '',
        notBeforeMs: plan.nowMs,
        waitForPredecessor: !isStartFirst,
        byUpdate: true,
        updateStartedAtMs: plan.service.updateStatus?.startedAtMs ?? 0,
        runningAtMs: 0,
      },
    }),
  )
}
