import type { Registry } from 'prom-client'
import type { ServiceStatus } from '../../api/generated/control.ts'
import type { Network, Node, Secret, Service, Task, Volume } from '../../api/generated/objects.ts'
import type { TroubleList } from '../../api/generated/troubles.ts'
import { diskStateOf } from '../../api/swarm/node-disk.ts'
import { stackOf } from '../../api/swarm/stack.ts'
import { isTaskLive, stateOf } from '../../api/swarm/task-state.ts'
import { settingsOf, volumeName } from '../../api/swarm/volume/volume-labels.ts'
import { newestCopy, volumeState } from '../../api/swarm/volume/volume-state.ts'
import type { Clock } from '../../base/clock.ts'
import { clusterAddresses, networkStatus } from '../../http/convert/network-status.ts'
import { networkToJson } from '../../http/convert/network.ts'
import type { ControlBackend } from '../../http/routes/control-backend.ts'
import { GaugeSet } from './gauge-set.ts'

/** How long a result is cached. The endpoint is unauthenticated, and listing all tasks is costly for the leader. */
const CACHE_MS = 2_000
/** Below Prometheus's default timeout of 10 s, so that the other metrics still arrive. */
const READ_TIMEOUT_MS = 5_000

export interface ClusterSources {
  readonly isLeader: () => Promise<boolean>
  readonly control: Pick<ControlBackend, 'list' | 'listWithStatuses'>
  readonly clock: Clock
}

const NODE = ['node', 'node_id'] as const
const GAUGES = {
  service_tasks_desired: ['The number of tasks that a service should run', 'service', 'stack'],
  service_tasks_running: ['The number of tasks that a service runs', 'service', 'stack'],
  service_tasks: ['Tasks of a service by state, including the ended ones that are kept', 'service', 'stack', 'state'],
  service_update_state: ["1 for the state of a service's last update", 'service', 'stack', 'state'],
  service_failure_timestamp_seconds: [
    'Time at which a task of a service last failed; 0: none is kept',
    'service',
    'stack',
  ],
  node_info: ['1 for each node', ...NODE, 'role', 'availability', 'version'],
  node_ready: ['Whether a node is ready', ...NODE],
  node_disk_state: ["1 for the state of a node's disk: ok, filling, nearly_full or full", ...NODE, 'state'],
  node_tasks_running: ['The number of tasks that a node runs', ...NODE],
  node_cpu_cores: ['CPU cores of a node', ...NODE],
  node_memory_bytes: ['Memory of a node', ...NODE],
  node_reserved_cpu_cores: ["CPU cores that a node's tasks reserve", ...NODE],
  node_reserved_memory_bytes: ["Memory that a node's tasks reserve", ...NODE],
  raft_peer_reachable: ['Whether the leader reaches a manager', ...NODE],
  network_addresses_used: ['Addresses of a subnet that are assigned or reserved', 'network', 'subnet'],
  network_addresses_free: ['Addresses of a subnet that can still be assigned', 'network', 'subnet'],
  volume_state: ['1 for the state of a sticky volume', 'volume', 'node', 'state'],
  volume_copy_timestamp_seconds: ['Time of the newest copy of a volume that asks for one; 0: none', 'volume', 'node'],
  volume_backup_timestamp_seconds: ['Time of the last backup of a volume that asks for one; 0: none', 'volume', 'node'],
  volume_copy_failures: ['Failed copies of a volume in a row', 'volume', 'node'],
  volume_backup_failures: ['Failed backups of a volume in a row', 'volume', 'node'],
  certificate_expiry_timestamp_seconds: ['End of the certificate in a secret; 0: none was issued yet', 'secret'],
  certificate_order_failures: ['Failed orders of a certificate in a row', 'secret'],
} as const

interface Objects {
  readonly services: readonly Service[]
  readonly statuses: readonly ServiceStatus[]
  readonly tasks: readonly Task[]
  readonly nodes: readonly Node[]
  readonly networks: readonly Network[]
  readonly volumes: readonly Volume[]
  readonly secrets: readonly Secret[]
}

/** Metrics of each service, node, network and volume. Only the leader serves them, so each series exists once. */
export class ClusterMetrics {
  readonly #gauges: GaugeSet<keyof typeof GAUGES>
  readonly #sources: ClusterSources
  #last: { readonly done: Promise<void>; untilMs: number } | undefined

  constructor(registry: Registry, sources: ClusterSources) {
    this.#gauges = new GaugeSet(registry, GAUGES)
    this.#sources = sources
  }

