import type { UsedStep } from '../../../../src/api/engine/build-request.ts'
import { familiarKey } from '../../../../src/api/engine/image-reference.ts'
import { ClientStore } from '../../buildkit/session/client-store.ts'
import type { ExportAnswer, ExportDeps } from '../export-deps.ts'
import { imageDocuments, type ImageLayout } from '../image-layout.ts'
import { openLayers, type PackedLayer } from '../layer-blobs.ts'
import { pushLayout } from '../push-layout.ts'
import { cacheImage, stepsOf } from './cache-image.ts'
import type { CacheTarget } from './cache-options.ts'

/** Exports a build's steps to a `--cache-to` target. @param resultLayers the layers of the build's images */
export async function exportCache(
  target: Extract<CacheTarget, { readonly name: string }>,
  steps: readonly UsedStep[],
  resultLayers: readonly string[],
  deps: ExportDeps,
  signal: AbortSignal,
): Promise<ExportAnswer> {
  const { type, name, compression } = target
  const image = cacheImage(target.exportsAllSteps ? steps : stepsOf(resultLayers, steps), deps.architecture)
  const describe = (layers: ReadonlyMap<string, PackedLayer>): ImageLayout => {
    const { config, manifest } = imageDocuments(image, layers, target)
    return { top: manifest, manifests: [], blobs: [config] }
  }
  const step = deps.progress.begin(`exporting cache to ${type === 'local' ? 'client directory' : 'registry'}`)
  try {
    if (type === 'registry') {
      await pushLayout({ ...target, diffIds: image.diffIds, isByDigest: false }, describe, deps, signal)
      step.reportDone(`pushing ${familiarKey(name)}`)
      step.end()
      return {}
    }
    const folder = new ClientStore(deps.client, `local:${name}`, signal)
    await using layers = await openLayers(image.diffIds, compression, deps, signal)
    const { top, blobs } = describe(layers.packed)
    for (const blob of [...layers.blobs, ...blobs, top]) await folder.write(blob)
    step.end()
    return { 'cache.manifest': JSON.stringify(top.descriptor) }
  } catch (error) {
    step.end((error as Error).message)
    if (target.ignoresErrors && !signal.aborted) return {}
    throw error
  }
}
