import { parseImageConfig } from '../../../../agent/engine/image/image-config.ts'
import { CONFIG_BYTES_MAX } from '../../../../agent/engine/registry/describe-image.ts'
import { parseManifest } from '../../../../agent/engine/registry/manifest.ts'
import { RegistryRefusal } from '../../../../agent/engine/registry/registry-error.ts'
import type { Repositories } from '../../../../agent/engine/registry/repositories.ts'
import type { RepositoryClient } from '../../../../agent/engine/registry/repository-client.ts'
import { parseReference } from '../../../api/engine/image-reference.ts'
import type { RegistryQuestion } from '../../../api/generated/image-updates.ts'
import { versionOfTag } from '../../../api/swarm/labels/version-tags.ts'
import { ShoalError } from '../../../base/errors.ts'

/** Maximum number of version tags in a repository, so that the list fits in one RPC message. */
const VERSION_TAGS_MAX = 25_000
const PLATFORMS_PER_IMAGE_MAX = 24
const DIGEST_SUFFIX_LENGTH = 32

/** Runs one lookup against a registry. @throws the same errors as an image pull */
export async function queryRegistry(
  repositories: Pick<Repositories, 'reading'>,
  { topic, reference, registryAuth }: RegistryQuestion,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const image = parseReference(reference)
  const auth = registryAuth || undefined
  // Mirrors come last for tags, because some list only those that they have cached.
  if (topic === 'tags') return repositories.reading(image, auth, signal, client => versionTags(client, signal), 'last')
  return repositories.reading(image, auth, signal, async client => {
    if (topic === 'digest') return [await resolveTagToDigest(client, image.tag ?? 'latest', signal)]
    if (topic === 'created') return fetchBuildTime(client, image.digest ?? '', signal)
    return fetchPlatformDigests(client, image.digest ?? '', signal)
  })
}

async function versionTags(client: RepositoryClient, signal: AbortSignal): Promise<readonly string[]> {
  const tags = (await client.tags(signal)).filter(tag => /^[\w.-]{1,128}$/.test(tag) && versionOfTag(tag) !== undefined)
  if (tags.length <= VERSION_TAGS_MAX) return tags
  const message = `the repository has more than ${VERSION_TAGS_MAX} tags that are versions; follow a digest instead`
  throw new ShoalError('resource-exhausted', 'too-many-tags', message)
}

/**
 * Resolves a tag with HEAD, which does not count towards Docker Hub's pull limit. Falls back to GET, because some
 * registries reject HEAD, and only a GET response says why.
 */
async function resolveTagToDigest(client: RepositoryClient, tag: string, signal: AbortSignal): Promise<string> {
  const digest = await client.manifestDigest(tag, signal).catch((error: unknown) => {
    if (error instanceof RegistryRefusal && error.status !== 429 && error.status < 502) return undefined
    throw error
  })
  return digest ?? (await client.manifest(tag, signal)).digest
}

async function fetchPlatformDigests(
  client: RepositoryClient,
  digest: string,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const { bytes, mediaType } = await client.manifest(digest, signal)
  const manifest = parseManifest(bytes, mediaType)
  const entries =
    manifest.kind === 'index'
      ? manifest.manifests
      : [
          {
            digest,
            platform: parseImageConfig(await client.smallBlob(manifest.config.digest, CONFIG_BYTES_MAX, signal)),
          },
        ]
  return entries
    .flatMap(({ digest: entryDigest, platform: { os = 'linux', architecture = '' } = {} }) =>
      os === 'linux' && /^\w{1,16}$/.test(architecture)
        ? `${architecture}=${entryDigest.slice(-DIGEST_SUFFIX_LENGTH)}`
        : [],
    )
    .sort()
    .slice(0, PLATFORMS_PER_IMAGE_MAX)
}

/** Reads an image's build time. The images of an index are built together, so the first for Linux stands for all. */
async function fetchBuildTime(
  client: RepositoryClient,
  digest: string,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const read = async (wanted: string) => {
    const { bytes, mediaType } = await client.manifest(wanted, signal)
    return parseManifest(bytes, mediaType)
  }
  const top = await read(digest)
  const first = top.kind === 'index' ? top.manifests.find(({ platform }) => platform?.os === 'linux') : undefined
  const manifest = first === undefined ? top : await read(first.digest)
  if (manifest.kind === 'index') return []
  return [parseImageConfig(await client.smallBlob(manifest.config.digest, CONFIG_BYTES_MAX, signal)).created ?? '']
}
