/** Builds the deploy request of a project, taking the deployed version of its stack into account. */
import type { StackRequest } from '../../api/engine/stack-json.ts'
import type { Service, ServiceSpec } from '../../api/engine/swarm-json.ts'
import { versionSupports } from '../../api/swarm/capability.ts'
import { BESIDE_LABEL } from '../../api/swarm/labels/beside.ts'
import { COMPOSE_SERVICE_LABEL, nameInStack } from '../../api/swarm/stack.ts'
import { pinnedHosts } from '../../api/swarm/volume/data-mounts.ts'
import { hasCode, ShoalError } from '../../base/errors.ts'
import { convertService } from '../../compose/convert/convert-service.ts'
import { convertStack } from '../../compose/convert/convert-stack.ts'
import { faultAt } from '../../compose/convert/scope.ts'
import { HTTP_KEY } from '../../compose/http-labels.ts'
import { writeStack } from '../../compose/load/write-stack.ts'
import type { StackModel } from '../../compose/model.ts'
import type { Project, ProjectOptions } from '../../compose/project/adapt-project.ts'
import { keptVolumeKey, withImageVolumes, withStartFirst } from '../../compose/project/adapt-services.ts'
import type { HostNodes } from '../../compose/project/host-data.ts'
import { mapServices } from '../../compose/project/map-services.ts'
import { hasDockerSocket, hostPathsOf } from '../../compose/project/ties.ts'
import { MISSING_FOLDER } from '../../compose/project/relative-mounts.ts'
import type { DeployedCopies } from '../../compose/project/written-mounts.ts'
import type { ClusterBuildOptions } from '../../features/pushed-images/cli/build-in-cluster.ts'
import type { StoredImage } from '../../features/pushed-images/cli/stored-image.ts'
import type { RemovedServicesJson } from '../../features/removed-services/model.ts'
import { printError, type CliContext } from '../cli-context.ts'
import { registryAuth } from '../registry/pull-image.ts'
import { unreplacedTaskFailure } from '../service/service-progress.ts'
import { convertBuilds } from '../stack/convert-builds.ts'
import { printWarnings } from '../stack/load-for-command.ts'
import { pinRequest, type PinOptions } from '../stack/pin-request.ts'
import { storeProject } from '../stack/project.ts'
import { nameInFile } from '../stack/stack-services.ts'
import { tasksOf } from '../stack/watch-stack.ts'
import { anonymousVolumes, writableHostPaths } from './check-plan.ts'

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
    return isForced ? withForceUpdate(completeSpec, before) : completeSpec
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
  return new Set(idle.filter(service => unreplacedTaskFailure(service, tasks)).map(({ Spec }) => Spec?.Name))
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

/**
 * Reads what the next deployment must respect of the deployed stack: the services whose tasks must not be replaced, the
 * nodes that hold bind-mounted data, and the mounted volumes and host paths.
 * @param mayMove whether the user has asked for new tasks of all services
 */
export async function readDeployedConstraints(
  context: CliContext,
  stack: string,
  model: StackModel,
  running: readonly Service[],
  removed: RemovedServicesJson,
  mayMove = false,
): Promise<
  Pick<
    ProjectOptions,
    'hostNodes' | 'unchanged' | 'deployedVolumes' | 'deployedPaths' | 'deployedCopies' | 'emptyFolders'
  >
> {
  const deployedPaths = running.flatMap(({ Spec }) => writableHostPaths(Spec))
  const needsNodes =
    deployedPaths.length > 0 ||
    Object.values(model.services).some(service => hostPathsOf(service).length > 0 || hasDockerSocket(service))
  const [unchanged, hostNodes] = await Promise.all([
    servicesToKeepUnchanged(context, stack, model, running),
    needsNodes ? readHostNodes(context, stack, running, removed) : undefined,
  ])
  const mounts = running.flatMap(({ Spec }) => Spec?.TaskTemplate?.ContainerSpec?.Mounts ?? [])
  const deployedVolumes = new Set(mounts.map(({ Source = '' }) => nameInStack(stack, Source)))
  const copiesNamed = (part: string): DeployedCopies => {
    const targetsOf = ({ Spec }: Service): readonly string[] =>
      (Spec?.TaskTemplate?.ContainerSpec?.Mounts ?? []).flatMap(({ Type, Source = '', Target = '' }) =>
        Type === 'image' && Source.includes(part) ? Target : [],
      )
    return new Map(running.map(service => [nameInFile(stack, service), targetsOf(service)]))
  }
  return {
    unchanged,
    hostNodes: hostNodes && { ...hostNodes, mayMove },
    deployedVolumes,
    deployedPaths,
    deployedCopies: copiesNamed(''),
    emptyFolders: copiesNamed(MISSING_FOLDER),
  }
}

/**
 * Finds services, deployed by another client or an older version, that have data in anonymous volumes. Applying Compose
 * semantics to them would replace their tasks and lose the data.
 */
