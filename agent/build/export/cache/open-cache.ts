import { parseReference, splitRepository } from '../../../../src/api/engine/image-reference.ts'
import { parseImageConfig } from '../../../engine/image/image-config.ts'
import { malformedImage } from '../../../engine/image/malformed-image.ts'
import { CONFIG_BYTES_MAX } from '../../../engine/registry/describe-image.ts'
import { digestOf } from '../../../engine/registry/digest.ts'
import { MANIFEST_BYTES_MAX, parseManifest, type Descriptor } from '../../../engine/registry/manifest.ts'
import type { RepositoryClient } from '../../../engine/registry/repository-client.ts'
import { ClientStore } from '../../buildkit/session/client-store.ts'
import { credentialsFor } from '../../buildkit/session/credentials.ts'
import type { ExportDeps } from '../export-deps.ts'
import { stepsIn } from './cache-image.ts'
import type { CacheSource } from './cache-options.ts'

/** Limit on the images of an index that are searched for steps. */
const PLATFORMS_MAX = 32

/** The steps of one cache image, and a way to fetch their layers. */
export interface OpenCache {
  /** Each step's layer by its cache key; null if the step changed no file. */
  readonly steps: ReadonlyMap<string, string | null>
  /** Brings a layer to this host, verified by its digest. The caller has pinned it. */
  readonly fetch: (layer: string) => Promise<void>
}

type Documents = Pick<RepositoryClient, 'smallBlob'> & { manifest(reference: string): Promise<Uint8Array> }
type FetchLayer = (blob: Descriptor, layer: string) => Promise<void>

/** Reads a cache's steps, for each of its platforms. Layers are fetched only when a step needs them. */
export async function openCache(
  source: Exclude<CacheSource, { readonly type: 'skipped' }>,
  deps: ExportDeps,
  signal: AbortSignal,
): Promise<readonly OpenCache[]> {
  return source.type === 'local' ? openFolderCache(source, deps, signal) : openImageCache(source.name, deps, signal)
}

async function openImageCache(name: string, deps: ExportDeps, signal: AbortSignal): Promise<readonly OpenCache[]> {
  const { store, registry, client } = deps
  const local = store.find(name)
  const steps = local === undefined ? new Map<string, null>() : stepsIn(await store.configBytes(local.id))
  if (steps.size > 0) return [{ steps, fetch: () => Promise.reject(malformedImage(`${name} was removed`)) }]
  const reference = parseReference(name)
  const auth = await credentialsFor(client, splitRepository(reference.repository).domain, signal)
  const fetch: FetchLayer = (blob, layer) => registry.pullLayer(reference, auth, { blob, diffId: layer }, signal)
  return registry.reading(reference, auth, signal, repository => {
    const documents: Documents = {
      manifest: async at => (await repository.manifest(at, signal)).bytes,
      smallBlob: (digest, bytesMax) => repository.smallBlob(digest, bytesMax, signal),
    }
    return cachesAt(reference.digest ?? reference.tag ?? 'latest', documents, fetch)
  })
}

function openFolderCache(
  { name, digest }: { readonly name: string; readonly digest: string },
  { client, store: { layers } }: ExportDeps,
  signal: AbortSignal,
): Promise<readonly OpenCache[]> {
  const folder = new ClientStore(client, `local:${name}`, signal)
  const smallBlob = async (wanted: string, bytesMax: number): Promise<Buffer> => {
    const bytes = await folder.readSmall(wanted, bytesMax)
    if (digestOf(bytes, wanted) !== wanted) throw malformedImage(`${wanted} in ${name} is damaged`)
    return bytes
  }
  return cachesAt(digest, { smallBlob, manifest: at => smallBlob(at, MANIFEST_BYTES_MAX) }, async (blob, layer) => {
    await using unpacked = await layers.unpack(folder.read(blob.digest), signal)
    await layers.keep(unpacked, layer)
  })
}

async function cachesAt(reference: string, documents: Documents, fetch: FetchLayer): Promise<readonly OpenCache[]> {
  const top = parseManifest(await documents.manifest(reference), '')
  // Filtering by OS skips attestations, and the layers that BuildKit's own cache indexes list.
  const listed = top.kind === 'index' ? top.manifests.filter(({ platform }) => platform?.os === 'linux') : []
  const manifests = [top]
  for (const { digest } of listed.slice(0, PLATFORMS_MAX))
    manifests.push(parseManifest(await documents.manifest(digest), ''))
  const caches: OpenCache[] = []
  for (const manifest of manifests) {
    if (manifest.kind === 'index') continue
    const config = await documents.smallBlob(manifest.config.digest, CONFIG_BYTES_MAX)
    const diffIds = parseImageConfig(config).rootfs?.diff_ids ?? []
    if (diffIds.length !== manifest.layers.length) throw malformedImage('its layers do not match its configuration')
    const blobOf = (layer: string): Descriptor => manifest.layers[diffIds.indexOf(layer)] as Descriptor
    caches.push({ steps: stepsIn(config), fetch: layer => fetch(blobOf(layer), layer) })
  }
  return caches
}
