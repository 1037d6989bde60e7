import { parseReference } from '../../../api/engine/image-reference.ts'
import type { BuilderJson, StoredImageJson } from '../../../api/engine/pushed-image-json.ts'
import { Limiter } from '../../../base/async/limiter.ts'
import { ShoalError } from '../../../base/errors.ts'
import { printError, type CliContext } from '../../../cli/cli-context.ts'
import type { StackBuild } from '../../../cli/stack/convert-builds.ts'
import { imageKey, orderBuilds, sameBuilds } from './build-order.ts'
import { describeUnavailableBuilders } from './choose-builder.ts'
import { BuildFailed, ClusterBuilds, type ClusterBuildsDeps, ImageNameMapping } from './cluster-builds.ts'
import { openBuildDisplay } from './stack-progress.ts'
import { callImageApi, hasRegistryHost, toStoredImageAndWarn, type StoredImage } from './stored-image.ts'

const CONCURRENT_BUILDS_MAX = 4

export interface ClusterBuildOptions {
  readonly quiet?: boolean
  /** `folded`: a successful build leaves one line. `plain`: all steps and their output, even if they are cached. */
  readonly display?: 'folded' | 'plain'
  readonly noCache?: boolean
  readonly pull?: boolean
  /** Also pushes images to their registries: the listed images, or with `true` all that name a registry host. */
  readonly push?: boolean | readonly string[]
  /** Also tags each image in the builder's engine, so that `run` finds it. Ignored for a deployer. */
  readonly isTagged?: boolean
  /** The cluster's nodes, if the caller has them. */
  readonly builders?: readonly BuilderJson[] | undefined
}

/**
 * Builds a stack's images in the cluster, for the platforms of its nodes, and stores them on the managers.
 * @returns the stored images, by the image name of each build
 * @throws ShoalError `build-failed`, `no-builder`, `managers-outdated`
 */
export async function buildInCluster(
  context: CliContext,
  stack: string,
  given: readonly StackBuild[],
  options: ClusterBuildOptions = {},
): Promise<ReadonlyMap<string, StoredImage>> {
  if (given.length === 0) return new Map()
  const nodes = options.builders ?? (await callImageApi(context, 'GET', '/swarm/builders'))
  const isDeployer = nodes.some(({ Confined }) => Confined)
  const builds = given.map(build => applyBuildOptions(build, isDeployer ? { ...options, isTagged: false } : options))
  const images = [...new Set(builds.map(({ image }) => image))]
  const names = new ImageNameMapping(images, isDeployer ? stack : undefined)
  const warning = describeUnavailableBuilders(nodes)
  if (warning !== undefined) printError(context, `WARNING: ${warning}`)
  const answers = await buildAll({ context, stack, nodes, names }, builds, options)
  const answerOf = (image: string): StoredImageJson => answers.get(imageKey(image) ?? '') as StoredImageJson
  return new Map(images.map(image => [image, toStoredImageAndWarn(context, names.of(image), answerOf(image))]))
}

/** Runs the builds concurrently, in dependency order. The first failure cancels the others. */
async function buildAll(
  { context, ...deps }: Omit<ClusterBuildsDeps, 'progress'>,
  builds: readonly StackBuild[],
  { quiet = false, push = false, display }: ClusterBuildOptions,
): Promise<ReadonlyMap<string, StoredImageJson>> {
  const failed = new AbortController()
  const signal = AbortSignal.any([context.signal, failed.signal])
  using progress = openBuildDisplay(context, quiet ? 'quiet' : display)
  await using cluster = new ClusterBuilds({ ...deps, context: { ...context, signal }, progress })
  const limiter = new Limiter(CONCURRENT_BUILDS_MAX)
  const answers = new Map<string, StoredImageJson>()
  const ordered = orderBuilds(builds)
  const run = async (build: StackBuild): Promise<void> => {
    signal.throwIfAborted()
    const { image } = build
    const left = ordered.map(each => each.build).filter(each => !answers.has(imageKey(each.image) ?? ''))
    const stored = left.includes(build) ? await cluster.store(build, sameBuilds(build, left)) : []
    for (const [name, answer] of stored) answers.set(imageKey(name) ?? '', answer)
    if (typeof push === 'boolean' ? push && hasRegistryHost(image) : push.includes(image)) await cluster.push(build)
  }
  const ends = new Map<StackBuild, Promise<void>>()
  for (const { build, after } of ordered) {
    const turn = Promise.all(after.flatMap(other => ends.get(other) ?? []))
    ends.set(
      build,
      turn.then(() => limiter.run(() => run(build))).catch((error: unknown) => failed.abort(error)),
    )
  }
  await Promise.all(ends.values())
  const error: unknown = signal.reason
  if (error instanceof BuildFailed && error.cause !== undefined) progress.fail(error.cause)
  signal.throwIfAborted()
  progress.succeed(builds.map(({ image }) => image))
  return answers
}

/** Applies the options to a build's flags. @throws ShoalError `invalid-reference`, before anything is built */
function applyBuildOptions(build: StackBuild, { noCache, pull, isTagged }: ClusterBuildOptions): StackBuild {
  const { image, flags } = build
  if (parseReference(image).digest !== undefined)
    throw new ShoalError('invalid-argument', 'invalid-reference', `cannot build ${image}: give it a tag, not a digest`)
  const tag = (flags.tag ?? []).filter(name => isTagged === true || name !== image)
  return { ...build, flags: { ...flags, tag, ...(noCache ? { 'no-cache': true } : {}), ...(pull ? { pull } : {}) } }
}
