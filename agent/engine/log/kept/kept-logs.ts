import { existsSync, mkdirSync, renameSync } from 'node:fs'
import { readdir, rm } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import type { Clock } from '../../../../src/base/clock.ts'
import type { Compressor } from '../../../../src/base/compressor.ts'
import { messageOf } from '../../../../src/base/errors.ts'
import type { Logger } from '../../../../src/base/logger.ts'
import { Mutex } from '../../../../src/base/async/mutex.ts'
import type { TaskGroup } from '../../../../src/base/async/task-group.ts'
import { makeDirectory, writeDurably } from '../../../disk/durable-file.ts'
import { logBytes } from '../log-bytes.ts'
import { keepsLogs, keptLimits, type KeptLimits, type KeptLogSettings } from './kept-limits.ts'
import { lineTimeOfMs } from './line-time.ts'
import { LogArchive, type KeptUsage } from './log-archive.ts'
import { movedTo, PURGED_FILE, type TaskLog } from './task-log.ts'

/** Holds the folders of removed containers until their logs are compressed. No service can have this name. */
const WAITING_FOLDER = '.removed'
const TRIM_INTERVAL_MS = 600_000

export interface KeptLogSupport {
  /** Read at each use. */
  readonly settings: () => KeptLogSettings
  readonly compressor: () => Promise<Compressor>
}

export interface KeptLogsOptions extends KeptLogSupport {
  readonly root: string
  /** The logs of the tasks that still have a container. */
  readonly present: () => readonly (TaskLog & { readonly isRunning: boolean })[]
  /** Finds the log in a container's folder, using the container record stored there. */
  readonly logIn: (folder: string) => Promise<TaskLog | undefined>
  readonly clock: Clock
  readonly logger: Logger
  readonly tasks: TaskGroup
}

interface PendingLog {
  readonly log: TaskLog
  /** Cancels the compression, when the log is purged or the daemon stops. */
  readonly purged: AbortController
}

/** Keeps the logs of removed tasks, for a time and within a budget. */
export class KeptLogs {
  readonly #options: KeptLogsOptions
  readonly #archive: LogArchive
  readonly #waiting = new Set<PendingLog>()
  /**
   * Compresses one log at a time, in the order of removal, because an archive file records only one log's progress for
   * resuming.
   */
  readonly #packing = new Mutex()
  #lastFolderNumber = 0
  #isTrimming = false

  private constructor(options: KeptLogsOptions, archive: LogArchive) {
    this.#options = options
    this.#archive = archive
  }

  /** Opens the archive, and resumes in the background any compression that the previous daemon left unfinished. */
  static async open(options: KeptLogsOptions): Promise<KeptLogs> {
    const { root, clock } = options
    // This fails only on a full disk, which must not keep the daemon from starting.
    await makeDirectory(join(root, WAITING_FOLDER), 0o700).catch(() => undefined)
    const kept = new KeptLogs(options, await LogArchive.open(root, clock))
    for (const name of (await readdir(join(root, WAITING_FOLDER)).catch(() => [])).sort(
      (a, b) => Number(a) - Number(b),
    ))
      await kept.#resume(name)
    kept.#startTrimming()
    return kept
  }

