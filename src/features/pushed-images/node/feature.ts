import type { NodeFeature } from '../../../daemon/node-feature.ts'
import { nodeBuildRoutes } from './host-builds.ts'
import { ImageReplicator } from './image-replicator.ts'

/** Replicates images between managers, and lets managers build on this node. */
export const PUSHED_IMAGES_NODE: NodeFeature = {
  withAgent: deps => new ImageReplicator({ ...deps, blobs: deps.imageBlobs, manager: deps.ownManager }),
  routes: ({ builds, engine }, guard) => nodeBuildRoutes(builds, engine.imageStore, guard),
}
