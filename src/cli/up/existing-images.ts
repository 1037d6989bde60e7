/** Decides whether a service with both `image` and `build` is built, or runs the image that exists under that name. */
import { existsSync } from 'node:fs'
import type { PushedImageJson } from '../../api/engine/pushed-image-json.ts'
import type { Service } from '../../api/engine/swarm-json.ts'
import { hasCode } from '../../base/errors.ts'
import { IMAGE_LABEL } from '../../compose/convert/convert-service.ts'
import { HTTP_KEY } from '../../compose/http-labels.ts'
import type { ServiceModel } from '../../compose/model-service.ts'
import type { StackModel } from '../../compose/model.ts'
import { clusterKey } from '../../compose/project/cluster-names.ts'
import { mapServices } from '../../compose/project/map-services.ts'
import { imageKey, referencedImages } from '../../features/pushed-images/cli/build-order.ts'
import { isAddress } from '../build/context-kinds.ts'
import { defaultDockerfile } from '../build/request/inputs.ts'
import { printError, type CliContext } from '../cli-context.ts'
import { describeImage } from '../registry/describe-image.ts'
import { registryAuth } from '../registry/pull-image.ts'
import { convertBuilds, type StackBuild } from '../stack/convert-builds.ts'
import { imageIn, parseImage } from '../stack/pin-request.ts'
import { withImageNames } from '../stack/project.ts'
import type { PulledServices } from './pulled-services.ts'

export interface ExistingImageOptions {
  /** True: follows `pull_policy`, as Compose does without --build. False: builds whatever has its sources. */
  readonly followsPullPolicy: boolean
  /** `--pull`, which overrides `pull_policy`. */
  readonly pull: boolean | 'never'
  readonly withRegistryAuth: boolean
  readonly running: readonly Service[]
  readonly pulled: Pick<PulledServices, 'isBuilt'> | undefined
  /** The cluster's images. Those that Shoal has built for the stack are built again. */
  readonly stored?: readonly PushedImageJson[] | undefined
  /** Called for each image that is not built, although its sources are there. */
  readonly onUnbuilt?: (image: string) => void
}

/** A build, and the services that run its image. */
interface Candidate {
  readonly build: StackBuild
  /** The service that has the build. */
  readonly service: ServiceModel
  /** By their names in the cluster. */
  readonly users: ReadonlyMap<string, ServiceModel>
}

/**
 * Removes `build` from the services whose existing image is used, and says so. An image that exists nowhere is built,
 * so that missing sources are reported by the build.
 * @throws ShoalError `bad-stack-file`
 */
export async function withExistingImages(
  context: CliContext,
  stack: string,
  loaded: StackModel,
  options: ExistingImageOptions,
): Promise<StackModel> {
  const model = withImageNames(stack, loaded)
  const builds = convertBuilds({ stack, model, isShoal: true })
  const reasonToReuse = async (build: StackBuild): Promise<string | undefined> => {
    const service = Object.values(loaded.services).find(each => each.build && each.image === build.image)
    if (service === undefined) return undefined
    const users = Object.entries(model.services)
      .filter(([, { image }]) => image === build.image)
      .map(([name, user]) => [`${stack}_${clusterKey(stack, name)}`, user] as const)
    const candidate = { build, service, users: new Map(users) }
    if (pullPolicyOf(service, options) === 'build') return undefined
    const isBuildable = hasSources(build)
    if (isBuildable && (!options.followsPullPolicy || needsBuild(candidate, model, builds, options))) return undefined
    if (isBuildable && isOwnBuild(stack, candidate, builds, options)) return undefined
    if (!(await exists(context, candidate, options))) return undefined
    if (isBuildable) options.onUnbuilt?.(build.image)
    return isBuildable ? 'add --build to build it' : 'its sources are missing'
  }
  const reasons = new Map(
    await Promise.all(builds.map(async build => [build.image, await reasonToReuse(build)] as const)),
  )
  for (const [image, reason] of reasons)
    if (reason !== undefined) printError(context, `Using the existing image ${image}: ${reason}`)
  return mapServices(model, service =>
    reasons.get(service.image ?? '') === undefined
      ? service
      : { ...service, build: undefined, ...(options.pull === 'never' && { pull_policy: 'never' }) },
  )
}

