import { ShoalError } from '../../../base/errors.ts'
import { buildImage } from '../../../cli/build/build-image.ts'
import { print, type CliContext } from '../../../cli/cli-context.ts'
import { pushImage } from '../../../cli/registry/push-image.ts'
import type { StackBuild } from '../../../cli/stack/convert-builds.ts'
import { wantsAttestations, toBuildRequest, BuildFailed } from './cluster-builds.ts'
import type { StoredImage } from './stored-image.ts'

/**
 * Fallback for older clusters: builds on the daemon's host, and pushes to the registries if there are other nodes.
 * @returns the images that were not pushed, each referenced by its image id
 * @throws ShoalError `build-failed`, `managers-outdated`
 */
export async function buildOnHost(
  context: CliContext,
  builds: readonly StackBuild[],
): Promise<ReadonlyMap<string, StoredImage>> {
  const hasOtherNodes = (await context.api().get('/nodes')).length > 1
  // A name without a slash, such as STACK_SERVICE, would be pushed to the default registry.
  const withoutRegistry = builds.find(({ image }) => !image.includes('/'))
  if (hasOtherNodes && withoutRegistry !== undefined)
    throw new ShoalError(
      'failed-precondition',
      'managers-outdated',
      `this cluster cannot keep built images, and ${withoutRegistry.image} names no registry: ` +
        'give "image:" one, or upgrade all nodes',
    )
  const local = new Map<string, StoredImage>()
  for (const build of builds) {
    const { image } = build
    print(context, `Building image ${image}`)
    const { path, flags, stdin } = toBuildRequest(build)
    // The daemon's store has one platform and no attestations, so only the build itself can push those.
    const isPushedByBuild = hasOtherNodes && (flags.platform.length > 1 || wantsAttestations(flags))
    const output = [`type=image,"name=${flags.tag.join(',')}"`, `type=registry,name=${image}`]
    const given = isPushedByBuild ? { ...flags, tag: [], output } : flags
    if (!(await buildImage(context, path, given, stdin))) throw new BuildFailed(image, 'the manager')
    if (hasOtherNodes && !isPushedByBuild) await pushImage(context, image)
    if (hasOtherNodes) continue
    const { Id = '', Config } = await context.api().get(`/images/${image}/json`)
    local.set(image, { reference: Id, platforms: [], ports: Object.keys(Config?.ExposedPorts ?? {}) })
  }
  return local
}
