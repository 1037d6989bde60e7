import { statfs } from 'node:fs/promises'
import { hostname } from 'node:os'
import type { Agent } from '../../../../agent/agent.ts'
import type { CleanedImage, CleanupCriteria } from '../../../../agent/engine/image/image-cleaner.ts'
import { familiarRepository } from '../../../api/engine/image-reference.ts'
import type { NeededImagesResponse } from '../../../api/generated/disks.ts'
import { DISKS_RPC, PUSHED_IMAGES_RPC } from '../../../api/generated/methods.ts'
import type { Logger } from '../../../base/logger.ts'
import type { DaemonDeps } from '../../../daemon/node-feature.ts'
import type { SwarmNode } from '../../../node/swarm-node.ts'
import { type CleanupRequest, type DiskPressureManager, bytesAbove } from './disk-pressure-manager.ts'

/**
 * Margin below the full watermark within which irreplaceable data is deleted, even if that does not bring the disk
 * below the high watermark.
 */
const URGENT_MARGIN_PERCENT = 2
const IMAGE_NAMES_IN_EVENT_MAX = 20

const CALL_TIMEOUT_MS = 5_000

export interface CleanDiskDeps extends Pick<DaemonDeps, 'live' | 'engine' | 'imageBlobs' | 'id' | 'clock' | 'logger'> {
  readonly swarm: Pick<SwarmNode, 'localState' | 'ownManager'>
  readonly diskPressureManager: Pick<DiskPressureManager, 'recordDeleted'>
  /** This node's agent; undefined outside a cluster. */
  readonly agent: () => Pick<Agent, 'call'> | undefined
}

/** Runs one disk cleanup, and reports the result in the log and as an event. @returns whether anything was deleted */
export async function cleanDisk(deps: CleanDiskDeps, request: CleanupRequest, signal: AbortSignal): Promise<boolean> {
  const { engine, id, clock, logger } = deps
  const before = await request.measure()
  const cleaned = await new CleanupRun(createCleanupBackend(deps), request, logger, signal).run(clock.nowMs())
  deps.diskPressureManager.recordDeleted({ logBytes: cleaned.logBytes, pushedImages: cleaned.pushedImages.length })
  const taken = eventAttributes(cleaned)
  if (Object.keys(taken).length === 0) return false
  const after = await request.measure()
  const attributes = { before: `${Math.ceil(before.percent)}%`, after: `${Math.ceil(after.percent)}%`, ...taken }
  logger.info('cleaned the disk', attributes)
  engine.eventLog.publish('daemon', 'clean', id, { name: hostname(), ...attributes })
  return true
}

function createCleanupBackend(deps: CleanDiskDeps): CleanupBackend {
  const { engine } = deps
  const { garbage } = deps.live.current.builder
  return {
    neededImages: signal => neededImages(deps, signal),
    cleanImages: choice => engine.imageCleaner.clean(choice),
    buildsBusySinceMs: () => engine.builder.busySinceMs,
    isCacheCollected: () => garbage.isEnabled,
    freeBuildCache: async (bytes, unusedSinceMs) => {
      const { bavail, bsize } = await statfs(deps.live.current.dataRoot)
      const { CachesDeleted, SpaceReclaimed } = await engine.builder.prune({
        all: false,
        keepBytes: garbage.reservedBytes ?? 0,
        ...(bytes < Infinity && { minFreeBytes: bavail * bsize + bytes }),
        filters: { until: [new Date(unusedSinceMs - 1).toISOString()] },
      })
      return { records: CachesDeleted?.length ?? 0, bytes: SpaceReclaimed }
    },
    freeDownloads: () => engine.pruneDownloads(),
    freePushedImages: (bytes, signal) => freePushedImages(deps, bytes, signal),
    keptLogBytes: async () => (await engine.keptLogs.usage()).bytes,
    freeKeptLogs: bytes => engine.keptLogs.free(bytes),
  }
}

