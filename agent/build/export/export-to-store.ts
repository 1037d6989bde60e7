import { familiarKey } from '../../../src/api/engine/image-reference.ts'
import type { ProgressStep } from '../buildkit/control/build-progress.ts'
import { imageAnswer, type ExportAnswer, type ExportParts } from './export-parts.ts'
import type { Descriptor } from './image-blobs.ts'
import { completeIndex, needsIndex, type BuiltImages } from './image-index.ts'
import type { Output } from './output.ts'
import { pushTagged } from './push-tagged.ts'

/** Names the image in this host's store. Registries get all platforms, and how they were built. */
export async function exportToStore(
  images: BuiltImages,
  { names, isPushed }: Extract<Output, { readonly kind: 'image' }>,
  step: ProgressStep,
  parts: ExportParts,
  signal: AbortSignal,
): Promise<ExportAnswer> {
  const { own, all, provenance } = images
  step.did(`writing image ${own.id}`)
  for (const name of names) {
    const colon = name.lastIndexOf(':')
    await parts.images.tag(own.id, name.slice(0, colon), name.slice(colon + 1))
    step.did(`naming to ${name}`)
  }
  if (all.length > 1 && !isPushed)
    step.log(
      `only linux/${own.file.architecture ?? parts.architecture} is kept here: --push and -o type=oci have all\n`,
    )
  const index = {
    imageIds: all.map(({ id }) => id),
    complete: (found: Parameters<typeof completeIndex>[0]) => completeIndex(found, names, provenance),
  }
  let pushed: Descriptor | undefined
  if (isPushed)
    for (const name of names) {
      pushed = await pushTagged(name, parts, signal, needsIndex(images) ? index : undefined)
      step.did(`pushing ${familiarKey(name)}`)
    }
  return imageAnswer(images, names, pushed)
}
