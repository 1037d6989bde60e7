import type { SentFiles } from '../../../api/engine/sent-files.ts'
import type { Volume } from '../../../api/generated/objects.ts'
import type { Annotations } from '../../../api/generated/specs.ts'
import { abortable } from '../../../base/async/abort.ts'
import { createLatch } from '../../../base/async/latch.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import type { Logger } from '../../../base/logger.ts'

interface StartedJob {
  readonly job: VolumeJob
  readonly stop: AbortController
  isOver: boolean
}

/** Runs each transfer, backup and restore job in the volume records once, and aborts jobs that leave the records. */
export class JobRunner implements VolumeRecordWaiter, AsyncDisposable {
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

  /** Whether a running job is writing to this staged directory tree. */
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
    this.#group.run('run a volume job', async () => {
      try {
        await job.run(started.stop.signal, this)
      } catch (err) {
        if (!started.stop.signal.aborted) this.#logger.warn('a volume job failed', { job: job.id, err })
      } finally {
        started.isOver = true
        this.#onEnd()
      }
    })
  }
}

/**
 * A transfer, backup or restore that the volume records assign to this node. A job is started once per id, aborted when
 * the records no longer list it, and rerun after a daemon restart. It reports its own result to the leader.
 */
export interface VolumeJob {
  readonly id: string
  /** Ids of the directory trees that the job writes, which cleanup skips while the job runs. */
  readonly trees?: readonly string[]
  run(signal: AbortSignal, latest: VolumeRecordWaiter): Promise<void>
}

/** The volumes of this node, as the leader last sent them. */
export interface VolumeRecordWaiter {
  /** Resolves with the first result of `find` that is not undefined, now or after a change. */
  until<T>(find: (volumes: readonly Volume[]) => T | undefined, signal: AbortSignal): Promise<T>
}

/** Derives the jobs of one kind from the volume records. Pure, and called after each change. */
export type FindJobs = (volumes: readonly Volume[]) => readonly VolumeJob[]

/** The data of volumes at one instant. Disposal deletes the copies that it needed. */
export interface VolumeSnapshot extends AsyncDisposable {
  /** Folders by the name of their volume. */
  readonly volumes: ReadonlyMap<string, string>
  /** Folders that cover parts of those, outer ones first, by a path that begins with the volume's name. */
  readonly layers?: ReadonlyMap<string, string>
  /** The live folders of the volumes that are not copied as a whole, by name. */
  readonly inPlace?: ReadonlyMap<string, string>
  readonly atMs: number
  /** For how long containers were frozen. */
  readonly pauseMs?: number
  /** Whether what is read in place has stayed as it was. What was read before this call is valid only then. */
  isIntact?(): Promise<boolean>
}

export interface SnapshotOrder {
  /** Settles when the repository has answered. Nothing is copied or frozen until then, and no hook runs. */
  readonly opened: Promise<unknown>
  readonly mayReadInPlace: boolean
}

/** Runs the hooks of volumes that this node owns, and takes their snapshot while their containers are frozen. */
export type TakeSnapshot = (
  volumes: readonly Volume[],
  order: SnapshotOrder,
  signal: AbortSignal,
) => Promise<VolumeSnapshot>

/** Staging folders (trees) next to the node's volumes, into which transfers and restores write. */
export interface StagingFolders {
  /** Creates the tree's folder if it is missing, and returns its path. */
  open(volumeId: string, treeId: string): Promise<string>
  /** Flushes the tree to disk and marks it as complete: only then can it become a volume's data. */
  complete(
    volumeId: string,
    treeId: string,
    metadata?: Pick<Annotations, 'labels'> & { readonly sent?: SentFiles | undefined },
  ): Promise<void>
}
