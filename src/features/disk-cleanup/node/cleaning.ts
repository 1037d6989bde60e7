import type { CleanedImage, ImageChoice } from '../../../../agent/engine/image/image-cleaner.ts'
import type { NeededImagesResponse } from '../../../api/generated/disks.ts'
import type { Logger } from '../../../base/logger.ts'
import type { CleaningOrder } from './disk-keeper.ts'
import { bytesAbove } from './disk-use.ts'

/** So close below the full mark, originals go even if the disk stays above the high mark. */
const URGENT_PERCENT = 2
const NAMES_MAX = 20

/** What a cleaning draws on. Sizes to free are Infinity for all, and functions return what they have freed. */
export interface CleaningSources {
  /** Undefined when the managers do not tell. */
  neededImages(signal: AbortSignal): Promise<NeededImagesResponse | undefined>
  cleanImages(choice: ImageChoice): AsyncIterable<CleanedImage>
  /** Things that were used since then may be needed by a running build. */
  buildsBusySinceMs(): number | undefined
  /** False if the user keeps the build cache. */
  isCacheCollected(): boolean
  freeBuildCache(bytes: number, unusedSinceMs: number): Promise<{ readonly records: number; readonly bytes: number }>
  freeDownloads(): Promise<number>
  /** Frees nothing on a worker. @returns the names of the versions */
  freePushedImages(bytes: number, signal: AbortSignal): Promise<readonly string[]>
  keptLogBytes(): Promise<number>
  freeKeptLogs(bytes: number): Promise<number>
}

/** What a cleaning took. */
export interface Cleaned {
  readonly downloadBytes: number
  readonly replacedImages: readonly string[]
  readonly cacheRecords: number
  readonly taskImages: readonly string[]
  readonly pushedImages: readonly string[]
  readonly logBytes: number
}

/** One cleaning: takes the cheapest things first, and stops at the target. */
export class Cleaning {
  readonly #sources: CleaningSources
  readonly #order: CleaningOrder
  readonly #logger: Logger
  readonly #signal: AbortSignal
  /** Still to be freed, by the sizes of what went. It ends the cleaning where the file system frees blocks late. */
  #owedBytes = 0

  constructor(sources: CleaningSources, order: CleaningOrder, logger: Logger, signal: AbortSignal) {
    this.#sources = sources
    this.#order = order
    this.#logger = logger
    this.#signal = signal
  }

  /** @param startedMs before this call, so that a task which the managers' list lacks has used its image since */
  async run(startedMs: number): Promise<Cleaned> {
    const sources = this.#sources
    this.#owedBytes = bytesAbove(await this.#order.measure(), this.#order.targetPercent)
    const needs = await sources.neededImages(this.#signal)
    const idleSinceMs = Math.min(startedMs, sources.buildsBusySinceMs() ?? Infinity)
    const cacheSinceMs = sources.isCacheCollected() ? Math.min(idleSinceMs, this.#order.cacheUnusedSinceMs) : 0
    const images = (kind: ImageChoice['kind'], unusedSinceMs: number): Promise<readonly string[]> =>
      this.#takeImages(needs && { kind, unusedSinceMs, needed: needs.references })
    return {
      downloadBytes: await this.#step('unfinished downloads', 0, async () =>
        this.#count(await sources.freeDownloads()),
      ),
      // Before the records, which share their layers.
      replacedImages: await images('cache', cacheSinceMs),
      cacheRecords: cacheSinceMs === 0 ? 0 : await this.#takeCache(cacheSinceMs),
      taskImages: await images('task', idleSinceMs),
      pushedImages: await this.#takeOriginals('pushed images', [], needs?.sparePushedBytes ?? 0, bytes =>
        sources.freePushedImages(bytes, this.#signal),
      ),
      logBytes: await this.#takeOriginals('kept logs', 0, await sources.keptLogBytes(), bytes =>
        sources.freeKeptLogs(bytes),
      ),
    }
  }

  async #takeImages(choice: ImageChoice | undefined): Promise<readonly string[]> {
    const names: string[] = []
    if (choice === undefined) return names
    await this.#step('images', undefined, async () => {
      for await (const { name, bytes } of this.#sources.cleanImages(choice)) {
        names.push(name)
        this.#count(bytes)
        if ((await this.#wantedBytes()) === 0) break
      }
    })
    return names
  }

  async #takeCache(unusedSinceMs: number): Promise<number> {
    return this.#step('build cache', 0, async wanted => {
      const { records, bytes } = await this.#sources.freeBuildCache(wanted, unusedSinceMs)
      this.#count(bytes)
      return records
    })
  }

  /** What cannot be had again goes only above the high mark, and only where its loss makes a difference. */
  async #takeOriginals<T>(what: string, none: T, heldBytes: number, take: (bytes: number) => Promise<T>): Promise<T> {
    const { marks, takesOriginals, targetPercent, measure } = this.#order
    if (!takesOriginals || heldBytes === 0) return none
    return this.#step(what, none, async () => {
      const use = await measure()
      const isUrgent = use.bytesPercent >= Math.min(marks.full, 100) - URGENT_PERCENT
      if (use.bytesPercent < marks.high || (heldBytes <= bytesAbove(use, marks.high) && !isUrgent)) return none
      return take(bytesAbove(use, targetPercent))
    })
  }

  /** Runs a step unless the target is reached. Its failure does not hold up the next. */
  async #step<T>(what: string, none: T, take: (wantedBytes: number) => Promise<T>): Promise<T> {
    try {
      const wanted = await this.#wantedBytes()
      return wanted === 0 ? none : await take(wanted)
    } catch (err) {
      if (!this.#signal.aborted) this.#logger.warn(`cannot clean ${what}`, { err })
      return none
    }
  }

  /** Infinity while inodes are short, since nothing knows its number of files. */
  async #wantedBytes(): Promise<number> {
    const { measure, targetPercent, marks } = this.#order
    if (this.#signal.aborted) return 0
    const use = await measure()
    if (use.inodesPercent > Math.max(targetPercent, marks.low)) return Infinity
    const measured = bytesAbove(use, targetPercent)
    return Math.max(0, Math.min(measured, this.#owedBytes))
  }

  #count(bytes: number): number {
    this.#owedBytes -= bytes
    return bytes
  }
}

/** The attributes of a cleaning's event and log line; empty if it took nothing. */
export function describeCleaned(cleaned: Cleaned): Readonly<Record<string, string>> {
  const list = (names: readonly string[]): string =>
    names.slice(0, NAMES_MAX).join(', ') + (names.length > NAMES_MAX ? ` and ${names.length - NAMES_MAX} more` : '')
  const all = {
    'download-bytes': cleaned.downloadBytes,
    'replaced-images': list(cleaned.replacedImages),
    'build-cache-records': cleaned.cacheRecords,
    'task-images': list(cleaned.taskImages),
    'pushed-images': list(cleaned.pushedImages),
    'kept-log-bytes': cleaned.logBytes,
  }
  return Object.fromEntries(Object.entries(all).flatMap(([key, value]) => (value ? [[key, String(value)]] : [])))
}
