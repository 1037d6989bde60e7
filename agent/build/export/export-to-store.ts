import { familiarKey, parseReference } from '../../../src/api/engine/image-reference.ts'
import { platformText } from '../../engine/image/platform.ts'
import type { ProgressStep } from '../buildkit/control/build-progress.ts'
import { imageForHost, type BuiltImage, type BuiltImages } from './built-images.ts'
import { imageAnswer, type ExportAnswer, type ExportParts } from './export-parts.ts'
import { layOut, planLayout } from './image-layout.ts'
import type { Descriptor } from './layer-blobs.ts'
import type { StoreOutput } from './output.ts'
import { pushLayout } from './push-layout.ts'

type StoreParts = ExportParts & { readonly keep: (imageId: string) => void }

/** Tags the image in this host's store and, if requested, pushes all platforms with their provenance. */
export async function exportToStore(
  images: BuiltImages,
  output: StoreOutput,
  step: ProgressStep,
  parts: StoreParts,
  signal: AbortSignal,
): Promise<ExportAnswer> {
  const { names, isPushed, isStored } = output
  const hostImage = imageForHost(images, parts.architecture)
  // Validate the output before any tag changes.
  if (isPushed) planLayout(images, output)
  if (isStored) await store(hostImage, output.isByDigest ? [] : names, step, parts)
  if (!isPushed) {
    if (images.all.length > 1)
      step.log(`only ${platformText(hostImage.platform)} is kept here: --push and -o type=oci have all\n`)
    if (output.annotations.length > 0) step.log('annotations are not kept here: --push and -o type=oci have them\n')
    return imageAnswer(hostImage.id, names, undefined)
  }
  const diffIds = images.all.flatMap(image => image.diffIds)
  let pushed: Descriptor | undefined
  for (const name of names) {
    pushed = await pushLayout({ ...output, name, diffIds }, layers => layOut(images, output, layers), parts, signal)
    if (isStored && parts.store.find(hostImage.id) !== undefined)
      await parts.store.name(`${parseReference(name).repository}@${pushed.digest}`, hostImage.id)
    step.reportDone(`pushing ${familiarKey(name)}`)
  }
  return imageAnswer(hostImage.id, names, pushed)
}

async function store(
  { id, config, origin }: BuiltImage,
  names: readonly string[],
  step: ProgressStep,
  parts: StoreParts,
): Promise<void> {
  parts.keep(id)
  if (parts.store.find(id) === undefined) await parts.store.add(config, origin, 'built')
  else await parts.store.noteUse(id, 'built')
  step.reportDone(`writing image ${id}`)
  for (const name of names) {
    const colon = name.lastIndexOf(':')
    await parts.images.tag(id, name.slice(0, colon), name.slice(colon + 1))
    step.reportDone(`naming to ${name}`)
  }
}
