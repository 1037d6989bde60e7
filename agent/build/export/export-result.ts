import type { ProgressStep } from '../buildkit/control/build-progress.ts'
import type { BuiltImage, BuiltImages } from './built-images.ts'
import { clampImageTimes } from './clamp-times.ts'
import { exportArchive } from './export-archive.ts'
import { exportFiles } from './export-files.ts'
import type { ExportAnswer, ExportDeps } from './export-deps.ts'
import { exportToStore } from './export-to-store.ts'
import type { Output } from './output.ts'

const TITLES = { image: 'exporting to image', folder: 'exporting to client directory', tar: 'exporting to client tar' }

export interface ResultDeps extends ExportDeps {
  /** The build's SOURCE_DATE_EPOCH. */
  readonly epoch: number | undefined
  /** Registers a function that unpins a new layer when the build ends. */
  readonly hold: (release: () => Promise<void>) => void
  /** Marks an image to stay in the store after the build. */
  readonly keep: (imageId: string) => void
}

export async function exportResult(
  images: BuiltImages,
  output: Output,
  deps: ResultDeps,
  signal: AbortSignal,
): Promise<ExportAnswer> {
  const title = output.kind === 'archive' ? `exporting to ${output.format} image format` : TITLES[output.kind]
  const step = deps.progress.begin(title)
  try {
    const answer = await exportAs({ ...output, epoch: output.epoch ?? deps.epoch }, images, step, deps, signal)
    step.end()
    return answer
  } catch (error) {
    step.end((error as Error).message)
    throw error
  }
}

async function exportAs(
  output: Output,
  built: BuiltImages,
  step: ProgressStep,
  deps: ResultDeps,
  signal: AbortSignal,
): Promise<ExportAnswer> {
  if (output.kind !== 'image' && output.kind !== 'archive') return exportFiles(built, output, deps, signal)
  const { epoch, rewritesTimes } = output
  if (rewritesTimes && epoch === undefined) step.log('rewrite-timestamp changes nothing without SOURCE_DATE_EPOCH\n')
  const all: BuiltImage[] = []
  for (const image of built.all)
    all.push(epoch === undefined ? image : await clampImageTimes(image, { epoch, rewritesTimes }, deps, signal))
  const images = { ...built, all }
  return output.kind === 'image'
    ? exportToStore(images, output, step, deps, signal)
    : exportArchive(images, output, deps, signal)
}
