import { parseReference, referenceKey, splitRepository } from '../../../../src/api/engine/image-reference.ts'
import { Limiter } from '../../../../src/base/async/limiter.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import { sha256Digest } from '../../../../src/system/sha256.ts'
import type { BuilderParts } from '../../../engine/builder-parts.ts'
import { parseImageConfig } from '../../../engine/image/image-config.ts'
import type { LayerStore } from '../../../engine/image/layer-store.ts'
import { malformedImage } from '../../../engine/image/malformed-image.ts'
import { platformText, type Platform } from '../../../engine/image/platform.ts'
import { CONFIG_BYTES_MAX } from '../../../engine/registry/describe-image.ts'
import { digester } from '../../../engine/registry/digest.ts'
import { parseManifest, type Descriptor } from '../../../engine/registry/manifest.ts'
import { platformManifest } from '../../../engine/registry/platform-manifest.ts'
import type { RepositoryClient } from '../../../engine/registry/repository-client.ts'
import type { BuildClient } from '../session/client-session.ts'
import { credentialsFor } from '../session/credentials.ts'

const DOWNLOADS_MAX = 3

/** Limit of a PerStackCache across all stacks. The least recently written entry is evicted. */
const ENTRIES_MAX = 4_096

export interface BaseImageQuery {
  readonly stack: string
  readonly name: string
  readonly platform: Platform
  /** Queries the registry even if the stack has already pulled an image of this name. */
  readonly pulls: boolean
}

interface BaseDeps {
  readonly engine: Pick<BuilderParts, 'store' | 'registry'>
  readonly client: BuildClient
}

interface Source {
  readonly registry: RepositoryClient
  readonly repository: string
  readonly signal: AbortSignal
}

/**
 * Base images of deployers' builds. An ordinary pull reuses whatever the host has under a name or digest, which may be
 * another stack's image. Here the registry must serve the image with the client's credentials, and the host's tags stay
 * unchanged.
 */
export class StackBaseImages {
  readonly #ids = new PerStackCache<string>()

  /** @returns the image's id. @throws as a pull does */
  async find({ stack, name, platform, pulls }: BaseImageQuery, { engine, client }: BaseDeps, signal: AbortSignal) {
    const reference = parseReference(name)
    const { repository, digest, tag = 'latest' } = reference
    const key = sha256Digest(`${referenceKey(reference)} ${platformText(platform)}`)
    let id = pulls ? undefined : this.#ids.get(stack, key)
    if (id === undefined || engine.store.find(id) === undefined) {
      const auth = await credentialsFor(client, splitRepository(repository).domain, signal)
      id = await engine.registry.reading(reference, auth, signal, registry =>
        pull(digest ?? tag, platform, { registry, repository, signal }, engine.store),
      )
    }
    this.#ids.set(stack, key, id)
    return id
  }
}

async function pull(
  tagOrDigest: string,
  platform: Platform,
  source: Source,
  store: BuilderParts['store'],
): Promise<string> {
  const { registry, signal } = source
  const { bytes, mediaType } = await registry.manifest(tagOrDigest, signal)
  const manifest = await platformManifest(parseManifest(bytes, mediaType), platform, registry, signal)
  if (manifest === undefined) throw notBuiltFor(platform)
  const config = await registry.smallBlob(manifest.config.digest, CONFIG_BYTES_MAX, signal)
  const { architecture, rootfs } = parseImageConfig(config)
  if (architecture && architecture !== platform.architecture) throw notBuiltFor(platform)
  const diffIds = rootfs?.diff_ids ?? []
  if (diffIds.length !== manifest.layers.length) throw malformedImage('its layers do not match its configuration')
  const unpin = await store.pin(diffIds)
  try {
    await fetchAll(new Map(manifest.layers.map((blob, at) => [diffIds[at] ?? '', blob])), source, store.layers)
    // Stored as if pulled for a task, so that image cleanup may remove it.
    return (await store.add(config, {}, 'task')).id
  } finally {
    await unpin()
  }
}

/** Downloads layers in parallel. The first failure aborts the other downloads. */
async function fetchAll(blobs: ReadonlyMap<string, Descriptor>, source: Source, layers: LayerStore): Promise<void> {
  const failed = new AbortController()
  const signal = AbortSignal.any([source.signal, failed.signal])
  const downloads = new Limiter(DOWNLOADS_MAX)
  const fetch = ([diffId, blob]: readonly [string, Descriptor]): Promise<void> =>
    downloads
      .run(() => fetchLayer(diffId, blob, { ...source, signal }, layers))
      .catch((error: unknown) => failed.abort(error))
  await Promise.all([...blobs].map(fetch))
  signal.throwIfAborted()
}

/**
 * Downloads a layer even if the host has it, unless it came from this repository: anybody can put another stack's
 * digest into a manifest.
 */
async function fetchLayer(diffId: string, blob: Descriptor, source: Source, layers: LayerStore): Promise<void> {
  const { registry, repository, signal } = source
  if ((await layers.get(diffId))?.blob?.repositories.includes(repository) === true) return
  const { body } = await registry.blob(blob.digest, 0, signal)
  const hash = digester(blob.digest)
  async function* hashed(): AsyncIterable<Uint8Array> {
    for await (const chunk of body as AsyncIterable<Uint8Array>) {
      hash.update(chunk)
      yield chunk
    }
  }
  try {
    await using unpacked = await layers.unpack(hashed(), signal)
    const isVerifiedCompressedBlob = blob.digest !== diffId && hash.digest() === blob.digest
    const origin = { digest: blob.digest, sizeBytes: blob.size, repositories: [repository] }
    await layers.keep(unpacked, diffId, isVerifiedCompressedBlob ? origin : undefined)
  } finally {
    body.on('error', () => undefined).destroy()
  }
}

function notBuiltFor(platform: Platform): ShoalError {
  return new ShoalError('not-found', 'no-matching-manifest', `the image was not built for ${platformText(platform)}`)
}

/**
 * A bounded in-memory map with separate keys for each stack. It records the images that a stack's builds have pulled or
 * produced, and may therefore access.
 */
export class PerStackCache<T> {
  readonly #entries = new Map<string, T>()

  get(stack: string, key: string): T | undefined {
    return this.#entries.get(`${stack}:${key}`)
  }

  set(stack: string, key: string, value: T): void {
    this.#entries.delete(`${stack}:${key}`)
    this.#entries.set(`${stack}:${key}`, value)
    const [oldest = ''] = this.#entries.keys()
    if (this.#entries.size > ENTRIES_MAX) this.#entries.delete(oldest)
  }
}
