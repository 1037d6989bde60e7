import { isDeepStrictEqual } from 'node:util'
import type { StoreView } from '../../../../manager/store/object-store.ts'
import { nodeMeetsConstraints } from '../../../../src/api/swarm/constraint.ts'
import { DRAIN_PLACE_LIMIT_MS, type EffectiveUpdateConfig } from '../../../../src/api/swarm/defaults.ts'
import type { Service, Task } from '../../../../src/api/generated/objects.ts'
import { gpuDemandOf } from '../../../../src/api/swarm/host/gpus.ts'
import { isTaskHealthy, isTerminal, occupiesSlot, stateOf } from '../../../../src/api/swarm/task-state.ts'
import { behaviourOf, isGoodImage } from '../behaviour.ts'
import type { Commit, Observer } from '../feature.ts'
import { describeTasks, isOnPausedNode, isServer, nameOf, rolloutOf, taskImageOf, wantedReplicas } from '../services.ts'
import { REPORT_MS, type World } from '../world.ts'

/**
 * Judges each decision to stop a healthy task by what the containers really do. It reads none of the fields in which
 * the orchestrator keeps its own verdicts.
 */
export class StopObserver implements Observer {
  readonly #world: World
  /** By service id: the slots whose healthy task an update has stopped, until another one serves there or fails. */
  readonly #interrupted = new Map<string, Set<string>>()
  /** By node id. */
  readonly #drainedAtMs = new Map<string, number>()

  constructor(world: World) {
    this.#world = world
  }

  onCommit({ before, view, changes }: Commit): void {
    for (const { kind, action, object } of changes) {
      if (kind === 'node' && object.spec?.availability !== before.get('node', object.id)?.spec?.availability)
        this.#drainedAtMs.set(object.id, this.#world.nowMs)
      if (kind !== 'task') continue
      const [old, service] = [before.get('task', object.id), view.get('service', object.serviceId)]
      if (service === undefined || !isServer(service)) continue
      // Scaling up may use the number of a slot again.
      const isSlotGone = !view
        .tasksOfService(service.id)
        .some(task => slotOf(task) === slotOf(object) && occupiesSlot(task))
      const isScaled = old === undefined ? object.restart === undefined : isSlotGone
      if (isScaled) this.#interrupted.get(service.id)?.delete(slotOf(object))
      if (old === undefined) continue
      const hasFailed = !isTerminal(stateOf(old)) && ['failed', 'rejected', 'complete'].includes(stateOf(object))
      if (hasFailed || (isTaskHealthy(object) && occupiesSlot(object)))
        this.#interrupted.get(service.id)?.delete(slotOf(object))
      const isStopped = occupiesSlot(old) && (action === 'remove' || !occupiesSlot(object))
      const serves = isTaskHealthy(object) && this.#world.containerOf(object.id)?.state === 'healthy'
      if (isStopped && serves && isGoodImage(taskImageOf(object)) && !isExcused(view, service, object))
        this.#onStop(view, service, object)
    }
  }

