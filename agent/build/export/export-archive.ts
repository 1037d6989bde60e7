import { familiarKey } from '../../../src/api/engine/image-reference.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import { TAR_END, tarHeader, tarPadding } from '../../engine/files/tar-header.ts'
import { MEDIA } from '../../engine/registry/manifest.ts'
import { ClientStore } from '../buildkit/session/client-store.ts'
import { sendBytes } from '../buildkit/session/send-files.ts'
import { imageForHost, type BuiltImages } from './built-images.ts'
import { imageAnswer, type ExportAnswer, type ExportDeps } from './export-deps.ts'
import { layOut, planLayout } from './image-layout.ts'
import { documentOf, openLayers, type Blob, type Descriptor } from './layer-blobs.ts'
import type { ArchiveOutput } from './output.ts'

/**
 * The id of the client's content store for an output with `tar=false`, which is a folder. The client writes index.json
 * there itself.
 */
const FOLDER_STORE = 'export'

/** Writes an OCI layout with the images to the client: as a tar, or into a folder. */
export async function exportArchive(
  images: BuiltImages,
  output: ArchiveOutput,
  deps: ExportDeps,
  signal: AbortSignal,
): Promise<ExportAnswer> {
  const { client, architecture, clock } = deps
  const { format, names, epoch } = output
  if (planLayout(images, output).hasIndex && format === 'docker')
    throw new ShoalError(
      'not-implemented',
      'not-supported',
      'docker exporter does not currently support exporting manifest lists; use -o type=oci',
    )
  const hostImage = imageForHost(images, architecture)
  const diffIds = images.all.flatMap(image => image.diffIds)
  await using layers = await openLayers(diffIds, output.compression, deps, signal)
  const layout = layOut(images, output, layers.packed)
  const blobs = [...layers.blobs, ...layout.blobs, ...layout.manifests, layout.top]
  const created = new Date(epoch === undefined ? clock.nowMs() : epoch * 1000).toISOString().replace(/\.\d+/, '')
  const { descriptor } = layout.top
  const top = { ...descriptor, annotations: { 'org.opencontainers.image.created': created, ...descriptor.annotations } }
  if (output.isTar) {
    const forDocker = {
      config: hostImage.id,
      layers: hostImage.diffIds.map(diffId => layers.packed.get(diffId)?.digest ?? ''),
    }
    const archive = imageArchive({ top, blobs, ...(format === 'docker' ? { forDocker } : {}) }, names)
    await sendBytes(client, output.id, archive, signal)
  } else for (const blob of blobs) await new ClientStore(client, FOLDER_STORE, signal).write(blob)
  return imageAnswer(hostImage.id, names, top)
}

/** An image, or several with an index above them. */
export interface ArchiveContent {
  /** The top-level manifest or index, which the tags point to. */
  readonly top: Descriptor
  readonly blobs: readonly Blob[]
  /** Adds a manifest.json with these digests, which every version of `docker load` can read. */
  readonly forDocker?: { readonly config: string; readonly layers: readonly string[] }
}

/** A tar with an OCI image layout. */
async function* imageArchive(
  { top, blobs, forDocker }: ArchiveContent,
  names: readonly string[],
): AsyncIterable<Uint8Array> {
  const folder = (name: string): Buffer => tarHeader({ ...MEMBER, name, type: 'directory', mode: 0o755, size: 0 })
  yield folder('blobs/')
  yield folder('blobs/sha256/')
  for (const [digest, blob] of new Map(blobs.map(each => [each.descriptor.digest, each])))
    yield* member(pathOf(digest), blob)
  const entry = names.length === 0 ? [top] : names.map(name => named(top, name))
  yield* member('index.json', json({ schemaVersion: 2, mediaType: MEDIA.ociIndex, manifests: entry }))
  if (forDocker !== undefined) {
    const { config, layers } = forDocker
    yield* member(
      'manifest.json',
      json([{ Config: pathOf(config), RepoTags: names.map(familiarKey), Layers: layers.map(pathOf) }]),
    )
  }
  yield* member('oci-layout', json({ imageLayoutVersion: '1.0.0' }))
  yield TAR_END
}

const MEMBER = { uid: 0, gid: 0, mtimeSeconds: 0 } as const

async function* member(name: string, { descriptor: { size }, read }: Blob): AsyncIterable<Uint8Array> {
  yield tarHeader({ ...MEMBER, name, type: 'file', mode: 0o644, size })
  yield* read()
  yield tarPadding(size)
}

function named(descriptor: Descriptor, name: string): Descriptor {
  const tag = name.slice(name.lastIndexOf(':') + 1)
  const names = { 'io.containerd.image.name': name, 'org.opencontainers.image.ref.name': tag }
  return { ...descriptor, annotations: { ...descriptor.annotations, ...names } }
}

function json(value: unknown): Blob {
  return documentOf(Buffer.from(JSON.stringify(value)), 'application/json')
}

function pathOf(digest: string): string {
  return `blobs/${digest.replace(':', '/')}`
}
