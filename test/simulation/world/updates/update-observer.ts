import type { StoreView } from '../../../../manager/store/object-store.ts'
import { nodeMeetsConstraints } from '../../../../src/api/swarm/constraint.ts'
import { updateConfigOf, type EffectiveUpdateConfig } from '../../../../src/api/swarm/defaults.ts'
import type { Service, Task } from '../../../../src/api/swarm/objects.ts'
import { isTaskHealthy, isTerminal, occupiesSlot, stateOf } from '../../../../src/api/swarm/task-state.ts'
import { behaviourOf, isGoodImage } from '../behaviour.ts'
import type { Commit, Observer } from '../feature.ts'
import { describeTasks, imageOf, isServer, nameOf, taskImageOf, wantedReplicas } from '../services.ts'
import type { World } from '../world.ts'

/** The time for which a crash may be unknown to the leader, in a cluster without faults. */
const REPORT_MS = 500
/** After a fault, the leader's knowledge is fresh again within this time. */
const RECOVERY_MS = 60_000

/**
 * Judges each decision to stop a healthy task, and each automatic rollback, by what the containers really do. It reads
 * none of the fields in which the orchestrator keeps its own verdicts.
 */
export class UpdateObserver implements Observer {
  readonly #world: World
  /** By service id: the slots whose healthy task an update has stopped, until another one serves there or fails. */
  readonly #interrupted = new Map<string, Set<string>>()
  /** By service id: the last image whose update has completed, or that has served since the service was created. */
  readonly #lastGood = new Map<string, string>()

  constructor(world: World) {
    this.#world = world
  }

  onCommit({ before, view, changes }: Commit): void {
    for (const change of changes) {
      if (change.kind === 'service' && change.action !== 'remove') this.#onService(view, change.object, change.old)
      if (change.kind !== 'task') continue
      const task = change.object
      const [old, service] = [before.get('task', task.id), view.get('service', task.serviceId)]
      if (old === undefined || service === undefined || !isServer(service)) continue
      const hasFailed = !isTerminal(stateOf(old)) && ['failed', 'rejected', 'complete'].includes(stateOf(task))
      if (hasFailed || (isTaskHealthy(task) && occupiesSlot(task)))
        this.#interrupted.get(service.id)?.delete(slotOf(task))
      const isStopped = occupiesSlot(old) && (change.action === 'remove' || !occupiesSlot(task))
      if (isStopped && isTaskHealthy(task) && isGoodImage(taskImageOf(task))) this.#onStop(view, service, task)
    }
  }

  #onStop(view: StoreView, service: Service, task: Task): void {
    const config = configOf(service)
    const node = view.get('node', task.nodeId)
    const isAskedFor =
      wantedReplicas(view, service) === 0 ||
      config.maxFailureRatio >= 1 ||
      (node !== undefined && !nodeMeetsConstraints(service.spec?.task?.placement?.constraints, node))
    const isDrained = node?.spec?.availability === 'drain'
    const isMoved = task.volumes?.ids.some(id => view.get('volume', id)?.move !== undefined) === true
    // A drain is a request too. Only with start-first does it wait for the successor, and only for some time.
    if (node?.status?.state === 'down' || node === undefined || isAskedFor || isDrained || isMoved) return
    this.#world.count('a healthy task is stopped')
    const tasks = view.tasksOfService(service.id).filter(occupiesSlot)
    const mustMakeRoom = config.order === 'stop-first' || isCrowded(service)
    const slots = new Set(tasks.map(slotOf))
    const isKept = !(mustMakeRoom && slots.size <= 1) && this.#hasServed(task, config.monitorMs + REPORT_MS)
    if (isKept && !tasks.some(other => this.#canReplace(other, config)))
      this.#violate(view, service, `its last good task, in slot ${slotOf(task)}, is stopped`)
    if (tasks.some(other => slotOf(other) === slotOf(task) && isTaskHealthy(other)) || !slots.has(slotOf(task))) return
    const known = [...(this.#interrupted.get(service.id) ?? [])].filter(slot => slots.has(slot))
    const interrupted = new Set([...known, slotOf(task)])
    this.#interrupted.set(service.id, interrupted)
    const allowed = mustMakeRoom ? config.parallelism || Infinity : 0
    if (interrupted.size > allowed)
      this.#violate(
        view,
        service,
        `${interrupted.size} replicas are stopped at once, and its settings allow ${allowed}`,
      )
  }

  /** Whether the task is healthy, and either of a good version or of one that has served for the monitor period. */
  #canReplace(task: Task, { monitorMs }: EffectiveUpdateConfig): boolean {
    const isProved = isGoodImage(taskImageOf(task)) || this.#hasServed(task, monitorMs - REPORT_MS)
    return isTaskHealthy(task) && (isProved || !this.#world.isCalm(RECOVERY_MS))
  }

  /** Whether any container of the task's version has been healthy for this long. */
  #hasServed(task: Task, forMs: number): boolean {
    return this.#world.containers.some(
      ({ task: { serviceId }, image, servedMs = -Infinity }) =>
        serviceId === task.serviceId && image === taskImageOf(task) && servedMs >= forMs,
    )
  }

