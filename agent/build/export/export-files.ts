import { ShoalError } from '../../../src/base/errors.ts'
import { createHexId } from '../../../src/base/ids.ts'
import { ConfinedRoot } from '../../engine/files/confined-root.ts'
import type { StoredImage } from '../../engine/image/image-store.ts'
import { platformText } from '../../engine/image/platform.ts'
import { sendBytes, sendFiles } from '../buildkit/session/send-files.ts'
import { StepRoot } from '../step-root.ts'
import type { ExportAnswer, ExportParts } from './export-parts.ts'
import { filesBelow, filesInFolders } from './image-files.ts'
import { platformOf, type BuiltImages } from './image-index.ts'
import type { Output } from './output.ts'

/** Writes the files of the result into a folder of the client: of several platforms, each into one of its own. */
export async function exportFolder(
  { all }: BuiltImages,
  { id, isSplit }: Extract<Output, { readonly kind: 'folder' }>,
  parts: ExportParts,
  signal: AbortSignal,
): Promise<ExportAnswer> {
  if (all.length > 1 && !isSplit) throw notSupported('platform-split=false of an output for several platforms is')
  const roots = new Map<string, StepRoot>()
  try {
    for (const image of all)
      roots.set(platformText(platformOf(image, parts.architecture)).replaceAll('/', '_'), await rootOf(image, parts))
    const [first] = roots.values()
    const files = all.length === 1 && first !== undefined ? filesBelow(first.root) : filesInFolders(roots)
    await sendFiles(parts.client, id, files, signal)
    return {}
  } finally {
    for (const root of roots.values()) await root[Symbol.asyncDispose]()
  }
}

/** Writes the files of the result as a tar. @throws `not-supported` for several platforms */
export async function exportTar(
  { all, own }: BuiltImages,
  output: number,
  parts: ExportParts,
  signal: AbortSignal,
): Promise<ExportAnswer> {
  if (all.length > 1) throw notSupported('an output of type tar for several platforms (use type=local or type=oci) is')
  await using root = await rootOf(own, parts)
  await using confined = await ConfinedRoot.open(root.root, { writable: false })
  const start = await confined.find('/', { follow: true })
  await sendBytes(parts.client, output, parts.store.layers.trees.pack(start, { root: confined, name: '' }), signal)
  return {}
}

function notSupported(what: string): ShoalError {
  return new ShoalError('not-implemented', 'not-supported', `${what} not supported by shoal`)
}

/** The image's files as containers see them. */
async function rootOf({ diffIds }: StoredImage, { snapshotter, store, random }: ExportParts): Promise<StepRoot> {
  const layers = diffIds.map(diffId => store.layers.directory(diffId))
  return StepRoot.open(`export-${createHexId(random).slice(0, 12)}`, layers, { snapshotter, layers: store.layers })
}
