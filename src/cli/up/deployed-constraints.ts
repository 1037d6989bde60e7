/** Reads what a deployment has to respect of the deployed stack and of the nodes. */
import { HOST_PATHS_MAX, HOST_PATHS_ROUTE } from '../../api/engine/host-paths.ts'
import type { Service } from '../../api/engine/swarm-json.ts'
import { versionSupports } from '../../api/swarm/capability.ts'
import { BESIDE_LABEL } from '../../api/swarm/labels/beside.ts'
import { COMPOSE_SERVICE_LABEL, nameInStack } from '../../api/swarm/stack.ts'
import { pinnedHosts } from '../../api/swarm/volume/data-mounts.ts'
import { ShoalError } from '../../base/errors.ts'
import type { StackModel } from '../../compose/model.ts'
import type { Project, ProjectOptions } from '../../compose/project/adapt-project.ts'
import { pathsOnlyRead } from '../../compose/project/common-paths.ts'
import type { HostNodes } from '../../compose/project/host-data.ts'
import { gatewayNamesOf } from '../../compose/project/host-gateway.ts'
import { hasDockerSocket, hostPathsOf } from '../../compose/project/ties.ts'
import { MISSING_FOLDER } from '../../compose/project/relative-mounts.ts'
import type { DeployedCopies } from '../../compose/project/written-mounts.ts'
import type { RemovedServicesJson } from '../../features/removed-services/model.ts'
import { printError, type CliContext } from '../cli-context.ts'
import { nameInFile } from '../stack/stack-services.ts'
import { tasksOf } from '../stack/watch-stack.ts'
import { anonymousVolumes, writableHostPaths } from './check-plan.ts'
import { isOutdated } from './send-folders.ts'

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
    hasGateway(model) ||
    Object.values(model.services).some(service => hostPathsOf(service).length > 0 || hasDockerSocket(service))
  const [unchanged, hostNodes] = await Promise.all([
    servicesToKeepUnchanged(context, stack, model, running),
    needsNodes ? readHostNodes(context, { stack, model }, running, removed) : undefined,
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
  { stack, model }: Pick<Project, 'stack' | 'model'>,
  services: readonly Service[],
  removed: RemovedServicesJson,
): Promise<HostNodes | undefined> {
  const api = context.api()
  const nodes = (await api.get('/nodes').catch(unlessRefused)) ?? []
  const Paths = nodes.length > 1 ? pathsOnlyRead(model) : []
  const [{ Swarm }, tasks, found, listed] = await Promise.all([
    api.get('/info'),
    tasksOf(context, stack),
    askNodes(context, Paths),
    nodes.length > 1 && hasGateway(model) ? api.get('/shoal/volumes').catch(unlessRefused) : undefined,
  ])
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
  const unpinned = services.flatMap(service => {
    const constraints = service.Spec?.TaskTemplate?.Placement?.Constraints ?? []
    if (!hasHostPaths(service.Spec) || constraints.some(text => /^node\.(hostname|id) *==/.test(text))) return []
    const excluded = constraints.flatMap(text => /^node\.hostname!=(.+)$/.exec(text)?.[1] ?? [])
    return [[nameInFile(stack, service), excluded.sort()] as const]
  })
  const written = services.flatMap(service => {
    const [node, ...others] = nodesOf(service)
    return node === undefined || others.length > 0
      ? []
      : writableHostPaths(service.Spec).map(path => [path, node] as const)
  })
  const paths = new Map([...Object.entries(removed.PathNodes), ...written])
  const pins = services.flatMap(service =>
    pinnedHosts(service.Spec?.TaskTemplate?.Placement?.Constraints ?? []).map(
      node => [nameInFile(stack, service), node] as const,
    ),
  )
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
    pins: new Map(pins),
    volumes: listed?.Volumes.map(({ Name, NodeID }) => ({ name: Name, node: hostnames.get(NodeID) ?? '' })),
    tied: new Set(tied),
    outdatedManagers,
    paths,
    found,
    unpinned: new Map(unpinned),
    first,
  }
}

/** A deployer may not see all of the cluster. It may mount no host paths either, which planning reports later. */
function unlessRefused(error: unknown): undefined {
  if (error instanceof ShoalError && error.kind === 'permission-denied') return undefined
  throw error
}

function hasGateway({ services }: StackModel): boolean {
  return Object.values(services).some(service => gatewayNamesOf(service).length > 0)
}

/** What the nodes have at host paths. Older managers cannot ask them. */
async function askNodes(context: CliContext, Paths: readonly string[]): Promise<HostNodes['found']> {
  if (Paths.length === 0 || Paths.length > HOST_PATHS_MAX) return undefined
  try {
    return new Map(Object.entries((await context.api().post(HOST_PATHS_ROUTE, { Paths })).Nodes))
  } catch (error) {
    if (isOutdated(error)) return undefined
    throw error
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
