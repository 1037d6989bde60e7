import { statfs } from 'node:fs/promises'
import type { DiskPressure } from '../../../api/generated/objects.ts'
import type { DeletedData, DiskUsage } from '../../../api/generated/troubles.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import { Mutex } from '../../../base/async/mutex.ts'
import type { DiskMarks } from '../../../daemon/config/disk-marks.ts'
import type { DiskFigures } from '../../../daemon/disk-watch.ts'
import { CleaningSchedule, type Pass } from './cleaning-schedule.ts'
import { useOf, type DiskUse } from './disk-use.ts'

const LOOK_MS = 2_000
/** A state ends this far below its mark, because each change is a write to the managers' log. */
const HYSTERESIS_PERCENT = 2
/** An image that can never fit costs the build cache at most this often. */
const MAKE_ROOM_PAUSE_MS = 60 * 60_000
/** Deletions within this time are added up, and make one alert. */
const DELETED_REPORT_MS = 12 * 3_600_000

export interface CleaningOrder {
  readonly marks: DiskMarks
  readonly targetPercent: number
  /** Build cache that was used since stays. */
  readonly cacheUnusedSinceMs: number
  /** Whether what cannot be had again may go too: kept logs, and earlier versions of pushed images. */
  readonly takesOriginals: boolean
  readonly measure: () => Promise<DiskUse>
}

export interface DiskKeeperParts {
  readonly dataRoot: string
  readonly marks: () => DiskMarks
  /** @returns whether it has removed anything */
  readonly clean: (order: CleaningOrder, signal: AbortSignal) => Promise<boolean>
  readonly clock: Clock
  readonly logger: Logger
  readonly measure?: (folder: string) => Promise<DiskFigures>
}

/** Cleans the disk of the data root when it fills, and reports when that does not help. */
export class DiskKeeper {
  readonly #parts: DiskKeeperParts
  readonly #schedule = new CleaningSchedule()
  readonly #cleaning = new Mutex()
  /** Set while it runs. */
  #signal: AbortSignal | undefined
  #pressure: DiskPressure | undefined
  #use: DiskUse | undefined
  #deleted: DeletedData | undefined
  #knownMarks = ''
  /** When the last thorough pass began, by the wall clock. */
  #thoroughAtMs = 0
  #madeRoomMs = -Infinity

  constructor(parts: DiskKeeperParts) {
    this.#parts = parts
  }

  /** Undefined while the disk has room, or cleaning can make some. */
  get pressure(): DiskPressure | undefined {
    return this.#pressure
  }

