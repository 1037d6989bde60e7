import type { ManagerFeature } from '../../../manager/feature/feature.ts'
import { MANAGER_WRITE, NODE_READ, unaryRpc } from '../../../manager/feature/rpc.ts'
import { imagesOf, reachableSpecs, spareImages, dropSpareImages } from '../../../manager/store/image-catalog.ts'
import type { StoreView } from '../../../manager/store/object-store.ts'
import type { NeededImagesResponse } from '../../api/generated/disks.ts'
import { DISKS_RPC } from '../../api/generated/methods.ts'
import { imagesOfTask } from '../../api/swarm/task-images.ts'
import { isTerminal, stateOf } from '../../api/swarm/task-state.ts'
import { cancellationOf } from '../../base/rpc.ts'

/** Tells nodes which images they must keep, and drops unused pushed images for a manager that needs space. */
export const DISK_CLEANUP: ManagerFeature = {
  name: 'disk-cleanup',
  rpcs: ({ store }) => [
    // This read must not be stale: nodes delete the images that are not in the list.
    unaryRpc(DISKS_RPC.neededImages, NODE_READ, (_, { identity }) =>
      neededImages(store.view(), identity?.nodeId ?? ''),
    ),
    unaryRpc(DISKS_RPC.dropPushedImages, MANAGER_WRITE, async ({ bytes }, context) => ({
      removed: await store.update(tx => dropSpareImages(tx, bytes), cancellationOf(context)),
    })),
  ],
}

/**
 * Lists the images that a node must keep: the images of its tasks, of all current specs and rollback targets, and the
 * newest version of each pushed tag.
 */
export function neededImages(view: StoreView, nodeId: string): NeededImagesResponse {
  const tasks = view.tasksOfNode(nodeId).filter(task => !isTerminal(stateOf(task)))
  const specs = [...reachableSpecs(view).map(({ task }) => task), ...tasks.map(({ spec }) => spec)]
  const pushed = imagesOf(view).flatMap(({ repository, digest, superseded }) =>
    superseded ? [] : `${repository}@${digest}`,
  )
  return {
    references: [...new Set([...specs.flatMap(imagesOfTask), ...pushed])],
    sparePushedBytes: spareImages(view).reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
  }
}
