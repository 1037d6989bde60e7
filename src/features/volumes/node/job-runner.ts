import type { Volume } from '../../../api/generated/objects.ts'
import { abortable } from '../../../base/async/abort.ts'
import { createLatch } from '../../../base/async/latch.ts'
import type { Logger } from '../../../base/logger.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import type { FindJobs, LatestVolumes, VolumeJob } from './volume-job.ts'

interface Started {
  readonly job: VolumeJob
  readonly stop: AbortController
  isOver: boolean
}

/** Runs the jobs that the volumes ask for, each once. */
export class JobRunner implements LatestVolumes, AsyncDisposable {
  readonly #finders: readonly FindJobs[]
  readonly #logger: Logger
  readonly #onEnd: () => void
  readonly #group: TaskGroup
  readonly #started = new Map<string, Started>()
  #volumes: readonly Volume[] = []
  #changed = createLatch()

  constructor(finders: readonly FindJobs[], logger: Logger, onEnd: () => void) {
    this.#finders = finders
    this.#logger = logger
    this.#onEnd = onEnd
    this.#group = new TaskGroup(logger)
  }

  update(volumes: readonly Volume[]): void {
    this.#volumes = volumes
    this.#changed.open()
    this.#changed = createLatch()
    const wanted = new Map(this.#finders.flatMap(find => find(volumes)).map(job => [job.id, job]))
    for (const [id, started] of this.#started) {
      if (wanted.has(id)) continue
      started.stop.abort(new Error('the job is over'))
      if (started.isOver) this.#started.delete(id)
    }
    for (const job of wanted.values()) if (!this.#started.has(job.id)) this.#start(job)
  }

  /** Whether a running job builds this tree. */
  builds(treeId: string): boolean {
    return [...this.#started.values()].some(({ job, isOver }) => !isOver && job.trees?.includes(treeId) === true)
  }

  async until<T>(find: (volumes: readonly Volume[]) => T | undefined, signal: AbortSignal): Promise<T> {
    for (;;) {
      const found = find(this.#volumes)
      if (found !== undefined) return found
      await abortable(this.#changed.opened, signal)
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { stop } of this.#started.values()) stop.abort(new Error('the daemon ends'))
    await this.#group[Symbol.asyncDispose]()
  }

  #start(job: VolumeJob): void {
    const started: Started = { job, stop: new AbortController(), isOver: false }
    this.#started.set(job.id, started)
    this.#group.run('work on a volume', async () => {
      try {
        await job.run(started.stop.signal, this)
      } catch (err) {
        if (!started.stop.signal.aborted) this.#logger.warn('work on a volume failed', { job: job.id, err })
      } finally {
        started.isOver = true
        this.#onEnd()
      }
    })
  }
}
