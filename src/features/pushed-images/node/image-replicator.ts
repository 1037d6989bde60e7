import type { ImageHolder } from '../../../api/generated/images.ts'
import { PUSHED_IMAGES_RPC } from '../../../api/generated/methods.ts'
import type { PushedImage } from '../../../api/generated/objects.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import type { Clock } from '../../../base/clock.ts'
import { hasCode, messageOf } from '../../../base/errors.ts'
import { streamOf, type RpcClient } from '../../../base/rpc.ts'
import { fetchFromHolders, imageName, type HolderDeps, type ReadFromHolder } from './holders.ts'

/** Interval for checking whether this host has become a manager, and for reconnecting to its manager. */
const RECONNECT_MS = 2_000
/** Retry interval while an image could not be copied. */
const RETRY_MS = 15_000
/** Sync interval while the catalog is unchanged. These syncs detect deleted files and expire leases. */
const RESYNC_INTERVAL_MS = 10 * 60_000
/** Number of passes needed to fetch an image: the index, then its manifests, then their layers. */
const MANIFEST_TREE_DEPTH = 3

export interface ImageReplicatorDeps extends HolderDeps {
  readonly clock: Clock
  /** This host's manager; undefined if it has none. */
  readonly manager: () => RpcClient | undefined
}

/** Keeps a manager's blobs equal to the catalog: copies images from other managers, and deletes removed ones. */
export class ImageReplicator implements AsyncDisposable {
  readonly #deps: ImageReplicatorDeps
  readonly #group: TaskGroup
  /** Aborted to start the next sync immediately. */
  #pause = new AbortController()
  /** Error messages of the last sync, so that each is logged only once. */
  #failures = new Set<string>()

  constructor(deps: ImageReplicatorDeps) {
    this.#deps = deps
    this.#group = new TaskGroup(deps.logger)
  }

  start(): void {
    this.#group.run('watch pushed images', signal => this.#watch(signal))
    this.#group.run('copy pushed images', signal => this.#run(signal))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const ended = this.#group[Symbol.asyncDispose]()
    this.#pause.abort()
    await ended
  }

  async #watch(signal: AbortSignal): Promise<void> {
    const { manager, clock, logger } = this.#deps
    for (; ; await clock.sleep(RECONNECT_MS, signal)) {
      try {
        for await (const _ of manager()?.stream(PUSHED_IMAGES_RPC.watch, streamOf({}), { signal }) ?? [])
          this.#pause.abort()
      } catch (err) {
        logger.debug('the watch of pushed images ended', { err })
      }
    }
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { manager, clock, logger } = this.#deps
    for (let pauseMs = RESYNC_INTERVAL_MS; ;) {
      await clock.sleep(pauseMs, this.#pause.signal).catch(() => undefined)
      signal.throwIfAborted()
      this.#pause = new AbortController()
      const client = manager()
      try {
        pauseMs = client === undefined || (await this.#sync(client, signal)) ? RESYNC_INTERVAL_MS : RETRY_MS
      } catch (err) {
        logger.debug('cannot compare the pushed images with the catalog', { err })
        pauseMs = hasCode(err, 'no-such-method') ? RETRY_MS : RECONNECT_MS
      }
    }
  }

  /** Syncs the local blobs with the catalog once. @returns whether this manager has all images */
  async #sync(client: RpcClient, signal: AbortSignal): Promise<boolean> {
    const { nodeId, blobs, logger } = this.#deps
    const list = () => client.unary(PUSHED_IMAGES_RPC.list, {}, { signal })
    const { images, managers } = await list()
    const failures = new Set<string>()
    // Copy the newest image first, because a running push waits for its replication.
    for (const image of images.toReversed()) {
      const isHeld = await this.#fetchMissing(image, managers, signal).then(
        () => true,
        (err: unknown) => {
          signal.throwIfAborted()
          failures.add(messageOf(err))
          if (!this.#failures.has(messageOf(err)))
            logger.warn('cannot copy a pushed image', { image: imageName(image), err })
          return false
        },
      )
      if (isHeld === image.holders.includes(nodeId)) continue
      const report = isHeld ? { held: [image.digest], lacking: [] } : { held: [], lacking: [image.digest] }
      await client.unary(PUSHED_IMAGES_RPC.report, report, { signal })
    }
    this.#failures = failures
    await blobs.sweep(async () => (await list()).images)
    return failures.size === 0
  }

  /** Fetches the blobs of an image that this manager lacks. */
  async #fetchMissing(image: PushedImage, managers: readonly ImageHolder[], signal: AbortSignal): Promise<void> {
    const { blobs, nodeId } = this.#deps
    if ((await blobs.missingBlobs(image.digest)).length === 0) return
    const copy = async (read: ReadFromHolder): Promise<void> => {
      for (let level = 0; level < MANIFEST_TREE_DEPTH; level++)
        for (const digest of await blobs.missingBlobs(image.digest)) await blobs.folder.write(digest, read(digest, 0))
    }
    const others = managers.filter(manager => manager.nodeId !== nodeId)
    await fetchFromHolders(this.#deps, { image, managers: others }, copy, signal)
  }
}
