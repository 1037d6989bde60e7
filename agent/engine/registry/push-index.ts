import type { Descriptor } from './manifest.ts'
import { digestOf } from './digest.ts'
import { pushContents, pushSmall, type PushSurroundings } from './push-image.ts'

/** Several images that get one name in a registry. */
export interface PushedIndex {
  readonly imageIds: readonly string[]
  /** Documents beside the images' manifests. The index itself comes last, as it names all others. */
  readonly complete: (images: readonly Descriptor[]) => {
    readonly blobs: readonly Buffer[]
    readonly manifests: readonly { readonly bytes: Buffer; readonly mediaType: string }[]
  }
}

/** Pushes images by their digests, then the index under the tag. @throws RegistryRefusal, RegistryUnreachable */
export async function pushIndex(
  { imageIds, complete }: PushedIndex,
  tag: string,
  around: PushSurroundings,
): Promise<void> {
  const { store, client, progress, repository, signal } = around
  const images: Descriptor[] = []
  for (const id of imageIds) {
    const image = store.get(id)
    const { bytes, mediaType } = await pushContents(image, { ...around, hasOciTypes: true })
    const digest = digestOf(bytes)
    await client.putManifest(digest, bytes, mediaType, signal)
    const { architecture = '', variant } = image.file
    const platform = { os: 'linux', architecture, ...(variant === undefined ? {} : { variant }) }
    images.push({ mediaType, digest, size: bytes.length, platform })
  }
  const { blobs, manifests } = complete(images)
  for (const blob of blobs) await pushSmall(blob, around)
  for (const [at, { bytes, mediaType }] of manifests.entries()) {
    const digest = digestOf(bytes)
    const isIndex = at === manifests.length - 1
    await client.putManifest(isIndex ? tag : digest, bytes, mediaType, signal)
    if (!isIndex) continue
    const owner = store.find(`${repository}:${tag}`)
    if (owner !== undefined) await store.name(`${repository}@${digest}`, owner.id)
    progress.message(`${tag}: digest: ${digest} size: ${bytes.length}`)
    progress.aux({ Tag: tag, Digest: digest, Size: bytes.length, MediaType: mediaType })
  }
}