  #onStop(view: StoreView, service: Service, task: Task): void {
    this.#world.count('a healthy task is stopped')
    const tasks = view.tasksOfService(service.id).filter(occupiesSlot)
    const isReplaced = tasks.some(other => slotOf(other) === slotOf(task) && isTaskHealthy(other))
    // An update's new task may have waited for a place before the drain.
    const isAwaited = (other: Task): boolean =>
      slotOf(other) === slotOf(task) &&
      (other.nodeId !== '' || this.#world.clock.nowMs() - (other.meta?.createdAtMs ?? 0) < DRAIN_PLACE_LIMIT_MS)
    const fault =
      view.get('node', task.nodeId)?.spec?.availability === 'drain'
        ? this.#judgeDrain(service, task, isReplaced || !tasks.some(isAwaited))
        : (this.#judgeLastTask(view, service, task, tasks) ??
          (isReplaced ? undefined : this.#judgeGap(service, task, tasks)))
    if (fault !== undefined)
      this.#world.violate('KeepsServing', `${nameOf(service)}: ${fault}. Its tasks: ${describeTasks(view, service)}`)
  }

  /** With start-first, a drain waits for the successor for some time. */
  #judgeDrain(service: Service, task: Task, isNeedless: boolean): string | undefined {
    const waits =
      service.spec?.update?.order === 'start-first' &&
      rolloutOf(service).order === 'start-first' &&
      task.slot !== 0 &&
      task.volumes === undefined &&
      task.spec?.restart?.condition !== 'none' &&
      !isCrowded(service)
    const waitedMs = this.#world.nowMs - (this.#drainedAtMs.get(task.nodeId) ?? 0)
    const isEarly = waits && !isNeedless && waitedMs + REPORT_MS < DRAIN_PLACE_LIMIT_MS
    return isEarly ? `a drain stops the task of slot ${task.slot} before another serves there` : undefined
  }

  #judgeLastTask(view: StoreView, service: Service, task: Task, others: readonly Task[]): string | undefined {
    const config = rolloutOf(service)
    // The update of a global service can try its version only on nodes that are not paused.
    const open = others.filter(other => !isOnPausedNode(view, other))
    const isOnlyReplica = mustMakeRoom(service) && new Set(open.map(slotOf)).size <= 1
    const isKept = !isOnlyReplica && this.#hasServed(task, config.monitorMs + REPORT_MS)
    if (!isKept || others.some(other => this.#canReplace(other, config))) return undefined
    return `its last good task, in slot ${slotOf(task)}, is stopped`
  }

  /** A task is stopped, and its slot has none that serves. */
  #judgeGap(service: Service, task: Task, others: readonly Task[]): string | undefined {
    const slots = new Set(others.map(slotOf))
    if (!slots.has(slotOf(task))) return undefined
    if (service.updateStatus === undefined && isDeepStrictEqual(task.spec, service.spec?.task) && this.#world.isCalm())
      return `the task of slot ${slotOf(task)} is replaced without a reason`
    const known = [...(this.#interrupted.get(service.id) ?? [])].filter(slot => slots.has(slot))
    const interrupted = new Set([...known, slotOf(task)])
    this.#interrupted.set(service.id, interrupted)
    const allowed = mustMakeRoom(service) ? rolloutOf(service).parallelism || Infinity : 0
    if (interrupted.size <= allowed) return undefined
    return `${interrupted.size} replicas are stopped at once, and its settings allow ${allowed}`
  }

  /** Whether the task is healthy, and either of a good version or of one that has served for the monitor period. */
  #canReplace(task: Task, { monitorMs }: EffectiveUpdateConfig): boolean {
    // A service's first version has had no update to judge it, and may count as good.
    const isFirst =
      this.#world.containers.find(each => each.task.serviceId === task.serviceId)?.image === taskImageOf(task)
    const isProved = isFirst || isGoodImage(taskImageOf(task)) || this.#hasServed(task, monitorMs - REPORT_MS)
    // A task that ends with status 0 after the monitor period has not failed, and its restart takes its place.
    const hasEndedWell = behaviourOf(taskImageOf(task)).kind === 'exits' && this.#hasServed(task, monitorMs - REPORT_MS)
    return hasEndedWell || (isTaskHealthy(task) && (isProved || !this.#world.hasRecovered))
  }

  /** Whether any container of the task's version has been healthy for this long. */
  #hasServed(task: Task, forMs: number): boolean {
    return this.#world.containers.some(
      ({ task: { serviceId }, image, servedMs = -Infinity }) =>
        serviceId === task.serviceId && image === taskImageOf(task) && servedMs >= forMs,
    )
  }
}

/** The limits of the guarantee: a user has asked for the stop, the node is lost, or the task follows its volume. */
function isExcused(view: StoreView, service: Service, task: Task): boolean {
  const node = view.get('node', task.nodeId)
  return (
    node?.status?.state !== 'ready' ||
    wantedReplicas(view, service) === 0 ||
    rolloutOf(service).maxFailureRatio >= 1 ||
    !nodeMeetsConstraints(service.spec?.task?.placement?.constraints, node) ||
    // Scaling down keeps the slots with the data, whichever tasks serve.
    (task.volumes !== undefined && task.desiredState === 'remove') ||
    task.volumes?.ids.some(id => view.get('volume', id)?.move !== undefined) === true
  )
}

function mustMakeRoom(service: Service): boolean {
  return rolloutOf(service).order === 'stop-first' || isCrowded(service)
}

/** Whether a new task may find no room beside the old one. */
function isCrowded({ spec }: Service): boolean {
  return (
    spec?.endpoint?.ports.some(({ publishMode }) => publishMode === 'host') === true ||
    (spec?.task?.placement?.replicasMax ?? 0) > 0 ||
    gpuDemandOf(spec?.task) !== undefined ||
    spec?.task?.container?.mounts.some(({ type }) => type === 'cluster') === true
  )
}

function slotOf(task: Task): string {
  return task.slot === 0 ? task.nodeId : String(task.slot)
}
