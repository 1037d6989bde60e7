import type { Node, Task } from '../../src/api/generated/objects.ts'
import type { GenericResource } from '../../src/api/generated/specs.ts'
import { gpuDemandOf, isGpu, isGpuKind } from '../../src/api/swarm/host/gpus.ts'
import { isTaskDesired } from '../../src/api/swarm/task-state.ts'
import { GenericPool } from './generic-resources.ts'
import { GpuPool } from './gpu-pool.ts'
import { hostPortsOf } from './host-ports.ts'

/** Failures older than this no longer count against a node. */
const FAILURE_MEMORY_MS = 5 * 60_000

/** A node with the resources that its tasks use. */
export class NodeLoad {
  /** May be replaced by a later version with the same description. */
  node: Node
  readonly generic: GenericPool
  readonly gpus: GpuPool
  nanoCpusFree: number
  memoryBytesFree: number
  /** Tasks that are desired to run there. */
  tasksTotal = 0
  readonly #byService = new Map<string, number>()
  readonly #hostPorts = new Map<string, number>()
  /** Times of task failures, by group and task id. */
  readonly #failures = new Map<string, Map<string, number>>()

  constructor(node: Node) {
    this.node = node
    const resources = node.description?.resources
    this.nanoCpusFree = resources?.nanoCpus ?? 0
    this.memoryBytesFree = (resources?.memoryBytes ?? 0) - (node.description?.reservedMemoryBytes ?? 0)
    this.generic = new GenericPool(resources?.generic ?? [])
    this.gpus = new GpuPool(resources?.generic ?? [])
  }

  /** The reservations that `generic` has to serve: on a node with GPUs, all but those of GPUs. */
  withoutGpus(wanted: readonly GenericResource[]): readonly GenericResource[] {
    return this.gpus.isEmpty ? wanted : wanted.filter(({ kind }) => !isGpuKind(kind))
  }

  /** Chooses the generic resources and GPUs for a task that fits; add() claims them. */
  chooseResources({ spec }: Task): readonly GenericResource[] {
    const generic = this.generic.choose(this.withoutGpus(spec?.resources?.reservations?.generic ?? []))
    const demand = gpuDemandOf(spec)
    return demand === undefined ? generic : [...generic, ...this.gpus.choose(demand)]
  }

  /** Counts a task that has not ended. Its reservations are held until it ends, even while it is being stopped. */
  add(task: Task): void {
    this.#reserve(task, 1)
    this.generic.take(task.genericResources)
  }

  /** Undoes add(). */
  remove(task: Task): void {
    this.#reserve(task, -1)
    this.generic.give(task.genericResources.filter(resource => !isGpu(resource)))
  }

  #reserve(task: Task, times: 1 | -1): void {
    const reserved = task.spec?.resources?.reservations
    this.nanoCpusFree -= times * (reserved?.nanoCpus ?? 0)
    this.memoryBytesFree -= times * (reserved?.memoryBytes ?? 0)
    this.gpus.count(task, times)
    for (const port of hostPortsOf(task)) addTo(this.#hostPorts, port, times)
    if (isTaskDesired(task)) this.count(task, times)
  }

  /** Counts a task for spreading and limits, without its reservations. */
  count(task: Task, times: 1 | -1): void {
    this.tasksTotal += times
    addTo(this.#byService, task.serviceId, times)
  }

  tasksOfService(serviceId: string): number {
    return this.#byService.get(serviceId) ?? 0
  }
  /** Each service with tasks on the node, and their number. */
  services(): Iterable<readonly [serviceId: string, tasks: number]> {
    return this.#byService
  }
  usesHostPort(port: string): boolean {
    return this.#hostPorts.has(port)
  }

  /** Records a failure of a task of `group` on the node. */
  addFailure(group: string, taskId: string, atMs: number): void {
    const failures = this.#failures.get(group) ?? new Map<string, number>()
    this.#failures.set(group, failures.set(taskId, atMs))
  }
  removeFailure(group: string, taskId: string): void {
    const failures = this.#failures.get(group)
    failures?.delete(taskId)
    if (failures?.size === 0) this.#failures.delete(group)
  }
  /** Drops failures that are too old. */
  forgetFailures(nowMs: number): void {
    for (const [group, failures] of this.#failures)
      for (const [taskId, atMs] of failures) if (atMs + FAILURE_MEMORY_MS < nowMs) this.removeFailure(group, taskId)
  }
  failuresOf(group: string): number {
    return this.#failures.get(group)?.size ?? 0
  }
}

/** Adds to a count, and removes it at zero. */
export function addTo(counts: Map<string, number>, key: string, times: number): void {
  const count = (counts.get(key) ?? 0) + times
  if (count === 0) counts.delete(key)
  else counts.set(key, count)
}
