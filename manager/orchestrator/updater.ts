import { hasFailedUpdate, isRolling } from '../../src/api/swarm/update-state.ts'
import { DEFAULT_UPDATE_MONITOR_MS, type EffectiveUpdateConfig } from '../../src/api/swarm/defaults.ts'
import type { Service, Task } from '../../src/api/generated/objects.ts'
import {
  hasEndedByItself,
  isTaskHealthy,
  isTerminal,
  occupiesNode,
  occupiesSlot,
  stateOf,
} from '../../src/api/swarm/task-state.ts'
import { dueToHttpErrors, waitsForProof, dueToFailure } from '../../src/api/swarm/update-messages.ts'
import { goDuration } from '../../src/base/duration.ts'
import { awaitedImages, nextImageOf } from './awaited-images.ts'
import { awaitsRecovery, inheritedBy, type UpdateSlot } from './failed-slots.ts'
import { hasLastGoodSpec } from './fallback.ts'
import { isLeaving } from './leave-node.ts'
import { newTask } from './new-task.ts'
import { retireReplaced } from './retire-replaced.ts'
import type { ServicePlan } from './service-plan.ts'
import { type Slot, youngest } from './slots.ts'
import { lacksAddress } from './stop-gate.ts'
import { lacksIngress } from './task-dirty.ts'
import { configOf, isScheduledRun } from './update-config.ts'
import { awaitedResponses, failingTasks, firstLookMs, pauseAsAsked, slotsBeforePause } from './update-gates.ts'
import { acceptWithoutUpdate, complete, enforceDeadline } from './update-progress.ts'
import { act, failedTask, monitorMsOf, noteRollbackWait, noteWait, startUpdate } from './update-status.ts'

/**
 * Replaces outdated tasks a few slots at a time, and watches for failures. All state is in the service's update status
 * and in the tasks (TaskRestart.byUpdate), so a new leader continues where the last one stopped (D-121).
 * @param isImmediate replaces all slots at once and keeps no status: for nodes that return after the update, and for
 * scheduled runs
 * @param excluded the number of nodes that keep the task of a global service, although its new constraints exclude them
 */
export function updateSlots(
  plan: ServicePlan,
  slots: readonly Slot[],
  { isImmediate, excluded = 0 }: { readonly isImmediate: boolean; readonly excluded?: number },
): void {
  const { updateStatus, lastGood } = plan.service
  if (updateStatus === undefined && lastGood === undefined && slots.every(slot => isCurrent(plan.service, slot))) return
  plan.recount()
  const split = slots.map(slot => splitSlot(plan, slot))
  const own = ownTasks(plan)
  const judged = withoutAcceptedFailures(plan, own)
  // Each slot is tried once, and again after a resume: if a start-first task fails and is not restarted, the old one
  // stays. The HTTP ingress may have been turned on after the update.
  const tried = new Set(judged.filter(hasEndedByItself).map(({ id }) => id))
  const pending = split.filter(
    ({ slot, clean, dirty }) =>
      clean.length === 0 &&
      dirty.length > 0 &&
      !slot.tasks.some(task => tried.has(task.id) && !lacksIngress(plan.service, task)),
  )
  const twofold = split.filter(({ clean, dirty }) => clean.length > 0 && dirty.length > 0)
  if (!isImmediate) startUpdate(plan, pending.length + twofold.length + excluded)
  const config = configOf(plan.service)
  const inherited = inheritedBy(plan, split, new Set(own.map(({ id }) => id)))
  const failed = withoutAcceptedFailures(plan, inherited.failed)
  // Failures are judged first, so that no old task is stopped for a version that has just failed.
  if (!isImmediate && isRolling(plan.service) && stopsForFailure(plan, judged, failed, config)) return
  const obstacle =
    excluded > 0 && split.length === 0 ? 'no active node meets its constraints' : missingImage(plan, twofold)
  if (obstacle !== undefined && isRolling(plan.service)) return act(plan, config.failureAction, `because ${obstacle}`)
  retireReplaced(plan, split)
  acceptWithoutUpdate(plan, split)
  if (isImmediate) {
    // The task of a node that was paused may still serve.
    const serves = ({ dirty }: UpdateSlot): boolean => dirty.some(isTaskHealthy) && !isScheduledRun(plan.service)
    for (const slot of pending) if (!plan.isFull) replace(plan, slot, serves(slot) ? config.order : 'stop-first')
    return
  }
  if (plan.service.updateStatus === undefined || hasFailedUpdate(plan.service)) return
  // Also during a pause on request: the monitor period of a task that starts then must not begin at the resume.
  noteRunning(plan, own, monitorMsOf(config))
  if (plan.service.updateStatus.pausedByUser === true) return
  const isRecovering = isRolling(plan.service) && awaitsRecovery(plan, split, judged, config)
  if (!isRecovering) rollOn(plan, split, { own: ownTasks(plan), pending, config, inherited: inherited.waiting.length })
  if (isRolling(plan.service)) enforceDeadline(plan, split, ownTasks(plan), awaitedServices(plan, split, pending))
}

