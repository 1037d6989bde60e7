/**
 * Pins services with host paths or devices to the node that has them. Compose has only one host, but a cluster could
 * move them.
 */
import type { HostPathStates } from '../../api/engine/host-paths.ts'
import { isSystemPath, pinnedHosts } from '../../api/swarm/volume/data-mounts.ts'
import type { Faults } from '../load/faults.ts'
import type { MountModel, ServiceModel } from '../model-service.ts'
import type { StackModel } from '../model.ts'
import { reporterAt } from './reporter.ts'
import { mapServices } from './map-services.ts'
import { constraintsOf, groupsOf, hostPathsOf, isGlobal, localVolumesOf, mayRoam, overlap, tiesOf } from './ties.ts'

/** Where services that share something of their machine are to run, by host name. */
export interface HostNodes {
  /** By a service's name in the file: the nodes that its deployed version runs on. */
  readonly running: ReadonlyMap<string, readonly string[]>
  /** The services whose deployed version writes a host path, and so has files on its nodes. */
  readonly writers: ReadonlySet<string>
  /** The services whose deployed version has any host path or device. */
  readonly readers?: ReadonlySet<string>
  /** By host path: the node on which any service of the stack writes it, or did before it was removed. */
  readonly paths?: ReadonlyMap<string, string>
  /** By host name: what the nodes that have answered have at the paths that the project only reads. */
  readonly found?: ReadonlyMap<string, HostPathStates>
  /** The readers whose deployed version has no pin, each with the sorted host names that it excludes. */
  readonly unpinned?: ReadonlyMap<string, readonly string[]>
  /** By service: the node that its deployed version is pinned to. */
  readonly pins?: ReadonlyMap<string, string>
  /** The cluster's volumes and their nodes; absent without `host-gateway`, or if the user may not list them. */
  readonly volumes?: readonly { readonly name: string; readonly node: string }[] | undefined
  /** The services whose deployed version already has the managers keep others beside it. */
  readonly tied?: ReadonlySet<string>
  /** Whether the user has asked for new tasks of all services, which may then be on another node. */
  readonly mayMove?: boolean
  /** The host names of the managers that are too old to keep a group together. */
  readonly outdatedManagers?: readonly string[]
  /** The default node: the one that the CLI is connected to, just as Compose uses its daemon's host. */
  readonly first: string
}

export function isHostData({ type, source = '', relative, read_only: isReadOnly }: MountModel): boolean {
  return type === 'bind' && relative === undefined && isReadOnly !== true && !isSystemPath(source)
}

/** Whether the service is neither global nor has placement constraints. */
export function isUnconstrained({ deploy }: ServiceModel): boolean {
  return deploy?.mode?.startsWith('global') !== true && (deploy?.placement?.constraints ?? []).length === 0
}

function hasFixedNodes(service: ServiceModel): boolean {
  return isGlobal(service) || constraintsOf(service).some(text => /^node\.(hostname|id) *==/.test(text))
}

/**
 * Pins each service with a host path or a device to one node. The scheduler creates its volumes there.
 * @param mayChange whether `create_host_path` may be added to a service's mounts, which replaces its tasks
 */
