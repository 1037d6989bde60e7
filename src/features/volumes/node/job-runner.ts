import type { Volume } from '../../../api/generated/objects.ts'
import { abortable } from '../../../base/async/abort.ts'
import { createLatch } from '../../../base/async/latch.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import type { Logger } from '../../../base/logger.ts'

interface StartedJob {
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
  readonly #started = new Map<string, StartedJob>()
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
    const started: StartedJob = { job, stop: new AbortController(), isOver: false }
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

/**
 * Work that the state of the volumes asks of this node. It is started once for its id, aborted when the state no longer
 * asks for it, and started again after a restart of the daemon. It reports its own result to the leader.
 */
export interface VolumeJob {
  readonly id: string
  /** Ids of the trees that it builds, which are kept while it runs. */
  readonly trees?: readonly string[]
  run(signal: AbortSignal, latest: LatestVolumes): Promise<void>
}

/** The volumes of this node, as the leader last sent them. */
export interface LatestVolumes {
  /** Resolves with the first result of `find` that is not undefined, now or after a change. */
  until<T>(find: (volumes: readonly Volume[]) => T | undefined, signal: AbortSignal): Promise<T>
}

/** The jobs of one kind that these volumes ask for. Pure, and called after each change. */
export type FindJobs = (volumes: readonly Volume[]) => readonly VolumeJob[]

/** The data of volumes at one instant, in folders that nothing writes to. Disposal deletes them. */
interface VolumeSnapshot extends AsyncDisposable {
  /** By volume id. */
  readonly paths: ReadonlyMap<string, string>
  readonly atMs: number
}

/** Runs the hooks of volumes that this node owns, and takes their snapshot while their containers are frozen. */
export type TakeSnapshot = (volumes: readonly Volume[], signal: AbortSignal) => Promise<VolumeSnapshot>

/** Folders beside the node's volumes in which transfers and restores build data. */
export interface TreeFolders {
  /** Creates the tree's folder if it is missing, and returns its path. */
  open(volumeId: string, treeId: string): Promise<string>
  /** Flushes the tree to disk and marks it as complete: only then can it become a volume's data. */
  complete(volumeId: string, treeId: string): Promise<void>
}
