import { ShoalError } from '../../../src/base/errors.ts'
import { parseImageConfig } from '../image/image-config.ts'
import { referenceKey, type ImageReference } from '../../../src/api/engine/image-reference.ts'
import type { ImageStore, StoredImage } from '../image/image-store.ts'
import { Limiter } from '../../../src/base/async/limiter.ts'
import { CONFIG_BYTES_MAX } from './describe-image.ts'
import { IncomingLayer } from './incoming-layer.ts'
import type { LayerDownloads } from './layer-downloads.ts'
import { parseManifest, type Descriptor, type Manifest } from './manifest.ts'
import { platformManifest, type ImageManifest } from './platform-manifest.ts'
import { platformText, type Platform } from '../image/platform.ts'
import { shortDigest, type Progress } from '../image/progress.ts'
import { RegistryRefusal } from './registry-error.ts'
import type { FetchedManifest, RepositoryClient } from './repository-client.ts'

/** The calls of a repository that a pull needs. */
export type PullSource = Pick<RepositoryClient, 'path' | 'manifest' | 'manifestDigest' | 'smallBlob' | 'blob'>

export interface PullSurroundings {
  readonly store: ImageStore
  readonly downloads: LayerDownloads
  readonly client: PullSource
  readonly progress: Progress
  readonly platform: Platform
  /** Whether the client requested this platform explicitly. */
  readonly isPlatformAsked: boolean
  /** Whether cleaning may remove the image again, unless a user has asked for it too. */
  readonly isForTask?: boolean
  readonly downloadsMax: number
  readonly attemptsMax: number
  readonly signal: AbortSignal
}

/**
 * Pulls an image: manifest, configuration and layers, each verified by digest, then the names. The image exists only
 * when all parts are stored.
 * @returns whether the name now refers to another image
 * @throws RegistryRefusal, RegistryUnreachable, `malformed-image`
 */
export async function pullImage(reference: ImageReference, around: PullSurroundings): Promise<boolean> {
  const { store, client, progress, signal } = around
  const asked = reference.digest ?? reference.tag ?? 'latest'
  const digest = reference.digest ?? (await currentDigest(client, asked, signal))
  const local =
    digest === undefined || around.isPlatformAsked ? undefined : store.find(`${reference.repository}@${digest}`)
  if (local !== undefined) await store.noteUse(local.id, markOf(around))
  const top = local === undefined ? await client.manifest(digest ?? asked, signal) : undefined
  progress.message(`Pulling from ${client.path}`, asked)
  const image = local ?? (await fetchImage(top as FetchedManifest, reference, around))
  const key = referenceKey(reference)
  const isNew = store.find(key)?.id !== image.id
  const topDigest = top?.digest ?? digest ?? ''
  await store.name(key, image.id, `${reference.repository}@${topDigest}`)
  progress.message(`Digest: ${topDigest}`)
  return isNew
}

/**
 * Checks the tag's digest, to skip the download of a present image. Undefined when the registry does not report it; the
 * manifest is requested then.
 */
async function currentDigest(client: PullSource, tag: string, signal: AbortSignal): Promise<string | undefined> {
  try {
    return await client.manifestDigest(tag, signal)
  } catch (error) {
    // The reason of the refusal is in the body, which a response to HEAD lacks. The request for the manifest will
    // report it.
    if (error instanceof RegistryRefusal) return undefined
    throw error
  }
}

async function fetchImage(
  top: FetchedManifest,
  reference: ImageReference,
  around: PullSurroundings,
): Promise<StoredImage> {
  const texts = [top.bytes.toString()]
  const manifest: PullSource['manifest'] = async (...request) => {
    const fetched = await around.client.manifest(...request)
    texts.push(fetched.bytes.toString())
    return fetched
  }
  const image = await fetchContent(
    await imageManifest(parseManifest(top.bytes, top.mediaType), { manifest }, around),
    reference,
    around,
  )
  await around.store.addManifests(image.id, texts)
  return image
}

