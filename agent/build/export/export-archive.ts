import { ShoalError } from '../../../src/base/errors.ts'
import { sendBytes } from '../buildkit/session/send-files.ts'
import { imageAnswer, type ExportAnswer, type ExportParts } from './export-parts.ts'
import { imageArchive, type ArchiveContent } from './image-archive.ts'
import { blobOf, openImageBlobs, type ImageBlobs } from './image-blobs.ts'
import { completeIndex, needsIndex, platformOf, type BuiltImages } from './image-index.ts'
import type { ArchiveOutput } from './output.ts'

/** Writes a tar with the images, of type oci or docker, to the client. */
export async function exportArchive(
  images: BuiltImages,
  output: ArchiveOutput & { readonly id: number },
  parts: ExportParts,
  signal: AbortSignal,
): Promise<ExportAnswer> {
  const { client, store, architecture } = parts
  const { processes } = parts.kernel
  const { format, names } = output
  if (format === 'docker' && images.all.length > 1)
    throw new ShoalError(
      'not-implemented',
      'not-supported',
      'docker exporter does not currently support exporting manifest lists; use -o type=oci',
    )
  const opened: ImageBlobs[] = []
  try {
    for (const image of images.all) opened.push(await openImageBlobs(image, store, { ...output, processes }, signal))
    const platforms = images.all.map(image => platformOf(image, architecture))
    const content =
      format === 'oci' && needsIndex(images)
        ? indexed(opened, platforms, names, images.provenance)
        : single(opened[0] as ImageBlobs, format)
    await sendBytes(client, output.id, imageArchive(content, names), signal)
    return imageAnswer(images, names, content.top.descriptor)
  } finally {
    for (const blobs of opened) await blobs[Symbol.asyncDispose]()
  }
}

function single({ manifest, config, layers }: ImageBlobs, format: ArchiveOutput['format']): ArchiveContent {
  const content = { top: manifest, blobs: [...layers, config] }
  return format === 'docker' ? { ...content, forDocker: { config, layers } } : content
}

function indexed(
  images: readonly ImageBlobs[],
  platforms: readonly ReturnType<typeof platformOf>[],
  names: readonly string[],
  provenance: BuiltImages['provenance'],
): ArchiveContent {
  const entries = images.flatMap(({ manifest: { descriptor } }, at) => {
    const platform = platforms[at]
    return platform === undefined ? [] : [{ ...descriptor, platform }]
  })
  const { blobs, manifests } = completeIndex(entries, names, provenance)
  const documents = manifests.map(({ bytes, mediaType }) => blobOf(bytes, mediaType))
  const own = images.flatMap(({ manifest, config, layers }) => [...layers, config, manifest])
  const attached = blobs.map(bytes => blobOf(bytes, 'application/octet-stream'))
  return { top: documents.at(-1) as (typeof documents)[0], blobs: [...own, ...attached, ...documents.slice(0, -1)] }
}
