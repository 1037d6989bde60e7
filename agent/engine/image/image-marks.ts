import { mkdir, readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { Clock } from '../../../src/base/clock.ts'
import { Mutex } from '../../../src/base/async/mutex.ts'
import { syncDirectory } from '../../../src/system/replace-file.ts'
import { readJson, writeDurably } from '../../disk/durable-file.ts'

/** Precision of the last-used time on disk: the file is rewritten only if its time is older than this. */
const USE_PRECISION_MS = 60_000

/**
 * - `task`: pulled for a task, and nobody has asked for it otherwise.
 * - `built`: the result of a build.
 * - `cache`: a step of a classic build, or a result whose last tag a newer build took.
 */
export type MarkKind = 'task' | 'built' | 'cache'
const KINDS: readonly unknown[] = ['task', 'built', 'cache']

export interface ImageMark {
  readonly kind: MarkKind
  /** When the mark's kind was set. */
  readonly markedMs: number
  readonly usedMs: number
}

/**
 * Records why each image is on this host, in one file per image. Disk cleanup never removes an unmarked image, so a
 * mark that is lost or cannot be written only costs space. Changes apply in memory at once, before they reach the disk.
 */
export class ImageMarks {
  readonly #root: string
  readonly #clock: Pick<Clock, 'nowMs'>
  readonly #marks = new Map<string, ImageMark & { readonly savedUseMs: number }>()
  readonly #writing = new Mutex()

  constructor(root: string, clock: Pick<Clock, 'nowMs'>) {
    this.#root = root
    this.#clock = clock
  }

  /** Loads the marks, and deletes those that are damaged or have no image. */
  async open(hasImage: (id: string) => boolean): Promise<void> {
    for (const name of await readdir(this.#root).catch(() => [])) {
      const [id, path] = [`sha256:${name.replace(/\.json$/, '')}`, join(this.#root, name)]
      const mark = hasImage(id) ? await readJson<ImageMark>(path).catch(() => undefined) : undefined
      if (mark !== undefined && KINDS.includes(mark.kind) && Number.isFinite(mark.usedMs + mark.markedMs))
        this.#marks.set(id, { ...mark, savedUseMs: mark.usedMs })
      else await rm(path, { force: true })
    }
  }

  get(id: string): ImageMark | undefined {
    return this.#marks.get(id)
  }

  async set(id: string, kind: MarkKind): Promise<void> {
    const nowMs = this.#clock.nowMs()
    const isPromotedFromCache = this.#marks.get(id)?.kind === 'cache' && kind === 'built'
    this.#marks.set(id, { kind, markedMs: nowMs, usedMs: nowMs, savedUseMs: nowMs })
    // If the write fails, delete the file, so that the previous mark does not come back after a restart.
    await this.#save(id, isPromotedFromCache).catch(() => rm(this.#pathOf(id), { force: true }))
  }

  /** Updates the image's last-used time. */
  async touch(id: string): Promise<void> {
    const mark = this.#marks.get(id)
    if (mark === undefined) return
    const usedMs = this.#clock.nowMs()
    const isDue = Math.abs(usedMs - mark.savedUseMs) >= USE_PRECISION_MS
    this.#marks.set(id, { ...mark, usedMs, savedUseMs: isDue ? usedMs : mark.savedUseMs })
    // On a full disk the earlier time stays.
    if (isDue) await this.#save(id, false).catch(() => undefined)
  }

  /**
   * Exempts the image from cleanup, or forgets a removed image. Synced to disk by default, so that a crash cannot make
   * the image collectable again.
   */
  async clear(id: string, { sync } = { sync: true }): Promise<void> {
    if (!this.#marks.delete(id)) return
    await this.#writing.run(async () => {
      await rm(this.#pathOf(id), { force: true })
      if (sync) await syncDirectory(this.#root).catch(ignoreMissing)
    })
  }

  async #save(id: string, sync: boolean): Promise<void> {
    await this.#writing.run(async () => {
      const mark = this.#marks.get(id)
      if (mark === undefined) return
      const { kind, markedMs, usedMs } = mark
      await mkdir(this.#root, { recursive: true, mode: 0o700 })
      await writeDurably(this.#pathOf(id), JSON.stringify({ kind, markedMs, usedMs }), { sync })
    })
  }

  #pathOf(id: string): string {
    return join(this.#root, `${id.slice('sha256:'.length)}.json`)
  }
}

function ignoreMissing(error: unknown): void {
  if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
}
