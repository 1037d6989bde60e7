/** Builds the deploy request of a project, taking the deployed version of its stack into account. */
import type { StackRequest } from '../../api/engine/stack-json.ts'
import type { Service, ServiceSpec } from '../../api/engine/swarm-json.ts'
import { COMPOSE_SERVICE_LABEL, nameInStack } from '../../api/swarm/stack.ts'
import { hasCode } from '../../base/errors.ts'
import { convertService } from '../../compose/convert/convert-service.ts'
import { convertStack } from '../../compose/convert/convert-stack.ts'
import { faultAt } from '../../compose/convert/scope.ts'
import { HTTP_KEY } from '../../compose/http-labels.ts'
import { writeStack } from '../../compose/load/write-stack.ts'
import type { StackModel } from '../../compose/model.ts'
import type { Project } from '../../compose/project/adapt-project.ts'
import { keptVolumeKey, withImageVolumes, withStartFirst } from '../../compose/project/adapt-services.ts'
import { mapServices } from '../../compose/project/map-services.ts'
import type { ClusterBuildOptions } from '../../features/pushed-images/cli/build-in-cluster.ts'
import type { StoredImage } from '../../features/pushed-images/cli/stored-image.ts'
import type { CliContext } from '../cli-context.ts'
import { registryAuth } from '../registry/pull-image.ts'
import { unreplacedTask } from '../service/service-tasks.ts'
import { convertBuilds } from '../stack/convert-builds.ts'
import { printWarnings } from '../stack/load-for-command.ts'
import { pinRequest, type PinOptions } from '../stack/pin-request.ts'
import { storeProject } from '../stack/project.ts'
import { tasksOf } from '../stack/watch-stack.ts'

export interface RequestOptions extends ClusterBuildOptions, Pick<PinOptions, 'pulled'> {
  readonly withRegistryAuth: boolean
  /** Publish the image's EXPOSE ports. Set for a bare Dockerfile, which has no other way to name ports. */
  readonly publishesExposed: boolean
  /** Whether `--force-recreate` applies to the service with this key. */
  readonly recreates: (key: string) => boolean
}

/**
 * Turns a project into a deploy request: builds its images and uploads its mounted folders in parallel, and pins all
 * images. Changes no running service.
 * @throws ShoalError `build-failed`, `bad-stack-file`
 */
export async function makeRequest(
  context: CliContext,
  project: Project,
  running: readonly Service[],
  options: RequestOptions,
): Promise<StackRequest> {
  const { stack } = project
  const [built, stored] = await Promise.all([buildProject(context, project, options), storeProject(context, project)])
  const model = withExposedPorts(stored, built, options)
  const converted = convertStack({ stack, model, isShoal: true })
  printWarnings(context, converted.warnings)
  // As in Compose, an unchanged tag is resolved again only with --pull, so a moved tag restarts no database.
  const resolving = { resolveImage: options.pull === true ? 'always' : undefined, byDefault: 'changed' } as const
  const pinned = await pinRequest(context, stack, converted, { ...options, ...resolving, built, running })
  const paths = await readImageVolumes(context, project, pinned.Services ?? [], { ...options, running })
  const final = withImageVolumes(model, paths, project.volumesFrom)
  const failed = await permanentlyFailed(context, stack, running)
  const services = (pinned.Services ?? []).map(spec => {
    const key = nameInStack(stack, spec.Name ?? '')
    const service = paths.has(key) || Object.hasOwn(project.volumesFrom ?? {}, key) ? final.services[key] : undefined
    const specWithImageVolumes = service && convertService({ stack, model: final, isShoal: true }, key, service)
    const isForced = failed.has(spec.Name) || options.recreates(key)
    const before = running.find(({ Spec }) => Spec?.Name === spec.Name)
    const completeSpec = specWithImageVolumes === undefined ? spec : withMountsOf(spec, specWithImageVolumes)
    const isNamedAlike = model.services[key]?.container_name === key
    const named = isNamedAlike ? withContainerName(completeSpec, key, isForced ? undefined : before) : completeSpec
    return isForced ? withForceUpdate(named, before) : named
  })
  return { ...pinned, Services: services, File: writeStack(final) }
}

