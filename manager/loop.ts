import { delayAfter } from '../src/base/async/backoff.ts'
import type { Clock, Timer } from '../src/base/clock.ts'
import { ShoalError } from '../src/base/errors.ts'
import type { Logger } from '../src/base/logger.ts'
import { TaskGroup } from '../src/base/async/task-group.ts'
import { WorkQueue } from '../src/base/async/work-queue.ts'
import { applyWrites } from './store/apply-writes.ts'
import { followStore } from './store/follow-store.ts'
import type { ObjectStore, StoreCommit } from './store/object-store.ts'
import type { Decision, Reconciler } from './store/reconciler.ts'

/** Keys worked in one store update: a bound on how long one transaction computes. */
const KEYS_PER_UPDATE_MAX = 64
/**
 * An update takes no further key after so many writes, which bounds its log entry. The decider bounds the writes of one
 * key.
 */
const WRITES_PER_UPDATE_MAX = 500
/**
 * After deciding for so long a loop lets others work. Decisions without writes wait for nothing, so a new leader would
 * go through all its tasks without a heartbeat.
 */
const BUSY_MAX_MS = 25
/** Delay before a failed key is retried. */
const BACKOFF = { baseMs: 1_000, maxMs: 30_000 }
/** Longest timer, so that none overflows; a wake-up that is too early does no harm. */
const WAKE_DELAY_MAX_MS = 3_600_000

interface Outcome {
  readonly key: string
  readonly wakeAtMs: number | undefined
  readonly notes: Decision['notes']
}

/**
 * Drives one Reconciler while this manager leads: watch -> keyed queue -> decide -> store.update. Deciding happens
 * inside the update, on the newest state, so that several keys can share one log entry and none works on stale data. A
 * key that fails is logged and tried again; it never holds up the others.
 */
export class ReconcileLoop implements AsyncDisposable {
  readonly #store: ObjectStore
  readonly #reconciler: Reconciler
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #tasks: TaskGroup
  readonly #queue = new WorkQueue<string>()
  /** At most one per key: the latest decision replaces the timer of the earlier one. */
  readonly #timers = new Map<string, Timer>()
  /** Failures in a row of the keys whose last decision failed. */
  readonly #failures = new Map<string, number>()
  /** Time spent on decisions since the last pause. */
  #busyMs = 0

  constructor(options: {
    readonly store: ObjectStore
    readonly reconciler: Reconciler
    readonly clock: Clock
    readonly logger: Logger
  }) {
    this.#store = options.store
    this.#reconciler = options.reconciler
    this.#clock = options.clock
    this.#logger = options.logger.with({ loop: options.reconciler.name })
    this.#tasks = new TaskGroup(this.#logger)
  }

  /** Starts with all keys; call once. */
  start(): void {
    this.#tasks.run('watch', signal =>
      followStore(
        { store: this.#store, clock: this.#clock, logger: this.#logger },
        commit => this.#addChanged(commit),
        signal,
      ),
    )
    this.#tasks.run('work', signal => this.#work(signal))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#tasks[Symbol.asyncDispose]()
    for (const timer of this.#timers.values()) timer.cancel()
    this.#timers.clear()
  }

  /** Decides again on each key that waits for a time, after the clock was set. */
  wakeAll(): void {
    for (const key of this.#timers.keys()) this.#queue.add(key)
  }

  #addChanged(commit: StoreCommit): void {
    if (commit.changes === 'all') for (const key of this.#reconciler.keys(commit.view)) this.#queue.add(key)
    else if (commit.isVersionOnly !== true)
      for (const change of commit.changes)
        for (const key of this.#reconciler.keysOf(change, commit.view)) this.#queue.add(key)
  }

  async #work(signal: AbortSignal): Promise<void> {
    for (;;) {
      if (this.#busyMs >= BUSY_MAX_MS) {
        this.#busyMs = 0
        await this.#clock.sleep(0, signal)
      }
      await this.#queue.ready(signal)
      const keys = this.#take()
      try {
        this.#settle(keys, await this.#decideAll(keys, signal))
      } catch (err) {
        signal.throwIfAborted()
        if (keys.length > 1) await this.#workEach(keys, signal)
        else for (const key of keys) this.#failed(key, err)
      }
    }
  }

  /** One key failed the whole update: repeat the others in updates of their own. */
  async #workEach(keys: readonly string[], signal: AbortSignal): Promise<void> {
    for (const key of keys) {
      try {
        this.#settle([key], await this.#decideAll([key], signal))
      } catch (error) {
        signal.throwIfAborted()
        this.#failed(key, error)
      }
    }
  }

  #take(): string[] {
    const keys: string[] = []
    for (
      let key = this.#queue.take();
      key !== undefined;
      key = keys.length < KEYS_PER_UPDATE_MAX ? this.#queue.take() : undefined
    )
      keys.push(key)
    return keys
  }

  async #decideAll(keys: readonly string[], signal: AbortSignal): Promise<readonly Outcome[]> {
    const nowMs = this.#clock.nowMs()
    return this.#store.update(tx => {
      const outcomes: Outcome[] = []
      const beganMs = this.#clock.monotonicMs()
      let writes = 0
      for (const key of keys) {
        if (writes >= WRITES_PER_UPDATE_MAX) break
        const decision = this.#reconciler.decide(tx, key, nowMs)
        writes += decision.writes.length
        applyWrites(tx, decision.writes)
        decision.change?.(tx)
        outcomes.push({ key, wakeAtMs: decision.wakeAtMs, notes: decision.notes })
        if (this.#clock.monotonicMs() - beganMs >= BUSY_MAX_MS) break
      }
      this.#busyMs += this.#clock.monotonicMs() - beganMs
      return outcomes
    }, signal)
  }

  #settle(keys: readonly string[], outcomes: readonly Outcome[]): void {
    for (const key of keys.slice(outcomes.length)) this.#queue.add(key)
    for (const { key, wakeAtMs, notes = [] } of outcomes) {
      for (const { message, fields } of notes) this.#logger.info(message, fields)
      this.#failures.delete(key)
      this.#wakeAt(key, wakeAtMs)
    }
  }

  #failed(key: string, error: unknown): void {
    // Without a leader or a quorum all keys fail, and raft logs the reason.
    const isUnavailable = error instanceof ShoalError && error.kind === 'unavailable'
    if (isUnavailable) this.#logger.debug('decision was not committed, trying again', { key, err: error })
    else this.#logger.warn('decision failed, trying again', { key, err: error })
    const failures = isUnavailable ? 1 : (this.#failures.get(key) ?? 0) + 1
    this.#failures.set(key, failures)
    this.#wakeAt(key, this.#clock.nowMs() + delayAfter(failures, BACKOFF))
  }

  #wakeAt(key: string, atMs: number | undefined): void {
    this.#timers.get(key)?.cancel()
    this.#timers.delete(key)
    if (atMs === undefined) return
    const delayMs = atMs - this.#clock.nowMs()
    if (delayMs <= 0) return this.#queue.add(key)
    this.#timers.set(
      key,
      this.#clock.after(Math.min(delayMs, WAKE_DELAY_MAX_MS), () => {
        this.#timers.delete(key)
        this.#queue.add(key)
      }),
    )
  }
}
