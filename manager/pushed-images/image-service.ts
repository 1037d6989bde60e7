import { PUSHED_IMAGES_RPC } from '../../src/api/codec/methods.ts'
import { supports } from '../../src/api/swarm/capability.ts'
import type { WeightedPeer } from '../../src/api/swarm/dispatcher.ts'
import type { ImageHolder, ImagesChanged, ListImagesResponse } from '../../src/api/swarm/images.ts'
import type { Node } from '../../src/api/swarm/objects.ts'
import { Channel } from '../../src/base/channel.ts'
import type { Clock } from '../../src/base/clock.ts'
import { ShoalError } from '../../src/base/errors.ts'
import type { Logger } from '../../src/base/logger.ts'
import { cancellationOf, unaryHandler, type RpcServer } from '../../src/base/rpc.ts'
import { TaskGroup } from '../../src/base/task-group.ts'
import { followStore } from '../store/follow-store.ts'
import type { ObjectStore, StoreView } from '../store/object-store.ts'
import type { BlobServer } from './blob-server.ts'
import { imagesOf, recordImage, removeImage, reportImages, resolveImage } from './catalog.ts'

export interface ImageServiceParts {
  readonly store: ObjectStore
  readonly clock: Clock
  readonly logger: Logger
  readonly blobs: BlobServer
  readonly managers: () => readonly WeightedPeer[]
}

/** Registers the calls for pushed images. @param server guarded, as for registerServices() */
export function registerImageService(server: Pick<RpcServer, 'handle'>, parts: ImageServiceParts): void {
  const { store, clock, blobs, managers } = parts
  server.handle(
    PUSHED_IMAGES_RPC.list,
    unaryHandler(async () => listImages(store.view(), managers())),
  )
  server.handle(
    PUSHED_IMAGES_RPC.resolve,
    unaryHandler(async ({ reference }) => {
      const image = resolveImage(store.view(), reference)
      return image === undefined ? { managers: [] } : { image, managers: holdersOf(store.view(), managers()) }
    }),
  )
  server.handle(
    PUSHED_IMAGES_RPC.record,
    unaryHandler(async ({ image }, context) => {
      if (image === undefined) throw new ShoalError('invalid-argument', 'malformed-message', 'the image is missing')
      const pushed = { ...image, pushedAtMs: clock.nowMs(), holders: [context.identity?.nodeId ?? ''] }
      await store.update(tx => recordImage(tx, pushed), cancellationOf(context))
      return {}
    }),
  )
  server.handle(
    PUSHED_IMAGES_RPC.remove,
    unaryHandler(async ({ reference, force }, context) => ({
      removed: await store.update(tx => removeImage(tx, reference, force), cancellationOf(context)),
    })),
  )
  server.handle(
    PUSHED_IMAGES_RPC.report,
    unaryHandler(async (request, context) => {
      await store.update(tx => reportImages(tx, context.identity?.nodeId ?? '', request), cancellationOf(context))
      return {}
    }),
  )
  server.handle(PUSHED_IMAGES_RPC.watch, (_requests, { signal }) => watchCatalog(parts, signal))
  server.handle(PUSHED_IMAGES_RPC.readBlob, async function* (requests, { signal }) {
    for await (const request of requests) {
      yield* blobs.serve(request, signal)
      return
    }
  })
}

export function listImages(view: StoreView, managers: readonly WeightedPeer[]): ListImagesResponse {
  const nodes = view.list('node').filter(({ description }) => description !== undefined)
  const outdated = nodes.filter(node => !supports(node, 'pushed-images'))
  const isManager = ({ role, spec }: Node): boolean => role === 'manager' || spec?.role === 'manager'
  const hostnameOf = ({ id, description }: Node): string => description?.hostname ?? id
  return {
    images: imagesOf(view),
    managers: holdersOf(view, managers),
    outdatedManagers: outdated.filter(isManager).map(hostnameOf),
    outdatedNodes: outdated.map(hostnameOf),
    architectures: [...new Set(nodes.flatMap(({ description }) => description?.platform?.architecture ?? []))],
  }
}

function holdersOf(view: StoreView, managers: readonly WeightedPeer[]): readonly ImageHolder[] {
  return managers.map(({ nodeId, addr }) => {
    const node = view.get('node', nodeId)
    return { nodeId, addr, hostname: node?.description?.hostname ?? nodeId, ready: node?.status?.state === 'ready' }
  })
}

/** Yields once this manager has a cluster, then after changes of the catalog. A slow reader gets one for several. */
async function* watchCatalog(parts: ImageServiceParts, signal: AbortSignal): AsyncIterable<ImagesChanged> {
  const changes = new Channel<ImagesChanged>(1)
  const onAbort = (): void => changes.close()
  let [seen, isPending]: [unknown, boolean] = [undefined, false]
  const onCommit = ({ view }: { readonly view: StoreView }): void => {
    const catalog = view.cluster()?.imageCatalog ?? view.cluster()?.id
    if (catalog === seen) return
    seen = catalog
    if (!isPending) isPending = changes.push({})
  }
  signal.throwIfAborted()
  await using following = new TaskGroup(parts.logger)
  signal.addEventListener('abort', onAbort, { once: true })
  try {
    following.run('follow the pushed images', stop => followStore(parts, onCommit, stop))
    for await (const change of changes) {
      isPending = false
      yield change
    }
  } finally {
    signal.removeEventListener('abort', onAbort)
  }
}
