import type { FeatureApi, FeatureParts } from '../feature.ts'
import { BuilderNodes } from './builder-nodes.ts'
import { createPushedImagesBackend } from './pushed-images-backend.ts'
import { pushedImageRoutes } from './routes.ts'
import { StackImages } from './stack-images.ts'
import { stackImageRoutes } from './stack-routes.ts'

/** Images that are pushed to the swarm instead of a registry, or built in it. */
export function pushedImages({ swarm, imageBlobs, engine, taskAccess, logger }: FeatureParts): FeatureApi {
  const parts = { swarm, blobs: imageBlobs, engineImages: engine.imageStore, logger }
  const backend = createPushedImagesBackend(parts)
  const nodes = new BuilderNodes(taskAccess)
  return {
    routes: [...pushedImageRoutes(backend), ...stackImageRoutes(new StackImages({ ...parts, nodes }), nodes)],
    describeImage: (name, signal) => backend.describe(name, signal),
  }
}
