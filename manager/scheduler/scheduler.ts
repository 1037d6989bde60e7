import { isTaskDesired, isTerminal, stateOf } from '../../src/api/swarm/task-state.ts'
import { abortable } from '../../src/base/async/abort.ts'
import { delayAfter } from '../../src/base/async/backoff.ts'
import { poll } from '../../src/base/async/poll.ts'
import type { Clock } from '../../src/base/clock.ts'
import type { Logger } from '../../src/base/logger.ts'
import { TaskGroup } from '../../src/base/async/task-group.ts'
import { applyWrites } from '../store/apply-writes.ts'
import { followStore } from '../store/follow-store.ts'
import type { ObjectStore, StoreChange, StoreCommit } from '../store/object-store.ts'
import { NO_INVENTORIES, type VolumeInventories } from '../store/volume-inventories.ts'
import { isReconnecting, RECONNECT_MS, RECONNECT_POLL_MS } from '../store/node-status.ts'
import { bindVolumes } from './bind-volumes.ts'
import { LoadTable } from './loads.ts'
import { changesPlacement, placedTask, planPlacements, type Placement } from './plan-placements.ts'

/** Quiet time after a change before planning, so that a service's tasks are placed together; and the longest delay. */
const DEBOUNCE_MS = 50
const DEBOUNCE_MAX_MS = 1_000
/**
 * Tasks written in one store update, which bounds the log entry. More than the allocator's, or pending tasks would pile
 * up until one plan blocks the leader for seconds.
 */
const WRITES_PER_UPDATE_MAX = 750
/** Share of the nodes that a new leader does not wait for. */
const MISSING_SHARE_MAX = 0.1
/** Delays after failed updates. */
const RETRY = { baseMs: 100, maxMs: 5_000 }

/**
 * Places pending tasks on nodes while this manager leads. Keeps the loads of nodes, and skips planning when no change
 * can matter.
 */
export class Scheduler implements AsyncDisposable {
  readonly #store: ObjectStore
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #tasks: TaskGroup
  readonly #inventories: VolumeInventories
  #firstChangeMs: number | undefined
  #lastChangeMs = 0
  #isDue = false
  #unplaced = 0
  #awaitsNeighbours = false
  #wake: (() => void) | undefined
  readonly #table = new LoadTable()
  #onSeen = (): void => {}

  constructor(options: {
    readonly store: ObjectStore
    readonly clock: Clock
    readonly logger: Logger
    readonly inventories?: VolumeInventories
  }) {
    this.#inventories = options.inventories ?? NO_INVENTORIES
    this.#store = options.store
    this.#clock = options.clock
    this.#logger = options.logger.with({ loop: 'scheduler' })
    this.#tasks = new TaskGroup(this.#logger)
  }

  /** Call once. */
  start(): void {
    this.#tasks.run('watch', signal =>
      followStore(
        { store: this.#store, clock: this.#clock, logger: this.#logger },
        commit => {
          this.#table.observe(commit)
          if (this.#isRelevant(commit)) this.#changed(isStepOfUpdate(commit))
          this.#onSeen()
        },
        signal,
      ),
    )
    this.#tasks.run('place', signal => this.#work(signal))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#tasks[Symbol.asyncDispose]()
  }

  #isRelevant({ changes }: StoreCommit): boolean {
    return (
      changes === 'all' ||
      changes.some(
        change =>
          asksForPlace(change) ||
          (this.#unplaced > 0 && mayMakeRoom(change)) ||
          (this.#awaitsNeighbours && mayBeNeighbour(change)),
      )
    )
  }

  #changed(isComplete = false): void {
    const nowMs = this.#clock.monotonicMs()
    // Only after a quiet time, so that a busy cluster still plans for many changes at once.
    this.#isDue ||= isComplete && nowMs - this.#lastChangeMs >= DEBOUNCE_MS
    this.#lastChangeMs = nowMs
    this.#firstChangeMs ??= this.#lastChangeMs
    this.#wake?.()
  }

  async #work(signal: AbortSignal): Promise<void> {
    using _reports = this.#inventories.watch(() => this.#unplaced > 0 && this.#changed())
    await this.#awaitNodes(signal)
    for (let failures = 0; ;) {
      await this.#quiet(signal)
      try {
        await this.#place(signal)
        failures = 0
      } catch (err) {
        signal.throwIfAborted()
        this.#logger.warn('placing failed, trying again', { err })
        this.#changed()
        await this.#clock.sleep(delayAfter(++failures, RETRY), signal)
      }
    }
  }

