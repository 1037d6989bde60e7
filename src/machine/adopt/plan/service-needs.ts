/** What one Docker service uses. Pure. */
import { VOLUME_LABEL_PREFIX } from '../../../api/swarm/volume/volume-labels.ts'
import type { ContainerSummary, Mount, Network } from '../../../api/engine/engine-json.ts'
import type { Service, ServiceSpec } from '../../../api/engine/swarm-json.ts'
import type { SavedService } from '../move-record.ts'
import { hasOwnData, networkTargets, type Survey } from '../survey.ts'
import { hasEnded, nodesOfService, runningTasks } from './placement.ts'
import {
  isDockerSocket,
  mountsOf,
  publishedPorts,
  unparked,
  withoutPins,
  withReplicasAndPorts,
} from './service-specs.ts'

export const SERVICE_ID_LABEL = 'com.docker.swarm.service.id'
const STACK_LABEL = 'com.docker.stack.namespace'
const PREDEFINED_NETWORKS = ['host', 'bridge', 'none']
const TEMPLATE = /\{\{\s*(.*?)\s*\}\}/

export interface PlannedService extends SavedService {
  /** Its stack; its own name if it has none. */
  readonly stack: string
  /** The service's own spec in Docker, without the changes by which a move stops ("parks") or pins it. */
  readonly spec: ServiceSpec
  readonly isUpdating: boolean
  readonly networks: readonly Network[]
  /** Names of volumes, with templates resolved. */
  readonly volumes: readonly string[]
  /** Whether one of its volumes mounts a device or a server's share, and so cannot be sticky. */
  readonly hasDeviceVolume: boolean
  /** Host paths that it may write to. */
  readonly paths: readonly string[]
  /** Host names of the nodes with the service's data. Absent if it has no node-local data, or is a global service. */
  readonly nodes?: readonly string[]
}

export function planService(service: Service, survey: Survey): PlannedService {
  const { ID: id = '', UpdateStatus } = service
  const record = survey.records.find(({ services }) => services.some(each => each.id === id))
  const saved = record?.services.find(each => each.id === id) ?? toSavedService(service, survey)
  const spec = withReplicasAndPorts(withoutPins(unparked(service.Spec ?? {}, saved)), saved.replicas, saved.ports)
  const volumes = [...new Set(mountsOf(spec).flatMap(mount => volumeNames(mount, saved.name, survey)))]
  const paths = mountsOf(spec)
    .filter(mount => mount.Type === 'bind' && mount.ReadOnly !== true && !isDockerSocket(mount))
    .map(({ Source = '' }) => Source.replace(/(?<=.)\/+$/, ''))
  const nodes =
    record !== undefined
      ? record.nodes[saved.name]
      : saved.replicas === undefined
        ? undefined
        : nodesWithData(id, volumes, paths, survey)
  return {
    ...saved,
    stack: spec.Labels?.[STACK_LABEL] ?? saved.name,
    spec,
    isUpdating: UpdateStatus?.State === 'updating' || UpdateStatus?.State === 'rollback_started',
    networks: survey.docker.networks.filter(
      ({ Id = '', Name = '' }) => networkTargets(spec).includes(Id) && !PREDEFINED_NETWORKS.includes(Name),
    ),
    volumes,
    hasDeviceVolume: survey.hosts.some(({ docker }) =>
      docker.volumes.some(volume => volumes.includes(volume.Name ?? '') && !hasOwnData(volume)),
    ),
    paths,
    ...(nodes === undefined ? {} : { nodes }),
  }
}

export function isUserNetwork({ Name = '', Ingress }: Network): boolean {
  return Ingress !== true && !PREDEFINED_NETWORKS.includes(Name)
}