  /** The present figures of a disk under pressure. */
  get usage(): DiskUsage | undefined {
    if (this.#pressure === undefined || this.#use === undefined) return undefined
    return {
      percent: Math.ceil(this.#use.percent),
      freeBytes: Math.round(this.#use.totalBytes * (1 - this.#use.bytesPercent / 100)),
    }
  }

  /** The irreplaceable data that cleaning has deleted lately. */
  get deleted(): DeletedData | undefined {
    return this.#parts.clock.nowMs() < (this.#deleted?.atMs ?? 0) + DELETED_REPORT_MS ? this.#deleted : undefined
  }

  noteDeleted({ logBytes, pushedImages }: Omit<DeletedData, 'atMs'>): void {
    if (logBytes === 0 && pushedImages === 0) return
    const sum = this.deleted ?? { atMs: this.#parts.clock.nowMs(), logBytes: 0, pushedImages: 0 }
    this.#deleted = { ...sum, logBytes: sum.logBytes + logBytes, pushedImages: sum.pushedImages + pushedImages }
  }

  /** Takes the disk for cleaned until run() has tried, so that a restart changes nothing in the cluster. */
  async resume(): Promise<void> {
    this.#report(await this.#measure(), { ...this.#parts.marks(), isCleaning: false })
  }

  async run(signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#parts
    this.#signal = signal
    for (; ; await clock.sleep(LOOK_MS, signal))
      await this.#cleaning
        .run(() => this.#look(signal))
        // DiskWatch warns of it.
        .catch((err: unknown) => logger.debug('cannot read the use of the disk', { err }))
  }

  /** Removes all that can be had again, after a pull has run out of space. @returns whether another try may succeed */
  async makeRoom(): Promise<boolean> {
    const { clock } = this.#parts
    const [signal, marks] = [this.#signal, this.#parts.marks()]
    if (signal === undefined || !marks.isCleaning) return false
    const before = await this.#measure()
    return this.#cleaning.run(async () => {
      if (clock.monotonicMs() - this.#madeRoomMs >= MAKE_ROOM_PAUSE_MS) {
        this.#madeRoomMs = clock.monotonicMs()
        this.#thoroughAtMs = clock.nowMs()
      }
      const hasRemoved = await this.#clean({ marks, targetPercent: 0, takesOriginals: false }, signal)
      // A pass that was under way may have taken all.
      return hasRemoved || (await this.#measure()).percent < before.percent - HYSTERESIS_PERCENT
    })
  }

  async #look(signal: AbortSignal): Promise<void> {
    const marks = this.#parts.marks()
    if (JSON.stringify(marks) !== this.#knownMarks) this.#schedule.reset()
    this.#knownMarks = JSON.stringify(marks)
    const use = await this.#measure()
    const pass = this.#schedule.due(use.percent, marks, this.#parts.clock.monotonicMs())
    this.#report(pass === undefined ? use : await this.#pass(pass, marks, signal), marks)
  }

  /** @returns the use after it */
  async #pass(pass: Pass, marks: DiskMarks, signal: AbortSignal): Promise<DiskUse> {
    const { clock } = this.#parts
    if (pass === 'thorough') this.#thoroughAtMs = clock.nowMs()
    await this.#clean({ marks, targetPercent: marks.low, takesOriginals: pass === 'thorough' }, signal)
    const use = await this.#measure()
    this.#schedule.done(pass, use.percent, marks, clock.monotonicMs())
    return use
  }

  async #clean(order: Omit<CleaningOrder, 'measure' | 'cacheUnusedSinceMs'>, signal: AbortSignal): Promise<boolean> {
    try {
      const measure = (): Promise<DiskUse> => this.#measure()
      return await this.#parts.clean({ ...order, cacheUnusedSinceMs: this.#thoroughAtMs, measure }, signal)
    } catch (err) {
      if (!signal.aborted) this.#parts.logger.warn('cleaning the disk failed', { err })
      return false
    }
  }

  #report(use: DiskUse, marks: DiskMarks): void {
    const { dataRoot, logger } = this.#parts
    const before = this.#pressure
    this.#use = use
    const isAt = (mark: number, wasAt: boolean): boolean =>
      wasAt
        ? use.percent >= mark - HYSTERESIS_PERCENT
        : use.percent >= mark && (!marks.isCleaning || this.#schedule.hasTriedAt(mark))
    const isNearlyFull = isAt(marks.full, before?.isNearlyFull === true)
    if (!isNearlyFull && !isAt(marks.high, before !== undefined)) {
      this.#pressure = undefined
      if (before !== undefined) logger.info('the disk is below its high mark again')
      return
    }
    const mark = isNearlyFull ? marks.full : marks.high
    const reasons = [`is more than ${mark} % full`, `has more than ${mark} % of its inodes in use`].map(
      text => `the disk of ${dataRoot} ${text}`,
    )
    // The cause stays as it was first told, also if bytes and inodes take turns.
    if (before?.isNearlyFull === isNearlyFull && reasons.includes(before.reason)) return
    const reason = reasons[use.bytesPercent >= use.inodesPercent ? 0 : 1] ?? ''
    this.#pressure = { reason, isNearlyFull }
    if (isNearlyFull) logger.warn('the disk is nearly full: this host gets no new tasks', { reason })
    else logger.warn('the disk stays above its high mark', { reason })
  }

  async #measure(): Promise<DiskUse> {
    const { dataRoot, measure = statfs } = this.#parts
    return useOf(await measure(dataRoot))
  }
}
