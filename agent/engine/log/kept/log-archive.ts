import { existsSync } from 'node:fs'
import { readdir, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { expiryNowMs, type Clock } from '../../../../src/base/clock.ts'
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

interface ServiceFolder {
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
  readonly #folders = new Map<string, ServiceFolder>()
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
    const usage = { bytes: 0, files: 0, services: this.#folders.size }
    for (const { bytes, segments } of this.#folders.values()) {
      usage.bytes += bytes
      usage.files += segments.length + 1
    }
    return usage
  }

  get services(): readonly string[] {
    return [...this.#folders.keys()]
  }

  /** The oldest first. */
  segmentPaths(service: string): readonly string[] {
    return (this.#folders.get(service)?.segments ?? []).map(segment => this.#path(service, segment))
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
      const folder = this.#folderOf(service)
      try {
        const { segment, header } =
          (await this.#appendableSegment(folder, limits)) ?? (await this.#newSegment(folder, batch))
        recordSegmentSize(folder, segment, await appendBatch(this.#path(service, segment), header, batch))
      } finally {
        if (folder.segments.length === 0) await this.#removeFolder(folder)
      }
      await this.#trim(limits)
    })
  }

  /** Deletes segments beyond the limits on age, size and number of files. */
  async trim(limits: KeptLimits): Promise<void> {
    await this.#changes.run(async () => {
      const oldestMs = expiryNowMs(this.#clock) - limits.ageMs - limits.segmentMs
      for (const folder of this.#folders.values())
        while ((folder.segments[0]?.createdMs ?? Infinity) <= oldestMs) await this.#removeOldest(folder)
      await this.#trim(limits)
    })
  }

  /** Deletes old segments to free `bytes`, sparing each service's newest. Resolves with the bytes that were freed. */
  async free(bytes: number): Promise<number> {
    return this.#changes.run(async () => {
      const before = this.usage.bytes
      while (before - this.usage.bytes < bytes) {
        const largest = this.#largest(folder => (folder.segments.length > 1 ? folder.bytes : 0))
        if (largest === undefined || largest.segments.length <= 1) break
        await this.#removeOldest(largest)
      }
      return before - this.usage.bytes
    })
  }

  /** Deletes all of a service's segments. Resolves with the bytes that were freed. */
  async remove(service: string): Promise<number> {
    return this.#changes.run(async () => {
      const folder = this.#folders.get(service)
      if (folder !== undefined) await this.#removeFolder(folder)
      return folder?.bytes ?? 0
    })
  }

  /** Deletes from the largest service first, so that each service can keep at least an equal share. */
  async #trim({ bytesMax, filesMax }: KeptLimits): Promise<void> {
    for (let { bytes, files } = this.usage; bytes > bytesMax || files > filesMax; { bytes, files } = this.usage) {
      const largest = this.#largest(bytes > bytesMax ? folder => folder.bytes : folder => folder.segments.length)
      if (largest === undefined) return
      await this.#removeOldest(largest)
    }
  }

  /** The largest folder by `sizeOf`. In a tie, the one with the oldest segment. */
  #largest(sizeOf: (folder: ServiceFolder) => number): ServiceFolder | undefined {
    const createdMs = (folder: ServiceFolder): number => folder.segments[0]?.createdMs ?? 0
    let found: ServiceFolder | undefined
    for (const folder of this.#folders.values())
      if (found === undefined || (sizeOf(folder) - sizeOf(found) || createdMs(found) - createdMs(folder)) > 0)
        found = folder
    return found
  }

  async #removeOldest(folder: ServiceFolder): Promise<void> {
    const [oldest, next] = folder.segments
    if (oldest === undefined || next === undefined) return this.#removeFolder(folder)
    await rm(this.#path(folder.service, oldest), { force: true })
    folder.segments.shift()
    folder.bytes -= oldest.bytes
  }

  async #removeFolder(folder: ServiceFolder): Promise<void> {
    await rm(join(this.#root, folder.service), { recursive: true, force: true })
    folder.segments.length = 0
    this.#folders.delete(folder.service)
  }

  async #appendableSegment(
    { service, segments }: ServiceFolder,
    { segmentBytes, segmentMs }: KeptLimits,
  ): Promise<{ readonly segment: Segment; readonly header: SegmentHeader } | undefined> {
    const segment = segments.at(-1)
    if (segment === undefined || segment.bytes >= segmentBytes) return undefined
    if (this.#clock.nowMs() >= segment.createdMs + segmentMs) return undefined
    const header = await readHeader(this.#path(service, segment))
    return typeof header === 'object' && header.end <= segment.bytes ? { segment, header } : undefined
  }

  async #newSegment(
    folder: ServiceFolder,
    { before }: Batch,
  ): Promise<{ readonly segment: Segment; readonly header: SegmentHeader }> {
    const createdMs = Math.max(Math.floor(this.#clock.nowMs()), (folder.segments.at(-1)?.createdMs ?? 0) + 1)
    const segment = { createdMs, bytes: 0 }
    await makeDirectory(join(this.#root, folder.service), 0o700)
    const header = await createSegment(this.#path(folder.service, segment), before)
    folder.segments.push(segment)
    recordSegmentSize(folder, segment, header.end)
    return { segment, header }
  }

  async #load(service: string): Promise<void> {
    const folder = this.#folderOf(service)
    await removeUnfinished(join(this.#root, service))
    const times = (await readdir(join(this.#root, service))).flatMap(name => SEGMENT_NAME.exec(name)?.[1] ?? [])
    for (const createdMs of times.map(Number).sort((a, b) => a - b)) {
      const segment = { createdMs, bytes: 0 }
      folder.segments.push(segment)
      recordSegmentSize(folder, segment, (await stat(this.#path(service, segment))).size)
    }
    if (times.length === 0) await this.#removeFolder(folder)
  }

  #folderOf(service: string): ServiceFolder {
    const folder = this.#folders.get(service) ?? { service, segments: [], bytes: DISK_BLOCK }
    this.#folders.set(service, folder)
    return folder
  }

  #path(service: string, { createdMs }: Segment): string {
    return join(this.#root, service, `${createdMs}.zst`)
  }
}

function recordSegmentSize(folder: ServiceFolder, segment: Segment, length: number): void {
  const bytes = Math.ceil(length / DISK_BLOCK) * DISK_BLOCK
  folder.bytes += bytes - segment.bytes
  segment.bytes = bytes
}