async function neededImages(deps: CleanDiskDeps, signal: AbortSignal): Promise<NeededImagesResponse | undefined> {
  if (deps.swarm.localState === 'inactive') return { references: [], sparePushedBytes: 0 }
  try {
    return await deps.agent()?.call(DISKS_RPC.neededImages, {}, { signal, timeoutMs: CALL_TIMEOUT_MS })
  } catch (err) {
    signal.throwIfAborted()
    deps.logger.warn('no image is cleaned: the leader did not say which ones services need', { err })
    return undefined
  }
}

/** Removes unused versions of pushed images. Other managers delete their blobs when they see the catalog change. */
async function freePushedImages(deps: CleanDiskDeps, bytes: number, signal: AbortSignal): Promise<readonly string[]> {
  const client = deps.swarm.ownManager?.client
  if (client === undefined) return []
  const options = { signal, timeoutMs: CALL_TIMEOUT_MS }
  const { removed } = await client.unary(DISKS_RPC.dropPushedImages, { bytes }, options)
  await deps.imageBlobs
    .sweep(async () => (await client.unary(PUSHED_IMAGES_RPC.list, {}, options)).images)
    .catch((err: unknown) => deps.logger.debug('the blobs of pushed images are deleted later', { err }))
  return removed.map(image => `${familiarRepository(image.repository)}:${image.tag}@${image.digest.slice(0, 19)}`)
}

/** The operations that a cleanup uses. A size of Infinity means everything; functions return what they freed. */
export interface CleanupBackend {
  /** The images that must be kept; undefined if the managers do not answer. */
  neededImages(signal: AbortSignal): Promise<NeededImagesResponse | undefined>
  cleanImages(choice: CleanupCriteria): AsyncIterable<CleanedImage>
  /** Since when builds have been running. A running build may need anything that was used after that time. */
  buildsBusySinceMs(): number | undefined
  /** Whether garbage collection of the build cache is enabled. */
  isCacheCollected(): boolean
  freeBuildCache(bytes: number, unusedSinceMs: number): Promise<{ readonly records: number; readonly bytes: number }>
  freeDownloads(): Promise<number>
  /** Removes unused versions of pushed images; does nothing on a worker. @returns the names of the versions */
  freePushedImages(bytes: number, signal: AbortSignal): Promise<readonly string[]>
  keptLogBytes(): Promise<number>
  freeKeptLogs(bytes: number): Promise<number>
}

/** What one cleanup deleted. */
export interface CleanupResult {
  readonly downloadBytes: number
  readonly replacedImages: readonly string[]
  readonly cacheRecords: number
  readonly taskImages: readonly string[]
  readonly pushedImages: readonly string[]
  readonly logBytes: number
}

/** One disk cleanup. Deletes the data that is cheapest to recreate first, and stops at the target usage. */
export class CleanupRun {
  readonly #backend: CleanupBackend
  readonly #request: CleanupRequest
  readonly #logger: Logger
  readonly #signal: AbortSignal
  /** Bytes left to free, going by the sizes of deleted items. Ends the cleanup if the file system frees blocks late. */
  #remainingBytes = 0

  constructor(backend: CleanupBackend, request: CleanupRequest, logger: Logger, signal: AbortSignal) {
    this.#backend = backend
    this.#request = request
    this.#logger = logger
    this.#signal = signal
  }

