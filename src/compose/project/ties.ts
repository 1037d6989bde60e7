/** Finds what the services of a Compose file share of their machine, and so which of them need the same node. */
import { isSystemPath, pinnedHosts } from '../../api/swarm/volume/data-mounts.ts'
import type { ServiceModel } from '../model-service.ts'
import type { KeyPath, StackModel } from '../model.ts'
import { isSingleReplica } from './adapt-services.ts'
import { sharedNamespacesOf } from './shared-namespaces.ts'
import { donorsOf } from './volumes-from.ts'

/** Devices that the kernel of every node provides. */
const COMMON_DEVICE = /^\/dev\/(net(\/tun)?|fuse|ppp|null|zero|u?random|kmsg|log|shm|pts|mqueue|hugepages)?(\/|$)/
/** Files that every node has, and that mean the same there to a reader. */
const COMMON_FILES = [
  ...['/etc/ssl/certs', '/etc/pki/tls/certs', '/etc/pki/ca-trust', '/etc/ca-certificates'],
  ...['/usr/share/ca-certificates', '/usr/share/zoneinfo', '/usr/lib/modules', '/boot'],
  ...['/etc/passwd', '/etc/group', '/etc/hosts', '/etc/hostname', '/etc/resolv.conf', '/etc/os-release'],
]

/** A file, folder or device that only one machine has. */
export interface HostPath {
  readonly path: string
  /** Where the service names it. */
  readonly key: KeyPath
  readonly isWritten: boolean
}

/** Services that need the same node. */
export interface Tie {
  readonly services: readonly string[]
  /** What they share, as in "the host path /srv/media". Absent for a named volume. */
  readonly reason?: string
}

/** Services that ties connect, directly or through each other. */
export interface Group {
  readonly services: readonly string[]
  readonly reasons: readonly string[]
}

export function hostPathsOf({ volumes = [], devices = [] }: ServiceModel): readonly HostPath[] {
  const mounted = volumes.flatMap(({ type, source: path = '', relative, read_only: isReadOnly }, at) => {
    if (type !== 'bind' || relative !== undefined || (isSystemPath(path) && !isOwnDevice(path))) return []
    if (isReadOnly === true && COMMON_FILES.some(common => asFolder(path).startsWith(asFolder(common)))) return []
    return { path, key: ['volumes', at], isWritten: isReadOnly !== true && !isSystemPath(path) }
  })
  const given = devices.map(({ source: path = '' }, at) => ({ path, key: ['devices', at], isWritten: false }))
  return [...mounted, ...given.filter(({ path }) => isOwnDevice(path))]
}

function isOwnDevice(path: string): boolean {
  return path.startsWith('/dev/') && !COMMON_DEVICE.test(path)
}

/** Whether two paths are the same, or one is inside the other. */
export function overlap(one: string, other: string): boolean {
  return asFolder(one).startsWith(asFolder(other)) || asFolder(other).startsWith(asFolder(one))
}

function asFolder(path: string): string {
  return path.replace(/\/*$/, '/')
}

export function isGlobal({ deploy }: ServiceModel): boolean {
  return deploy?.mode?.startsWith('global') === true
}

export function constraintsOf({ deploy }: ServiceModel = {}): readonly string[] {
  return deploy?.placement?.constraints ?? []
}

/** Whether the service is global or has constraints, but is not pinned to a named node. */
export function mayRoam(service: ServiceModel = {}): boolean {
  return (isGlobal(service) || constraintsOf(service).length > 0) && pinnedHosts(constraintsOf(service)).length === 0
}

/** The keys of the volumes that keep the service on their node. */
export function localVolumesOf(model: StackModel, name: string): readonly string[] {
  const service = model.services[name] ?? {}
  return (isGlobal(service) ? [] : (service.volumes ?? [])).flatMap(({ type, source = '' }) => {
    const { driver = 'local', driver_opts: options = {}, name: given = '' } = model.volumes[source] ?? {}
    const isLocal = driver === 'local' && Object.keys(options).length === 0 && !given.includes('{{')
    return type === 'volume' && source !== '' && isLocal ? source : []
  })
}

/** Whether the service looks at the containers of its node. A global one sees those of all nodes. */
export function hasDockerSocket(service: ServiceModel): boolean {
  const mountsIt = service.volumes?.some(({ type, source = '' }) => type === 'bind' && source.endsWith('/docker.sock'))
  return (mountsIt === true || service.use_api_socket === true) && !isGlobal(service)
}

/**
 * The services that a service with the Docker socket is to see: those with a single replica, unless the file places
 * them by other constraints.
 * @param model with the constraints of the file, and no others
 */
export function seenBy({ services }: StackModel, name: string): readonly string[] {
  const holder = services[name] ?? {}
  if (!hasDockerSocket(holder) || !isSingleReplica(holder)) return []
  const mayJoin = (other: ServiceModel): boolean =>
    isSingleReplica(other) &&
    other.deploy?.labels?.['swarm.autoscaler'] !== 'true' &&
    constraintsOf(other).every(text => constraintsOf(holder).includes(text))
  return Object.keys(services).filter(other => other !== name && mayJoin(services[other] ?? {}))
}

/** @param model with the constraints of the file, and no others */
export function tiesOf(model: StackModel): readonly Tie[] {
  const names = Object.keys(model.services)
  const pathsOf = (name: string): readonly string[] =>
    mayRoam(model.services[name]) ? [] : hostPathsOf(model.services[name] ?? {}).map(({ path }) => path)
  const byPath = [...new Set(names.flatMap(pathsOf))].map(path => ({
    services: names.filter(name => pathsOf(name).some(other => overlap(path, other))),
    reason: `the ${isOwnDevice(path) ? 'device' : 'host path'} ${path}`,
  }))
  const byVolume = Object.keys(model.volumes).map(key => ({
    services: names.filter(name => localVolumesOf(model, name).includes(key)),
  }))
  const bySocket = names.map(name => ({ services: [name, ...seenBy(model, name)], reason: 'the Docker socket' }))
  const byDonor = names.flatMap(name =>
    donorsOf(model.services[name] ?? {}).map(donor => ({ services: [name, donor], reason: `the volumes of ${donor}` })),
  )
  const byOwner = names.flatMap(name =>
    sharedNamespacesOf(model.services[name] ?? {}).map(({ owner, text }) => ({
      services: [name, owner],
      reason: text,
    })),
  )
  return [...byPath, ...bySocket, ...byDonor, ...byOwner, ...byVolume].filter(({ services }) => services.length > 1)
}

export function groupsOf(ties: readonly Tie[]): readonly Group[] {
  const groups: Group[] = []
  for (const tie of ties) {
    if (groups.some(({ services }) => tie.services.some(name => services.includes(name)))) continue
    const members = new Set(tie.services)
    // The loop also visits the services that it adds.
    for (const name of members)
      for (const other of ties.flatMap(({ services }) => (services.includes(name) ? services : []))) members.add(other)
    const reasons = ties.flatMap(({ services, reason = [] }) =>
      services.some(name => members.has(name)) ? reason : [],
    )
    groups.push({ services: [...members].sort(), reasons: [...new Set(reasons)] })
  }
  return groups
}
