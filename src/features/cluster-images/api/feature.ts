import type { FeatureApi, FeatureParts } from '../../../daemon/feature.ts'
import { BuilderNodes } from './builder-nodes.ts'
import { DeployerBlobs } from './deployer-blobs.ts'
import { imageVolumesRoute } from './image-volumes.ts'
import { createPushedImagesBackend } from './pushed-images-backend.ts'
import { pushedImageRoutes } from './routes.ts'
import { StackImages } from './stack-images.ts'
import { stackImageRoutes } from './stack-routes.ts'

/** Images that are pushed to the swarm instead of a registry, or built in it. */
export function pushedImages(given: FeatureParts): FeatureApi {
  const { swarm, imageBlobs: blobs, engine, taskAccess, builds, clock, logger } = given
  const parts = { swarm, blobs, sent: new DeployerBlobs(blobs, clock), engineImages: engine.imageStore, logger }
  const backend = createPushedImagesBackend(parts)
  const nodes = new BuilderNodes(taskAccess)
  const images = new StackImages({ ...parts, nodes, builds })
  return {
    routes: [...pushedImageRoutes(backend), ...stackImageRoutes(images, nodes, builds), imageVolumesRoute(given)],
    describeImage: backend.describe,
  }
}
