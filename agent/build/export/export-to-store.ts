import { familiarKey, parseReference } from '../../../src/api/engine/image-reference.ts'
import { platformText } from '../../engine/image/platform.ts'
import type { ProgressStep } from '../buildkit/control/build-progress.ts'
import { imageForHost, type BuiltImage, type BuiltImages } from './built-images.ts'
import { imageAnswer, type ExportAnswer, type ExportDeps } from './export-deps.ts'
import { layOut, planLayout } from './image-layout.ts'
import type { Descriptor } from './layer-blobs.ts'
import type { StoreOutput } from './output.ts'
import { pushLayout } from './push-layout.ts'

type StoreDeps = ExportDeps & { readonly keep: (imageId: string) => void }

/** Tags the image in this host's store and, if requested, pushes all platforms with their provenance. */
export async function exportToStore(
  images: BuiltImages,
  output: StoreOutput,
  step: ProgressStep,
  deps: StoreDeps,
  signal: AbortSignal,
): Promise<ExportAnswer> {
  const { names, isPushed, isStored } = output
  const hostImage = imageForHost(images, deps.architecture)
  // Validate the output before any tag changes.
  if (isPushed) planLayout(images, output)
  if (isStored) await store(hostImage, output.isByDigest ? [] : names, step, deps)
  if (!isPushed) {
    if (images.all.length > 1)
      step.log(`only ${platformText(hostImage.platform)} is kept here: --push and -o type=oci have all\n`)
    if (output.annotations.length > 0) step.log('annotations are not kept here: --push and -o type=oci have them\n')
    return imageAnswer(hostImage.id, names, undefined)
  }
  const diffIds = images.all.flatMap(image => image.diffIds)
  let pushed: Descriptor | undefined
  for (const name of names) {
    pushed = await pushLayout({ ...output, name, diffIds }, layers => layOut(images, output, layers), deps, signal)
    if (isStored && deps.store.find(hostImage.id) !== undefined)
      await deps.store.name(`${parseReference(name).repository}@${pushed.digest}`, hostImage.id)
    step.reportDone(`pushing ${familiarKey(name)}`)
  }
  return imageAnswer(hostImage.id, names, pushed)
}

async function store(
  { id, config, origin }: BuiltImage,
  names: readonly string[],
  step: ProgressStep,
  deps: StoreDeps,
): Promise<void> {
  deps.keep(id)
  if (deps.store.find(id) === undefined) await deps.store.add(config, origin, 'built')
  else await deps.store.noteUse(id, 'built')
  step.reportDone(`writing image ${id}`)
  for (const name of names) {
    const colon = name.lastIndexOf(':')
    await deps.images.tag(id, name.slice(0, colon), name.slice(colon + 1))
    step.reportDone(`naming to ${name}`)
  }
}
