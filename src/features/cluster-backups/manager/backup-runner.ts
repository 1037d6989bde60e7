import type { FeatureParts, LeaderService } from '../../../../manager/feature/feature.ts'
import type { StoreTx } from '../../../../manager/store/object-store.ts'
import { make } from '../../../api/codec/codec.ts'
import type { BackupRun } from '../../../api/generated/cluster-backups.ts'
import { Alarm } from '../../../base/async/wakeup.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import { createId } from '../../../base/ids.ts'
import { stackTitle } from '../model.ts'
import { runBackup } from './create-backup.ts'
import { backupPlanOf, blockerOf, openRuns, orderOf } from './records.ts'
import type { RepositoryLink } from './repository-link.ts'
import { runRestore } from './restore-backup.ts'
import { applyRetention } from './retention.ts'
import { RunContext, type RunHost } from './run-context.ts'
import { endJobs } from './save-volumes.ts'
import { nextDueMs, queueDue } from './schedule.ts'
import { dropDownloads } from './stage-volumes.ts'
import { removeTests, runTest } from './test-backup.ts'

const STEPS = { backup: runBackup, test: runTest, restore: runRestore }
const RETRY_MS = 2_000
/** The schedule is in wall-clock time, which may jump. */
const IDLE_MS = 60_000

/** What the runner does for a run. suspend: free what it holds, since it must wait. prune: deferred retention. */
type Job = 'carry-out' | 'suspend' | 'cancel' | 'prune'

interface ActiveRun {
  readonly run: RunContext
  readonly job: Job
  readonly stop: AbortController
}

const JOBS: Readonly<Record<Job, (run: RunContext) => Promise<void>>> = {
  'carry-out': carryOut,
  suspend,
  cancel,
  prune: applyRetention,
}

/**
 * Carries out all open runs that blockerOf() does not hold back. A run that gets a blocker is suspended, and later
 * starts again, as it does under a new leader.
 */
export class BackupRunner implements LeaderService {
  readonly #host: RunHost
  readonly #group: TaskGroup
  readonly #alarm: Alarm
  readonly #active = new Map<string, ActiveRun>()
  /** The waiting runs that hold nothing. */
  readonly #suspended = new Set<string>()
  /** Ends the step that has locked the repository. */
  #lock = new AbortController()
  #isRetentionDue = false

  constructor({ store, clock, random, nodeId, logger, inventories }: FeatureParts, link: RepositoryLink) {
    this.#host = {
      store,
      clock,
      random,
      nodeId,
      logger,
      inventories,
      link,
      lockRepository: id => this.#lockRepository(id),
      deferRetention: () => (this.#isRetentionDue = true),
    }
    this.#group = new TaskGroup(logger)
    this.#alarm = new Alarm(clock)
  }

