import type { ImageInspect } from '../../../api/engine/engine-json.ts'
import {
  BUILDER_LABEL,
  INPUTS_ANSWER,
  type BuilderJson,
  type BuildResultJson,
  type StoreBuildRequest,
  type StoredImageJson,
} from '../../../api/engine/pushed-image-json.ts'
import { outOfScope } from '../../../api/swarm/stack-scope.ts'
import { hasCode, messageOf, ShoalError } from '../../../base/errors.ts'
import type { BuildFlags } from '../../../cli/build/build-flags.ts'
import { buildImage } from '../../../cli/build/build-image.ts'
import { runBuild } from '../../../cli/build/build-with-solver.ts'
import { connectBuilder, type Builder } from '../../../cli/build/connect-builder.ts'
import { isFalse } from '../../../cli/build/request/attributes.ts'
import { platformsOf } from '../../../cli/build/request/frontend-options.ts'
import { refuseRego } from '../../../cli/build/request/policies.ts'
import type { CliContext } from '../../../cli/cli-context.ts'
import type { StackBuild } from '../../../cli/stack/convert-builds.ts'
import { askCluster } from './ask-cluster.ts'
import { orderOf } from './build-request.ts'
import { architectureOf, chooseBuilder, platformsOfNodes } from './choose-builder.ts'
import type { StackProgress } from './stack-progress.ts'
import type { StoredNames } from './stored-names.ts'

/** Networks that BuildKit's API knows. */
const SOLVER_NETWORKS: readonly string[] = ['', 'default', 'host', 'none']

/** A build has failed. Its cause is the builder's answer, unless that is printed already. */
export class BuildFailed extends ShoalError {
  constructor(image: string, where: string, cause?: unknown) {
    const remedy = messageOf(cause).includes('needs emulation')
      ? `. Or build on a node with that processor (label ${BUILDER_LABEL}=true), or name others in build.platforms`
      : ''
    const message = `building the image ${image} failed on ${where}; nothing was deployed${remedy}`
    super('failed-precondition', 'build-failed', message, { cause })
  }
}

export interface ClusterBuildsParts {
  readonly context: CliContext
  readonly stack: string
  readonly nodes: readonly BuilderJson[]
  readonly names: StoredNames
  readonly progress: StackProgress
}

/** The builds of one deployment. They share a connection to each builder. */
export class ClusterBuilds implements AsyncDisposable {
  readonly #parts: ClusterBuildsParts
  readonly #builders = new Map<string, Promise<Builder>>()

  constructor(parts: ClusterBuildsParts) {
    this.#parts = parts
  }

  /** Builds for each platform, and has the manager take the results. @throws `build-failed` */
  async store(build: StackBuild): Promise<StoredImageJson> {
    const { context, stack, names } = this.#parts
    const { image, flags } = build
    const Results: BuildResultJson[] = []
    for (const platform of this.#platformsOf(build))
      Results.push(await (this.#isClassic(build) ? this.#buildClassic(build, platform) : this.#build(build, platform)))
    const Fresh = flags['no-cache'] === true || (flags['no-cache-filter'] ?? []).length > 0
    const request: StoreBuildRequest = { Name: names.of(image), Stack: stack, Results, Fresh }
    return askCluster(context, 'POST', '/swarm/builds', request)
  }

  /** Has a builder push what it has just built, from its cache, with the attestations that the file asks for. */
  async push(build: StackBuild): Promise<void> {
    const { context, nodes } = this.#parts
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
    return !SOLVER_NETWORKS.includes(flags.network ?? '') || isFalse(this.#parts.context.environment['DOCKER_BUILDKIT'])
  }

  #platformsOf({ flags: { platform = [] } }: StackBuild): readonly string[] {
    return platform.length > 0 ? platformsOf({ platform }, {}).toSorted() : platformsOfNodes(this.#parts.nodes)
  }

  async #build(build: StackBuild, platform: string): Promise<BuildResultJson> {
    const node = chooseBuilder(this.#parts.nodes, platform)
    // A node's names are for images that run there.
    const isForeign = architectureOf(platform) !== node.Architecture && this.#platformsOf(build).length > 1
    const answer = await this.#solve(build, node, { platform: [platform], ...(isForeign ? { tag: [] } : {}) })
    return { Node: node.ID, Image: answer['containerimage.config.digest'] ?? '', Inputs: answer[INPUTS_ANSWER] ?? '' }
  }

  async #solve(build: StackBuild, node: BuilderJson, changes: Partial<BuildFlags>): Promise<Record<string, string>> {
    const { context, progress, names } = this.#parts
    const { image } = build
    refuseRego(build.context, orderOf(build).flags)
    const order = { ...orderOf(build, changes), options: names.optionsFor(image) }
    const label = this.#platformsOf(build).length > 1 ? `${image} ${order.flags.platform.join(',')}` : image
    try {
      return (await runBuild(context, await this.#connect(node), order, status => progress.show(label, status))).answer
    } catch (error) {
      if (context.signal.aborted || !hasCode(error, 'peer-call-failed')) throw error
      throw new BuildFailed(image, node.Hostname, error)
    }
  }

  /** Only the classic API runs steps in a network of the user's, and only on the daemon's own host. */
  async #buildClassic(build: StackBuild, platform: string): Promise<BuildResultJson> {
    const { context, nodes } = this.#parts
    const { ID = '', Hostname = 'the manager', Confined } = nodes.find(({ Self }) => Self) ?? {}
    if (Confined === true)
      throw outOfScope(
        `${build.image} needs the classic builder, which a deployer may not use; remove build.network, and unset ` +
          'DOCKER_BUILDKIT',
      )
    const tag = [build.image, ...(build.flags.tag ?? [])]
    const { path, flags, stdin } = orderOf(build, { platform: [platform], tag })
    if (!(await buildImage(context, path, flags, stdin))) throw new BuildFailed(build.image, Hostname)
    const { Id = '' } = await context.api().get<ImageInspect>(`/images/${build.image}/json`)
    return { Node: ID, Image: Id, Inputs: '' }
  }

  #connect({ ID, Self, Hostname, Confined = false }: BuilderJson): Promise<Builder> {
    const { context, stack } = this.#parts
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
