import type { StackRequest } from '../../api/engine/stack-json.ts'
import type { Service, ServiceSpec } from '../../api/engine/swarm-json.ts'
import { nameInStack } from '../../api/swarm/stack.ts'
import { convertService } from '../../compose/convert/convert-service.ts'
import { convertStack } from '../../compose/convert/convert-stack.ts'
import { faultAt } from '../../compose/convert/scope.ts'
import { HTTP_KEY } from '../../compose/http-labels.ts'
import { writeStack } from '../../compose/load/write-stack.ts'
import type { StackModel } from '../../compose/model.ts'
import type { Project } from '../../compose/project/adapt-project.ts'
import { withImageVolumes, withStartFirst } from '../../compose/project/adapt-services.ts'
import { mapServices } from '../../compose/project/map-services.ts'
import type { CliContext } from '../cli-context.ts'
import { unreplacedEnd } from '../service/service-progress.ts'
import { convertBuilds } from '../stack/convert-builds.ts'
import { tasksOf } from '../stack/deploy/watch-stack.ts'
import type { ClusterBuildOptions } from '../../features/cluster-images/cli/build-in-cluster.ts'
import type { StoredImage } from '../../features/cluster-images/cli/stored-image.ts'
import { pinRequest } from '../stack/pin-request.ts'
import { printWarnings } from '../stack/print-warnings.ts'
import { storeProject } from '../stack/project/store-project.ts'
import { readImageVolumes } from './image-volumes.ts'

export interface RequestOptions extends ClusterBuildOptions {
  readonly withRegistryAuth: boolean
  /** A lone Dockerfile says nothing of ports but EXPOSE. */
  readonly publishesExposed: boolean
  /** Whether the tasks of the service with this key are replaced in any case. */
  readonly recreates: (key: string) => boolean
}

/**
 * Builds the images and stores the folders of a project, side by side. Nothing that runs is changed.
 * @throws ShoalError `build-failed`, `bad-stack-file`
 */
export async function makeRequest(
  context: CliContext,
  project: Project,
  running: readonly Service[],
  options: RequestOptions,
): Promise<StackRequest> {
  const { stack } = project
  const [built, stored] = await Promise.all([build(context, project, options), storeProject(context, project)])
  const model = withExposedPorts(stored, built, options)
  const converted = convertStack({ stack, model, isShoal: true })
  printWarnings(context, converted.warnings)
  // As in Compose, a tag that has moved in its registry restarts no database.
  const resolving = { resolveImage: options.pull === true ? 'always' : undefined, byDefault: 'changed' } as const
  const pinned = await pinRequest(context, stack, converted, { ...options, ...resolving, built, running })
  const paths = await readImageVolumes(context, project, pinned.Services ?? [], { ...options, running })
  const final = withImageVolumes(model, paths)
  const failed = await failedForGood(context, stack, running)
  const services = (pinned.Services ?? []).map(spec => {
    const key = nameInStack(stack, spec.Name ?? '')
    const service = paths.has(key) ? final.services[key] : undefined
    const mounting = service && convertService({ stack, model: final, isShoal: true }, key, service)
    const isForced = failed.has(spec.Name) || options.recreates(key)
    const before = running.find(({ Spec }) => Spec?.Name === spec.Name)
    const whole = mounting === undefined ? spec : withMountsOf(spec, mounting)
    return isForced ? withNewTasks(whole, before) : whole
  })
  return { ...pinned, Services: services, File: writeStack(final) }
}

/** The images are pinned already, and the volumes that they declare are known only since then. */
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

/** Replaces the tasks of the deployed service, although nothing else may change. */
function withNewTasks(spec: ServiceSpec, before: Service | undefined): ServiceSpec {
  const ForceUpdate = (before?.Spec?.TaskTemplate?.ForceUpdate ?? 0) + 1
  return before === undefined ? spec : { ...spec, TaskTemplate: { ...spec.TaskTemplate, ForceUpdate } }
}

/** The services that have failed and are not restarted. Compose starts them again: the cause may have been outside. */
async function failedForGood(
  context: CliContext,
  stack: string,
  running: readonly Service[],
): Promise<ReadonlySet<string | undefined>> {
  const idle = running.filter(
    ({ Spec, ServiceStatus }) => Spec?.Mode?.Replicated != null && !ServiceStatus?.RunningTasks,
  )
  const tasks = idle.length === 0 ? [] : await tasksOf(context, stack)
  return new Set(idle.filter(service => unreplacedEnd(service, tasks)).map(({ Spec }) => Spec?.Name))
}

async function build(
  context: CliContext,
  { stack, model }: Project,
  options: ClusterBuildOptions,
): Promise<ReadonlyMap<string, StoredImage>> {
  const builds = convertBuilds({ stack, model, isShoal: true })
  if (builds.length === 0) return new Map()
  printWarnings(context, await (await import('./baked-secrets.ts')).bakedSecrets(builds, model))
  return (await import('../../features/cluster-images/cli/build-in-cluster.ts')).buildInCluster(
    context,
    stack,
    builds,
    options,
  )
}

/** Takes the ports that the file does not name from EXPOSE of the built images. */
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
