import { readImageVolumes } from '../../../../agent/engine/registry/describe-image.ts'
import { parseReference } from '../../../api/engine/image-reference.ts'
import { ShoalError } from '../../../base/errors.ts'
import type { FeatureApi, FeatureDeps } from '../../../daemon/feature.ts'
import { ADMIN, ruledRoute, scoped, type RuledRoute } from '../../../http/access/route-rules.ts'
import type { ApiRequest } from '../../../http/server/api-request.ts'
import { scopeOf } from '../../../http/server/caller.ts'
import { json } from '../../../http/server/reply.ts'
import { readJsonBlob } from '../node/image-blobs.ts'
import { DeployerUploads } from './deployer-uploads.ts'
import { createPushedImagesBackend, pushedImageRoutes } from './push-routes.ts'
import { RemoteBuilders } from './remote-builders.ts'
import { StackImages } from './stack-images.ts'
import { stackImageRoutes } from './stack-routes.ts'

/** API routes for images that are pushed to the cluster instead of a registry, or built in the cluster. */
export function pushedImagesApi(given: FeatureDeps): FeatureApi {
  const { swarm, imageBlobs: blobs, engine, taskAccess, builds, clock, logger } = given
  const deps = { swarm, blobs, uploads: new DeployerUploads(blobs, clock), engineImages: engine.imageStore, logger }
  const backend = createPushedImagesBackend(deps)
  const nodes = new RemoteBuilders(taskAccess)
  const images = new StackImages({ ...deps, nodes, builds })
  return {
    routes: [...pushedImageRoutes(backend), ...stackImageRoutes(images, nodes, builds), imageVolumesRoute(given)],
    describeImage: backend.describe,
  }
}

type ImageVolumesDeps = Pick<FeatureDeps, 'engine' | 'imageBlobs'>

/** The route that lists an image's VOLUME paths, which `shoal up` needs before any node has pulled the image. */
function imageVolumesRoute(deps: ImageVolumesDeps): RuledRoute {
  return ruledRoute('GET', '/shoal/image-volumes', scoped(ADMIN), async request =>
    json({ Volumes: await imageVolumePaths(deps, request.query.text('image'), request) }),
  )
}

/**
 * Reads an image's VOLUME paths from the pushed images, else from this host's images. The registry is queried only for
 * a reference that is pinned by digest.
 */
async function imageVolumePaths(
  { engine, imageBlobs }: ImageVolumesDeps,
  image: string,
  request: ApiRequest,
): Promise<readonly string[]> {
  const { digest } = parseReference(image)
  const blob = async (wanted: string): Promise<Uint8Array> => readJsonBlob(imageBlobs.folder.read(wanted))
  if (digest !== undefined && (await imageBlobs.folder.sizeOf(digest)) !== undefined)
    return readImageVolumes({ manifest: async wanted => ({ bytes: await blob(wanted), mediaType: '' }), blob }, digest)
  // A deployer must not be able to inspect this host's images by name.
  if (digest === undefined && scopeOf(request) !== undefined) return []
  try {
    return Object.keys((await engine.images.inspect(image)).Config?.Volumes ?? {})
  } catch (error) {
    if (digest === undefined || !(error instanceof ShoalError) || error.kind !== 'not-found') throw error
    return engine.images.volumesAtRegistry(image, request.header('x-registry-auth'), request.signal)
  }
}
