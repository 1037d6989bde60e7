import type { ProgressStep } from '../buildkit/control/build-progress.ts'
import { exportArchive } from './export-archive.ts'
import { exportFolder, exportTar } from './export-files.ts'
import type { ExportAnswer, ExportParts } from './export-parts.ts'
import { exportToStore } from './export-to-store.ts'
import type { BuiltImages } from './image-index.ts'
import type { Output } from './output.ts'

const TITLES = { image: 'exporting to image', folder: 'exporting to client directory', tar: 'exporting to client tar' }

/** Gives the result of a build to one output of its client. */
export async function exportResult(
  images: BuiltImages,
  output: Output,
  parts: ExportParts,
  signal: AbortSignal,
): Promise<ExportAnswer> {
  const title = output.kind === 'archive' ? `exporting to ${output.format} image format` : TITLES[output.kind]
  const step = parts.progress.begin(title)
  try {
    const answer = await exportAs(output, images, step, parts, signal)
    step.end()
    return answer
  } catch (error) {
    step.end((error as Error).message)
    throw error
  }
}

function exportAs(
  output: Output,
  images: BuiltImages,
  step: ProgressStep,
  parts: ExportParts,
  signal: AbortSignal,
): Promise<ExportAnswer> {
  switch (output.kind) {
    case 'image':
      return exportToStore(images, output, step, parts, signal)
    case 'archive':
      return exportArchive(images, output, parts, signal)
    case 'folder':
      return exportFolder(images, output, parts, signal)
    case 'tar':
      return exportTar(images, output.id, parts, signal)
  }
}
