import { ShoalError } from '../../../src/base/errors.ts'
import { ClientStore } from '../buildkit/session/client-store.ts'
import { sendBytes } from '../buildkit/session/send-files.ts'
import { imageForHost, type BuiltImages } from './built-images.ts'
import { imageAnswer, type ExportAnswer, type ExportDeps } from './export-parts.ts'
import { imageArchive } from './image-archive.ts'
import { layOut, planLayout } from './image-layout.ts'
import { openLayers } from './layer-blobs.ts'
import type { ArchiveOutput } from './output.ts'

/** The client's name for the folder of `tar=false`. It writes index.json there by itself. */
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
