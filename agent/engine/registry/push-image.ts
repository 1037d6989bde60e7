import { createReadStream } from 'node:fs'
import { Readable, Transform } from 'node:stream'
import type { Clock } from '../../../src/base/clock.ts'
import { splitRepository } from '../../../src/api/engine/image-reference.ts'
import type { ImageStore, StoredImage } from '../image/image-store.ts'
import type { LayerBlob } from '../image/layer-store.ts'
import { Limiter } from '../../../src/base/async/limiter.ts'
import { compressedLayer, type CompressedLayer } from './compressed-layer.ts'
import { MEDIA, type Descriptor } from './manifest.ts'
import { shortDigest, type Progress } from '../image/progress.ts'
import { digestOf } from './digest.ts'
import type { RepositoryClient, Upload } from './repository-client.ts'
import { uploadBlob } from './upload-blob.ts'

const READ_CHUNK_BYTES = 1 << 18

export interface PushSurroundings {
  readonly store: ImageStore
  readonly client: RepositoryClient
  readonly progress: Progress
  /** Full name, such as "localhost:5000/team/app". */
  readonly repository: string
  readonly uploadsMax: number
  readonly attemptsMax: number
  readonly clock: Clock
  readonly signal: AbortSignal
}

/**
 * Pushes the missing layers of an image, its configuration, then its manifest under the tag. Layers that the registry
 * has in this or another repository are not sent.
 * @throws RegistryRefusal, RegistryUnreachable
 */
export async function pushImage(image: StoredImage, tag: string, around: PushSurroundings): Promise<void> {
  const { store, client, progress, repository, signal } = around
  for (const diffId of [...new Set(image.diffIds)].toReversed()) progress.update(shortDigest(diffId), 'Preparing')
  const blobs = await pushEach(image.diffIds, around, pushLayer)
  const config = await store.configBytes(image.id)
  await pushSmall(config, around)
  const layers = image.diffIds
    .map(diffId => blobs.get(diffId) as Blob)
    .map(({ digest, sizeBytes }) => ({ mediaType: MEDIA.dockerLayer, size: sizeBytes, digest }))
  const mediaType = MEDIA.dockerManifest
  const bytes = manifestOf(mediaType, { mediaType: MEDIA.dockerConfig, size: config.length, digest: image.id }, layers)
  const digest = digestOf(bytes)
  await client.putManifest(tag, bytes, mediaType, signal)
  await store.name(`${repository}@${digest}`, image.id)
  progress.message(`${tag}: digest: ${digest} size: ${bytes.length}`)
  progress.aux({ Tag: tag, Digest: digest, Size: bytes.length })
}

type Blob = Omit<LayerBlob, 'repositories'>

/** Pushes several layers at once, the top one first. The first failure ends the others. */
export async function pushEach<T>(
  diffIds: readonly string[],
  around: PushSurroundings,
  push: (diffId: string, around: PushSurroundings) => Promise<T>,
): Promise<ReadonlyMap<string, T>> {
  const { progress, uploadsMax, signal } = around
  const failed = new AbortController()
  const stop = AbortSignal.any([signal, failed.signal])
  const places = new Limiter(uploadsMax)
  const going = [...new Set(diffIds)].toReversed().map(async diffId => {
    if (places.isFull) progress.update(shortDigest(diffId), 'Waiting')
    try {
      return [
        diffId,
        await places.run(async () => {
          stop.throwIfAborted()
          return push(diffId, { ...around, signal: stop })
        }),
      ] as const
    } catch (error) {
      failed.abort(error)
      throw error
    }
  })
  await Promise.allSettled(going)
  signal.throwIfAborted()
  if (failed.signal.aborted) throw failed.signal.reason
  return new Map(await Promise.all(going))
}

export async function pushLayer(diffId: string, around: PushSurroundings): Promise<Blob> {
  const { store, client, progress, repository, signal } = around
  const id = shortDigest(diffId)
  const known = (await store.layers.get(diffId))?.blob
  const noted = async (blob: Blob, status: string): Promise<Blob> => {
    await store.layers.noteBlob(diffId, { digest: blob.digest, sizeBytes: blob.sizeBytes }, repository)
    progress.update(id, status)
    return blob
  }
  if (known !== undefined && (await client.hasBlob(known.digest, signal))) return noted(known, 'Layer already exists')
  const { from = '', begun } = known === undefined ? {} : await mount(known, around)
  if (known !== undefined && from !== '') return noted(known, `Mounted from ${from}`)
  await using layer = await compressedLayer(store.layers, diffId, signal)
  if (layer.digest !== known?.digest && (await client.hasBlob(layer.digest, signal)))
    return await noted(layer, 'Layer already exists')
  await pushFile(layer, diffId, around, begun)
  return await noted(layer, 'Pushed')
}

/** @param begun an upload that the registry has begun already */
export async function pushFile(
  layer: CompressedLayer,
  diffId: string,
  around: PushSurroundings,
  begun?: Upload,
): Promise<void> {
  const { progress } = around
  const id = shortDigest(diffId)
  const source = {
    ...layer,
    read: (fromByte: number) =>
      metered(layer.path, fromByte, bytes => {
        progress.figure(id, 'Pushing', fromByte + bytes, layer.sizeBytes)
      }),
  }
  await uploadBlob(
    source,
    {
      ...around,
      onRetry: seconds => {
        progress.update(id, `Retrying in ${seconds} second${seconds === 1 ? '' : 's'}`)
      },
    },
    begun,
  )
}

/** Mounts the blob from another repository of the registry. If the registry begins an upload instead, returns that. */
async function mount(
  blob: LayerBlob,
  { client, repository, signal }: PushSurroundings,
): Promise<{ readonly from?: string; readonly begun?: Upload | undefined }> {
  const { domain } = splitRepository(repository)
  let begun: Upload | undefined
  for (const candidate of blob.repositories.toReversed()) {
    const { domain: host, path } = splitRepository(candidate)
    if (host !== domain || candidate === repository) continue
    const answer = await client.mount(blob.digest, path, signal)
    if (answer === 'mounted') return { from: path }
    if (answer !== 'refused') begun = answer
  }
  return { begun }
}

function metered(path: string, from: number, onBytes: (bytes: number) => void): Readable {
  let bytes = 0
  const meter = new Transform({
    transform(chunk: Buffer, _encoding, done) {
      bytes += chunk.length
      onBytes(bytes)
      done(null, chunk)
    },
  })
  const source = createReadStream(path, { start: from, highWaterMark: READ_CHUNK_BYTES })
  source.on('error', error => meter.destroy(error))
  meter.on('close', () => source.destroy())
  return source.pipe(meter)
}

export async function pushSmall(bytes: Buffer, { client, signal }: PushSurroundings): Promise<void> {
  const digest = digestOf(bytes)
  if (await client.hasBlob(digest, signal)) return
  const begun = await client.beginUpload(signal)
  await client.finishUpload(
    await client.sendRest(begun, { digest, sizeBytes: bytes.length, read: () => Readable.from([bytes]) }, signal),
    digest,
    signal,
  )
}

/** Serializes the manifest exactly as dockerd does, so that both push an image with the same digest. */
export function manifestOf(
  mediaType: string,
  config: Descriptor,
  layers: readonly Descriptor[],
  annotations?: Readonly<Record<string, string>>,
): Buffer {
  const entry = (blob: Descriptor): Descriptor => ({ mediaType: blob.mediaType, size: blob.size, digest: blob.digest })
  const manifest = { schemaVersion: 2, mediaType, config: entry(config), layers: layers.map(entry), annotations }
  return Buffer.from(JSON.stringify(manifest, null, 3))
}