  /** Waits for the nodes after an election, or the first to register would get all pending tasks. */
  async #awaitNodes(signal: AbortSignal): Promise<void> {
    const areBack = (): boolean => {
      const nodes = this.#store.view().list('node')
      // One of them is usually the lost leader.
      return nodes.filter(isReconnecting).length <= Math.max(1, MISSING_SHARE_MAX * nodes.length)
    }
    await poll(areBack, { clock: this.#clock, signal, intervalMs: RECONNECT_POLL_MS, timeoutMs: RECONNECT_MS })
  }

  /** Resolves after a change once it is quiet, or after the longest delay. */
  async #quiet(signal: AbortSignal): Promise<void> {
    if (this.#firstChangeMs === undefined) await this.#nextChange(signal)
    while (!this.#isDue) {
      const dueMs = Math.min(this.#lastChangeMs + DEBOUNCE_MS, (this.#firstChangeMs ?? 0) + DEBOUNCE_MAX_MS)
      const leftMs = dueMs - this.#clock.monotonicMs()
      if (leftMs <= 0) break
      await this.#clock.sleep(leftMs, signal)
    }
    this.#firstChangeMs = undefined
    this.#isDue = false
  }

  async #nextChange(signal: AbortSignal): Promise<void> {
    signal.throwIfAborted()
    let onAbort = (): void => {}
    try {
      await new Promise<void>((resolve, reject) => {
        this.#wake = resolve
        onAbort = () => reject(signal.reason as Error)
        signal.addEventListener('abort', onAbort, { once: true })
      })
    } finally {
      this.#wake = undefined
      signal.removeEventListener('abort', onAbort)
    }
  }

  async #place(signal: AbortSignal): Promise<void> {
    while (!this.#table.catchUp()) await this.#clock.sleep(0, signal)
    const { view } = this.#table
    if (view === undefined) return
    const nowMs = this.#clock.nowMs()
    const plan = planPlacements(view, nowMs, this.#table.loads(nowMs), this.#inventories)
    this.#unplaced = plan.unplaced
    this.#awaitsNeighbours = plan.awaitsNeighbours
    for (let at = 0; at < plan.placements.length; at += WRITES_PER_UPDATE_MAX) {
      await this.#commit(plan.placements.slice(at, at + WRITES_PER_UPDATE_MAX), signal)
    }
    if (plan.placements.length === 0) return
    this.#logger.debug('placed tasks', { decisions: plan.placements.length, unplaced: plan.unplaced })
    await this.#seeAll(this.#store.view().version, signal)
  }

  /** Waits until the loads include the last plan's placements, which the next plan has to count. */
  async #seeAll(version: number, signal: AbortSignal): Promise<void> {
    while ((this.#table.view?.version ?? 0) < version)
      await abortable(
        new Promise<void>(resolve => {
          this.#onSeen = resolve
        }),
        signal,
      )
  }

  async #commit(placements: readonly Placement[], signal: AbortSignal): Promise<void> {
    const nowMs = this.#clock.nowMs()
    const isOutdated = await this.#store.update(tx => {
      let hasDataMoved = false
      for (const placement of placements) {
        const task = placedTask(tx.get('task', placement.taskId), placement, nowMs)
        if (task === undefined) continue
        const bound = placement.kind === 'assign' ? bindVolumes(tx, task, this.#inventories) : { task, writes: [] }
        hasDataMoved ||= bound === undefined
        if (bound !== undefined)
          applyWrites(tx, [...bound.writes, { action: 'update', kind: 'task', object: bound.task }])
      }
      return hasDataMoved
    }, signal)
    if (isOutdated) this.#changed()
  }
}

/** Whether a task became pending, no longer waits for other services, or is no longer desired. */
function asksForPlace(change: StoreChange): boolean {
  if (change.kind !== 'task' || change.action === 'remove' || stateOf(change.object) !== 'pending') return false
  const { object: task, old } = change
  return (
    old === undefined ||
    stateOf(old) !== 'pending' ||
    isTaskDesired(old) !== isTaskDesired(task) ||
    (old.waitsFor !== undefined && task.waitsFor === undefined)
  )
}

/** The tasks of one step of a rolling update come in one commit, so there are no others to wait for. */
function isStepOfUpdate({ changes }: StoreCommit): boolean {
  const asking = changes === 'all' ? [] : changes.filter(asksForPlace)
  return asking.length > 0 && asking.every(change => change.kind === 'task' && change.object.restart?.byUpdate === true)
}

/** Whether the change may make room for a task that found no node before. */
function mayMakeRoom(change: StoreChange): boolean {
  if (change.kind === 'node') return change.action === 'remove' || changesPlacement(change.object, change.old)
  if (change.kind === 'clustervolume') return true
  // Other names, labels or constraints of services can end an anti-affinity.
  if (change.kind === 'service') return change.object.spec !== change.old?.spec
  if (change.kind !== 'task') return change.kind === 'volume'
  if (change.action === 'remove') return true
  const { object: task, old } = change
  return (
    old !== undefined &&
    (isTerminal(stateOf(old)) !== isTerminal(stateOf(task)) || isTaskDesired(old) !== isTaskDesired(task))
  )
}

/** Whether a task reached a node, which tasks with affinity to it may wait for. */
function mayBeNeighbour(change: StoreChange): boolean {
  return change.kind === 'task' && change.old !== undefined && change.old.nodeId !== change.object.nodeId
}
