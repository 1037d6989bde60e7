import type { DistributionInspect } from '../../../src/api/engine/engine-json.ts'
import { parseImageConfig } from '../image/image-config.ts'
import { parseManifest, type Manifest } from './manifest.ts'
import { RegistryRefusal } from './registry-error.ts'
import type { RepositoryClient } from './repository-client.ts'

/** Limit for configurations, which are read into memory; real ones have a few KiB. */
export const CONFIG_BYTES_MAX = 8 * 1024 * 1024

/**
 * Reads the digest and platforms of a tag or digest from its registry.
 * @throws RegistryRefusal, RegistryUnreachable
 */
export async function describeImage(
  client: RepositoryClient,
  reference: string,
  signal?: AbortSignal,
): Promise<DistributionInspect> {
  const { bytes, digest, mediaType } = await client.manifest(reference, signal)
  const manifest = parseManifest(bytes, mediaType)
  const descriptor = { mediaType: manifest.mediaType, digest, size: bytes.length }
  if (manifest.kind === 'index')
    return {
      Descriptor: descriptor,
      Platforms: manifest.manifests.flatMap(({ platform }) => (platform === undefined ? [] : [platform])),
    }
  const {
    os = 'linux',
    architecture = '',
    variant,
  } = parseImageConfig(await client.smallBlob(manifest.config.digest, CONFIG_BYTES_MAX, signal))
  return { Descriptor: descriptor, Platforms: [{ architecture, os, ...(variant === undefined ? {} : { variant }) }] }
}

const DESCRIPTIONS_MAX = 500

/** Remembers what tags have named, and checks that with HEAD, which registries do not count against a pull limit. */
export class ImageDescriptions {
  readonly #known = new Map<string, DistributionInspect>()

  async describe(client: RepositoryClient, reference: string, signal?: AbortSignal): Promise<DistributionInspect> {
    const key = `${client.path} ${reference}`
    const known = this.#known.get(key)
    if (known !== undefined) {
      // The GET reports any error, which the answer to a HEAD has no body for.
      const digest = await client.manifestDigest(reference, signal).catch((error: unknown) => {
        if (!(error instanceof RegistryRefusal)) throw error
      })
      if (digest === known.Descriptor?.digest) return known
    }
    const described = await describeImage(client, reference, signal)
    if (this.#known.size >= DESCRIPTIONS_MAX) this.#known.clear()
    this.#known.set(key, described)
    return described
  }
}

/** Where the documents of an image are read from. */
export interface ImageSource {
  manifest(reference: string): Promise<{ readonly bytes: Uint8Array; readonly mediaType: string }>
  blob(digest: string): Promise<Uint8Array>
}

/** The paths of an image's VOLUME instructions; of an index, those of its first image for Linux. */
export async function readImageVolumes(source: ImageSource, reference: string): Promise<readonly string[]> {
  const read = async (wanted: string): Promise<Manifest> => {
    const { bytes, mediaType } = await source.manifest(wanted)
    return parseManifest(bytes, mediaType)
  }
  const top = await read(reference)
  const first = top.kind === 'index' ? top.manifests.find(({ platform }) => platform?.os === 'linux') : undefined
  const manifest = first === undefined ? top : await read(first.digest)
  if (manifest.kind === 'index') return []
  return Object.keys(parseImageConfig(await source.blob(manifest.config.digest)).config?.Volumes ?? {})
}