async function fetchContent(
  manifest: ImageManifest,
  reference: ImageReference,
  around: PullSurroundings,
): Promise<StoredImage> {
  const { store, client, signal } = around
  const known = store.find(manifest.config.digest)
  if (known !== undefined) {
    await store.noteUse(known.id, markOf(around))
    return known
  }
  const bytes = await client.smallBlob(manifest.config.digest, CONFIG_BYTES_MAX, signal)
  const config = parseImageConfig(bytes)
  if (config.os !== undefined && config.os !== '' && config.os !== 'linux')
    throw new RegistryRefusal(
      200,
      'OS',
      `image operating system ${JSON.stringify(config.os)} cannot be used on this platform`,
    )
  const diffIds = config.rootfs?.diff_ids ?? []
  if (diffIds.length !== manifest.layers.length)
    throw new RegistryRefusal(200, 'ROOTFS', "layers from manifest don't match image configuration")
  const unpin = await store.pin(diffIds)
  try {
    await fetchLayers(manifest.layers, diffIds, reference.repository, around)
    return await store.add(bytes, {}, markOf(around))
  } finally {
    await unpin()
  }
}

function markOf({ isForTask }: PullSurroundings): 'task' | undefined {
  return isForTask === true ? 'task' : undefined
}

async function imageManifest(
  manifest: Manifest,
  client: Pick<PullSource, 'manifest'>,
  { platform, signal }: PullSurroundings,
): Promise<ImageManifest> {
  const found = await platformManifest(manifest, platform, client, signal)
  if (found !== undefined) return found
  throw new ShoalError(
    'not-found',
    'no-matching-manifest',
    `no matching manifest for ${platformText(platform)} in the manifest list entries`,
  )
}

/** Downloads several layers at once, unpacks each while it arrives, and stores them from the bottom up. */
export async function fetchLayers(
  layers: readonly Descriptor[],
  diffIds: readonly string[],
  repository: string,
  around: PullSurroundings,
): Promise<void> {
  const { store, downloads, progress, signal } = around
  const missing = new Map<string, Descriptor>()
  for (const [at, layer] of layers.entries()) {
    const diffId = diffIds[at] ?? ''
    if ((await store.layers.get(diffId)) !== undefined) progress.update(shortDigest(layer.digest), 'Already exists')
    else {
      progress.update(shortDigest(layer.digest), 'Pulling fs layer')
      missing.set(diffId, layer)
    }
  }
  const unhold = downloads.hold([...missing.values()].map(({ digest }) => digest))
  const failed = new AbortController()
  const stop = AbortSignal.any([signal, failed.signal])
  const places = new Limiter(around.downloadsMax)
  const unpackers = new Limiter(around.downloadsMax)
  const coming = [...missing].map(([diffId, layer]) => {
    const incoming = new IncomingLayer(diffId, layer, repository, unpackers, { ...around, signal: stop })
    return { layer, incoming, file: download(layer, incoming, places, { ...around, signal: stop }) }
  })
  for (const { file, incoming } of coming)
    Promise.all([file, incoming.unpacked]).catch((error: unknown) => {
      failed.abort(error)
    })
  try {
    for (const { file, incoming } of coming) await incoming.keep(await file)
    for (const { layer } of coming) await downloads.release(layer.digest)
  } catch (error) {
    failed.abort(error)
    signal.throwIfAborted()
    throw failed.signal.reason
  } finally {
    await Promise.allSettled(coming.map(({ file }) => file))
    unhold()
    for (const { incoming } of coming) await incoming[Symbol.asyncDispose]()
  }
}

async function download(
  layer: Descriptor,
  incoming: IncomingLayer,
  places: Limiter,
  { downloads, client, progress, attemptsMax, signal }: PullSurroundings,
): Promise<string> {
  const id = shortDigest(layer.digest)
  if (places.isFull) progress.update(id, 'Waiting')
  return places.run(async () => {
    const file = await downloads.fetch(client, layer, {
      signal,
      attemptsMax,
      onRestart: () => incoming.restart(),
      onBytes: bytes => {
        incoming.grow(bytes)
        progress.figure(id, 'Downloading', bytes, layer.size)
      },
      onRetry: seconds => {
        progress.update(id, `Retrying in ${seconds} second${seconds === 1 ? '' : 's'}`)
      },
      onVerify: () => {
        progress.update(id, 'Verifying Checksum')
      },
    })
    progress.update(id, 'Download complete')
    incoming.end(file)
    return file
  })
}