  /**
   * Takes over the folder of a container that is being removed, with a rename that needs no disk space.
   * @throws only if the daemon stops while the log is still in that folder
   */
  async take(log: TaskLog): Promise<void> {
    const { settings, root, tasks } = this.#options
    const from = dirname(log.files.path)
    if (!keepsLogs(settings()) || !existsSync(from)) return
    const folder = join(root, WAITING_FOLDER, String(++this.#lastFolderNumber))
    try {
      mkdirSync(dirname(folder), { recursive: true, mode: 0o700 })
      renameSync(from, folder)
    } catch {
      // The folder is on another file system, or the disk is full: compress now, and make the removal wait.
      await this.#pack(log, async () => deleteLogFiles(log))
      return tasks.signal.throwIfAborted()
    }
    this.#packLater(movedTo(log, folder))
  }

  /** Resolves when the logs taken so far are compressed. */
  async settled(): Promise<void> {
    await this.#packing.run(async () => undefined)
  }

  /** Disk usage, including logs that are not compressed yet. */
  async usage(): Promise<KeptUsage> {
    const { usage } = this.#archive
    const sizes = await Promise.all(this.waiting.map(async ({ files }) => logBytes(files.path)))
    return { ...usage, bytes: sizes.reduce((sum, size) => sum + size, usage.bytes), files: usage.files + sizes.length }
  }

  /**
   * Deletes the oldest logs of the largest services, but never a service's newest, so that the log of its last crash
   * survives a disk that others have filled. Resolves with the bytes that were freed.
   */
  async free(bytes: number): Promise<number> {
    return this.#archive.free(bytes)
  }

  /** Applies the settings now. Never fails. */
  async trim(): Promise<void> {
    try {
      if (this.#archive.services.length > 0) await this.#archive.trim(this.#limits())
    } catch (err) {
      this.#options.logger.error('old kept logs could not be deleted', { err })
    }
  }

  /**
   * Deletes all that a service has logged on this node. Running tasks still use their log files, so the purge time is
   * recorded beside each: searches and the archive skip earlier lines.
   */
  async purge(service: string): Promise<{ readonly bytes: number; readonly running: number }> {
    const { present, clock } = this.#options
    const time = lineTimeOfMs(clock.nowMs() + 1)
    // Purge now to make room on a full disk, and again at the end for tasks that were removed meanwhile.
    let bytes = await this.#purgeRemoved(service)
    const logs = present().filter(({ task }) => task.service === service)
    for (const log of logs) {
      if (!log.isRunning) bytes += await logBytes(log.files.path)
      const path = join(dirname(log.files.path), PURGED_FILE)
      await (log.isRunning ? writeDurably(path, time, { sync: true }) : deleteLogFiles(log)).catch((error: unknown) => {
        if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
      })
    }
    bytes += await this.#purgeRemoved(service)
    return { bytes, running: logs.filter(({ isRunning }) => isRunning).length }
  }

  /** The logs of tasks that still have a container. */
  get present(): readonly TaskLog[] {
    return this.#options.present()
  }

  /** The logs of removed tasks that are not wholly in the archive yet. */
  get waiting(): readonly TaskLog[] {
    return [...this.#waiting].map(({ log }) => log)
  }

  get archive(): Pick<LogArchive, 'services' | 'segmentPaths'> {
    return this.#archive
  }

  async compressor(): Promise<Compressor> {
    return this.#options.compressor()
  }

  async #purgeRemoved(service: string): Promise<number> {
    let bytes = 0
    for (const waiting of this.#waiting) {
      if (waiting.log.task.service !== service) continue
      waiting.purged.abort(new Error('the log was purged'))
      this.#waiting.delete(waiting)
      bytes += await logBytes(waiting.log.files.path)
      await deleteFolder(dirname(waiting.log.files.path))
    }
    return bytes + (await this.#archive.remove(service))
  }

  async #resume(name: string): Promise<void> {
    const folder = join(this.#options.root, WAITING_FOLDER, name)
    this.#lastFolderNumber = Math.max(this.#lastFolderNumber, Number(name) || 0)
    const log = await this.#options.logIn(folder).catch((error: unknown) => {
      this.#options.logger.error("a removed task's log is lost", { reason: messageOf(error) })
      return undefined
    })
    if (log === undefined) await deleteFolder(folder)
    else this.#packLater(log)
  }

  #packLater(log: TaskLog): void {
    this.#options.tasks.run('keep a log', async () =>
      this.#pack(log, async () => deleteFolder(dirname(log.files.path))),
    )
  }

  async #pack(log: TaskLog, deleteFiles: () => Promise<void>): Promise<void> {
    const { compressor, logger, tasks } = this.#options
    const waiting = { log, purged: new AbortController() }
    const stop = (): void => waiting.purged.abort(tasks.signal.reason)
    const { signal } = waiting.purged
    this.#waiting.add(waiting)
    await this.#packing.run(async () => {
      if (tasks.signal.aborted) return
      tasks.signal.addEventListener('abort', stop)
      const forget = async (): Promise<void> => {
        this.#waiting.delete(waiting)
        await deleteFiles()
      }
      try {
        const { LogPacker } = await import('./log-packer.ts')
        const parts = { archive: this.#archive, compressor: await compressor(), limits: () => this.#limits(), logger }
        await new LogPacker(parts, log, signal).run(forget)
        this.#startTrimming()
      } catch (error) {
        if (signal.aborted) return
        const { service, id: task } = log.task
        logger.error("a removed task's log is lost", { service, task, reason: messageOf(error) })
        await forget().catch(() => undefined)
      } finally {
        tasks.signal.removeEventListener('abort', stop)
      }
    })
  }

  /** Starts periodic trimming once there is a kept log. A host without any needs no timer. */
  #startTrimming(): void {
    if (this.#isTrimming || this.#archive.services.length === 0) return
    this.#isTrimming = true
    this.#options.tasks.run('trim kept logs', async signal => {
      for (; ; await this.#options.clock.sleep(TRIM_INTERVAL_MS, signal)) await this.trim()
    })
  }

  #limits(): KeptLimits {
    const { settings, root } = this.#options
    return keptLimits(settings(), existsSync(root) ? root : dirname(root))
  }
}

async function deleteLogFiles({ files: { path } }: TaskLog): Promise<void> {
  for (const name of await readdir(dirname(path)))
    if (name.startsWith(basename(path))) await rm(join(dirname(path), name), { force: true })
}

async function deleteFolder(folder: string): Promise<void> {
  await rm(folder, { recursive: true, force: true })
}