  async refresh(): Promise<void> {
    const { clock } = this.#sources
    if (this.#last === undefined || clock.monotonicMs() >= this.#last.untilMs) {
      const done = this.#fill().finally(() => (last.untilMs = clock.monotonicMs() + CACHE_MS))
      const last = { done, untilMs: Infinity }
      this.#last = last
    }
    await this.#last.done
  }

  async #fill(): Promise<void> {
    const objects = await this.#read()
    this.#gauges.clear()
    if (objects === undefined) return
    this.#addServices(objects)
    this.#addNodes(objects)
    this.#addNetworks(objects)
    this.#addVolumes(objects)
    this.#addCertificates(objects)
  }

  /** Undefined unless this host leads and answers in time. */
  async #read(): Promise<Objects | undefined> {
    const { isLeader, control } = this.#sources
    if (!(await isLeader())) return undefined
    const signal = AbortSignal.timeout(READ_TIMEOUT_MS)
    return Promise.all([
      control.listWithStatuses({}, signal),
      control.list('task', {}, signal),
      control.list('node', {}, signal),
      control.list('network', {}, signal),
      control.list('volume', {}, signal),
      control.list('secret', {}, signal),
    ]).then(
      ([services, tasks, nodes, networks, volumes, secrets]) => ({
        ...services,
        tasks,
        nodes,
        networks,
        volumes,
        secrets,
      }),
      () => undefined,
    )
  }

  #addServices({ services, statuses, tasks }: Objects): void {
    const statusOf = new Map(statuses.map(status => [status.serviceId, status]))
    const tasksOf = grouped(tasks, ({ serviceId }) => [serviceId])
    for (const { id, spec, updateStatus } of services) {
      const labels = { service: spec?.annotations?.name ?? id, stack: stackOf(spec?.annotations) ?? '' }
      this.#gauges.add('service_tasks_desired', labels, statusOf.get(id)?.desiredTasks ?? 0)
      this.#gauges.add('service_tasks_running', labels, statusOf.get(id)?.runningTasks ?? 0)
      for (const [state, { length }] of grouped(tasksOf.get(id) ?? [], task => [stateOf(task)]))
        this.#gauges.add('service_tasks', { ...labels, state }, length)
      const failedMs = (tasksOf.get(id) ?? [])
        .filter(task => stateOf(task) === 'failed' || stateOf(task) === 'rejected')
        .reduce((ms, { status }) => Math.max(ms, status?.appliedAtMs ?? 0), 0)
      this.#gauges.add('service_failure_timestamp_seconds', labels, failedMs / 1000)
      if (updateStatus !== undefined)
        this.#gauges.add('service_update_state', { ...labels, state: updateStatus.state.replace('-', '_') }, 1)
    }
  }

  #addNodes({ nodes, tasks }: Objects): void {
    // As in the scheduler, a task holds its reservation until it has ended.
    const tasksOf = grouped(tasks.filter(isTaskLive), ({ nodeId }) => [nodeId])
    for (const { id, role, spec, description, status, managerStatus } of nodes) {
      const labels = { node: description?.hostname ?? '', node_id: id }
      const nodeTasks = tasksOf.get(id) ?? []
      const reserved = (what: 'nanoCpus' | 'memoryBytes'): number =>
        nodeTasks.reduce((sum, task) => sum + (task.spec?.resources?.reservations?.[what] ?? 0), 0)
      const version = description?.engineVersion ?? ''
      this.#gauges.add('node_info', { ...labels, role, availability: spec?.availability ?? '', version }, 1)
      this.#gauges.add('node_ready', labels, status?.state === 'ready')
      const disk = diskStateOf(description)?.level.replace('-', '_') ?? 'ok'
      this.#gauges.add('node_disk_state', { ...labels, state: disk }, 1)
      this.#gauges.add('node_tasks_running', labels, nodeTasks.filter(task => stateOf(task) === 'running').length)
      this.#gauges.add('node_cpu_cores', labels, (description?.resources?.nanoCpus ?? 0) / 1e9)
      this.#gauges.add('node_memory_bytes', labels, description?.resources?.memoryBytes ?? 0)
      this.#gauges.add('node_reserved_cpu_cores', labels, reserved('nanoCpus') / 1e9)
      this.#gauges.add('node_reserved_memory_bytes', labels, reserved('memoryBytes'))
      if (managerStatus !== undefined)
        this.#gauges.add('raft_peer_reachable', labels, managerStatus.reachability === 'reachable')
    }
  }

  #addVolumes({ volumes, nodes }: Objects): void {
    const nodeOf = new Map(nodes.map(node => [node.id, node]))
    for (const volume of volumes) {
      const labels = { volume: volumeName(volume), node: volume.hostname }
      const { copies, backup } = settingsOf(volume)
      this.#gauges.add('volume_state', { ...labels, state: volumeState(volume, nodeOf.get(volume.nodeId)) }, 1)
      if (copies > 0) {
        this.#gauges.add('volume_copy_timestamp_seconds', labels, (newestCopy(volume)?.atMs ?? 0) / 1000)
        this.#gauges.add('volume_copy_failures', labels, volume.copyFailure?.count ?? 0)
      }
      if (backup.secret === '') continue
      this.#gauges.add('volume_backup_timestamp_seconds', labels, (volume.backups?.last?.atMs ?? 0) / 1000)
      this.#gauges.add('volume_backup_failures', labels, volume.backups?.failure?.count ?? 0)
    }
  }

  #addCertificates({ secrets }: Objects): void {
    for (const { spec, certificate, earlierVersionOf } of secrets) {
      if (certificate === undefined || earlierVersionOf !== '') continue
      const labels = { secret: spec?.annotations?.name ?? '' }
      this.#gauges.add('certificate_expiry_timestamp_seconds', labels, certificate.notAfterMs / 1000)
      this.#gauges.add('certificate_order_failures', labels, certificate.failures)
    }
  }

  #addNetworks({ networks, services, tasks, nodes }: Objects): void {
    const tasksOf = grouped(tasks, task => task.networks.map(({ networkId }) => networkId))
    for (const each of networks) {
      const { Name: network = '', IPAM } = networkToJson(each)
      const addresses = clusterAddresses(each.id, { services, nodes, tasks: tasksOf.get(each.id) ?? [] })
      for (const [subnet, counts] of Object.entries(networkStatus(IPAM?.Config ?? [], addresses).IPAM.Subnets)) {
        this.#gauges.add('network_addresses_used', { network, subnet }, counts.IPsInUse)
        this.#gauges.add('network_addresses_free', { network, subnet }, counts.DynamicIPsAvailable)
      }
    }
  }
}