/** Adds the mounts and update settings for an image's VOLUME paths, which are known only after pinning the image. */
function withMountsOf(spec: ServiceSpec, { TaskTemplate, UpdateConfig, RollbackConfig }: ServiceSpec): ServiceSpec {
  const Mounts = [
    ...(spec.TaskTemplate?.ContainerSpec?.Mounts ?? []),
    ...(TaskTemplate?.ContainerSpec?.Mounts ?? []).filter(
      ({ Target }) => spec.TaskTemplate?.ContainerSpec?.Mounts?.some(mount => mount.Target === Target) !== true,
    ),
  ]
  const ContainerSpec = { ...spec.TaskTemplate?.ContainerSpec, Mounts }
  return { ...spec, UpdateConfig, RollbackConfig, TaskTemplate: { ...spec.TaskTemplate, ContainerSpec } }
}

/**
 * Adds a `container_name` that is also the service's name, and so no alias. A service that was deployed without it gets
 * it with its next image, since it would replace the tasks.
 */
function withContainerName(spec: ServiceSpec, name: string, before: Service | undefined): ServiceSpec {
  const [wanted, deployed] = [spec, before?.Spec].map(each => each?.TaskTemplate?.ContainerSpec)
  if (deployed?.Image === wanted?.Image && deployed?.HostConfig?.Aliases?.[0] !== name) return spec
  const HostConfig = { ...wanted?.HostConfig, Aliases: [name, ...(wanted?.HostConfig?.Aliases ?? [])] }
  return { ...spec, TaskTemplate: { ...spec.TaskTemplate, ContainerSpec: { ...wanted, HostConfig } } }
}

/** Increments ForceUpdate, so that a deployed service gets new tasks even if nothing else changes. */
export function withForceUpdate(spec: ServiceSpec, before: Service | undefined): ServiceSpec {
  const ForceUpdate = (before?.Spec?.TaskTemplate?.ForceUpdate ?? 0) + 1
  return before === undefined ? spec : { ...spec, TaskTemplate: { ...spec.TaskTemplate, ForceUpdate } }
}

/**
 * Failed services whose restart policy does not restart them. Like Compose, `up` starts them again, since the cause may
 * have been external.
 */
async function permanentlyFailed(
  context: CliContext,
  stack: string,
  running: readonly Service[],
): Promise<ReadonlySet<string | undefined>> {
  const idle = running.filter(
    ({ Spec, ServiceStatus }) => Spec?.Mode?.Replicated != null && !ServiceStatus?.RunningTasks,
  )
  const tasks = idle.length === 0 ? [] : await tasksOf(context, stack)
  return new Set(idle.filter(service => unreplacedTask(service, tasks)).map(({ Spec }) => Spec?.Name))
}

export async function buildProject(
  context: CliContext,
  { stack, model }: Pick<Project, 'stack' | 'model'>,
  options: ClusterBuildOptions,
): Promise<ReadonlyMap<string, StoredImage>> {
  const builds = convertBuilds({ stack, model, isShoal: true })
  if (builds.length === 0) return new Map()
  printWarnings(context, await (await import('./baked-secrets.ts')).bakedSecretWarnings(builds, model))
  return (await import('../../features/pushed-images/cli/build-in-cluster.ts')).buildInCluster(
    context,
    stack,
    builds,
    options,
  )
}

/**
 * Applies EXPOSE of a built image to a service without `ports`: as the port of its HTTP route if that names none, or,
 * for a bare Dockerfile without a route, as published ports.
 */
