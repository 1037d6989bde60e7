import type { FeatureParts } from '../../../../manager/feature/feature.ts'
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { NO_INVENTORIES, type VolumeInventories } from '../../../../manager/store/volume-inventories.ts'
import { make } from '../../../api/codec/codec.ts'
import type { BackupOrder, BackupRun } from '../../../api/generated/cluster-backups.ts'
import { createLatch } from '../../../base/async/latch.ts'
import { poll } from '../../../base/async/poll.ts'
import { messageOf, ShoalError } from '../../../base/errors.ts'
import { createId } from '../../../base/ids.ts'
import { openRuns, orderOf, RUN } from './records.ts'
import type { BackupRepository, RepositoryLink } from './repository-link.ts'
import { expiryNowMs } from '../../../base/clock.ts'

const POLL_MS = 250
const LINES_MAX = 800
export const LINE_LENGTH_MAX = 1_000

/** How many characters of a run's id begin the ids of its jobs and downloads. */
const OWNER_LENGTH = 10

/** What a run needs of the runner. */
export interface RunHost extends Pick<
  FeatureParts,
  'store' | 'clock' | 'random' | 'nodeId' | 'logger' | 'inventories'
> {
  readonly link: RepositoryLink
  /** @returns a signal that aborts before another run starts; undefined if one is at work */
  lockRepository(runId: string): AbortSignal | undefined
  /** Has old backups removed once no run is at work. */
  deferRetention(): void
}

/** What the steps of one backup, test or restore share. All of it fails once the run is interrupted. */
export class RunContext {
  readonly id: string
  readonly order: BackupOrder
  /** What the run is doing, for the clients that follow it. */
  progress = 'Starting'
  /** The run waits for the repository's lock, and has nothing in the repository that it needs. */
  isAwaitingLock = false
  readonly #deps: RunHost
  readonly #signal: AbortSignal

  constructor(deps: RunHost, run: BackupRun, signal: AbortSignal) {
    this.id = run.id
    this.order = orderOf(run)
    this.#deps = deps
    this.#signal = signal
  }

  get view(): StoreView {
    return this.#deps.store.view()
  }

  get nowMs(): number {
    return this.#deps.clock.nowMs()
  }

  get expiryNowMs(): number {
    return expiryNowMs(this.#deps.clock)
  }

  get managerId(): string {
    return this.#deps.nodeId
  }

  get inventories(): VolumeInventories {
    return this.#deps.inventories?.() ?? NO_INVENTORIES
  }

  get stored(): BackupRun {
    return RUN.get(this.view, this.id)?.value ?? make('BackupRun', {})
  }

  /** @param file see RepositoryLink.open() */
  repository(file = ''): BackupRepository {
    return this.#deps.link.open(this.view, file, this.#signal)
  }

  createId(): string {
    return createId(this.#deps.random)
  }

  /** Turns a random id into that of one of this run's jobs or downloads. */
  ownId(id: string): string {
    return this.id.slice(0, OWNER_LENGTH) + id.slice(OWNER_LENGTH)
  }

  owns(id: string): boolean {
    return id.startsWith(this.id.slice(0, OWNER_LENGTH))
  }

  isOnlyRun(view: StoreView): boolean {
    return openRuns(view).every(({ id }) => id === this.id)
  }

  /**
   * Runs a step that locks the repository, unless another run is at work. One that starts meanwhile ends the step.
   * @returns whether the step has run to its end
   */
  async whileAlone(step: (repository: BackupRepository) => Promise<unknown>): Promise<boolean> {
    const lock = this.#deps.lockRepository(this.id)
    if (lock === undefined) return false
    this.isAwaitingLock = false
    try {
      await step(this.#deps.link.open(this.view, '', AbortSignal.any([this.#signal, lock])))
      return true
    } catch (error) {
      this.#signal.throwIfAborted()
      if (lock.aborted) return false
      throw error
    }
  }

  /** Repeats whileAlone() until the step has run to its end. */
  async onceAlone(step: (repository: BackupRepository) => Promise<unknown>): Promise<void> {
    while (!(await this.whileAlone(step))) {
      this.isAwaitingLock = true
      this.progress = 'Waiting for the running backups'
      await this.#deps.clock.sleep(POLL_MS, this.#signal)
    }
  }

  deferRetention(): void {
    this.#deps.deferRetention()
  }

  get logger(): RunHost['logger'] {
    return this.#deps.logger
  }

  /** Runs a transaction. If the store repeats it, `nextId` repeats its ids. */
  update<T>(change: (tx: StoreTx, nextId: () => string) => T): Promise<T> {
    const ids: string[] = []
    return this.#deps.store.update(tx => {
      this.#signal.throwIfAborted()
      let at = 0
      return change(tx, () => (ids[at++] ??= this.createId()))
    }, this.#signal)
  }

  /** Runs a transaction, and discards it. */
  rehearse<T>(change: (tx: StoreTx) => T): T {
    return this.#deps.store.rehearse(change)
  }

  /** Changes the run's record. */
  note(tx: StoreTx, change: (run: BackupRun) => Partial<BackupRun>): void {
    const run = RUN.get(tx, this.id)?.value
    if (run !== undefined) RUN.put(tx, this.id, { ...run, ...change(run) })
  }

  /** Adds lines for the user. A resumed run does not repeat them. */
  async tell(...lines: readonly string[]): Promise<void> {
    const added = lines.map(line => line.slice(0, LINE_LENGTH_MAX))
    if (added.length > 0)
      await this.update(tx =>
        this.note(tx, run => ({ lines: [...new Set([...run.lines, ...added])].slice(0, LINES_MAX) })),
      )
  }

  /** Waits for a state of the store. @returns false on a timeout */
  async until(isReached: (view: StoreView) => boolean, timeoutMs = Infinity): Promise<boolean> {
    const options = { clock: this.#deps.clock, intervalMs: POLL_MS, timeoutMs, signal: this.#signal }
    return (await poll(() => isReached(this.view), options)) === true
  }

  /** Waits for work that goes on after a timeout. @returns false on a timeout */
  async waitFor(work: Promise<unknown>, timeoutMs: number): Promise<boolean> {
    const timeout = createLatch()
    const timer = this.#deps.clock.after(timeoutMs, timeout.open)
    return Promise.race([work.then(() => true), timeout.opened.then(() => false)]).finally(() => timer.cancel())
  }

  /** Runs a step whose failure must not end the run. @returns the error's message; empty if it has succeeded */
  async attempt(step: () => Promise<unknown>): Promise<string> {
    try {
      await step()
      return ''
    } catch (error) {
      this.#signal.throwIfAborted()
      // The run is resumed after an election.
      if (error instanceof ShoalError && error.kind === 'unavailable') throw error
      return messageOf(error).slice(0, LINE_LENGTH_MAX)
    }
  }
}
