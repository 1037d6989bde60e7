import { familiarRepository, parseReference, referenceKey } from '../../../api/engine/image-reference.ts'
import {
  BUILDER_LABEL,
  INPUTS_ANSWER,
  type BuilderJson,
  type BuildResultJson,
  type StoreBuildRequest,
  type StoredImageJson,
  CLUSTER_ALIAS_OPTION,
  PUSHED_IMAGE_OPTION,
  SAME_IMAGES_OPTION,
} from '../../../api/engine/pushed-image-json.ts'
import { isNamedForStack, stackImageName } from '../../../api/swarm/stack-image-names.ts'
import { outOfScope } from '../../../api/swarm/stack-scope.ts'
import { hasCode, ShoalError } from '../../../base/errors.ts'
import { type BuildFlags, BUILD_FLAGS } from '../../../cli/build/build-flags.ts'
import { buildImage } from '../../../cli/build/build-image.ts'
import { runBuild, type SolverBuildRequest } from '../../../cli/build/build-with-solver.ts'
import { connectBuilder, type Builder } from '../../../cli/build/connect-builder.ts'
import { isFalse } from '../../../cli/build/request/attributes.ts'
import { platformsOf } from '../../../cli/build/request/frontend-options.ts'
import { refuseRego } from '../../../cli/build/request/policies.ts'
import type { CliContext } from '../../../cli/cli-context.ts'
import type { StackBuild } from '../../../cli/stack/convert-builds.ts'
import { hasText } from '../../../client/error-text.ts'
import { architectureOf, chooseBuilder, platformsOfNodes } from './choose-builder.ts'
import type { BuildDisplay } from './stack-progress.ts'
import { callImageApi } from './stored-image.ts'

/** Network modes that BuildKit's API supports. */
const BUILDKIT_NETWORK_MODES: readonly string[] = ['', 'default', 'host', 'none']

/** The error for a failed build. Its cause is the builder's error, unless that was already printed. */
export class BuildFailed extends ShoalError {
  constructor(image: string, where: string, cause?: unknown) {
    const remedy = hasText(cause, 'needsEmulation')
      ? `. Or build on a node with that processor (label ${BUILDER_LABEL}=true), or name others in build.platforms`
      : ''
    const message = `building the image ${image} failed on ${where}; nothing was deployed${remedy}`
    super('failed-precondition', 'build-failed', message, { cause })
  }
}

export interface ClusterBuildsDeps {
  readonly context: CliContext
  readonly stack: string
  readonly nodes: readonly BuilderJson[]
  readonly names: ImageNameMapping
  readonly progress: BuildDisplay
}

/** The results of a build for one platform, by the image's name in the stack file. */
type BuildResults = ReadonlyMap<string, BuildResultJson>

/** The builds of one deployment. They share a connection to each builder. */
export class ClusterBuilds implements AsyncDisposable {
  readonly #deps: ClusterBuildsDeps
  readonly #builders = new Map<string, Promise<Builder>>()

  constructor(deps: ClusterBuildsDeps) {
    this.#deps = deps
  }