  #onService(view: StoreView, service: Service, old: Service | undefined): void {
    const [state, image] = [service.updateStatus?.state, imageOf(service.spec)]
    if (state !== old?.updateStatus?.state || service.updateStatus?.message !== old?.updateStatus?.message)
      this.#world.log(`  ${nameOf(service)} (${image}): ${service.updateStatus?.message ?? 'no update'}`)
    if (state === old?.updateStatus?.state) return
    if (state !== undefined) this.#world.count(`update: ${state}`)
    const hasRun = view.tasksOfService(service.id).some(task => isTaskHealthy(task) && taskImageOf(task) === image)
    if (state?.endsWith('completed') === true && hasRun) this.#lastGood.set(service.id, image)
    const isAutomatic = state === 'rollback-started' && service.updateStatus?.message.startsWith('update rolled back')
    const good = this.#lastGood.get(service.id) ?? this.#firstImage(service)
    if (isAutomatic === true && good !== undefined && isGoodImage(good) && cannotServe(image, configOf(service)))
      this.#world.violate('DeploysWhole', `${nameOf(service)} rolls back to ${image}, although ${good} has run well`)
  }

  #firstImage(service: Service): string | undefined {
    const first = this.#world.containers.find(({ task }) => task.serviceId === service.id)
    return (first?.servedMs ?? 0) > configOf(service).monitorMs + REPORT_MS ? first?.image : undefined
  }

  #violate(view: StoreView, service: Service, what: string): void {
    this.#world.violate('KeepsServing', `${nameOf(service)}: ${what}. Its tasks: ${describeTasks(view, service)}`)
  }
}

function configOf({ spec, updateStatus }: Service): EffectiveUpdateConfig {
  return updateConfigOf(updateStatus?.state.startsWith('rollback') === true ? spec?.rollback : spec?.update)
}

/** Whether no task of the image can last for the monitor period. */
function cannotServe(image: string, { monitorMs }: EffectiveUpdateConfig): boolean {
  const behaviour = behaviourOf(image)
  return 'afterMs' in behaviour ? behaviour.afterMs < monitorMs : !['app', 'errors'].includes(behaviour.kind)
}

/** Whether a new task may find no room beside the old one. */
function isCrowded({ spec }: Service): boolean {
  return (
    spec?.endpoint?.ports.some(({ publishMode }) => publishMode === 'host') === true ||
    (spec?.task?.placement?.replicasMax ?? 0) > 0 ||
    (spec?.task?.resources?.reservations?.memoryBytes ?? 0) > 0
  )
}

function slotOf(task: Task): string {
  return task.slot === 0 ? task.nodeId : String(task.slot)
}
