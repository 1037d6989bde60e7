import { parseReference } from '../../api/engine/image-reference.ts'
import { hasCode } from '../../base/errors.ts'
import type { StoredImage } from '../../features/pushed-images/cli/stored-image.ts'
import type { CliContext } from '../cli-context.ts'
import { storedCredentials } from '../registry/pull-image.ts'
import type { StackBuild } from './convert-builds.ts'
import { callImageApi, hasRegistryHost } from '../../features/pushed-images/cli/stored-image.ts'

/**
 * Runs the builds of `stack deploy --build`. In a multi-node cluster, also pushes the images that have a registry.
 * @returns the images that services are pinned to, by their names
 * @throws ShoalError `build-failed`
 */
export async function buildImages(
  context: CliContext,
  stack: string,
  builds: readonly StackBuild[],
): Promise<ReadonlyMap<string, StoredImage>> {
  if (builds.length === 0) return new Map()
  const nodes = await callImageApi(context, 'GET', '/swarm/builders').catch((error: unknown) => {
    if (!hasCode(error, 'managers-outdated')) throw error
    return undefined
  })
  // Build on the daemon's host if a node may be too old to fetch built images, unless the caller is a deployer
  // (`Confined`). The imports are lazy, so that a deployment without builds does not load the BuildKit client.
  if (nodes === undefined || nodes.some(({ Outdated, Confined }) => Outdated && Confined !== true))
    return (await import('../../features/pushed-images/cli/build-on-host.ts')).buildOnHost(context, builds)
  const { buildInCluster } = await import('../../features/pushed-images/cli/build-in-cluster.ts')
  const push = nodes.length > 1 && (await imagesToPush(context, builds))
  return buildInCluster(context, stack, builds, { push, isTagged: true })
}

export function printSkippedBuilds(context: CliContext, builds: readonly StackBuild[]): void {
  if (builds.length === 0) return
  const images = builds.map(({ image }) => image).join(', ')
  context.stderr.write(`Using existing images for ${images}; build them with --build\n`)
}

/**
 * The built images to push to a registry. Skips repositories that were uploaded with `machine push`: their user has no
 * registry, whatever the image's name suggests.
 */
async function imagesToPush(context: CliContext, builds: readonly StackBuild[]): Promise<readonly string[]> {
  const pushed = await callImageApi(context, 'GET', '/swarm/images')
  const repositoryOf = (name: string): string => parseReference(name).repository
  const machinePushedRepositories = new Set(
    pushed.flatMap(({ Stack, Repository }) => (Stack === undefined ? repositoryOf(Repository) : [])),
  )
  const images: string[] = []
  for (const { image } of builds)
    if (!machinePushedRepositories.has(repositoryOf(image)) && (await hasRegistry(context, image))) images.push(image)
  return images
}

/** Whether an image has a registry to push to. "team/app" counts only if the user is logged in to the default one. */
async function hasRegistry(context: CliContext, image: string): Promise<boolean> {
  return hasRegistryHost(image) || (image.includes('/') && (await storedCredentials(context, image)) !== undefined)
}
