import { createReadStream } from 'node:fs'
import { sha256Digest } from '../../../src/system/sha256.ts'
import type { ImageStore, StoredImage } from '../../engine/image/image-store.ts'
import type { KernelProcesses } from '../../kernel/kernel.ts'
import { compressedLayer, zstdLayer } from '../../engine/registry/compressed-layer.ts'
import { MEDIA } from '../../engine/registry/manifest.ts'
import type { Compression } from './output.ts'

const READ_BYTES = 1 << 18
const OCI_LAYER = 'application/vnd.oci.image.layer.v1.tar'

export interface Descriptor {
  readonly mediaType: string
  readonly digest: string
  readonly size: number
  readonly annotations?: Readonly<Record<string, string>>
}
export interface Blob {
  readonly descriptor: Descriptor
  readonly read: () => AsyncIterable<Uint8Array>
}

/** An image as registries and layouts on disk have it. Dispose removes temporary files. */
export interface ImageBlobs extends AsyncDisposable {
  readonly manifest: Blob
  readonly config: Blob
  readonly layers: readonly Blob[]
}

export interface BlobOptions {
  readonly compression: Compression
  /** Run zstd. */
  readonly processes?: Pick<KernelProcesses, 'filter'>
  readonly hasOciTypes: boolean
  readonly annotations?: Readonly<Record<string, string>>
}

export async function openImageBlobs(
  image: StoredImage,
  store: ImageStore,
  { compression, processes, hasOciTypes, annotations = {} }: BlobOptions,
  signal: AbortSignal,
): Promise<ImageBlobs> {
  const opened: AsyncDisposable[] = []
  const dispose = async (): Promise<void> => {
    for (const each of opened.splice(0)) await each[Symbol.asyncDispose]()
  }
  const open = async (diffId: string): Promise<Blob> => {
    if (compression === 'uncompressed') return plainLayer(diffId, store, hasOciTypes)
    const layer = await (compression === 'zstd' && processes !== undefined
      ? zstdLayer(store.layers, diffId, processes, signal)
      : compressedLayer(store.layers, diffId, signal))
    opened.push(layer)
    const ociType = `${OCI_LAYER}+${compression}`
    return {
      descriptor: {
        mediaType: hasOciTypes ? ociType : MEDIA.dockerLayer.replace('gzip', compression),
        digest: layer.digest,
        size: layer.sizeBytes,
      },
      read: () => createReadStream(layer.path, { highWaterMark: READ_BYTES }) as AsyncIterable<Uint8Array>,
    }
  }
  try {
    const config = blobOf(await store.configBytes(image.id), hasOciTypes ? MEDIA.ociConfig : MEDIA.dockerConfig)
    const known = new Map<string, Blob>()
    for (const diffId of new Set(image.diffIds)) known.set(diffId, await open(diffId))
    const layers = image.diffIds.flatMap(diffId => known.get(diffId) ?? [])
    const mediaType = hasOciTypes ? MEDIA.ociManifest : MEDIA.dockerManifest
    const manifest = {
      schemaVersion: 2,
      mediaType,
      config: config.descriptor,
      layers: layers.map(({ descriptor }) => descriptor),
      ...(Object.keys(annotations).length === 0 ? {} : { annotations }),
    }
    return {
      manifest: blobOf(Buffer.from(JSON.stringify(manifest, null, 2)), mediaType),
      config,
      layers,
      [Symbol.asyncDispose]: dispose,
    }
  } catch (error) {
    await dispose()
    throw error
  }
}

export function blobOf(bytes: Uint8Array, mediaType: string): Blob {
  const digest = sha256Digest(bytes)
  const read = async function* (): AsyncIterable<Uint8Array> {
    yield bytes
  }
  return { descriptor: { mediaType, digest, size: bytes.length }, read }
}

async function plainLayer(diffId: string, store: ImageStore, hasOciTypes: boolean): Promise<Blob> {
  let size = 0
  for await (const chunk of store.layers.tar(diffId)) size += chunk.length
  return {
    descriptor: { mediaType: hasOciTypes ? OCI_LAYER : MEDIA.dockerLayer.replace('.gzip', ''), digest: diffId, size },
    read: () => store.layers.tar(diffId),
  }
}
