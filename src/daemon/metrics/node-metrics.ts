import { Counter, Gauge, type Registry } from 'prom-client'
import type { ProxyStats } from '../../../agent/haproxy/proxy-stats.ts'
import type { ManagerStatusResponse } from '../../api/generated/control.ts'
import type { NodeLoad } from '../../api/generated/load.ts'
import type { TaskDisk } from '../task-disks/task-disk-watch.ts'
import { GaugeSet } from './gauge-set.ts'

export interface NodeSources {
  /** Undefined without a manager that responds. */
  readonly managerStatus: () => Promise<ManagerStatusResponse | undefined>
  readonly load: () => NodeLoad | undefined
  readonly taskDisks: () => readonly TaskDisk[]
  /** Labels of the running containers. */
  readonly taskLabels: () => readonly Readonly<Record<string, string>>[]
}

const GAUGES = {
  host_cpu_cores: ['CPU cores in use on this host'],
  host_memory_used_bytes: ['Memory of this host that is not available'],
  host_disk_used_ratio: ["Used share of the data root's file system"],
  task_disk_size_bytes: ["Size of a file system that containers write to, other than the data root's", 'mountpoint'],
  task_disk_free_bytes: ['Free space of such a file system, without what is reserved for root', 'mountpoint'],
  task_disk_inodes: ['Inodes of such a file system, if it has a limit', 'mountpoint'],
  task_disk_free_inodes: ['Free inodes of such a file system, if it has a limit', 'mountpoint'],
  task_cpu_cores: ["CPU cores in use by this node's tasks", 'service', 'slot'],
  task_memory_bytes: ["Memory of this node's tasks, without inactive page cache", 'service', 'slot'],
  raft_term: ['The election term that this manager knows'],
  raft_has_leader: ['Whether this manager knows a leader'],
  raft_is_leader: ['Whether this manager is the leader'],
  raft_commit_index: ['The last log entry that this manager knows to be committed'],
  raft_applied_index: ['The last log entry that this manager has applied to its store'],
  raft_peers: ['The number of managers in the consensus group, including this one'],
} as const

/** The load of this host and its tasks, and its manager's view of consensus. */
export class NodeMetrics {
  readonly #gauges: GaugeSet<keyof typeof GAUGES>
  readonly #sources: NodeSources

  constructor(registry: Registry, sources: NodeSources) {
    this.#gauges = new GaugeSet(registry, GAUGES)
    this.#sources = sources
  }

  async refresh(): Promise<void> {
    const [status, load] = [await this.#sources.managerStatus(), this.#sources.load()]
    this.#gauges.clear()
    if (status !== undefined) this.#addRaft(status)
    if (load !== undefined) this.#addLoad(load)
    for (const disk of this.#sources.taskDisks()) this.#addDisk(disk)
  }

  #addDisk({ mountPoint: mountpoint, bytes, inodes }: TaskDisk): void {
    if (bytes.total > 0) {
      this.#gauges.add('task_disk_size_bytes', { mountpoint }, bytes.total)
      this.#gauges.add('task_disk_free_bytes', { mountpoint }, bytes.free)
    }
    if (inodes.total > 0) {
      this.#gauges.add('task_disk_inodes', { mountpoint }, inodes.total)
      this.#gauges.add('task_disk_free_inodes', { mountpoint }, inodes.free)
    }
  }

  #addRaft(status: ManagerStatusResponse): void {
    this.#gauges.add('raft_term', {}, status.term)
    this.#gauges.add('raft_has_leader', {}, status.hasLeader)
    this.#gauges.add('raft_is_leader', {}, status.leader)
    this.#gauges.add('raft_commit_index', {}, status.commitIndex)
    this.#gauges.add('raft_applied_index', {}, status.appliedIndex)
    this.#gauges.add('raft_peers', {}, status.peers)
  }

  #addLoad({ microCpus, memoryBytes, diskPermille, tasks }: NodeLoad): void {
    this.#gauges.add('host_cpu_cores', {}, microCpus / 1e6)
    this.#gauges.add('host_memory_used_bytes', {}, memoryBytes)
    this.#gauges.add('host_disk_used_ratio', {}, diskPermille / 1000)
    const byId = new Map(this.#sources.taskLabels().map(labels => [labels['com.docker.swarm.task.id'], labels]))
    for (const task of tasks) {
      const { 'com.docker.swarm.service.name': service, 'com.docker.swarm.task.name': name = '' } =
        byId.get(task.taskId) ?? {}
      if (service === undefined) continue
      // Label by slot, because a task id would start a new series at each restart. Tasks of global services have no
      // slot number, and get 0.
      const slot = /\.(\d{1,10})\.[^.]+$/.exec(name)?.[1] ?? '0'
      this.#gauges.add('task_cpu_cores', { service, slot }, task.microCpus / 1e6)
      this.#gauges.add('task_memory_bytes', { service, slot }, task.memoryBytes)
    }
  }
}

/** Metrics of this host's HTTP ingress. A configuration reload resets the counters, as a restart would. */
export class HttpMetrics {
  readonly #read: () => Promise<ProxyStats | undefined>
  readonly #connections: Gauge
  readonly #responses: Counter
  readonly #received: Counter
  readonly #sent: Counter

  constructor(registry: Registry, read: () => Promise<ProxyStats | undefined>) {
    this.#read = read
    const counter = (name: string, help: string, ...labelNames: string[]): Counter =>
      new Counter({ name: `shoal_http_${name}`, help, labelNames: ['service', ...labelNames], registers: [registry] })
    this.#connections = new Gauge({
      name: 'shoal_http_connections',
      help: 'The number of open connections of clients to the HTTP ingress of this node',
      registers: [registry],
    })
    this.#responses = counter('responses_total', 'The number of responses by the class of their status', 'code')
    this.#received = counter('received_bytes_total', 'The number of bytes received from clients')
    this.#sent = counter('sent_bytes_total', 'The number of bytes sent to clients')
  }

  async refresh(): Promise<void> {
    const figures = await this.#read()
    for (const counter of [this.#responses, this.#received, this.#sent]) counter.reset()
    this.#connections.set(figures?.connections ?? 0)
    for (const [service, { responses, receivedBytes, sentBytes }] of figures?.services ?? []) {
      for (const [code, count] of responses) this.#responses.inc({ service, code }, count)
      this.#received.inc({ service }, receivedBytes)
      this.#sent.inc({ service }, sentBytes)
    }
  }
}
