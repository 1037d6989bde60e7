import { isMovingForward } from '../../src/api/swarm/update-state.ts'
import { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import { orReason } from '../../src/api/swarm/labels/label-values.ts'
import type { Cluster, Node, Outcome, Service, Task, TaskState } from '../../src/api/generated/objects.ts'
import type { ServiceSpec } from '../../src/api/generated/specs.ts'
import { taskSlotText } from '../../src/api/swarm/task-name.ts'
import { compareTaskStates } from '../../src/api/swarm/task-state.ts'
import { checkRollback } from '../control/check-spec.ts'
import { isMigration, migrationsUsing } from '../start-order/condition.ts'
import type { AdmissionHooks } from '../store/admission-hooks.ts'
import type { StoreView, StoreWrite } from '../store/object-store.ts'
import type { Decision } from '../store/reconciler.ts'
import { StartOrder } from '../start-order/start-order.ts'
import { withInheritedHostname } from '../store/replica-hostnames.ts'
import { runningOutcome } from '../store/rollout.ts'
import { respondersOf } from '../start-order/responders.ts'
import { Fallback } from './fallback.ts'
import { endReasonOf } from './restart-task.ts'
import { slotData, type SlotData } from './slot-data.ts'
import { groupSlots, slotOf, type Slot } from './slots.ts'
import { StopGate, type StopReason } from './stop-gate.ts'
import { isTaskDirty, type PlainSpecs } from './task-dirty.ts'
import { volumeHold } from './volume-hold.ts'

/**
 * Limits the writes of one decision, and so its log entry to about a megabyte. Larger jobs continue with the next
 * decision.
 */
export const WRITES_PER_DECISION_MAX = 1_000

/**
 * A service and its tasks during one decision: later steps see the writes that earlier ones planned. Lives for one call
 * of decide().
 */
export class ServicePlan {
  /** The store without the planned writes. */
  readonly view: StoreView
  readonly nowMs: number
  readonly createId: () => string
  /** By reason: the ids of the serving tasks that this decision stops without the gate's consent. */
  readonly forcedStops = new Map<StopReason, string[]>()
  /** Further lines for the manager's log. */
  readonly notes: NonNullable<Decision['notes']>[number][] = []
  /** Absent: the service depends on no other. */
  readonly order: StartOrder | undefined
  /** Some tasks are marked as waiting for other services. */
  readonly hasWaiting: boolean
  readonly #plainSpecs: PlainSpecs = new Map()
  readonly #hooks: readonly AdmissionHooks[]
  readonly #tasks: Map<string, Task>
  readonly #writes = new Map<string, StoreWrite>()
  /** Cached until a task changes. */
  #slots: { readonly by: 'number' | 'node'; readonly slots: readonly Slot[] } | undefined
  /** By taskSlotText(): the ids of the tasks that this decision creates. */
  readonly #created = new Map<string, string[]>()
  /** Cached results of isDirty(), until the spec changes. */
  readonly #dirty = new Map<Task, boolean>()
  readonly #nodes = new Map<string, Node | undefined>()
  #service: Service
  #fallback: Fallback | undefined
  #gate: StopGate | undefined
  #migrations: readonly Task[] | undefined
  #hasResponders: boolean | undefined
  #isMigration: boolean | undefined
  #wakeAtMs = Infinity

  constructor(options: {
    readonly view: StoreView
    readonly hooks: readonly AdmissionHooks[]
    readonly service: Service
    readonly nowMs: number
    readonly createId: () => string
  }) {
    this.view = options.view
    this.#hooks = options.hooks
    this.#service = options.service
    this.nowMs = options.nowMs
    this.createId = options.createId
    const tasks = options.view.tasksOfService(options.service.id)
    this.#tasks = new Map(tasks.map(task => [task.id, task]))
    this.hasWaiting = tasks.some(task => task.waitsFor !== undefined)
    this.order = StartOrder.of(options.service, {
      view: options.view,
      nowMs: options.nowMs,
      isCurrent: (service, task) => !isTaskDirty(service, task, this.node(task.nodeId)),
    })
  }

  get service(): Service {
    return this.#service
  }
  get cluster(): Cluster | undefined {
    return this.view.cluster()
  }
  /** The old tasks that an update must not stop yet. */
  get fallback(): Fallback {
    return (this.#fallback ??= new Fallback(this))
  }
  /**
   * True when the decision has enough writes. Steps check it between slots, so that the writes of one slot stay
   * together.
   */
  get isFull(): boolean {
    return this.#writes.size >= WRITES_PER_DECISION_MAX
  }

  get gate(): StopGate {
    return (this.#gate ??= new StopGate(this))
  }

  /** Has the gate and the fallback count the tasks anew, after a step that has replaced some. */
  recount(): void {
    this.#gate = this.#fallback = undefined
  }

  /** Whether another service waits for this one to complete. */
  get isMigration(): boolean {
    return (this.#isMigration ??= isMigration(this.view, this.#service))
  }

  get isJudgedByResponses(): boolean {
    if (!isMovingForward(this.#service)) return false
    return (this.#hasResponders ??= respondersOf(this.view, this.#service, new ServiceRoutes()).length > 0)
  }

  /** See migrationsUsing(). */
  get migrations(): readonly Task[] {
    return (this.#migrations ??= migrationsUsing(this.view, this.#service.id))
  }

  newRollout(): Outcome {
    return runningOutcome(this.view, this.nowMs)
  }

  node(id: string): Node | undefined {
    if (!this.#nodes.has(id)) this.#nodes.set(id, this.view.get('node', id))
    return this.#nodes.get(id)
  }

  volumeHold(task: Task): ReturnType<typeof volumeHold> {
    return volumeHold(this.view, task)
  }

  slotData(): SlotData | undefined {
    return slotData(this.view, this.#service)
  }

  /** Why the service cannot return to an earlier spec; undefined if it can. */
  rollbackFault(earlier: ServiceSpec | undefined): string | undefined {
    return orReason(() => checkRollback(this.view, this.#hooks, this.#service, earlier)) ?? undefined
  }

  isDirty(task: Task): boolean {
    let isDirty = this.#dirty.get(task)
    isDirty ??= isTaskDirty(this.#service, task, this.node(task.nodeId), this.#plainSpecs)
    if (task.specVersion !== this.#service.specVersion) this.#dirty.set(task, isDirty)
    return isDirty
  }

  /** Whether a desired task has ended, its volumes move, or it has to leave its node. */
  mustEnd(task: Task): boolean {
    return endReasonOf(this, task) !== undefined
  }

  has(kind: 'secret' | 'config', id: string): boolean {
    return this.view.get(kind, id) !== undefined
  }
  nodes(): readonly Node[] {
    return this.view.list('node')
  }
  tasks(): Task[] {
    return [...this.#tasks.values()]
  }
  task(id: string): Task | undefined {
    return this.#tasks.get(id)
  }

  /** The slots with all planned writes. */
  slots(by: 'number' | 'node'): readonly Slot[] {
    if (this.#slots?.by !== by) this.#slots = { by, slots: groupSlots(this.#tasks.values(), by) }
    return this.#slots.slots
  }

  /** One slot with all planned writes. */
  refresh({ number, nodeId, tasks }: Slot): Slot {
    const ids = new Set([
      ...tasks.map(({ id }) => id),
      ...(this.#created.get(taskSlotText({ slot: number, nodeId })) ?? []),
    ])
    return slotOf(
      [...ids].flatMap(id => this.#tasks.get(id) ?? []),
      nodeId,
    )
  }

  create(made: Task): void {
    const task = withInheritedHostname(made, id => this.#tasks.get(id))
    this.#created.set(taskSlotText(task), [...(this.#created.get(taskSlotText(task)) ?? []), task.id])
    this.#slots = undefined
    this.#tasks.set(task.id, task)
    this.#writes.set(task.id, { action: 'create', kind: 'task', object: task })
  }

  update(task: Task): void {
    const action = this.#writes.get(task.id)?.action === 'create' ? 'create' : 'update'
    this.#slots = undefined
    this.#tasks.set(task.id, task)
    this.#writes.set(task.id, { action, kind: 'task', object: task })
  }

  remove(task: Task): void {
    this.#slots = undefined
    this.#tasks.delete(task.id)
    if (this.#writes.get(task.id)?.action === 'create') this.#writes.delete(task.id)
    else this.#writes.set(task.id, { action: 'remove', kind: 'task', id: task.id })
  }

  /** Raises the desired state, which never goes back. Only the gate may stop a task. */
  desire(task: Task, desiredState: TaskState): void {
    const current = this.#tasks.get(task.id) ?? task
    if (compareTaskStates(current.desiredState, desiredState) < 0) this.update({ ...current, desiredState })
  }

  updateService(service: Service): void {
    if (service.spec !== this.#service.spec) this.#dirty.clear()
    this.#service = service
    this.#writes.set(service.id, { action: 'update', kind: 'service', object: service })
  }

  /** Schedules another decision on this service at `atMs`; the earliest call counts. */
  wakeAt(atMs: number): void {
    this.#wakeAtMs = Math.min(this.#wakeAtMs, atMs)
  }

  /** Whether `atMs` has yet to come. If so, it schedules a decision for then. */
  waitsUntil(atMs: number): boolean {
    if (atMs > this.nowMs) this.wakeAt(atMs)
    return atMs > this.nowMs
  }

  decision(): Decision {
    const writes = [...this.#writes.values()]
    const wakeAtMs = this.isFull ? this.nowMs : Math.min(this.#wakeAtMs, this.order?.lookAgainMs ?? Infinity)
    const stops = [...this.forcedStops].map(([reason, ids]) => ({
      message: 'stopped serving tasks',
      fields: { service: this.#service.spec?.annotations?.name, reason, count: ids.length, first: ids[0] },
    }))
    const notes = [...stops, ...this.notes]
    return { writes, ...(wakeAtMs !== Infinity && { wakeAtMs }), ...(notes.length > 0 && { notes }) }
  }
}
