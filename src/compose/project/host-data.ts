/**
 * Pins services with writable bind mounts to the node that has their files. Compose has only one host, but a cluster
 * could move them.
 */
import { isSystemPath, pinnedHosts } from '../../api/swarm/volume/data-mounts.ts'
import type { Faults } from '../load/faults.ts'
import type { MountModel, ServiceModel } from '../model-service.ts'
import type { StackModel } from '../model.ts'
import { reporterAt } from './reporter.ts'
import { mapServices } from './map-services.ts'

/** Where services with a writable host path are to run, by host name. */
export interface HostNodes {
  /** By a service's name in the file: the nodes that its deployed version runs on. */
  readonly running: ReadonlyMap<string, readonly string[]>
  /** The services whose deployed version writes a host path, and so has files on its nodes. */
  readonly writers: ReadonlySet<string>
  /** By host path: the node on which any service of the stack writes it, or did before it was removed. */
  readonly paths?: ReadonlyMap<string, string>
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

function hasFixedNodes({ deploy }: ServiceModel): boolean {
  const constraints = deploy?.placement?.constraints ?? []
  return deploy?.mode?.startsWith('global') === true || constraints.some(text => /^node\.(hostname|id) *==/.test(text))
}

/**
 * Pins each service that writes a host path, or reads one that another writes, to one node. The scheduler moves its
 * volumes there.
 * @param mayChange whether `create_host_path` may be added to a service's mounts, which replaces its tasks
 */
export function withHostNodes(
  model: StackModel,
  nodes: HostNodes,
  { faults, mayChange }: { readonly faults: Faults; readonly mayChange: (name: string) => boolean },
): StackModel {
  const nodesWithFiles = (name: string): readonly string[] => {
    const mounts = model.services[name]?.volumes?.filter(isHostData) ?? []
    const known = [...(nodes.paths ?? [])].findLast(([path]) => mounts.some(({ source = '' }) => overlap(source, path)))
    return known === undefined ? [] : [known[1]]
  }
  const [fallbackNode = nodes.first] = [...tiedServices(model)].flatMap(
    name => nodes.running.get(name) ?? nodesWithFiles(name),
  )
  return mapServices(model, (service, name) => {
    const mounts = service.volumes ?? []
    const at = mounts.findIndex(mount => writersOf(model, mount).length > 0)
    if (at < 0 || hasFixedNodes(service)) return service
    const writers = mounts
      .flatMap(mount => writersOf(model, mount))
      .filter(each => !mayRoam(model.services[each] ?? {}))
    // Prefer a node that already has the files: first the service's own, then those of the other writers.
    const [node = fallbackNode, ...others] =
      [
        ...[name, ...writers].filter(each => nodes.writers.has(each)).map(each => nodes.running.get(each) ?? []),
        ...writers.map(each => pinnedHosts(model.services[each]?.deploy?.placement?.constraints)),
        ...[name, ...writers].map(nodesWithFiles),
        ...writers.map(each => nodes.running.get(each)?.slice(0, 1) ?? []),
      ].find(hosts => hosts.length > 0) ?? []
    const reporter = reporterAt(model, faults, ['services', name, 'volumes', at])
    const source = service.volumes?.[at]?.source
    // Only warn if the file has its own placement rules, or the path is already in use on several nodes: those nodes
    // may share it over the network.
    if (others.length > 0 || writers.length === 0 || mayRoam(service)) {
      reporter.warn([], `each node has its own ${source}: use a named volume, or the constraint node.hostname==NAME`)
      return service
    }
    reporter.warn([], `${source} is a path of node ${node}, so the service stays there; a named volume can move`)
    const volumes = service.volumes?.map(mount =>
      isHostData(mount) && mayChange(name) ? { ...mount, bind: { create_host_path: true, ...mount.bind } } : mount,
    )
    return withConstraint({ ...service, ...(volumes && { volumes }) }, `node.hostname==${node}`)
  })
}

/** Whether the service is global or has constraints, but is not pinned to a named node. */
function mayRoam(service: ServiceModel): boolean {
  return !isUnconstrained(service) && pinnedHosts(service.deploy?.placement?.constraints).length === 0
}

/** The services that write the host path of a mount, a part of it, or a folder above it. */
function writersOf({ services }: StackModel, mount: MountModel): readonly string[] {
  if (!isHostData({ ...mount, read_only: false })) return []
  const overlaps = (other: MountModel): boolean => isHostData(other) && overlap(mount.source ?? '', other.source ?? '')
  return Object.keys(services).filter(name => services[name]?.volumes?.some(overlaps))
}

function overlap(one: string, other: string): boolean {
  const [a = '', b = ''] = [one, other].map(path => path.replace(/\/*$/, '/'))
  return a.startsWith(b) || b.startsWith(a)
}

export function withConstraint(service: ServiceModel, constraint: string): ServiceModel {
  const { placement } = service.deploy ?? {}
  const constraints = [...new Set([...(placement?.constraints ?? []), constraint])]
  return { ...service, deploy: { ...service.deploy, placement: { ...placement, constraints } } }
}

/** The services with a writable host path, and those that share a volume with them. */
function tiedServices({ services }: StackModel): ReadonlySet<string> {
  const all = Object.entries(services)
  const volumesOf = ({ volumes = [] }: ServiceModel): readonly string[] =>
    volumes.flatMap(({ type, source }) => (type === 'volume' && source ? source : []))
  const tied = new Map(all.filter(([, service]) => isUnconstrained(service) && service.volumes?.some(isHostData)))
  // The loop also visits the services that it adds.
  for (const tiedService of tied.values())
    for (const [name, other] of all)
      if (volumesOf(other).some(volume => volumesOf(tiedService).includes(volume))) tied.set(name, other)
  return new Set(tied.keys())
}
