import { familiarRepository } from '../../../api/engine/image-reference.ts'
import type { ImageHolder } from '../../../api/generated/images.ts'
import { PUSHED_IMAGES_RPC } from '../../../api/generated/methods.ts'
import type { PushedImage } from '../../../api/generated/objects.ts'
import { messageOf, ShoalError } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger.ts'
import type { Random } from '../../../base/random.ts'
import { streamOf, type RpcDialer } from '../../../base/rpc.ts'
import type { ImageBlobs } from './image-blobs.ts'

export interface HolderDeps {
  readonly nodeId: string
  /** Authenticates with this node's certificate. */
  readonly dialer: RpcDialer
  readonly blobs: ImageBlobs
  readonly random: Random
  readonly logger: Logger
}

/** Reads a blob from a manager that stores it, starting at an offset. The caller verifies the digest. */
export type ReadFromHolder = (digest: string, offset: number, signal?: AbortSignal) => AsyncIterable<Uint8Array>

/**
 * Tries `fetch` on each manager in turn until it succeeds. Each attempt uses a dedicated connection, so that heartbeats
 * do not queue behind a layer.
 * @throws ShoalError `pushed-image-unavailable` (unavailable), with each manager's failure
 */
export async function fetchFromHolders(
  deps: HolderDeps,
  { image, managers }: { readonly image: PushedImage; readonly managers: readonly ImageHolder[] },
  fetch: (read: ReadFromHolder) => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  const failures: string[] = []
  for (const { nodeId, hostname, addr } of sortByPreference(deps, image, managers)) {
    try {
      if (nodeId === deps.nodeId) return await fetch((digest, offset) => deps.blobs.folder.read(digest, offset))
      await using client = deps.dialer.dial(addr)
      return await fetch(async function* (digest, offset, stop = signal) {
        const request = streamOf({ digest, offset })
        for await (const { data } of client.stream(PUSHED_IMAGES_RPC.readBlob, request, { signal: stop })) yield data
      })
    } catch (err) {
      signal.throwIfAborted()
      deps.logger.debug('a manager did not deliver a pushed image', {
        image: imageName(image),
        manager: hostname,
        err,
      })
      failures.push(`${hostname}: ${messageOf(err)}`)
    }
  }
  throw new ShoalError(
    'unavailable',
    'pushed-image-unavailable',
    `no manager can deliver the pushed image ${imageName(image)}; start a manager that stores it, or push it again ` +
      `(${failures.join('; ')})`,
  )
}

/** The image's short name and tag, such as "app:1". */
export function imageName({ repository, tag }: PushedImage): string {
  return `${familiarRepository(repository)}:${tag}`
}

/**
 * Sorts managers for a download: this host if it has the image, then ready managers that have it, in random order to
 * spread the load. The others are still tried last, because the catalog may lag behind their disks.
 */
function sortByPreference(
  { nodeId: self, random }: HolderDeps,
  { holders }: PushedImage,
  managers: readonly ImageHolder[],
): readonly ImageHolder[] {
  const rankOf = ({ nodeId, ready }: ImageHolder): number => {
    if (!holders.includes(nodeId)) return ready ? 2 : 4
    return nodeId === self ? 0 : ready ? 1 : 3
  }
  return managers
    .map(manager => ({ manager, rank: rankOf(manager) + random.next() }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ manager }) => manager)
}