async function servicesToKeepUnchanged(
  context: CliContext,
  stack: string,
  model: StackModel,
  running: readonly Service[],
): Promise<ReadonlySet<string>> {
  const keptUnchanged = new Set<string>()
  const check = async (service: Service): Promise<void> => {
    const name = nameInFile(stack, service)
    if (service.Spec?.Labels?.[COMPOSE_SERVICE_LABEL] !== undefined || !Object.hasOwn(model.services, name)) return
    const mounted = model.services[name]?.volumes?.map(({ target }) => target?.replace(/\/+$/, '')) ?? []
    const paths = (await anonymousVolumes(context, service)).filter(path => !mounted.includes(path))
    if (paths.length === 0) return
    keptUnchanged.add(name)
    printError(
      context,
      `${name} keeps the meaning that it was deployed with, since a new task would lose its files in ` +
        `${paths.join(' and ')}. To end that, save them with shoal cp, and mount a volume there`,
    )
  }
  await Promise.all(running.map(check))
  return keptUnchanged
}

async function readHostNodes(
  context: CliContext,
  stack: string,
  services: readonly Service[],
  removed: RemovedServicesJson,
): Promise<HostNodes | undefined> {
  const api = context.api()
  const nodes = await api.get('/nodes').catch((error: unknown) => {
    // The deployer role may neither list nodes nor mount host paths. Planning reports that error later.
    if (error instanceof ShoalError && error.kind === 'permission-denied') return []
    throw error
  })
  const [{ Swarm }, tasks] = await Promise.all([api.get('/info'), tasksOf(context, stack)])
  const hostnames = new Map(nodes.map(({ ID, Description }) => [ID, Description?.Hostname ?? '']))
  const usable = nodes.filter(({ Spec, Status }) => Spec?.Availability === 'active' && Status?.State === 'ready')
  // The default node for bind-mounted data: the one that the client is connected to, if it is usable, as Compose would
  // use its daemon's host.
  const first = hostnames.get((usable.find(({ ID }) => ID === Swarm?.NodeID) ?? usable[0] ?? nodes[0])?.ID)
  const nodesOf = ({ ID, Spec }: Service): readonly string[] => {
    const constraints = Spec?.TaskTemplate?.Placement?.Constraints ?? []
    // On the only node, `up` pins by id. A stopped service has no task that would tell its node.
    const byId = nodes.filter(node => constraints.includes(`node.id==${node.ID}`))
    const pinned = [...new Set([...pinnedHosts(constraints), ...byId.flatMap(node => hostnames.get(node.ID) ?? [])])]
    if (pinned.length > 0) return pinned
    const serviceTasks = tasks
      .filter(({ ServiceID, NodeID }) => ServiceID === ID && hostnames.has(NodeID))
      .toSorted((a, b) => (a.CreatedAt ?? '').localeCompare(b.CreatedAt ?? ''))
    const live = serviceTasks.filter(({ DesiredState }) => DesiredState === 'running')
    return [
      ...new Set((live.length > 0 ? live : serviceTasks.slice(-1)).map(({ NodeID }) => hostnames.get(NodeID) ?? '')),
    ]
  }
  const running = new Map(services.map(service => [nameInFile(stack, service), nodesOf(service)]))
  const writers = services.filter(({ Spec }) => writableHostPaths(Spec).length > 0).map(each => nameInFile(stack, each))
  const readers = services.filter(({ Spec }) => hasHostPaths(Spec)).map(each => nameInFile(stack, each))
  const written = services.flatMap(service => {
    const [node, ...others] = nodesOf(service)
    return node === undefined || others.length > 0
      ? []
      : writableHostPaths(service.Spec).map(path => [path, node] as const)
  })
  const paths = new Map([...Object.entries(removed.PathNodes), ...written])
  const tied = services.filter(({ Spec }) => Spec?.Labels?.[BESIDE_LABEL]).map(each => nameInFile(stack, each))
  const outdatedManagers = nodes.flatMap(({ Spec, Description: node }) =>
    Spec?.Role === 'manager' && !versionSupports(node?.Engine?.EngineVersion ?? '', 'service-groups')
      ? (node?.Hostname ?? '')
      : [],
  )
  if (first === undefined) return undefined
  return {
    running,
    writers: new Set(writers),
    readers: new Set(readers),
    tied: new Set(tied),
    outdatedManagers,
    paths,
    first,
  }
}

function hasHostPaths(spec: Service['Spec']): boolean {
  const { Mounts, HostConfig } = spec?.TaskTemplate?.ContainerSpec ?? {}
  const volumes = Mounts?.map(({ Type, Source, ReadOnly }) => ({
    type: Type ?? 'bind',
    source: Source,
    read_only: ReadOnly,
  }))
  const devices = HostConfig?.Devices?.map(({ PathOnHost }) => ({ source: PathOnHost }))
  return hostPathsOf({ volumes, devices }).length > 0
}
