import type { ImageInspect } from '../../api/engine/engine-json.ts'
import { ShoalError } from '../../base/errors.ts'
import { BUILD_FLAGS, type BuildFlags } from '../build/build-flags.ts'
import { print, type CliContext } from '../cli-context.ts'
import { pushImage } from '../registry/push-image.ts'
import type { StackBuild } from './convert-builds.ts'

/**
 * Builds the images of a stack on the daemon's host. If the cluster has several nodes, pushes them to their registries.
 * @returns the ids of the images that were not pushed, by their names
 * @throws ShoalError `build-failed`
 */
export async function buildImages(
  context: CliContext,
  builds: readonly StackBuild[],
): Promise<ReadonlyMap<string, string>> {
  const local = new Map<string, string>()
  if (builds.length === 0) return local
  // A deployment without builds does not load BuildKit's client.
  const { buildImage } = await import('../build/build-image.ts')
  const nodes = await context.api().get<readonly unknown[]>('/nodes')
  const initial = Object.fromEntries(
    Object.entries(BUILD_FLAGS).map(([name, flag]) => [name, flag.initial]),
  ) as unknown as BuildFlags
  for (const { image, context: path, flags, dockerfile } of builds) {
    print(context, `Building image ${image}`)
    const all = { ...initial, ...flags }
    // The daemon's store has one platform and no attestations, so only the build itself can push those.
    const isPushedByBuild = nodes.length > 1 && (all.platform.length > 1 || [all.provenance, all.sbom].some(isAsked))
    const output = [`type=image,"name=${all.tag.join(',')}"`, `type=registry,name=${image}`]
    const given = isPushedByBuild ? { ...all, tag: [], output } : all
    const isBuilt = await buildImage(context, path, given, textOf(dockerfile ?? ''))
    if (!isBuilt)
      throw new ShoalError(
        'failed-precondition',
        'build-failed',
        `building the image ${image} failed; nothing was deployed`,
      )
    if (nodes.length > 1 && !isPushedByBuild) await pushImage(context, image)
    if (nodes.length === 1) local.set(image, (await context.api().get<ImageInspect>(`/images/${image}/json`)).Id ?? '')
  }
  return local
}

export function tellUnbuilt(context: CliContext, builds: readonly StackBuild[]): void {
  if (builds.length === 0) return
  const images = builds.map(({ image }) => image).join(', ')
  context.stderr.write(`Using existing images for ${images}; build them with --build\n`)
}

function isAsked(attestation = 'false'): boolean {
  return attestation !== 'false'
}

async function* textOf(text: string): AsyncIterable<Uint8Array> {
  yield Buffer.from(text)
}
