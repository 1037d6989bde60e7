import { choosePlatform, type Platform } from '../image/platform.ts'
import { parseManifest, type Manifest } from './manifest.ts'
import { RegistryRefusal } from './registry-error.ts'
import type { RepositoryClient } from './repository-client.ts'

export type ImageManifest = Manifest & { readonly kind: 'image' }

/** Indexes can be nested. The limit stops a registry from making a pull loop forever. */
const INDEXES_MAX = 16

/**
 * Finds the platform's image manifest in an index, at any depth; undefined if there is none. An image manifest is
 * returned as it is.
 * @throws RegistryRefusal, RegistryUnreachable
 */
export async function platformManifest(
  top: Manifest,
  platform: Platform,
  client: Pick<RepositoryClient, 'manifest'>,
  signal: AbortSignal | undefined,
): Promise<ImageManifest | undefined> {
  let indexes = 0
  const find = async (manifest: Manifest): Promise<ImageManifest | undefined> => {
    if (manifest.kind === 'image') return manifest
    if (++indexes > INDEXES_MAX)
      throw new RegistryRefusal(200, 'MANIFEST_INVALID', `it has more than ${INDEXES_MAX} lists of manifests`)
    for (let left = manifest.manifests; ;) {
      const chosen = choosePlatform(left, platform)
      if (chosen === undefined) return undefined
      const { bytes, mediaType } = await client.manifest(chosen.digest, signal)
      const found = await find(parseManifest(bytes, mediaType))
      if (found !== undefined) return found
      left = left.filter(each => each !== chosen)
    }
  }
  return await find(top)
}
