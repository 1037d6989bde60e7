import { ShoalError } from '../../../../src/base/errors.ts'
import { createDeferred, type Deferred } from '../../runtime/deferred.ts'
import { Mutex } from '../../../../src/base/async/mutex.ts'
import type { AttachStream } from '../../runtime/attach-stream.ts'
import type { Launched } from '../../runtime/launcher.ts'
import { isActive, type ContainerRecord, type RunState } from './container-record.ts'
import { decidesOtherwise } from './restart-policy.ts'

export interface ExitNotice {
  readonly exitCode: number
  readonly error: string
}

/** A container in memory: its durable record, and state that belongs to this process. */
export class Container {
  /** Serializes start, exit, removal and other operations that change the record. */
  readonly lock = new Mutex()
  /** Serializes writes of the record, also of concurrent changes to different fields. */
  readonly #writes = new Mutex()
  /** The monitored process; undefined when the container is down. */
  launched: Launched | undefined
  /** The cgroup of its last run, once that is known. */
  cgroupPath: string | undefined
  /** The start in progress, from just before the cgroup appears until the record shows the outcome. */
  launching: Deferred<void> | undefined
  /** Variables of its processes that are written to no file: secrets of a task or of a build step. */
  secretEnv: readonly string[] = []
  /** Clients that attached before the start. */
  readonly waitingAttachments = new Set<AttachStream>()
  readonly execIds = new Set<string>()
  /** Monotonic time of the last start, for the restart back-off. */
  startedAtMs = 0
  /** How often this run has hit its memory limit, and the monotonic time at which that was last seen to rise. */
  limitHits: { readonly count: number; readonly roseAtMs: number } | undefined
  /** Delay before the next automatic restart. */
  restartDelayMs = 0
  cancelRestart: (() => void) | undefined
  /** The `docker restart` calls in progress. While there are any, an exit does not remove a `--rm` container. */
  readonly userRestarts = new Set<Promise<void>>()
  /** Aborts at the end of the current run. */
  runAbort: AbortController | undefined
  #record: ContainerRecord
  readonly #save: (record: ContainerRecord, sync: boolean) => Promise<void>
  readonly #reportUnsaved: (err: unknown) => void
  readonly #nextExit = new Set<Deferred<ExitNotice>>()
  readonly #inactive = new Set<Deferred<ExitNotice>>()
  readonly #removed = createDeferred<ExitNotice>()

  constructor(
    record: ContainerRecord,
    save: (record: ContainerRecord, sync: boolean) => Promise<void>,
    reportUnsaved: (err: unknown) => void,
  ) {
    this.#reportUnsaved = reportUnsaved
    this.#record = record
    this.#save = save
  }

  get id(): string {
    return this.#record.id
  }
  get record(): ContainerRecord {
    return this.#record
  }
  get state(): RunState {
    return this.#record.state
  }

  /** Resolves when the change is on disk. Readers see it only then. */
  async update(change: Partial<ContainerRecord>, options: { readonly sync?: boolean } = {}): Promise<void> {
    await this.#change(() => change, options.sync ?? false)
  }

  /** Applies changes one after another, each to the previous result (D-445). */
  async #change(change: (record: ContainerRecord) => Partial<ContainerRecord>, sync: boolean): Promise<void> {
    await this.#writes.run(async () => {
      const next = { ...this.#record, ...change(this.#record) }
      await this.#save(next, sync || decidesOtherwise(this.#record, next))
      this.#record = next
    })
  }

  /**
   * Records a fact that holds even if it cannot be written, such as an exit or a stop by the user. A failed write is
   * logged; readers still see the change, and the next write includes it (D-288).
   */
  async observe(change: Partial<ContainerRecord>): Promise<void> {
    try {
      await this.update(change)
    } catch (err) {
      this.#reportUnsaved(err)
      this.#record = { ...this.#record, ...change }
    }
  }

  async updateState(change: Partial<RunState>): Promise<void> {
    await this.#change(record => ({ state: { ...record.state, ...change } }), false)
  }

  exitNotice(): ExitNotice {
    return { exitCode: this.state.exitCode, error: this.state.error }
  }

  /** Resolves at the next exit of the process. */
  nextExit(): Promise<ExitNotice> {
    return register(this.#nextExit)
  }
  /**
   * For `docker wait`: resolves at the next exit, or at once when the container is down. A following restart does not
   * matter.
   */
  notRunning(): Promise<ExitNotice> {
    return isActive(this.state) ? this.nextExit() : Promise.resolve(this.exitNotice())
  }
  /** Resolves when the container is neither running nor about to restart. */
  inactive(): Promise<ExitNotice> {
    return isActive(this.state) ? register(this.#inactive) : Promise.resolve(this.exitNotice())
  }
  removed(): Promise<ExitNotice> {
    return this.#removed.promise
  }

  notifyExit(): void {
    settle(this.#nextExit, this.exitNotice())
    if (!isActive(this.state)) settle(this.#inactive, this.exitNotice())
  }

  notifyRemoved(): void {
    this.#removed.resolve(this.exitNotice())
    settle(this.#nextExit, this.exitNotice())
    settle(this.#inactive, this.exitNotice())
    for (const attachment of this.waitingAttachments) attachment.endOutput()
    this.waitingAttachments.clear()
  }
}

function register(waiters: Set<Deferred<ExitNotice>>): Promise<ExitNotice> {
  const waiter = createDeferred<ExitNotice>()
  waiters.add(waiter)
  return waiter.promise
}

function settle(waiters: Set<Deferred<ExitNotice>>, notice: ExitNotice): void {
  for (const waiter of waiters) waiter.resolve(notice)
  waiters.clear()
}

/** A change may have waited for the removal to end. @throws `being-removed` (conflict) */
export function refuseRemoved({ record, state }: Container, change: string): void {
  if (state.status === 'removing' || state.status === 'dead')
    throw new ShoalError(
      'conflict',
      'being-removed',
      `cannot ${change} container ${record.name}: it is marked for removal`,
    )
}
