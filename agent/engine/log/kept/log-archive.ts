import { existsSync } from 'node:fs'
import { readdir, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import type { Clock } from '../../../../src/base/clock.ts'
import { Mutex } from '../../../../src/base/async/mutex.ts'
import { makeDirectory, removeUnfinished } from '../../../disk/durable-file.ts'
import type { KeptLimits } from './kept-limits.ts'
import { appendBatch, createSegment, readHeader, type Batch } from './segment-file.ts'
import type { SegmentHeader } from './segment-format.ts'
import { SERVICE_NAME } from './task-log.ts'

const SEGMENT_NAME = /^(\d{1,15})\.zst$/
/** Files and folders take whole blocks of the disk. */
const DISK_BLOCK = 4096

interface Segment {
  /** The creation time, which is also the file's name. */
  readonly createdMs: number
  bytes: number
}

interface Shelf {
  readonly service: string
  /** The oldest first. */
  readonly segments: Segment[]
  /** The disk usage of the segments and their folder. */
  bytes: number
}

export interface KeptUsage {
  readonly bytes: number
  readonly files: number
  readonly services: number
}

/** The compressed logs of removed tasks: a folder for each service, with segments that its tasks share. */
export class LogArchive {
  readonly #root: string
  readonly #clock: Clock
  readonly #shelves = new Map<string, Shelf>()
  readonly #changes = new Mutex()

  private constructor(root: string, clock: Clock) {
    this.#root = root
    this.#clock = clock
  }

  static async open(root: string, clock: Clock): Promise<LogArchive> {
    const archive = new LogArchive(root, clock)
    for (const entry of existsSync(root) ? await readdir(root, { withFileTypes: true }) : [])
      if (entry.isDirectory() && SERVICE_NAME.test(entry.name)) await archive.#load(entry.name)
    return archive
  }

  get usage(): KeptUsage {
    const usage = { bytes: 0, files: 0, services: this.#shelves.size }
    for (const { bytes, segments } of this.#shelves.values()) {
      usage.bytes += bytes
      usage.files += segments.length + 1
    }
    return usage
  }

  get services(): readonly string[] {
    return [...this.#shelves.keys()]
  }

  /** The oldest first. */
  segmentPaths(service: string): readonly string[] {
    return (this.#shelves.get(service)?.segments ?? []).map(segment => this.#path(service, segment))
  }

  /** How many of the container's blocks were already stored before an interruption. */
  async storedBlocks(service: string, container: string): Promise<number> {
    for (const path of this.segmentPaths(service).toReversed()) {
      const header = await readHeader(path)
      if (typeof header === 'object') return header.container === container ? header.blocks : 0
    }
    return 0
  }

  /** Stores a batch and then applies the limits. Throws if the signal aborted while it waited for the lock. */
  async append(service: string, batch: Batch, limits: KeptLimits, signal: AbortSignal): Promise<void> {
    await this.#changes.run(async () => {
      signal.throwIfAborted()
      const shelf = this.#shelfOf(service)
      try {
        const { segment, header } = (await this.#openSegment(shelf, limits)) ?? (await this.#newSegment(shelf, batch))
        resize(shelf, segment, await appendBatch(this.#path(service, segment), header, batch))
      } finally {
        if (shelf.segments.length === 0) await this.#removeShelf(shelf)
      }
      await this.#trim(limits)
    })
  }

  /** Deletes segments beyond the limits on age, size and number of files. */
  async trim(limits: KeptLimits): Promise<void> {
    await this.#changes.run(async () => {
      const oldestMs = this.#clock.nowMs() - limits.ageMs - limits.segmentMs
      for (const shelf of this.#shelves.values())
        while ((shelf.segments[0]?.createdMs ?? Infinity) <= oldestMs) await this.#removeOldest(shelf)
      await this.#trim(limits)
    })
  }

  /** Deletes old segments to free `bytes`, sparing each service's newest. Resolves with the bytes that were freed. */
  async free(bytes: number): Promise<number> {
    return this.#changes.run(async () => {
      const before = this.usage.bytes
      while (before - this.usage.bytes < bytes) {
        const largest = this.#largest(shelf => (shelf.segments.length > 1 ? shelf.bytes : 0))
        if (largest === undefined || largest.segments.length <= 1) break
        await this.#removeOldest(largest)
      }
      return before - this.usage.bytes
    })
  }

  /** Deletes all of a service's segments. Resolves with the bytes that were freed. */
  async remove(service: string): Promise<number> {
    return this.#changes.run(async () => {
      const shelf = this.#shelves.get(service)
      if (shelf !== undefined) await this.#removeShelf(shelf)
      return shelf?.bytes ?? 0
    })
  }

  /** Always takes from the service that has the most, so each keeps at least an equal share. */
  async #trim({ bytesMax, filesMax }: KeptLimits): Promise<void> {
    for (let { bytes, files } = this.usage; bytes > bytesMax || files > filesMax; { bytes, files } = this.usage) {
      const largest = this.#largest(bytes > bytesMax ? shelf => shelf.bytes : shelf => shelf.segments.length)
      if (largest === undefined) return
      await this.#removeOldest(largest)
    }
  }

  /** The largest folder by `sizeOf`. In a tie, the one with the oldest segment. */
  #largest(sizeOf: (shelf: Shelf) => number): Shelf | undefined {
    const createdMs = (shelf: Shelf): number => shelf.segments[0]?.createdMs ?? 0
    let found: Shelf | undefined
    for (const shelf of this.#shelves.values())
      if (found === undefined || (sizeOf(shelf) - sizeOf(found) || createdMs(found) - createdMs(shelf)) > 0)
        found = shelf
    return found
  }

  async #removeOldest(shelf: Shelf): Promise<void> {
    const [oldest, next] = shelf.segments
    if (oldest === undefined || next === undefined) return this.#removeShelf(shelf)
    await rm(this.#path(shelf.service, oldest), { force: true })
    shelf.segments.shift()
    shelf.bytes -= oldest.bytes
  }

  async #removeShelf(shelf: Shelf): Promise<void> {
    await rm(join(this.#root, shelf.service), { recursive: true, force: true })
    shelf.segments.length = 0
    this.#shelves.delete(shelf.service)
  }

  async #openSegment(
    { service, segments }: Shelf,
    { segmentBytes, segmentMs }: KeptLimits,
  ): Promise<{ readonly segment: Segment; readonly header: SegmentHeader } | undefined> {
    const segment = segments.at(-1)
    if (segment === undefined || segment.bytes >= segmentBytes) return undefined
    if (this.#clock.nowMs() >= segment.createdMs + segmentMs) return undefined
    const header = await readHeader(this.#path(service, segment))
    return typeof header === 'object' && header.end <= segment.bytes ? { segment, header } : undefined
  }

  async #newSegment(
    shelf: Shelf,
    { before }: Batch,
  ): Promise<{ readonly segment: Segment; readonly header: SegmentHeader }> {
    const createdMs = Math.max(Math.floor(this.#clock.nowMs()), (shelf.segments.at(-1)?.createdMs ?? 0) + 1)
    const segment = { createdMs, bytes: 0 }
    await makeDirectory(join(this.#root, shelf.service), 0o700)
    const header = await createSegment(this.#path(shelf.service, segment), before)
    shelf.segments.push(segment)
    resize(shelf, segment, header.end)
    return { segment, header }
  }

  async #load(service: string): Promise<void> {
    const shelf = this.#shelfOf(service)
    await removeUnfinished(join(this.#root, service))
    const times = (await readdir(join(this.#root, service))).flatMap(name => SEGMENT_NAME.exec(name)?.[1] ?? [])
    for (const createdMs of times.map(Number).sort((a, b) => a - b)) {
      const segment = { createdMs, bytes: 0 }
      shelf.segments.push(segment)
      resize(shelf, segment, (await stat(this.#path(service, segment))).size)
    }
    if (times.length === 0) await this.#removeShelf(shelf)
  }

  #shelfOf(service: string): Shelf {
    const shelf = this.#shelves.get(service) ?? { service, segments: [], bytes: DISK_BLOCK }
    this.#shelves.set(service, shelf)
    return shelf
  }

  #path(service: string, { createdMs }: Segment): string {
    return join(this.#root, service, `${createdMs}.zst`)
  }
}

function resize(shelf: Shelf, segment: Segment, length: number): void {
  const bytes = Math.ceil(length / DISK_BLOCK) * DISK_BLOCK
  shelf.bytes += bytes - segment.bytes
  segment.bytes = bytes
}