export function containerName({ Names, Id = '' }: ContainerSummary): string {
  return Names?.[0]?.replace(/^\//, '') ?? Id
}

/** Volumes of a task's container that its spec does not name: the swarm deletes them with the container. */
export function anonymousVolumes({ Mounts }: ContainerSummary, service: PlannedService): readonly Mount[] {
  return (Mounts ?? [])
    .filter(({ Type, Name = '' }) => Type === 'volume' && !service.volumes.includes(Name))
    .map(({ Name = '', Destination = '' }) => ({ Type: 'volume', Source: Name, Target: Destination }))
}

/** The placeholders in the names of a service's volumes, such as `.Task.Slot`. */
export function volumePlaceholders(spec: ServiceSpec): readonly string[] {
  return mountsOf(spec)
    .filter(({ Type }) => Type === 'volume')
    .flatMap(({ Source = '' }) => Source.split(TEMPLATE).filter((_, at) => at % 2 === 1))
}

function toSavedService(service: Service, { docker }: Survey): SavedService {
  const wanted = service.Spec?.Mode?.Replicated?.Replicas
  const replicas = wanted !== undefined && hasEnded(service, docker.tasks) ? 0 : wanted
  return {
    id: service.ID ?? '',
    name: service.Spec?.Name ?? '',
    ...(replicas === undefined ? {} : { replicas }),
    ports: publishedPorts(service),
    running: runningTasks(docker.tasks, service.ID).length,
  }
}

function volumeNames({ Type, Source = '' }: Mount, service: string, { hosts }: Survey): readonly string[] {
  if (Type !== 'volume' || Source === '') return []
  if (!TEMPLATE.test(Source)) return [Source]
  const literal = (text: string): string => text.replace(/[^\w-]/g, '\\$&')
  const placeholders = new Map([
    ['.Service.Name', literal(service)],
    ['.Node.Hostname', `(?:${hosts.map(({ hostname }) => literal(hostname)).join('|')})`],
    ['.Task.Slot', '\\d+'],
  ])
  const parts = Source.split(TEMPLATE).map((part, at) =>
    at % 2 === 0 ? literal(part) : (placeholders.get(part) ?? '(?!)'),
  )
  const pattern = new RegExp(`^${parts.join('')}$`)
  return hosts.flatMap(({ docker }) => docker.volumes.map(({ Name = '' }) => Name)).filter(name => pattern.test(name))
}

function nodesWithData(
  id: string,
  volumes: readonly string[],
  paths: readonly string[],
  survey: Survey,
): readonly string[] | undefined {
  const holders = survey.hosts.filter(({ docker }) =>
    docker.volumes.some(({ Name = '', Options }) => volumes.includes(Name) && !isNetworkMount(Options ?? {})),
  )
  if (holders.length === 0 && paths.length === 0) return undefined
  const { services, tasks } = survey.docker
  // A service without a running task, such as a migration, belongs where another service now uses its volume.
  const volumeUser =
    runningTasks(tasks, id).length > 0 || paths.length > 0
      ? undefined
      : services.find(
          ({ ID, Spec }) =>
            Spec?.Mode?.Replicated &&
            runningTasks(tasks, ID).length > 0 &&
            mountsOf(Spec).some(({ Type, Source = '' }) => Type === 'volume' && volumes.includes(Source)),
        )
  const nodes = nodesOfService(survey.docker, volumeUser?.ID ?? id)
  return nodes.length > 0 ? nodes : holders.map(({ hostname }) => hostname)
}

/** Whether the options of a local volume mount a network file system, which is the same on all nodes. */
function isNetworkMount({ type = '' }: Readonly<Record<string, string>>): boolean {
  return /^(nfs4?|cifs|smb3|ceph|glusterfs)$/.test(type)
}

/**
 * Whether the service mounts a volume that has separate data on several nodes, either read-only or shared with another
 * service. A sticky volume would send all its tasks to one node, so such a service keeps Docker's per-node volumes.
 * False if it has Shoal's volume labels.
 */
export function usesVolumePerNode(service: PlannedService, all: readonly PlannedService[]): boolean {
  if (Object.keys(service.spec.Labels ?? {}).some(label => label.startsWith(VOLUME_LABEL_PREFIX))) return false
  return mountsOf(service.spec).some(({ Type, Source = '', ReadOnly }) => {
    const users = Type === 'volume' ? all.filter(({ volumes }) => volumes.includes(Source)) : []
    const isSpread = new Set(users.flatMap(({ nodes = [] }) => nodes)).size > 1
    return isSpread && service.nodes !== undefined && (ReadOnly === true || users.length > 1)
  })
}
