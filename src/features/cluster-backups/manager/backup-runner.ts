import type { FeatureParts, LeaderService } from '../../../../manager/feature/feature.ts'
import type { BackupRun } from '../../../api/generated/cluster-backups.ts'
import { Alarm } from '../../../base/async/wakeup.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import { createId } from '../../../base/ids.ts'
import { runBackup } from './create-backup.ts'
import { openRuns } from './records.ts'
import { RepositoryLink } from './repository-link.ts'
import { runRestore } from './restore-backup.ts'
import { RunContext } from './run-context.ts'
import { nextDueMs, queueDue, recordBackupEnd } from './schedule.ts'
import { dropDownloads } from './stage-volumes.ts'
import { removeTests, runTest } from './test-backup.ts'

const STEPS = { backup: runBackup, test: runTest, restore: runRestore }
const RETRY_MS = 2_000
/** The schedule is in wall-clock time, which may jump. */
const IDLE_MS = 60_000

/**
 * Carries out the queued runs one at a time, so nothing is pruned beside a restore. A more urgent run interrupts the
 * present one, which later starts again, as it does under a new leader.
 */
export class BackupRunner implements LeaderService {
  readonly #deps: FeatureParts
  readonly #link: RepositoryLink
  readonly #group: TaskGroup
  readonly #alarm: Alarm
  #present: { readonly run: RunContext; readonly stop: AbortController } | undefined

  constructor(deps: FeatureParts, link: RepositoryLink) {
    this.#deps = deps
    this.#link = link
    this.#group = new TaskGroup(deps.logger)
    this.#alarm = new Alarm(deps.clock)
  }

  start(): void {
    this.#group.run('run the backups of the cluster', async signal => {
      for (;;)
        await this.#next(signal).catch(async (err: unknown) => {
          signal.throwIfAborted()
          this.#deps.logger.info('a backup, test or restore was interrupted', { err })
          await this.#alarm.wait(RETRY_MS, signal)
        })
    })
  }

  /** Call it after a change of the plan or the queue. */
  wake(): void {
    if (this.#present?.run.id !== openRuns(this.#deps.store.view())[0]?.id)
      this.#present?.stop.abort(new Error('another run comes first'))
    this.#alarm.ring()
  }

  /** The run for clients: with its progress, and without credentials. */
  shown(run: BackupRun): BackupRun {
    const present = this.#present?.run
    const progress =
      present?.id === run.id
        ? present.progress
        : present === undefined
          ? 'Starting'
          : `Waiting for another ${present.order.action}`
    return { ...withoutSettings(run), progress: run.endedAtMs === 0 ? progress : '' }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const ended = this.#group[Symbol.asyncDispose]()
    this.#present?.stop.abort(new Error('this manager no longer leads'))
    await ended
  }

  async #next(signal: AbortSignal): Promise<void> {
    const { store, clock, random } = this.#deps
    const nowMs = clock.nowMs()
    const [stored] = openRuns(store.view())
    if (stored === undefined) {
      const waitMs = nextDueMs(store.view()) - nowMs
      if (waitMs > 0) return void (await this.#alarm.wait(Math.min(waitMs, IDLE_MS), signal))
      const id = createId(random)
      return store.update(tx => queueDue(tx, id, nowMs), signal)
    }
    signal.throwIfAborted()
    const stop = new AbortController()
    this.#present = { run: new RunContext(this.#deps, this.#link, stored, stop.signal), stop }
    await carryOut(this.#present.run).finally(() => (this.#present = undefined))
  }
}

async function carryOut(run: RunContext): Promise<void> {
  const { action, stack } = run.order
  await run.attempt(() => removeTests(run))
  const error = await run.attempt(() => STEPS[action](run))
  await run.update(tx => {
    dropDownloads(tx)
    if (action === 'backup' && stack === '') recordBackupEnd(tx, error, run.nowMs)
    run.note(tx, stored => ({ ...withoutSettings(stored), error, endedAtMs: run.nowMs }))
  })
}

function withoutSettings(run: BackupRun): BackupRun {
  return { ...run, order: run.order && { ...run.order, settings: '' } }
}