function grouped<T>(items: readonly T[], keysOf: (item: T) => readonly string[]): ReadonlyMap<string, readonly T[]> {
  const groups = new Map<string, T[]>()
  for (const item of items)
    for (const key of keysOf(item)) {
      const group = groups.get(key) ?? []
      group.push(item)
      groups.set(key, group)
    }
  return groups
}

export interface TroubleSources {
  readonly isLeader: () => Promise<boolean>
  readonly troubles: () => Promise<TroubleList | undefined>
  readonly clock: Clock
}

const TROUBLE_LABELS = ['id', 'kind', 'severity', 'subject'] as const
const TROUBLE_GAUGES = {
  troubles: ['The number of troubles that "shoal status" lists'],
  trouble_due: ['For each trouble: 1 once it has lasted long enough for a message, else 0', ...TROUBLE_LABELS],
  trouble_start_timestamp_seconds: ['Time at which a trouble began', ...TROUBLE_LABELS],
} as const

/** Metrics of the leader's troubles. Their texts are not used as labels: each change would start a new series. */
export class TroubleMetrics {
  readonly #gauges: GaugeSet<keyof typeof TROUBLE_GAUGES>
  readonly #sources: TroubleSources

  constructor(registry: Registry, sources: TroubleSources) {
    this.#gauges = new GaugeSet(registry, TROUBLE_GAUGES)
    this.#sources = sources
  }

  async refresh(): Promise<void> {
    const { isLeader, troubles, clock } = this.#sources
    const list = (await isLeader()) ? await troubles().catch(() => undefined) : undefined
    this.#gauges.clear()
    if (list === undefined) return
    this.#gauges.add('troubles', {}, list.troubles.length + list.omitted)
    for (const { id, kind, severity, subject, sinceMs, tellAfterMs } of list.troubles) {
      const labels = { id, kind, severity, subject: subject?.name ?? '' }
      this.#gauges.add('trouble_due', labels, clock.nowMs() >= sinceMs + tellAfterMs)
      this.#gauges.add('trouble_start_timestamp_seconds', labels, sinceMs / 1000)
    }
  }
}