/** A successor that waits for its predecessor's place never pulls, so a failed early pull counts as its failure. */
function missingImage(plan: ServicePlan, twofold: readonly UpdateSlot[]): string | undefined {
  const task = twofold
    .filter(({ clean }) => clean.every(each => excludesPredecessor(each) && !occupiesNode(each)))
    .flatMap(({ dirty }) => dirty)
    .find(each => isTaskHealthy(each) && nextImageOf(plan, each) === 'missing')
  if (task === undefined || configOf(plan.service).maxFailureRatio >= 1) return undefined
  const host = plan.node(task.nodeId)?.description?.hostname || task.nodeId
  return `${host} failed to pull ${plan.service.spec?.task?.container?.image}`
}

/** A quick check for the common case, without a look at specs. */
function isCurrent(service: Service, slot: Slot): boolean {
  const task = slot.live[0] ?? youngest(slot)
  const isOnly = slot.live.length <= 1 && task?.standby !== true
  return isOnly && task?.specVersion === service.specVersion && !lacksIngress(service, task)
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
  const isDirty = (task: Task): boolean => plan.isDirty(task)
  return { slot, clean: candidates.filter(task => !isDirty(task)), dirty: candidates.filter(isDirty) }
}

interface Rollout {
  readonly own: readonly Task[]
  readonly pending: readonly UpdateSlot[]
  readonly config: EffectiveUpdateConfig
  readonly inherited: number
}

function rollOn(plan: ServicePlan, split: readonly UpdateSlot[], rollout: Rollout): void {
  const { own, config, inherited } = rollout
  // Tasks that never started can be replaced at once.
  const unused = rollout.pending.filter(({ dirty }) => dirty.every(task => task.waitsFor !== undefined))
  for (const slot of unused) if (!plan.isFull) replace(plan, slot, 'stop-first')
  const pending = unused.length === 0 ? rollout.pending : rollout.pending.filter(slot => !unused.includes(slot))
  const isFirstStep = own.length <= config.parallelism && pending.length > 0
  const busy = countBusy(plan, own, Math.max(config.delayMs, isFirstStep ? firstLookMs(plan) : 0))
  const step = config.parallelism || Infinity
  const services = awaitedServices(plan, split, pending)
  noteRollbackWait(plan, services)
  const wait = services === undefined ? awaitedResponses(plan, config) : `update waits for ${services}`
  // With start-first the old task serves during the pull, and the new one may go to another node.
  const fetching = config.order === 'stop-first' ? awaitedImages(plan, pending) : undefined
  if (wait !== undefined) return noteWait(plan, wait)
  const beforePause = slotsBeforePause(plan, split)
  const failed = new Set(own.filter(task => failedTask(plan, task, monitorMsOf(config))).map(({ id }) => id))
  const tolerated = new Set(split.filter(({ slot }) => slot.tasks.some(({ id }) => failed.has(id))))
  const onTrial = split.filter(
    slot => slot.clean.some(task => task.restart !== undefined) && !tolerated.has(slot),
  ).length
  // Where the old task stops first, one step is enough to try the new version. The only replica has to make room.
  const isDisruptive = split.length > 1 && (config.order === 'stop-first' || own.some(excludesPredecessor))
  const trialsMax = isDisruptive ? step : step + standbyMax(config, split.length)
  const outgoing = new Set(split.flatMap(({ clean, dirty }) => (clean.length > 0 ? dirty.map(({ id }) => id) : [])))
  let started = 0
  for (const slot of pending.toSorted((a, b) => valueOf(plan, a) - valueOf(plan, b))) {
    const serves = slot.dirty.some(isTaskHealthy)
    if (started >= beforePause || started >= step - busy - (serves ? inherited : 0) || plan.isFull) break
    if (fetching !== undefined && serves) break
    const mayTry = (task: Task): boolean =>
      onTrial + started < trialsMax
        ? !isDisruptive || plan.fallback.mayStop(task, outgoing)
        : !plan.fallback.has(task) && !(plan.fallback.isNeeded && hasLastGoodSpec(plan, task))
    if (!slot.dirty.every(mayTry) || isHandingOver(plan, slot)) continue
    replace(plan, slot, config.order)
    for (const { id } of slot.dirty) outgoing.add(id)
    started++
  }
  const isIdle =
    started === 0 && own.every(task => !occupiesSlot(task) || isTaskHealthy(task) || excludesPredecessor(task))
  const awaitsProof = isIdle && split.some(({ dirty }) => dirty.some(task => plan.fallback.has(task)))
  noteWait(
    plan,
    fetching?.message ?? (awaitsProof && onTrial > 0 ? waitsForProof(goDuration(config.monitorMs * 1e6)) : undefined),
  )
  if (!isRolling(plan.service) || busy > 0 || unused.length > 0) return
  if (
    started + onTrial === 0 &&
    pending.some(({ dirty }) => dirty.some(task => !plan.fallback.mayStop(task, outgoing)))
  )
    failIfHopeless(plan, config)
  if (pending.length === 0) complete(plan, split, tolerated, config)
  else if (beforePause === 0 && split.every(({ clean, dirty }) => clean.length === 0 || dirty.length === 0))
    pauseAsAsked(plan, { own, slots: split.length, left: pending.length }, config)
}

