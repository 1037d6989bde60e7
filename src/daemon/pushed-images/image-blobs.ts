import { parseImageConfig } from '../../../agent/engine/image/image-config.ts'
import { digestOf } from '../../../agent/engine/registry/digest.ts'
import { MEDIA, parseManifest, type Descriptor } from '../../../agent/engine/registry/manifest.ts'
import type { PushedImage } from '../../api/swarm/objects.ts'
import type { Clock } from '../../base/clock.ts'
import { messageOf, ShoalError } from '../../base/errors.ts'
import { Mutex } from '../../base/mutex.ts'
import type { BlobFolder } from '../../platform/files/blob-folder.ts'

const LAYER_MEDIA_TYPE = 'application/vnd.oci.image.layer.v1.tar'
/** Limit for manifests and configurations, which are read into memory. */
const JSON_BYTES_MAX = 8 * 1024 * 1024
/** How long the blobs of an unfinished push are kept, so that a slow or repeated push finds them. */
const LEASE_MS = 6 * 60 * 60_000

/** What the catalog records of an image's content. */
export type ImageContent = Pick<PushedImage, 'digest' | 'manifestBytes' | 'sizeBytes' | 'platform'>

/**
 * This manager's copies of pushed images: manifests, configurations and uncompressed layers. They are apart from the
 * engine's images, so that no prune removes them.
 */
export class ImageBlobs {
  readonly folder: BlobFolder
  readonly #clock: Clock
  /** Digests of unfinished pushes, with the end of their lease. */
  readonly #leases = new Map<string, number>()
  /** Keeps a sweep from using a list of images that was read before a push ended. */
  readonly #catalog = new Mutex()

  constructor(folder: BlobFolder, clock: Clock) {
    this.folder = folder
    this.#clock = clock
  }

  /** Protects a blob from sweeps until its image is recorded. */
  lease(digest: string): void {
    this.#leases.set(digest, this.#clock.monotonicMs() + LEASE_MS)
  }

  /**
   * Writes the manifest for a configuration, and lets `record` add the image to the catalog. The manifest depends on
   * the configuration alone, so an image has the same digest whichever engine it came from.
   * @throws ShoalError `push-incomplete` (failed-precondition), `malformed-image` (invalid-argument)
   */
  async commit(configDigest: string, record: (content: ImageContent) => Promise<void>): Promise<ImageContent> {
    return this.#catalog.run(async () => {
      const config = await this.#describe(configDigest, MEDIA.ociConfig)
      const {
        rootfs,
        os = 'linux',
        architecture = '',
      } = parseImageConfig(await readJsonBlob(this.folder.read(configDigest)))
      const layers: Descriptor[] = []
      for (const diffId of rootfs?.diff_ids ?? []) layers.push(await this.#describe(diffId, LAYER_MEDIA_TYPE))
      const manifest = Buffer.from(JSON.stringify({ schemaVersion: 2, mediaType: MEDIA.ociManifest, config, layers }))
      const [digest, parts] = [digestOf(manifest), partsOf(manifest)]
      this.lease(digest)
      await this.folder.write(digest, [manifest])
      const sizeBytes = layers.reduce((sum, { size }) => sum + size, 0)
      const content = { digest, manifestBytes: manifest.length, sizeBytes, platform: { os, architecture } }
      await record(content)
      for (const each of [digest, ...parts.map(part => part.digest)]) this.#leases.delete(each)
      return content
    })
  }

  /** The configuration and layers of an image; undefined without its manifest. */
  async partsOf(digest: string): Promise<readonly Descriptor[] | undefined> {
    return (await this.folder.verify(digest)) ? partsOf(await readJsonBlob(this.folder.read(digest))) : undefined
  }

  /** Deletes the blobs that neither an image nor a push needs. @param list reads the leader's catalog */
  async sweep(list: () => Promise<readonly PushedImage[]>): Promise<void> {
    await this.#catalog.run(async () => {
      const needed = new Set<string>()
      for (const { digest } of await list()) {
        const parts = await this.partsOf(digest)
        // Any blob might belong to this image.
        if (parts === undefined) return
        for (const each of [digest, ...parts.map(part => part.digest)]) needed.add(each)
      }
      for (const [digest, endMs] of this.#leases) if (endMs < this.#clock.monotonicMs()) this.#leases.delete(digest)
      await this.folder.keepOnly(digest => needed.has(digest) || this.#leases.has(digest))
    })
  }

  async #describe(digest: string, mediaType: string): Promise<Descriptor> {
    const size = await this.folder.sizeOf(digest)
    if (size === undefined)
      throw new ShoalError('failed-precondition', 'push-incomplete', `blob ${digest} is missing; push the image again`)
    return { mediaType, digest, size }
  }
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

function partsOf(bytes: Uint8Array): readonly Descriptor[] {
  try {
    const manifest = parseManifest(bytes, MEDIA.ociManifest)
    return manifest.kind === 'image' ? [manifest.config, ...manifest.layers] : []
  } catch (cause) {
    throw new ShoalError('invalid-argument', 'malformed-image', messageOf(cause), { cause })
  }
}