  /**
   * Runs the cleanup steps in order.
   * @param startedMs a time before this call. Images used since are kept, for tasks newer than the managers' list.
   */
  async run(startedMs: number): Promise<CleanupResult> {
    const backend = this.#backend
    this.#remainingBytes = bytesAbove(await this.#request.measure(), this.#request.targetPercent)
    const needs = await backend.neededImages(this.#signal)
    const idleSinceMs = Math.min(startedMs, backend.buildsBusySinceMs() ?? Infinity)
    const cacheSinceMs = backend.isCacheCollected() ? Math.min(idleSinceMs, this.#request.cacheUnusedSinceMs) : 0
    const images = (kind: CleanupCriteria['kind'], unusedSinceMs: number): Promise<readonly string[]> =>
      this.#pruneImages(needs && { kind, unusedSinceMs, needed: needs.references })
    return {
      downloadBytes: await this.#step('unfinished downloads', 0, async () =>
        this.#countFreed(await backend.freeDownloads()),
      ),
      // Delete these images before the build cache records, which share their layers.
      replacedImages: await images('cache', cacheSinceMs),
      cacheRecords: cacheSinceMs === 0 ? 0 : await this.#pruneBuildCache(cacheSinceMs),
      taskImages: await images('task', idleSinceMs),
      pushedImages: await this.#pruneIrreplaceable('pushed images', [], needs?.sparePushedBytes ?? 0, bytes =>
        backend.freePushedImages(bytes, this.#signal),
      ),
      logBytes: await this.#pruneIrreplaceable('kept logs', 0, await backend.keptLogBytes(), bytes =>
        backend.freeKeptLogs(bytes),
      ),
    }
  }

  async #pruneImages(choice: CleanupCriteria | undefined): Promise<readonly string[]> {
    const names: string[] = []
    if (choice === undefined) return names
    await this.#step('images', undefined, async () => {
      for await (const { name, bytes } of this.#backend.cleanImages(choice)) {
        names.push(name)
        this.#countFreed(bytes)
        if ((await this.#bytesToFree()) === 0) break
      }
    })
    return names
  }

  async #pruneBuildCache(unusedSinceMs: number): Promise<number> {
    return this.#step('build cache', 0, async wanted => {
      const { records, bytes } = await this.#backend.freeBuildCache(wanted, unusedSinceMs)
      this.#countFreed(bytes)
      return records
    })
  }

  /** Deletes data that cannot be fetched again, but only above the high watermark and if that makes a difference. */
  async #pruneIrreplaceable<T>(
    what: string,
    none: T,
    heldBytes: number,
    take: (bytes: number) => Promise<T>,
  ): Promise<T> {
    const { marks, deletesIrreplaceable, targetPercent, measure } = this.#request
    if (!deletesIrreplaceable || heldBytes === 0) return none
    return this.#step(what, none, async () => {
      const use = await measure()
      const isUrgent = use.bytesPercent >= Math.min(marks.full, 100) - URGENT_MARGIN_PERCENT
      if (use.bytesPercent < marks.high || (heldBytes <= bytesAbove(use, marks.high) && !isUrgent)) return none
      return take(bytesAbove(use, targetPercent))
    })
  }

  /** Runs a cleanup step unless the target is reached. A failure is logged, and does not stop later steps. */
  async #step<T>(what: string, none: T, take: (wantedBytes: number) => Promise<T>): Promise<T> {
    try {
      const wanted = await this.#bytesToFree()
      return wanted === 0 ? none : await take(wanted)
    } catch (err) {
      if (!this.#signal.aborted) this.#logger.warn(`cannot clean ${what}`, { err })
      return none
    }
  }

  /** How many bytes are left to free. Infinity while inodes are short, since the items' file counts are unknown. */
  async #bytesToFree(): Promise<number> {
    const { measure, targetPercent, marks } = this.#request
    if (this.#signal.aborted) return 0
    const use = await measure()
    if (use.inodesPercent > Math.max(targetPercent, marks.low)) return Infinity
    const measured = bytesAbove(use, targetPercent)
    return Math.max(0, Math.min(measured, this.#remainingBytes))
  }

  #countFreed(bytes: number): number {
    this.#remainingBytes -= bytes
    return bytes
  }
}

/** The attributes of a cleanup's event and log line; empty if nothing was deleted. */
export function eventAttributes(cleaned: CleanupResult): Readonly<Record<string, string>> {
  const list = (names: readonly string[]): string =>
    names.slice(0, IMAGE_NAMES_IN_EVENT_MAX).join(', ') +
    (names.length > IMAGE_NAMES_IN_EVENT_MAX ? ` and ${names.length - IMAGE_NAMES_IN_EVENT_MAX} more` : '')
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
