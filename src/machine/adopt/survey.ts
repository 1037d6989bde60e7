import type { ContainerSummary, Network, SystemInfo, Volume } from '../../api/engine/engine-json.ts'
import type { StickyVolumeJson } from '../../api/engine/sticky-volume-json.ts'
import type { Config, Node, Secret, Service, ServiceSpec, Task } from '../../api/engine/swarm-json.ts'
import type { ApiClient } from '../../client/api-client.ts'
import type { AdoptHost } from './adopt-host.ts'
import { findShoal, type DockerSwarm } from './connect.ts'
import { isRecord, parseRecord, type MoveRecord } from './move-record.ts'
import { ifFound, inParallel } from './requests.ts'
import { withArguments } from '../ssh/with-arguments.ts'
import { TEXT as MEASURE_DISK } from '../scripts/measure-disk.sh.js'

/** Name of the service that reads secrets, and of its image. */
export const SECRET_READER = 'shoal-adopt-secret-reader'
const SHOAL_ROOT = '/var/lib/shoal'

export interface ClusterState {
  readonly nodes: readonly Node[]
  readonly services: readonly Service[]
  readonly tasks: readonly Task[]
  readonly networks: readonly Network[]
  readonly secrets: readonly Secret[]
  readonly configs: readonly Config[]
}

export interface EngineState {
  readonly info: SystemInfo
  /** For dockerd, the running containers. For Shoal, all containers, since a stopped one holds its volumes too. */
  readonly containers: readonly ContainerSummary[]
  readonly volumes: readonly Volume[]
}

export interface HostState {
  readonly hostname: string
  readonly docker: EngineState
  readonly shoal?: EngineState | undefined
}

/** Everything that plans are made from. Shoal's parts are absent before it is set up. */
export interface Survey {
  readonly docker: ClusterState
  readonly shoal?: ClusterState | undefined
  readonly hosts: readonly HostState[]
  readonly records: readonly MoveRecord[]
}

export interface DiskState {
  /** On the file system of Shoal's data root. */
  readonly freeBytes: number
  /** Size in bytes by volume name, or `elsewhere` if the volume's `_data` is a symbolic link or a mount point. */
  readonly volumes: ReadonlyMap<string, number | 'elsewhere'>
}

/** Reads both clusters and every host; changes nothing. */
export async function survey({ docker, hosts }: DockerSwarm): Promise<Survey> {
  const shoal = await findShoal(hosts)
  const [state, shoalState, hostStates] = await Promise.all([
    readCluster(docker),
    shoal === undefined ? undefined : readCluster(shoal),
    inParallel(hosts, async host => ({
      hostname: host.hostname,
      docker: await readEngine(host.docker, { all: false }),
      shoal: await readEngine(host.shoal, { all: true }).catch(() => undefined),
    })),
  ])
  return {
    docker: {
      ...state,
      services: state.services.filter(({ Spec }) => Spec?.Name !== SECRET_READER),
      configs: state.configs.filter(config => !isRecord(config)),
    },
    shoal: shoalState,
    hosts: hostStates,
    records: state.configs.filter(isRecord).map(parseRecord),
  }
}

export async function readCluster(api: ApiClient): Promise<ClusterState> {
  const nodes = await api.get('/nodes')
  const services = await api.get('/services')
  const tasks = await api.get('/tasks')
  const secrets = await api.get('/secrets')
  const configs = await api.get('/configs')
  const networks = (await api.get('/networks')).filter(({ Scope }) => Scope === 'swarm')
  // Services name the predefined networks, such as host, by ids that the list does not have.
  for (const id of new Set(services.flatMap(({ Spec }) => networkTargets(Spec ?? {})))) {
    if (networks.some(({ Id }) => Id === id)) continue
    const network = await ifFound(api.get(`/networks/${encodeURIComponent(id)}`))
    if (network !== undefined) networks.push({ ...network, Id: id })
  }
  return { nodes, services, tasks, networks, secrets, configs }
}

export async function readStickyVolumes(shoal: ApiClient): Promise<readonly StickyVolumeJson[]> {
  return (await ifFound(shoal.get('/shoal/volumes')))?.Volumes ?? []
}

async function readEngine(api: ApiClient, query: { readonly all: boolean }): Promise<EngineState> {
  return {
    info: await api.get('/info'),
    containers: await api.get('/containers/json', query),
    volumes: (await api.get('/volumes')).Volumes ?? [],
  }
}

/** Ids of a service's networks. Clients before API 1.44 could also set them beside the task template. */
export function networkTargets(spec: ServiceSpec): readonly string[] {
  return (spec.TaskTemplate?.Networks ?? spec.Networks ?? []).map(({ Target = '' }) => Target)
}

/** Whether the engine itself keeps the volume's data, as opposed to a mounted file system or a plugin. */
export function hasOwnData({ Driver, Options }: Volume): boolean {
  return Driver === 'local' && Options?.['device'] === undefined
}

/** Measures these volumes of dockerd, and the space for their copies. */
export async function measureDisk(host: AdoptHost, state: HostState, names: ReadonlySet<string>): Promise<DiskState> {
  const volumes = state.docker.volumes.filter(volume => names.has(volume.Name ?? '') && hasOwnData(volume))
  const folders = volumes.map(({ Mountpoint = '' }) => Mountpoint)
  const output = await host.run(withArguments(MEASURE_DISK, state.shoal?.info.DockerRootDir ?? SHOAL_ROOT, ...folders))
  const [free, ...sizes] = output.trim().split('\n')
  return {
    freeBytes: Number(free) * 1024,
    volumes: new Map(
      volumes.map(({ Name = '' }, at) => [Name, sizes[at] === 'elsewhere' ? 'elsewhere' : Number(sizes[at]) * 1024]),
    ),
  }
}
