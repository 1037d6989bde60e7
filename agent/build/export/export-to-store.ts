import { familiarKey, parseReference } from '../../../src/api/engine/image-reference.ts'
import { platformText } from '../../engine/image/platform.ts'
import type { ProgressStep } from '../buildkit/control/build-progress.ts'
import { ownImage, type BuiltImage, type BuiltImages } from './built-images.ts'
import { imageAnswer, type ExportAnswer, type ExportParts } from './export-parts.ts'
import { layOut, shapeOf } from './image-layout.ts'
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
  const own = ownImage(images, parts.architecture)
  // Validate the output before any tag changes.
  if (isPushed) shapeOf(images, output)
  if (isStored) await store(own, output.isByDigest ? [] : names, step, parts)
  if (!isPushed) {
    if (images.all.length > 1)
      step.log(`only ${platformText(own.platform)} is kept here: --push and -o type=oci have all\n`)
    if (output.annotations.length > 0) step.log('annotations are not kept here: --push and -o type=oci have them\n')
    return imageAnswer(own.id, names, undefined)
  }
  const diffIds = images.all.flatMap(image => image.diffIds)
  let pushed: Descriptor | undefined
  for (const name of names) {
    pushed = await pushLayout({ ...output, name, diffIds }, layers => layOut(images, output, layers), parts, signal)
    if (isStored && parts.store.find(own.id) !== undefined)
      await parts.store.name(`${parseReference(name).repository}@${pushed.digest}`, own.id)
    step.did(`pushing ${familiarKey(name)}`)
  }
  return imageAnswer(own.id, names, pushed)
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
  step.did(`writing image ${id}`)
  for (const name of names) {
    const colon = name.lastIndexOf(':')
    await parts.images.tag(id, name.slice(0, colon), name.slice(colon + 1))
    step.did(`naming to ${name}`)
  }
}
