import type { DistributionInspect, ImageInspect } from '../../api/engine/engine-json.ts'
import type { StackScope } from '../../api/swarm/stack-scope.ts'
import { ShoalError } from '../../base/errors.ts'
import { scopeOf } from '../server/caller.ts'
import { json } from '../server/reply.ts'
import { route, type Route } from '../server/route.ts'

/**
 * @param scope of a deployer, who is told nothing of other stacks' images
 * @returns undefined for an unknown name
 */
export type DescribeImage = (
  name: string,
  signal: AbortSignal,
  scope?: StackScope,
) => Promise<DistributionInspect | undefined>

export interface DistributionBackend {
  /** Inspects the local image. @throws not-found */
  inspect(ref: string): Promise<ImageInspect>
  /** Queries the registry. Absent without a registry client. */
  distribution?(name: string, registryAuth: string | undefined, signal?: AbortSignal): Promise<DistributionInspect>
}

/**
 * GET /distribution/{name}/json: clients resolve an image's digest and platforms here before they create a service.
 * An image that was pushed to the swarm takes precedence over a registry's.
 * Without a registry client, the local image answers if it was pulled by digest; else the request fails at once, and
 * the CLI warns and continues without pinning.
 */
export function distributionRoutes(
  backend: DistributionBackend,
  describePushedImage?: DescribeImage,
): readonly Route[] {
  return [
    route('GET', '/distribution/{name...}/json', async request => {
      const name = request.params.name ?? ''
      const ofCluster = await describePushedImage?.(name, request.signal, scopeOf(request))
      if (ofCluster !== undefined) return json(ofCluster)
      if (backend.distribution !== undefined)
        return json(await backend.distribution(name, request.header('x-registry-auth'), request.signal))
      const image = await localImage(backend, name)
      const digest = image?.RepoDigests?.map(each => each.split('@')[1]).find(each => each !== undefined && each !== '')
      if (image === undefined || digest === undefined) {
        throw new ShoalError(
          'not-found',
          'digest-unknown',
          `the digest of ${name} is not known here; nodes use the image of that name as they have it`,
        )
      }
      return json({
        Descriptor: { mediaType: 'application/vnd.oci.image.manifest.v1+json', digest, size: image.Size ?? 0 },
        Platforms: [{ architecture: image.Architecture ?? '', os: image.Os ?? 'linux' }],
      } satisfies DistributionInspect)
    }),
  ]
}

async function localImage(backend: DistributionBackend, name: string): Promise<ImageInspect | undefined> {
  try {
    return await backend.inspect(name)
  } catch (error) {
    if (error instanceof ShoalError && error.kind === 'not-found') return undefined
    throw error
  }
}
