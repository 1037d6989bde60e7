import type { FeatureApi, FeatureParts } from '../feature.ts'
import { createPushedImagesBackend } from './pushed-images-backend.ts'
import { pushedImageRoutes } from './routes.ts'

/** Images that are pushed to the swarm instead of a registry. */
export function pushedImages({ swarm, imageBlobs, engine, logger }: FeatureParts): FeatureApi {
  const backend = createPushedImagesBackend({ swarm, blobs: imageBlobs, engineImages: engine.imageStore, logger })
  return { routes: pushedImageRoutes(backend), describeImage: (name, signal) => backend.describe(name, signal) }
}
