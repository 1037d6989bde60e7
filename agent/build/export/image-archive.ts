import { familiarKey } from '../../../src/api/engine/image-reference.ts'
import { TAR_END, tarHeader, tarPadding } from '../../engine/files/tar-header.ts'
import { MEDIA } from '../../engine/registry/manifest.ts'
import { blobOf, type Blob, type ImageBlobs } from './image-blobs.ts'

/** An image, or several with an index above them. */
export interface ArchiveContent {
  /** Manifest or index, which gets the names. */
  readonly top: Blob
  /** All that it refers to. */
  readonly blobs: readonly Blob[]
  /** Adds manifest.json for this image, which `docker load` of any age reads. */
  readonly forDocker?: Pick<ImageBlobs, 'config' | 'layers'>
}

/** A tar with an OCI image layout. */
export async function* imageArchive(
  { top, blobs, forDocker }: ArchiveContent,
  names: readonly string[],
): AsyncIterable<Uint8Array> {
  const folder = (name: string): Buffer => tarHeader({ ...MEMBER, name, type: 'directory', mode: 0o755, size: 0 })
  yield folder('blobs/')
  yield folder('blobs/sha256/')
  const sent = new Set<string>()
  for (const blob of [...blobs, top]) {
    if (sent.has(blob.descriptor.digest)) continue
    sent.add(blob.descriptor.digest)
    yield* member(pathOf(blob), blob)
  }
  const entry = names.length === 0 ? [top.descriptor] : names.map(name => named(top, name))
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

function named({ descriptor }: Blob, name: string): unknown {
  const tag = name.slice(name.lastIndexOf(':') + 1)
  return {
    ...descriptor,
    annotations: { 'io.containerd.image.name': name, 'org.opencontainers.image.ref.name': tag },
  }
}

function json(value: unknown): Blob {
  return blobOf(Buffer.from(JSON.stringify(value)), 'application/json')
}

function pathOf({ descriptor }: Blob): string {
  return `blobs/${descriptor.digest.replace(':', '/')}`
}
