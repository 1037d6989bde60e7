import { make } from '../src/api/codec/codec.ts'
import type { Task, TaskState, TaskStatus } from '../src/api/generated/objects.ts'
import { HOST_SHUTDOWN } from '../src/api/engine/host-end.ts'
import { compareTaskStates, isAtLeast } from '../src/api/swarm/task-state.ts'
import { abortable } from '../src/base/async/abort.ts'
import { delayAfter } from '../src/base/async/backoff.ts'
import { fetchKey } from '../src/api/swarm/next-images.ts'
import type { Clock } from '../src/base/clock.ts'
import { hasCode, messageOf } from '../src/base/errors.ts'
import { Limiter } from '../src/base/async/limiter.ts'
import type { Logger } from '../src/base/logger.ts'
import { isSameData } from '../src/base/same-data.ts'
import { isLocalWait, isRetryable, type Controller, type StartReport, type TaskClients } from './exec/controller.ts'
import { nextOp, stateAfterFailure, type TaskOp } from './exec/next-op.ts'

/** Retry interval for a step that may succeed later. */
const RETRY_MS = 1_000
/** For a stop or a removal that fails. */
const FAILURE_BACKOFF = { baseMs: 1_000, maxMs: 15_000 }
/** First retry interval while an object from a manager is missing: it usually arrives soon. */
const RETRY_SOON_MS = 50
/** Retries, about 1.5 s, before the reason of a wait is reported. Shorter waits are normal. */
const QUIET_MISSES = 5

export interface TaskManagerOptions {
  readonly task: Task
  /** Initial status: from the database after a restart, otherwise as assigned. */
  readonly status: TaskStatus
  readonly controller: Controller
  readonly clock: Clock
  readonly logger: Logger
  /** Called with each new status, in order, before the next step. */
  readonly onStatus: (taskId: string, status: TaskStatus) => Promise<void>
  readonly settled: SettleClients
}

/** See TaskClients.settled(). */
export type SettleClients = (
  taskId: string,
  ...args: [...Parameters<TaskClients['settled']>, assets?: string]
) => Promise<void>

/**
 * Drives one task with its controller, one step at a time, as nextOp() decides. A lower desired state interrupts the
 * running step. dispose() leaves the task running; remove() stops and deletes it.
 */
export class TaskManager implements AsyncDisposable {
  readonly controller: Controller
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #onStatus: TaskManagerOptions['onStatus']
  readonly #settled: SettleClients
  readonly #life = new AbortController()
  /** The report of a fetch comes beside the steps, and must not overtake theirs or be overtaken. */
  readonly #reports = new Limiter(1)
  readonly #ended: Promise<void>
  #task: Task
  #status: TaskStatus
  #isRemoving = false
  #isEnding = false
  /** Failed attempts of the current step because of a missing object. */
  #misses = 0
  /** Failed attempts to stop or to remove the task. */
  #failures = 0
  /** The last request for next images, as fetchKey() names it. */
  #lastFetch: string | undefined
  /** Aborted and replaced when the desired state changes. */
  #desire = new AbortController()
  /** Interrupts the running step if it must not continue. */
  #interrupt: () => void = () => {}

  constructor(options: TaskManagerOptions) {
    this.#task = options.task
    // After a restart, a task that was unhealthy or being drained is checked again.
    this.#status = withHealth({ ...options.status, leaving: false }, false)
    this.controller = options.controller
    this.#clock = options.clock
    this.#logger = options.logger.with({ taskId: options.task.id })
    this.#onStatus = options.onStatus
    this.#settled = options.settled
    this.#lastFetch = fetchKey(options.status.fetched)
    this.#ended = this.#run()
    this.#fetchNext()
  }

  get task(): Task {
    return this.#task
  }
  get status(): TaskStatus {
    return this.#status
  }