function withExposedPorts(
  model: StackModel,
  built: ReadonlyMap<string, StoredImage>,
  { publishesExposed }: RequestOptions,
): StackModel {
  return mapServices(model, (service, name) => {
    const { [HTTP_KEY]: http, image = '', ports = [], deploy } = service
    const exposed = built.get(image)?.ports.map(text => text.split('/'))
    if (exposed === undefined || ports.length > 0) return service
    if (http === undefined && publishesExposed)
      return withStartFirst({
        ...service,
        ports: exposed.map(([port, protocol = 'tcp']) => ({ target: Number(port), protocol })),
      })
    if (http?.host === undefined || (http.port ?? deploy?.labels?.['shoal.http.port']) !== undefined) return service
    const [port, ...others] = exposed.flatMap(([number = '', protocol = 'tcp']) => (protocol === 'tcp' ? number : []))
    if (port !== undefined && others.length === 0) return { ...service, [HTTP_KEY]: { ...http, port } }
    const found = port === undefined ? 'no port' : `the ports ${[port, ...others].join(', ')}`
    const remedy = `name the one that answers HTTP: --host ${name}=${http.host[0]}:PORT`
    throw faultAt({ model }, ['services', name], `its image has ${found} in EXPOSE; ${remedy}`)
  })
}

/**
 * The VOLUME paths of a project's images, by service. An image that is already deployed is normally not inspected
 * again, since that may need a registry request. If an image cannot be inspected, the deployed service's paths are
 * used; any others are only noticed after its task starts.
 */
async function readImageVolumes(
  context: CliContext,
  { stack, keepsImageVolumes }: Project,
  wanted: readonly ServiceSpec[],
  { running, withRegistryAuth }: { readonly running: readonly Service[]; readonly withRegistryAuth: boolean },
): Promise<ReadonlyMap<string, readonly string[]>> {
  const lookupsByImage = new Map<string, Promise<readonly string[] | undefined>>()
  const fetchImageVolumes = async (image: string): Promise<readonly string[] | undefined> => {
    const options = { query: { image }, ...(withRegistryAuth && (await registryAuth(context, image))) }
    try {
      return (await context.api().json('GET', '/shoal/image-volumes', options)).Volumes
    } catch (error) {
      if (hasCode(error, 'api-error')) return undefined
      throw error
    }
  }
  const pathsOf = async (spec: ServiceSpec, key: string): Promise<readonly string[]> => {
    const before = running.find(({ Spec }) => Spec?.Name === spec.Name)?.Spec
    const [image = '', deployed] = [spec, before].map(each => each?.TaskTemplate?.ContainerSpec?.Image ?? '')
    const mounts = before?.TaskTemplate?.ContainerSpec?.Mounts ?? []
    const kept = mounts.flatMap(({ Source = '', Target = '' }) =>
      Source.includes(`_${keptVolumeKey(key, Target)}`) ? Target : [],
    )
    // The Compose label means that `shoal up` deployed the service, and looked up the VOLUME paths then.
    const wasImageInspected = image === deployed && before?.Labels?.[COMPOSE_SERVICE_LABEL] !== undefined
    if (
      wasImageInspected &&
      mountTargetsOf(before).every(path => kept.includes(path) || mountTargetsOf(spec).includes(path))
    )
      return kept
    if (!lookupsByImage.has(image)) lookupsByImage.set(image, fetchImageVolumes(image))
    return (await lookupsByImage.get(image)) ?? kept
  }
  const keyed = wanted.map(spec => [nameInStack(stack, spec.Name ?? ''), spec] as const)
  const found = keyed
    .filter(([key]) => keepsImageVolumes.includes(key))
    .map(async ([key, spec]) => [key, await pathsOf(spec, key)] as const)
  return new Map((await Promise.all(found)).filter(([, paths]) => paths.length > 0))
}

function mountTargetsOf(spec: ServiceSpec | undefined | null): readonly string[] {
  return (spec?.TaskTemplate?.ContainerSpec?.Mounts ?? []).map(({ Target = '' }) => Target)
}
