import type { StackRequest } from '../../api/engine/stack-json.ts'
import type { Service } from '../../api/engine/swarm-json.ts'
import { convertStack } from '../../compose/convert/convert-stack.ts'
import { faultAt } from '../../compose/convert/scope.ts'
import { HTTP_KEY } from '../../compose/http-labels.ts'
import { writeStack } from '../../compose/load/write-stack.ts'
import type { StackModel } from '../../compose/model.ts'
import type { Project } from '../../compose/project/adapt-project.ts'
import { printError, type CliContext } from '../cli-context.ts'
import { convertBuilds } from '../stack/convert-builds.ts'
import type { ClusterBuildOptions } from '../stack/images/build-in-cluster.ts'
import type { StoredImage } from '../stack/images/stored-image.ts'
import { pinRequest } from '../stack/pin-request.ts'
import { storeProject } from '../stack/project/store-project.ts'
import { mapServices } from './host-names.ts'

export interface RequestOptions extends ClusterBuildOptions {
  readonly withRegistryAuth: boolean
  /** A lone Dockerfile says nothing of ports but EXPOSE. */
  readonly publishesExposed: boolean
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
  for (const warning of converted.warnings) printError(context, warning)
  // As in Compose, a tag that has moved in its registry restarts no database.
  const resolving = { resolveImage: options.pull === true ? 'always' : undefined, byDefault: 'changed' } as const
  const request = await pinRequest(context, stack, converted, { ...options, ...resolving, built, running })
  return { ...request, File: writeStack(model) }
}

async function build(
  context: CliContext,
  { stack, model }: Project,
  options: ClusterBuildOptions,
): Promise<ReadonlyMap<string, StoredImage>> {
  const builds = convertBuilds({ stack, model, isShoal: true })
  if (builds.length === 0) return new Map()
  return (await import('../stack/images/build-in-cluster.ts')).buildInCluster(context, stack, builds, options)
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
      return { ...service, ports: exposed.map(([port, protocol = 'tcp']) => ({ target: Number(port), protocol })) }
    if (http?.host === undefined || (http.port ?? deploy?.labels?.['shoal.http.port']) !== undefined) return service
    const [port, ...others] = exposed.flatMap(([number = '', protocol = 'tcp']) => (protocol === 'tcp' ? number : []))
    if (port !== undefined && others.length === 0) return { ...service, [HTTP_KEY]: { ...http, port } }
    const found = port === undefined ? 'no port' : `the ports ${[port, ...others].join(', ')}`
    const remedy = `name the one that answers HTTP: --host ${name}=${http.host[0]}:PORT`
    throw faultAt({ model }, ['services', name], `its image has ${found} in EXPOSE; ${remedy}`)
  })
}
