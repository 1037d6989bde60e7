import { readImageVolumes } from '../../../../agent/engine/registry/describe-image.ts'
import { parseReference } from '../../../api/engine/image-reference.ts'
import { ShoalError } from '../../../base/errors.ts'
import type { FeatureApi, FeatureParts } from '../../../daemon/feature.ts'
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

/** Images that are pushed to the swarm instead of a registry, or built in it. */
export function clusterImagesApi(given: FeatureParts): FeatureApi {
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

type ImageVolumesDeps = Pick<FeatureParts, 'engine' | 'imageBlobs'>

/** The paths of an image's VOLUME instructions, which `shoal up` needs before any node has pulled the image. */
function imageVolumesRoute(deps: ImageVolumesDeps): RuledRoute {
  return ruledRoute('GET', '/shoal/image-volumes', scoped(ADMIN), async request =>
    json({ Volumes: await volumesOf(deps, request.query.text('image'), request) }),
  )
}

/** Looks among pushed images, then among this host's. A registry is asked only for a digest that it has named. */
async function volumesOf(
  { engine, imageBlobs }: ImageVolumesDeps,
  image: string,
  request: ApiRequest,
): Promise<readonly string[]> {
  const { digest } = parseReference(image)
  const blob = async (wanted: string): Promise<Uint8Array> => readJsonBlob(imageBlobs.folder.read(wanted))
  if (digest !== undefined && (await imageBlobs.folder.sizeOf(digest)) !== undefined)
    return readImageVolumes({ manifest: async wanted => ({ bytes: await blob(wanted), mediaType: '' }), blob }, digest)
  // A deployer learns nothing about this host's images by their names.
  if (digest === undefined && scopeOf(request) !== undefined) return []
  try {
    return Object.keys((await engine.images.inspect(image)).Config?.Volumes ?? {})
  } catch (error) {
    if (digest === undefined || !(error instanceof ShoalError) || error.kind !== 'not-found') throw error
    return engine.images.volumesAtRegistry(image, request.header('x-registry-auth'), request.signal)
  }
}