  /**
   * Builds the image for each platform, and has the manager store the results.
   * @param same builds with the same result. Their images are stored too, if the builders support that.
   * @returns the stored images by name
   * @throws `build-failed`
   */
  async store(build: StackBuild, same: readonly StackBuild[]): Promise<ReadonlyMap<string, StoredImageJson>> {
    const { context, stack, names } = this.#deps
    const { flags } = build
    const others = same.map(({ image }) => image)
    const built: BuildResults[] = []
    for (const platform of this.#platformsOf(build))
      built.push(
        await (this.#isClassic(build) ? this.#buildClassic(build, platform) : this.#build(build, platform, others)),
      )
    const Fresh = flags['no-cache'] === true || (flags['no-cache-filter'] ?? []).length > 0
    const storeAs = async (image: string) => {
      const Results = built.flatMap(results => results.get(image) ?? [])
      const request: StoreBuildRequest = { Name: names.of(image), Stack: stack, Results, Fresh }
      return [image, await callImageApi(context, 'POST', '/swarm/builds', request)] as const
    }
    const complete = [build.image, ...others].filter(image => built.every(results => results.has(image)))
    return new Map(await Promise.all(complete.map(storeAs)))
  }

  /** Pushes a just-built image from the builder's cache to its registry, with the attestations of the stack file. */
  async push(build: StackBuild): Promise<void> {
    const { context, nodes } = this.#deps
    if (this.#isClassic(build))
      return (await import('../../../cli/registry/push-image.ts')).pushImage(context, build.image)
    const platform = this.#platformsOf(build)
    const output = [`type=registry,name=${build.image},store=false`]
    const { provenance = 'false' } = build.flags
    const cached = { 'no-cache': false, 'no-cache-filter': [], pull: false, 'cache-to': [] }
    await this.#solve(build, chooseBuilder(nodes, platform[0] ?? ''), {
      ...cached,
      tag: [],
      output,
      platform,
      provenance,
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const each of await Promise.allSettled(this.#builders.values()))
      if (each.status === 'fulfilled') each.value[Symbol.dispose]()
  }

  #isClassic({ flags }: StackBuild): boolean {
    return (
      !BUILDKIT_NETWORK_MODES.includes(flags.network ?? '') ||
      isFalse(this.#deps.context.environment['DOCKER_BUILDKIT'])
    )
  }

  #platformsOf({ flags: { platform = [] } }: StackBuild): readonly string[] {
    return platform.length > 0 ? platformsOf({ platform }, {}).toSorted() : platformsOfNodes(this.#deps.nodes)
  }

  async #build(build: StackBuild, platform: string, others: readonly string[]): Promise<BuildResults> {
    const node = chooseBuilder(this.#deps.nodes, platform)
    // Of a multi-platform build, tag only the image that can run on the builder node.
    const isForeign = architectureOf(platform) !== node.Architecture && this.#platformsOf(build).length > 1
    const answer = await this.#solve(build, node, { platform: [platform], ...(isForeign ? { tag: [] } : {}) }, others)
    const result = { Node: node.ID, Image: answer['containerimage.config.digest'] ?? '' }
    const results = new Map([[build.image, { ...result, Inputs: answer[INPUTS_ANSWER] ?? '' }]])
    for (const image of others) {
      const Inputs = answer[`${INPUTS_ANSWER}:${image}`]
      if (Inputs !== undefined) results.set(image, { ...result, Inputs })
    }
    return results
  }

  async #solve(
    build: StackBuild,
    node: BuilderJson,
    changes: Partial<BuildFlags>,
    others: readonly string[] = [],
  ): Promise<Record<string, string>> {
    const { context, progress, names } = this.#deps
    const { image } = build
    refuseRego(build.context, toBuildRequest(build).flags)
    const order = toBuildRequest(build, changes)
    const label = this.#platformsOf(build).length > 1 ? `${image} ${order.flags.platform.join(',')}` : image
    try {
      const builder = await this.#connect(node)
      const same = builder.solvesDirectly && others.length > 0 && { [SAME_IMAGES_OPTION]: others.join(',') }
      const options = { ...names.optionsFor(image), ...same }
      return (await runBuild(context, builder, { ...order, options }, status => progress.show(label, status))).answer
    } catch (error) {
      if (context.signal.aborted || !hasCode(error, 'peer-call-failed')) throw error
      throw new BuildFailed(image, node.Hostname, error)
    }
  }

  /** Builds on the connected manager with the classic builder, which alone supports user-defined networks. */
  async #buildClassic(build: StackBuild, platform: string): Promise<BuildResults> {
    const { context, nodes } = this.#deps
    const { ID = '', Hostname = 'the manager', Confined } = nodes.find(({ Self }) => Self) ?? {}
    if (Confined === true)
      throw outOfScope(
        `${build.image} needs the classic builder, which a deployer may not use; remove build.network, and unset ` +
          'DOCKER_BUILDKIT',
      )
    const tag = [build.image, ...(build.flags.tag ?? [])]
    const { path, flags, stdin } = toBuildRequest(build, { platform: [platform], tag })
    if (!(await buildImage(context, path, flags, stdin))) throw new BuildFailed(build.image, Hostname)
    const { Id = '' } = await context.api().get(`/images/${build.image}/json`)
    return new Map([[build.image, { Node: ID, Image: Id, Inputs: '' }]])
  }

  #connect({ ID, Self, Hostname, Confined = false }: BuilderJson): Promise<Builder> {
    const { context, stack } = this.#deps
    const connect = async (): Promise<Builder> => {
      const builder = await (Confined
        ? connectBuilder(context, ID, stack)
        : connectBuilder(context, Self ? undefined : ID))
      if (typeof builder !== 'string') return builder
      if (builder.includes('has no access to the stack'))
        throw new ShoalError('permission-denied', 'out-of-scope', `${builder}; --project-name names the stack`)
      const remedy =
        Self && !Confined ? "; behind a proxy that does not pass BuildKit's API on, set DOCKER_BUILDKIT=0" : ''
      throw new ShoalError('unavailable', 'no-builder', `cannot reach the builder of ${Hostname} (${builder})${remedy}`)
    }
    const builder = this.#builders.get(ID) ?? connect()
    this.#builders.set(ID, builder)
    return builder
  }
}

const DEFAULT_BUILD_FLAGS = Object.fromEntries(
  Object.entries(BUILD_FLAGS).map(([name, flag]) => [name, flag.initial]),
) as unknown as BuildFlags

/** Converts a service's build section to the arguments of `shoal build`. */
export function toBuildRequest(
  { context, flags, dockerfile }: StackBuild,
  changes: Partial<BuildFlags> = {},
): SolverBuildRequest {
  return {
    path: context,
    flags: { ...DEFAULT_BUILD_FLAGS, ...flags, ...changes },
    stdin: textToStream(dockerfile ?? ''),
  }
}

export function wantsAttestations({ provenance = 'false', sbom = 'false' }: Partial<BuildFlags>): boolean {
  return provenance !== 'false' || sbom !== 'false'
}

async function* textToStream(text: string): AsyncIterable<Uint8Array> {
  yield Buffer.from(text)
}

/**
 * Maps a stack's image names to the names under which the cluster stores them. Pushed names are shared by all stacks,
 * so a deployer's images get a prefix: `nginx:1` becomes `shop__nginx:1`.
 */
export class ImageNameMapping {
  /** The stored names of renamed images, by their normalized name in the stack file. */
  readonly #renamed = new Map<string, string>()

  /** @param stack the deployer's stack; undefined for an admin, whose images keep their names */
  constructor(images: readonly string[], stack: string | undefined) {
    for (const reference of images.map(parseReference)) {
      const { repository, tag = 'latest' } = reference
      if (stack === undefined || isNamedForStack(repository, stack)) continue
      const name = stackImageName(stack, `_${familiarRepository(repository)}`)
      this.#renamed.set(referenceKey(reference), `${name}:${tag}`)
    }
  }

  of(image: string): string {
    return this.#renamed.get(referenceKey(parseReference(image))) ?? image
  }

  /** Returns an image's BuildKit options, with aliases that let FROM use the stack file's names of other images. */
  optionsFor(image: string): Readonly<Record<string, string>> {
    const others = [...this.#renamed].filter(([, name]) => name !== this.of(image))
    const aliases = others.map(([given, name]) => [`${CLUSTER_ALIAS_OPTION}${given}`, name] as const)
    return { [PUSHED_IMAGE_OPTION]: this.of(image), ...Object.fromEntries(aliases) }
  }
}