/**
 * How many old tasks may wait on standby until the new version has proved itself. They keep their memory, so their
 * number is limited, except with the default monitor period, which is shorter than a task may take to stop anyway.
 */
function standbyMax({ monitorMs, parallelism }: EffectiveUpdateConfig, slots: number): number {
  return monitorMs <= DEFAULT_UPDATE_MONITOR_MS ? slots : Math.max(2 * parallelism, Math.ceil(slots / 2))
}

/**
 * An update whose failures were all tolerated has only the last old task left, which must not stop. It fails when a
 * restarted task fails again, rather than at its progress deadline.
 */
function failIfHopeless(plan: ServicePlan, { failureAction }: EffectiveUpdateConfig): void {
  const startedAtMs = plan.service.updateStatus?.startedAtMs ?? 0
  const again = withoutAcceptedFailures(plan, plan.tasks()).findLast(
    task =>
      hasEndedByItself(task) &&
      task.restart?.byUpdate === false &&
      (task.meta?.createdAtMs ?? 0) >= startedAtMs &&
      !plan.isDirty(task),
  )
  if (again !== undefined && failureAction !== 'continue') act(plan, failureAction, dueToFailure(again))
}

/** The order in which slots are replaced: first those where that interrupts nothing, last those to fall back on. */
function valueOf(plan: ServicePlan, { dirty }: UpdateSlot): number {
  return Number(dirty.some(isTaskHealthy)) + Number(dirty.some(task => plan.fallback.has(task)))
}

function excludesPredecessor({ restart }: Task): boolean {
  return restart?.excludesPredecessor === true
}

/** Whether an old task on a drained node waits for its successor of the same version, or that for its place. */
function isHandingOver(plan: ServicePlan, { slot, dirty }: UpdateSlot): boolean {
  const isHeir = (task: Task): boolean =>
    task.restart?.besideSinceMs !== undefined &&
    (lacksAddress(task) || (excludesPredecessor(task) && stateOf(task) === 'pending'))
  return dirty.some(task => isHeir(task) || (dirty.length > 1 && isLeaving(plan, task, slot)))
}

/** The other services that an update or rollback waits for, as the text after "waits for". */
function awaitedServices(
  plan: ServicePlan,
  split: readonly UpdateSlot[],
  pending: readonly UpdateSlot[],
): string | undefined {
  if (plan.order === undefined) return undefined
  return pending.length > 0
    ? plan.order.awaitedByUpdate(plan.service.updateStatus)
    : split.flatMap(({ clean }) => clean).find(task => task.waitsFor !== undefined)?.waitsFor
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
 * Creates the new task of a slot. stop-first: it prepares, and waits until the gate has stopped the old one.
 * start-first: it runs beside the old one.
 */
function replace(plan: ServicePlan, { slot, dirty }: UpdateSlot, order: 'stop-first' | 'start-first'): void {
  const isStartFirst = order === 'start-first'
  // An interrupted update may have left two old tasks: the running one counts, and of two such the one to fall back on.
  const ranked = dirty.toSorted((a, b) => Number(plan.fallback.has(b)) - Number(plan.fallback.has(a)))
  const predecessor =
    ranked.find(task => stateOf(task) === 'running') ?? dirty.find(task => plan.fallback.has(task)) ?? dirty.at(-1)
  // A task that is still starting stays too, since the new one may never get a place.
  const isKept = (task: Task): boolean =>
    task === predecessor && (isStartFirst || (occupiesNode(task) && task.waitsFor === undefined))
  for (const task of dirty) if (!isKept(task)) plan.gate.stopNow(task)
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