  start(): void {
    this.#group.run('run the backups of the cluster', async signal => {
      for (;;)
        await this.#next(signal).catch(async (err: unknown) => {
          signal.throwIfAborted()
          this.#host.logger.info('a scheduled backup or test was not queued', { err })
          await this.#alarm.wait(RETRY_MS, signal)
        })
    })
  }

  /** Call it after a change of the plan or the queue. */
  wake(): void {
    this.#alarm.ring()
  }

  /** The run for clients: with its progress, and without credentials. */
  shown(run: BackupRun): BackupRun {
    return { ...withoutSettings(run), progress: run.endedAtMs === 0 ? this.#progressOf(run) : '' }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const ended = this.#group[Symbol.asyncDispose]()
    for (const { stop } of this.#active.values()) stop.abort(new Error('this manager no longer leads'))
    await ended
  }

  #progressOf(run: BackupRun): string {
    if (run.isCancelled) return 'Cancelling'
    const blocker = blockerOf(run, openRuns(this.#host.store.view()))
    if (blocker === undefined) return this.#active.get(run.id)?.run.progress ?? 'Starting'
    const { action, stack } = orderOf(blocker)
    return `Waiting for a ${action} of ${stack || 'the cluster'}`
  }

  async #next(signal: AbortSignal): Promise<void> {
    const { store, clock, random } = this.#host
    signal.throwIfAborted()
    this.#host.link.failIfUnserved(clock.monotonicMs())
    const open = openRuns(store.view())
    for (const run of open)
      this.#assign(run, run.isCancelled ? 'cancel' : blockerOf(run, open) ? 'suspend' : 'carry-out')
    const nowMs = clock.nowMs()
    const waitMs = nextDueMs(store.view()) - nowMs
    if (waitMs <= 0) {
      const id = createId(random)
      return store.update(tx => queueDue(tx, id, nowMs), signal)
    }
    if (this.#isRetentionDue && this.#active.size === 0) {
      this.#isRetentionDue = false
      if (backupPlanOf(store.view()) !== undefined) this.#assign(make('BackupRun', { id: createId(random) }), 'prune')
    }
    // A backup stops blocking the next one before it ends.
    await this.#alarm.wait(Math.min(waitMs, open.length > 1 ? RETRY_MS : IDLE_MS), signal)
  }

  #assign(stored: BackupRun, job: Job): void {
    const { id } = stored
    const active = this.#active.get(id)
    if (active?.job === 'carry-out' && job !== 'carry-out') active.stop.abort(new Error('the run was interrupted'))
    if (active !== undefined || (job === 'suspend' && this.#suspended.has(id))) return
    this.#suspended.delete(id)
    // The daemon gets calls in order, so it has stopped a prune or a check before it answers the new run.
    if (job === 'carry-out') this.#lock.abort(new Error('another run needs the repository'))
    const stop = new AbortController()
    const run = new RunContext(this.#host, stored, stop.signal)
    this.#active.set(id, { run, job, stop })
    this.#group.run('run a backup, test or restore', async signal => {
      try {
        await JOBS[job](run)
        if (job === 'suspend') this.#suspended.add(id)
      } catch (err) {
        signal.throwIfAborted()
        this.#host.logger.info('a backup, test or restore was interrupted', { err })
        if (!stop.signal.aborted) await this.#host.clock.sleep(RETRY_MS, signal)
      } finally {
        // Steps that ran side by side may have outlived a failure.
        stop.abort(new Error('the run is over'))
        this.#active.delete(id)
        this.#alarm.ring()
      }
    })
  }

  #lockRepository(id: string): AbortSignal | undefined {
    const isAtWork = ({ run, job }: ActiveRun): boolean =>
      run.id !== id && !run.isAwaitingLock && (job === 'carry-out' || job === 'prune')
    if ([...this.#active.values()].some(isAtWork)) return undefined
    this.#lock = new AbortController()
    return this.#lock.signal
  }
}

async function carryOut(run: RunContext): Promise<void> {
  const { action, stack } = run.order
  const error = await run.attempt(() => STEPS[action](run))
  if (error !== '') run.logger.warn('a backup, test or restore failed', { action, stack, reason: error })
  await run.update(tx => end(tx, run, error))
}

async function suspend(run: RunContext): Promise<void> {
  await run.update(tx => release(tx, run))
  // Tests run one at a time, so the copies are those of the first.
  const first = openRuns(run.view).find(({ order }) => order?.action === 'test')
  if (first?.id === run.id) await removeTests(run)
}

async function cancel(run: RunContext): Promise<void> {
  await suspend(run)
  const { restored } = run.stored
  const switched = restored.length > 0 ? `, but had already replaced ${restored.map(stackTitle).join(', ')}` : ''
  await run.update(tx => end(tx, run, `the ${run.order.action} was cancelled${switched}`))
}

function end(tx: StoreTx, run: RunContext, error: string): void {
  release(tx, run)
  run.note(tx, stored => ({ ...withoutSettings(stored), error, endedAtMs: run.nowMs }))
}

function release(tx: StoreTx, run: RunContext): void {
  endJobs(tx, id => run.owns(id))
  dropDownloads(tx, run)
}

function withoutSettings(run: BackupRun): BackupRun {
  return { ...run, order: run.order && { ...run.order, settings: '' } }
}