function pullPolicyOf({ pull_policy: policy }: ServiceModel, options: ExistingImageOptions): string | undefined {
  if (options.pull === 'never') return 'never'
  // Under `shoal up`, --pull means the base images of builds.
  return options.pull && options.followsPullPolicy ? 'always' : policy
}

function hasSources({ context, dockerfile, flags }: StackBuild): boolean {
  if (isAddress(context)) return true
  return existsSync(dockerfile === undefined ? (flags.file ?? defaultDockerfile(context)) : context)
}

/**
 * Whether the deployment depends on the result of a build: its digest after `compose build`, its EXPOSE for a host
 * name, or the name under which the cluster stores it, for a mount or another build.
 */
function needsBuild(
  { build, users }: Candidate,
  { services }: StackModel,
  builds: readonly StackBuild[],
  { pulled }: ExistingImageOptions,
): boolean {
  const references = [
    ...builds.filter(({ image }) => image !== build.image).flatMap(referencedImages),
    ...Object.values(services).flatMap(({ volumes = [] }) =>
      volumes.flatMap(({ type, source = '' }) => (type === 'image' ? source : [])),
    ),
  ]
  return (
    references.some(name => imageKey(name) === imageKey(build.image)) ||
    [...users].some(([name, user]) => pulled?.isBuilt(name) === true || lacksHttpPort(user))
  )
}

/**
 * Whether the name stands for this stack's newest build, which nothing but another build can renew. A service that has
 * gone back to an earlier tag keeps that tag's image.
 */
function isOwnBuild(
  stack: string,
  { build, users }: Candidate,
  builds: readonly StackBuild[],
  { running, stored = [] }: ExistingImageOptions,
): boolean {
  const own = stored.filter(({ Stack }) => Stack === stack)
  const deployed = running.filter(({ Spec }) => users.has(Spec?.Name ?? ''))
  const isDeployed = ({ Digest }: PushedImageJson): boolean =>
    deployed.some(({ Spec }) => Spec?.Labels?.[IMAGE_LABEL] === build.image && imageIn(Spec).digest === Digest)
  const isNamed = ({ Repository, Tag, Superseded }: PushedImageJson): boolean =>
    !Superseded && imageKey(`${Repository}:${Tag}`) === imageKey(build.image)
  const tags = builds.map(({ image }) => parseImage(image).tag)
  const hasLaterTag = (image: PushedImageJson): boolean =>
    own.some(
      ({ Repository, Tag, PushedAt }) =>
        Repository === image.Repository && !tags.includes(Tag) && Date.parse(PushedAt) > Date.parse(image.PushedAt),
    )
  return own.some(image => (deployed.length > 0 ? isDeployed(image) : isNamed(image)) && !hasLaterTag(image))
}

function lacksHttpPort({ [HTTP_KEY]: http, ports = [], expose = [], deploy }: ServiceModel): boolean {
  const port = http?.port ?? deploy?.labels?.['shoal.http.port']
  return http?.host !== undefined && port === undefined && ports.length === 0 && expose.length !== 1
}

/** Whether the image is deployed, or is on the daemon's host, in the cluster or in its registry. */
async function exists(context: CliContext, candidate: Candidate, options: ExistingImageOptions): Promise<boolean> {
  const { image } = candidate.build
  const isDeployed = (name: string): boolean =>
    options.running.some(({ Spec }) => Spec?.Name === name && Spec.Labels?.[IMAGE_LABEL] === image)
  if ([...candidate.users.keys()].every(isDeployed)) return true
  const mayPull = pullPolicyOf(candidate.service, options) !== 'never'
  if (!(await isOnHost(context, image))) return mayPull && (await isPublished(context, image, options))
  // Nodes prefer a registry's image to their own, so only a build keeps them from pulling it.
  return mayPull || !hasSources(candidate.build) || !(await isPublished(context, image, options))
}

/** Asks with the credentials that the nodes will have. */
async function isPublished(context: CliContext, image: string, options: ExistingImageOptions): Promise<boolean> {
  const auth = options.withRegistryAuth ? await registryAuth(context, image) : {}
  return (await describeImage(context, image, auth)) !== undefined
}

async function isOnHost(context: CliContext, image: string): Promise<boolean> {
  try {
    await context.api().get(`/images/${image}/json`)
    return true
  } catch (error) {
    // The image is missing, or the role may not see the host's images.
    if (hasCode(error, 'api-error')) return false
    throw error
  }
}
