import { parseImageConfig } from '../../../../agent/engine/image/image-config.ts'
import { digestOf } from '../../../../agent/engine/registry/digest.ts'
import { MEDIA, parseManifest, type Descriptor, type Manifest } from '../../../../agent/engine/registry/manifest.ts'
import type { PushedImage } from '../../../api/generated/objects.ts'
import { Mutex } from '../../../base/async/mutex.ts'
import type { Clock } from '../../../base/clock.ts'
import { messageOf, ShoalError } from '../../../base/errors.ts'
import type { BlobFolder } from '../../../platform/files/blob-folder.ts'

const LAYER_MEDIA_TYPE = 'application/vnd.oci.image.layer.v1.tar'
/** Limit for manifests and configurations, which are read into memory. */
const JSON_BYTES_MAX = 8 * 1024 * 1024
/** How long the blobs of an unfinished push are kept, so that a slow or repeated push finds them. */
export const UNFINISHED_PUSH_TTL_MS = 6 * 60 * 60_000

/** What the catalog records of an image's content. */
export type ImageContentSummary = Pick<PushedImage, 'digest' | 'manifestBytes' | 'sizeBytes' | 'platform' | 'platforms'>

/** The manifest and layers of a single-platform image. */
interface PlatformImage {
  readonly manifest: Required<Descriptor>
  readonly layers: readonly Descriptor[]
}

/**
 * This manager's blob store for pushed images: manifests, configs and uncompressed layers. It is separate from the
 * engine's image store, so that pruning does not affect it.
 */
export class ImageBlobs {
  readonly folder: BlobFolder
  readonly #clock: Clock
  /** Lease expiry times of the blobs of unfinished pushes, by digest. */
  readonly #leases = new Map<string, number>()
  /** Serializes commit() and sweep(), so that garbage collection never uses a list from before a push finished. */
  readonly #catalogLock = new Mutex()

  constructor(folder: BlobFolder, clock: Clock) {
    this.folder = folder
    this.#clock = clock
  }

  /** Protects a blob from garbage collection until its image is recorded. */
  lease(digest: string): void {
    this.#leases.set(digest, this.#clock.monotonicMs() + UNFINISHED_PUSH_TTL_MS)
  }

  release(digests: readonly string[]): void {
    for (const digest of digests) this.#leases.delete(digest)
  }

