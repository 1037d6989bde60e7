import { familiarKey, parseReference, splitRepository } from '../../../src/api/engine/image-reference.ts'
import { messageOf, ShoalError } from '../../../src/base/errors.ts'
import { pushEach, pushFile, pushLayer, pushSmall, type PushSurroundings } from '../../engine/registry/push-image.ts'
import { credentialsFor } from '../buildkit/session/credentials.ts'
import type { ExportDeps } from './export-deps.ts'
import type { ImageLayout } from './image-layout.ts'
import {
  usesDefaultCompression,
  openLayer,
  type Compression,
  type Descriptor,
  type PackedLayer,
} from './layer-blobs.ts'

export interface PushTarget {
  /** "docker.io/library/site:latest" */
  readonly name: string
  readonly diffIds: readonly string[]
  readonly compression: Compression
  readonly isByDigest: boolean
  readonly isInsecure: boolean
}

/**
 * Pushes layers, and then the documents that describe them, with the client's credentials. Does not look up local tags,
 * which a concurrent build may move.
 * @returns the descriptor of the pushed manifest or index
 * @throws `push-failed`
 */
export async function pushLayout(
  { name, diffIds, compression, isByDigest, isInsecure }: PushTarget,
  describe: (layers: ReadonlyMap<string, PackedLayer>) => ImageLayout,
  deps: ExportDeps,
  signal: AbortSignal,
): Promise<Descriptor> {
  const reference = parseReference(name)
  const { domain } = splitRepository(reference.repository)
  try {
    if (isInsecure) await checkInsecure(domain, deps, signal)
    const registryAuth = await credentialsFor(deps.client, domain, signal)
    return await deps.registry.writing(reference, registryAuth, signal, async push => {
      const layers = await pushEach(diffIds, push, (diffId, layerPush) =>
        pushPacked(diffId, compression, layerPush, deps),
      )
      const { top, manifests, blobs } = describe(layers)
      for (const { bytes } of blobs) await pushSmall(bytes, push)
      for (const { bytes, descriptor } of manifests)
        await push.client.putManifest(descriptor.digest, bytes, descriptor.mediaType, signal)
      const tagOrDigest = isByDigest ? top.descriptor.digest : (reference.tag ?? 'latest')
      await push.client.putManifest(tagOrDigest, top.bytes, top.descriptor.mediaType, signal)
      return top.descriptor
    })
  } catch (error) {
    signal.throwIfAborted()
    const kind = error instanceof ShoalError ? error.kind : 'unavailable'
    const message = `failed to push ${familiarKey(name)}: ${messageOf(error)}`
    throw new ShoalError(kind, 'push-failed', message, { cause: error })
  }
}

async function pushPacked(
  diffId: string,
  compression: Compression,
  push: PushSurroundings,
  deps: ExportDeps,
): Promise<PackedLayer> {
  if (await usesDefaultCompression(diffId, compression, deps))
    return { ...(await pushLayer(diffId, push)), compression: 'gzip' }
  await using layer = await openLayer(diffId, compression, deps, push.signal)
  if (!(await push.client.hasBlob(layer.digest, push.signal))) await pushFile(layer, diffId, push)
  return layer
}

/**
 * Refuses a client's `registry.insecure=true` unless the daemon's configuration already treats that registry as
 * insecure.
 * @throws `not-supported` (not-implemented)
 */
async function checkInsecure(domain: string, { registry }: ExportDeps, signal: AbortSignal): Promise<void> {
  if (await registry.isInsecure(domain, signal)) return
  throw new ShoalError(
    'not-implemented',
    'not-supported',
    `registry.insecure is not supported by shoal; add ${domain} to insecure-registries in daemon.json`,
  )
}