export function withHostNodes(
  model: StackModel,
  nodes: HostNodes,
  { faults, mayChange }: { readonly faults: Faults; readonly mayChange: (name: string) => boolean },
): StackModel {
  const groups = groupsOf(tiesOf(model))
  return mapServices(model, (service, name) => {
    const paths = hostPathsOf(service)
    const named = paths.find(({ path }) => writersOf(model, path).length > 0) ?? paths[0]
    if (named === undefined || hasFixedNodes(service)) return service
    const group = groups.find(({ services }) => services.includes(name))?.services ?? []
    const [node, ...others] = nodesFor(model, nodes, name, group)
    const reporter = reporterAt(model, faults, ['services', name, ...named.key])
    const writers = paths.flatMap(({ path }) => writersOf(model, path))
    const isWrittenEverywhere = writers.length > 0 && writers.every(each => mayRoam(model.services[each]))
    // Only warn if the file has its own placement rules, or the path is already in use on several nodes: those nodes
    // may share it over the network.
    if (others.length > 0 || isWrittenEverywhere || mayRoam(service)) {
      const instead = named.isWritten ? 'a named volume, or ' : ''
      reporter.warn([], `each node has its own ${named.path}: use ${instead}the constraint node.hostname==NAME`)
      return service
    }
    const instead = named.isWritten ? 'a named volume can move' : 'a constraint chooses another node'
    reporter.warn([], `${named.path} is a path of node ${node}, so the service stays there; ${instead}`)
    const volumes = service.volumes?.map(mount =>
      isHostData(mount) && mayChange(name) ? { ...mount, bind: { create_host_path: true, ...mount.bind } } : mount,
    )
    return withConstraint({ ...service, ...(volumes && { volumes }) }, `node.hostname==${node}`)
  })
}

/**
 * The nodes that have a service's host paths, from the best evidence: where they are written, where the service reads
 * them, where the rest of its group has to stay, where they have files, and where the stack writes other paths.
 */
function nodesFor(model: StackModel, nodes: HostNodes, name: string, group: readonly string[]): readonly string[] {
  const pathsOf = (each: string) => hostPathsOf(model.services[each] ?? {})
  const runningOf = (each: string): readonly string[] => nodes.running.get(each) ?? []
  const pinsOf = (each: string): readonly string[] => pinnedHosts(constraintsOf(model.services[each]))
  const filesOf = (each: string): readonly string[] => {
    const known = [...(nodes.paths ?? [])].filter(([path]) => pathsOf(each).some(own => overlap(own.path, path)))
    return known.slice(-1).map(([, node]) => node)
  }
  const isSettled = (each: string): boolean => !mayRoam(model.services[each])
  const isDeployedWithPaths = (each: string): boolean => nodes.writers.has(each) || nodes.readers?.has(each) === true
  const writers = pathsOf(name)
    .flatMap(({ path }) => writersOf(model, path))
    .filter(isSettled)
  const stackWriters = Object.keys(model.services).filter(
    each => isUnconstrained(model.services[each] ?? {}) && pathsOf(each).some(({ isWritten }) => isWritten),
  )
  const hasFiles = (node: string): boolean =>
    pathsOf(name).every(({ path }) => nodes.found?.get(node)?.[path]?.HasFiles)
  const evidence = [
    ...[name, ...writers].filter(each => nodes.writers.has(each)).map(runningOf),
    ...writers.map(pinsOf),
    ...(writers.length > 0 ? [name, ...writers].map(filesOf) : []),
    ...writers.map(each => runningOf(each).slice(0, 1)),
    ...[name, ...group.filter(isSettled)].filter(isDeployedWithPaths).map(runningOf),
    ...group.map(pinsOf),
    ...[name, ...group].map(filesOf),
    ...[name, ...group].filter(each => localVolumesOf(model, each).length > 0).map(runningOf),
    [nodes.first, ...(nodes.found?.keys() ?? [])].filter(hasFiles).slice(0, 1),
    ...stackWriters.map(each => (nodes.running.get(each) ?? filesOf(each)).slice(0, 1)),
  ]
  return evidence.find(hosts => hosts.length > 0) ?? [nodes.first]
}

/** The services that write a host path, a part of it, or a folder above it. */
export function writersOf({ services }: StackModel, path: string): readonly string[] {
  return Object.keys(services).filter(name =>
    hostPathsOf(services[name] ?? {}).some(other => other.isWritten && overlap(path, other.path)),
  )
}

export function withConstraint(service: ServiceModel, constraint: string): ServiceModel {
  const { placement } = service.deploy ?? {}
  const constraints = [...new Set([...(placement?.constraints ?? []), constraint])]
  return { ...service, deploy: { ...service.deploy, placement: { ...placement, constraints } } }
}