  /**
   * Writes a manifest for each config, plus an index if there are several, and calls `record` to add the image to the
   * catalog. Manifests depend only on the configs, so an image has the same digest whichever engine it came from.
   * @throws ShoalError `push-incomplete` (failed-precondition), `malformed-image` (invalid-argument)
   */
  async commit(
    configs: readonly string[],
    record: (content: ImageContentSummary) => Promise<void>,
  ): Promise<ImageContentSummary> {
    return this.#catalogLock.run(async () => {
      const images: PlatformImage[] = []
      for (const config of configs) images.push(await this.#writeManifest(config))
      const manifests = images.map(({ manifest }) => manifest)
      const [first, second] = manifests
      const top = first !== undefined && second === undefined ? first : await this.#write(MEDIA.ociIndex, { manifests })
      const layers = new Map(images.flatMap(image => image.layers).map(({ digest, size }) => [digest, size]))
      const platforms = manifests.map(({ platform: { os, architecture } }) => ({ os, architecture }))
      const content = {
        digest: top.digest,
        manifestBytes: top.size,
        sizeBytes: [...layers.values()].reduce((sum, size) => sum + size, 0),
        platform: platforms[0],
        platforms: second === undefined ? [] : platforms,
      }
      await record(content)
      this.release([...[top, ...manifests].map(({ digest }) => digest), ...configs, ...layers.keys()])
      return content
    })
  }

  /** Returns the image's blobs that this manager lacks. Layers appear only once their manifest is stored here. */
  async missingBlobs(digest: string): Promise<readonly string[]> {
    const { parts, unread } = await this.#referencedBlobs(digest)
    const missing = new Set(unread)
    for (const part of parts) if ((await this.folder.sizeOf(part.digest)) !== part.size) missing.add(part.digest)
    return [...missing]
  }

  /** Hard-links an image's blobs into a folder, out of reach of sweep(). @returns them; none if any is missing */
  async linkInto(digest: string, folder: string): Promise<readonly string[]> {
    return this.#catalogLock.run(async () => {
      if ((await this.missingBlobs(digest)).length > 0) return []
      const blobs = [digest, ...(await this.#referencedBlobs(digest)).parts.map(part => part.digest)]
      for (const blob of blobs) await this.folder.linkInto(blob, folder)
      return blobs
    })
  }

  /** The total disk usage of these images, counting shared blobs once. */
  async bytesOf(images: readonly PushedImage[]): Promise<number> {
    const sizes = new Map<string, number>()
    for (const { digest, sizeBytes } of images) {
      const { parts, unread } = await this.#referencedBlobs(digest)
      for (const part of unread.length > 0 ? [{ digest, size: sizeBytes }] : parts) sizes.set(part.digest, part.size)
    }
    return [...sizes.values()].reduce((sum, size) => sum + size, 0)
  }

  /** Deletes the blobs that neither an image nor a push needs. @param list reads the leader's catalog */
  async sweep(list: () => Promise<readonly PushedImage[]>): Promise<void> {
    await this.#catalogLock.run(async () => {
      const needed = new Set<string>()
      for (const { digest } of await list()) {
        const { parts, unread } = await this.#referencedBlobs(digest)
        // Delete nothing while a manifest is unreadable: any blob might belong to this image.
        if (unread.length > 0) return
        for (const each of [digest, ...parts.map(part => part.digest)]) needed.add(each)
      }
      for (const [digest, endMs] of this.#leases) if (endMs < this.#clock.monotonicMs()) this.#leases.delete(digest)
      await this.folder.keepOnly(digest => needed.has(digest) || this.#leases.has(digest))
    })
  }

  /** Lists the blobs that a manifest or index references. `unread` has the missing or corrupt manifests. */
  async #referencedBlobs(digest: string): Promise<{ readonly parts: Descriptor[]; readonly unread: string[] }> {
    if (!(await this.folder.verify(digest))) return { parts: [], unread: [digest] }
    const manifest = parsePushedManifest(await readJsonBlob(this.folder.read(digest)))
    if (manifest.kind === 'image') return { parts: [manifest.config, ...manifest.layers], unread: [] }
    const each = await Promise.all(manifest.manifests.map(inner => this.#referencedBlobs(inner.digest)))
    return {
      parts: [...manifest.manifests, ...each.flatMap(({ parts }) => parts)],
      unread: each.flatMap(({ unread }) => unread),
    }
  }

  async #writeManifest(configDigest: string): Promise<PlatformImage> {
    const config = await this.#describe(configDigest, MEDIA.ociConfig)
    const file = parseImageConfig(await readJsonBlob(this.folder.read(configDigest)))
    const { rootfs, os = 'linux', architecture = '', variant } = file
    const layers: Descriptor[] = []
    for (const diffId of rootfs?.diff_ids ?? []) layers.push(await this.#describe(diffId, LAYER_MEDIA_TYPE))
    const manifest = await this.#write(MEDIA.ociManifest, { config, layers })
    return { manifest: { ...manifest, platform: { os, architecture, ...(variant ? { variant } : {}) } }, layers }
  }

  async #write(mediaType: string, members: object): Promise<Descriptor> {
    const bytes = Buffer.from(JSON.stringify({ schemaVersion: 2, mediaType, ...members }))
    const digest = digestOf(bytes)
    this.lease(digest)
    if (!(await this.folder.verify(digest))) await this.folder.write(digest, [bytes])
    return { mediaType, digest, size: bytes.length }
  }

  async #describe(digest: string, mediaType: string): Promise<Descriptor> {
    const size = await this.folder.sizeOf(digest)
    if (size === undefined)
      throw new ShoalError('failed-precondition', 'push-incomplete', `blob ${digest} is missing; push the image again`)
    return { mediaType, digest, size }
  }
}

export function platformsOf({ platform, platforms }: ImageContentSummary): ImageContentSummary['platforms'] {
  return platforms.length > 0 ? platforms : [platform ?? { os: '', architecture: '' }]
}

/** Reads a manifest or configuration. @throws ShoalError `malformed-image` (invalid-argument) */
export async function readJsonBlob(chunks: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const all: Uint8Array[] = []
  let bytes = 0
  for await (const chunk of chunks) {
    bytes += chunk.length
    if (bytes > JSON_BYTES_MAX)
      throw new ShoalError(
        'invalid-argument',
        'malformed-image',
        `a configuration has more than ${JSON_BYTES_MAX} bytes`,
      )
    all.push(chunk)
  }
  return Buffer.concat(all)
}

/** Parses a manifest or index. @throws ShoalError `malformed-image` (invalid-argument) */
export function parsePushedManifest(bytes: Uint8Array): Manifest {
  try {
    return parseManifest(bytes, MEDIA.ociManifest)
  } catch (cause) {
    throw new ShoalError('invalid-argument', 'malformed-image', messageOf(cause), { cause })
  }
}
