import { familiarKey } from '../../../src/api/engine/image-reference.ts'
import { TAR_END, tarHeader, tarPadding } from '../../engine/files/tar-header.ts'
import { MEDIA } from '../../engine/registry/manifest.ts'
import { documentOf, type Blob, type Descriptor } from './layer-blobs.ts'

/** An image, or several with an index above them. */
export interface ArchiveContent {
  /** The top-level manifest or index, which the tags point to. */
  readonly top: Descriptor
  readonly blobs: readonly Blob[]
  /** Adds a manifest.json with these digests, which every version of `docker load` can read. */
  readonly forDocker?: { readonly config: string; readonly layers: readonly string[] }
}

/** A tar with an OCI image layout. */
export async function* imageArchive(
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
