import { choosePlatform, type Platform } from '../image/platform.ts'
import { parseManifest, type Manifest } from './manifest.ts'
import { RegistryRefusal } from './registry-error.ts'
import type { RepositoryClient } from './repository-client.ts'

export type ImageManifest = Manifest & { readonly kind: 'image' }

/** Indexes may hold indexes. The limit keeps a registry from leading a pull on for ever. */
const INDEXES_MAX = 16

/**
 * The manifest of the platform's image in an index, at any depth; undefined if it has none. An image stands for itself.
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
