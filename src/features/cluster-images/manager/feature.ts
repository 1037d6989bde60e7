import { PUSHED_IMAGES_RPC } from '../../../api/generated/methods.ts'
import { ShoalError } from '../../../base/errors.ts'
import { cancellationOf } from '../../../base/rpc.ts'
import type { ManagerFeature } from '../../../../manager/feature/feature.ts'
import {
  MANAGER_READ,
  MANAGER_WRITE,
  NODE_READ,
  OWN_HOST,
  rpc,
  streamHandler,
  unaryRpc,
} from '../../../../manager/feature/rpc.ts'
import { checkImageUse } from '../../../../manager/store/image-use.ts'
import { BlobServer, type ReadBlob } from './blob-server.ts'
import { recordImage, removeImage, reportImages, resolveImage } from '../../../../manager/store/image-catalog.ts'
import { recordDeployerImage } from './deployer-images.ts'
import { findNodeAddresses, holdersOf, listImages, watchCatalog } from './image-service.ts'
import { STACK_IMAGES } from './stack-images.ts'

/** Images without a registry. Their catalog is stored in the cluster object, and their blobs on each manager's disk. */
export function clusterImages(read: ReadBlob | undefined): ManagerFeature {
  return {
    name: 'cluster-images',
    lead: () => ({ reconcilers: [STACK_IMAGES] }),
    rpcs: parts => {
      const { store, clock, managers } = parts
      const { list, resolve, record, remove, report, watch, readBlob } = PUSHED_IMAGES_RPC
      const blobs = new BlobServer({ clock, read })
      return [
        // Never stale: managers delete the blobs of images that the list lacks.
        unaryRpc(list, MANAGER_READ, () => listImages(store.view(), managers())),
        unaryRpc(resolve, { ...NODE_READ, withoutLeader: 'stale' }, ({ reference, stack }) => {
          if (stack !== undefined) checkImageUse(store.view(), store.hooks, stack, reference)
          const image = resolveImage(store.view(), reference)
          return image === undefined ? { managers: [] } : { image, managers: holdersOf(store.view(), managers()) }
        }),
        unaryRpc(record, MANAGER_WRITE, async ({ image, deployer }, context) => {
          if (image === undefined) throw new ShoalError('invalid-argument', 'malformed-message', 'the image is missing')
          const pushed = { ...image, pushedAtMs: clock.nowMs(), holders: [context.identity?.nodeId ?? ''] }
          await store.update(
            tx => (deployer === undefined ? recordImage(tx, pushed) : recordDeployerImage(tx, deployer.stacks, pushed)),
            cancellationOf(context),
          )
          return {}
        }),
        unaryRpc(remove, MANAGER_WRITE, async ({ reference, force }, context) => ({
          removed: await store.update(tx => removeImage(tx, reference, force), cancellationOf(context)),
        })),
        unaryRpc(report, MANAGER_WRITE, async (request, context) => {
          await store.update(tx => reportImages(tx, context.identity?.nodeId ?? '', request), cancellationOf(context))
          return {}
        }),
        unaryRpc(PUSHED_IMAGES_RPC.findNodeAddresses, { ...NODE_READ, withoutLeader: 'stale' }, ({ addresses }) => ({
          addresses: findNodeAddresses(store.view(), addresses),
        })),
        rpc(watch, OWN_HOST, (_requests, { signal }) => watchCatalog(parts, signal)),
        rpc(
          readBlob,
          { callers: 'node', answeredBy: 'here' },
          streamHandler((request, { signal }) => blobs.serve(request, signal)),
        ),
      ]
    },
  }
}