  /** Applies a newer version of the task. The desired state only moves forward; a lower one is ignored. */
  update(task: Task): void {
    const isLower = compareTaskStates(task.desiredState, this.#task.desiredState) < 0
    const hasChanged = compareTaskStates(task.desiredState, this.#task.desiredState) > 0
    this.#task = isLower ? { ...task, desiredState: this.#task.desiredState } : task
    this.controller.update(this.#task)
    if (hasChanged) this.#wake()
    this.#fetchNext()
  }

  /** Resolves when the task is deleted, or at dispose. */
  async remove(): Promise<void> {
    this.#isRemoving = true
    this.#wake()
    await this.#ended
  }

  /**
   * Stops the task regardless of its desired state, because the machine shuts down. Resolves when it has stopped, or at
   * dispose.
   */
  async end(): Promise<void> {
    this.#isEnding = true
    this.#wake()
    await this.#ended
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#life.abort(new Error('the agent stops'))
    this.#wake()
    await this.#ended
  }

  get #desired(): TaskState {
    if (this.#isRemoving) return 'remove'
    return this.#isEnding && !isAtLeast(this.#task.desiredState, 'shutdown') ? 'shutdown' : this.#task.desiredState
  }

  /** An update waits for this report before it stops a task. */
  #fetchNext(): void {
    const next = this.#task.nextImages
    if (fetchKey(next) === this.#lastFetch) return
    this.#lastFetch = fetchKey(next)
    if (next === undefined) return
    const { specVersion, resumedAtMs } = next
    const { signal } = this.#life
    const fetch = async (): Promise<void> => {
      const hasImages = (await this.controller.fetchNext?.(next, signal)) ?? false
      const isAwaited = specVersion > 0 && fetchKey(next) === this.#lastFetch
      if (!isAwaited || signal.aborted || isAtLeast(this.#desired, 'shutdown')) return
      await this.#report({ ...this.#status, fetched: { specVersion, hasImages, ...(resumedAtMs && { resumedAtMs }) } })
    }
    fetch().catch((err: unknown) => {
      if (!signal.aborted) this.#logger.warn('cannot report the images of an update', { err })
    })
  }

  #report(status: TaskStatus): Promise<void> {
    this.#status = status
    return this.#reports.run(() => this.#onStatus(this.#task.id, status))
  }

  #wake(): void {
    const desire = this.#desire
    this.#desire = new AbortController()
    desire.abort(new Error('the desired state changed'))
    this.#interrupt()
  }

  async #run(): Promise<void> {
    while (!this.#life.signal.aborted) {
      const { signal } = this.#desire
      const op = nextOp(this.#status.state, this.#desired)
      if (op.kind === 'report') await this.#advance(op.to.state, op.to.message, '')
      else if (op.kind === 'run') await this.#perform(op)
      else if (this.#isRemoving) {
        if (await this.#removeTraces()) return
      } else if (this.#isEnding) return
      else await aborted(signal)
    }
  }

  async #perform(op: Extract<TaskOp, { kind: 'run' }>): Promise<void> {
    const isStop = op.action === 'shutdown'
    const step = new AbortController()
    this.#interrupt = () => {
      if (this.#life.signal.aborted || (!isStop && isAtLeast(this.#desired, 'shutdown')))
        step.abort(new Error('interrupted'))
    }
    try {
      await this.controller[op.action](step.signal, this.#clients())
      await this.#advance(op.to.state, isStop && this.#isEnding ? HOST_SHUTDOWN : op.to.message, '')
    } catch (err) {
      if (step.signal.aborted) return
      if (hasCode(err, 'owner-stopped')) return await this.#advance('shutdown', messageOf(err), '')
      if (!isStop && !isRetryable(err))
        return await this.#advance(stateAfterFailure(this.#status.state), this.#status.message, messageOf(err))
      this.#logger.debug('step failed, will try again', { action: op.action, err })
      if (isLocalWait(err) && this.#misses >= QUIET_MISSES) await this.#explain(messageOf(err))
      await this.#pause(
        isStop
          ? delayAfter(++this.#failures, FAILURE_BACKOFF)
          : delayAfter(++this.#misses, { baseMs: RETRY_SOON_MS, maxMs: RETRY_MS }),
      )
    } finally {
      this.#interrupt = () => {}
    }
  }

  async #removeTraces(): Promise<boolean> {
    try {
      await this.controller.remove(this.#life.signal)
      return true
    } catch (err) {
      if (!this.#life.signal.aborted) this.#logger.warn('cannot remove task, will try again', { err })
      await this.#pause(delayAfter(++this.#failures, FAILURE_BACKOFF))
      return false
    }
  }

  /** Ends early when the agent stops or the desired state changes. */
  async #pause(ms: number): Promise<void> {
    if (this.#life.signal.aborted) return
    const { signal } = this.#desire
    try {
      await this.#clock.sleep(ms, signal)
    } catch (error) {
      if (!signal.aborted) throw error
    }
  }

  #clients(): TaskClients {
    return {
      mayHaveSome: this.#status.state === 'running',
      leave: () => this.#leave(),
      reportUnhealthy: isUnhealthy => this.#report(withHealth(this.#status, isUnhealthy)),
      reportStart: report => this.#reportStart(report),
      settled: (state, signal) => this.#settled(this.#task.id, state, signal, this.#status.assets),
    }
  }

  async #reportStart(report: StartReport): Promise<void> {
    const status = make('TaskStatus', { ...this.#status, err: '', ...report })
    if (!isSameData(status, make('TaskStatus', this.#status))) await this.#report(status)
  }

  async #leave(): Promise<void> {
    await this.#report({ ...this.#status, leaving: true })
  }

  async #explain(err: string): Promise<void> {
    if (err === this.#status.err) return
    await this.#report({ ...this.#status, err })
  }

  async #advance(state: TaskState, message: string, err: string): Promise<void> {
    this.#misses = this.#failures = 0
    const seen = await this.#observe(state)
    const { fetched, assets } = this.#status
    await this.#report(
      make('TaskStatus', { state, timestampMs: this.#clock.nowMs(), message, err, ...seen, fetched, assets }),
    )
  }

  async #observe(state: TaskState): Promise<Pick<TaskStatus, 'container' | 'hostPorts'>> {
    const last = {
      hostPorts: this.#status.hostPorts,
      ...(this.#status.container === undefined ? {} : { container: this.#status.container }),
    }
    if (compareTaskStates(state, 'ready') < 0) return last
    try {
      const seen = await this.controller.observe()
      return seen.container === undefined ? last : seen
    } catch (error) {
      this.#logger.warn('cannot observe container', { err: error })
      return last
    }
  }
}

function withHealth({ isUnhealthy: _before, ...status }: TaskStatus, isUnhealthy: boolean): TaskStatus {
  return isUnhealthy ? { ...status, isUnhealthy } : status
}

/** Resolves, never rejects, when the signal is aborted. */
async function aborted(signal: AbortSignal): Promise<void> {
  await abortable(new Promise<never>(() => {}), signal).catch(() => {
    /** the abort is the wake-up */
  })
}
