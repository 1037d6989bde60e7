import type { ContainerUsage } from '../../../agent/exec/container-usage.ts'
import type { Controller } from '../../../agent/exec/controller.ts'
import { refOf, type Dependency, type DependencyRef, type Executor, wholeTable } from '../../../agent/exec/executor.ts'
import { nodeDescription } from '../../../agent/exec/node-description.ts'
import { driversWith } from '../../../agent/engine/drivers.ts'
import type { NetworkTable } from '../../../src/api/generated/dispatcher.ts'
import type { NodeDescription, Task } from '../../../src/api/generated/objects.ts'
import { FULL_VERSION } from '../../../src/base/version.ts'
import type { Host } from './host.ts'
import type { World } from './world.ts'

export const HOST_MEMORY_GB = 8

/** The agent's executor on a simulated host. It applies the table of a network at once. */
export class SimExecutor implements Executor {
  /** By id. */
  readonly dependencies = new Map<string, Dependency>()
  readonly createController: (task: Task) => Controller
  readonly #world: World
  readonly #host: Host
  readonly #watchers = new Set<() => void>()

  constructor(world: World, host: Host, createController: (task: Task) => Controller) {
    this.#world = world
    this.#host = host
    this.createController = createController
  }

  get tables(): readonly NetworkTable[] {
    return [...this.dependencies.values()].flatMap(each => (each.kind === 'network' ? each.value : []))
  }

  async describe(): Promise<NodeDescription> {
    const { name, diskProblem } = this.#host
    const plain = nodeDescription({
      hostname: name,
      architecture: 'x86_64',
      cpus: 4,
      memoryBytes: HOST_MEMORY_GB * 2 ** 30,
      engineVersion: FULL_VERSION,
      engineLabels: {},
      drivers: driversWith(['local']),
      genericResources: [],
      dataAddress: `192.0.2.${name.slice(1)}`,
      diskProblem,
    })
    return this.#world.observers.reduce((all, observer) => observer.describe?.(this.#host, all) ?? all, plain)
  }

  configure(): void {
    // Simulated containers use no templates.
  }

  provide(sent: Dependency): void {
    const { id } = refOf(sent)
    const before = this.tables.find(({ networkId }) => networkId === id)
    const dependency = sent.kind === 'network' ? { ...sent, value: wholeTable(sent.value, before) } : sent
    this.dependencies.set(id, dependency)
    for (const observer of this.#world.observers) observer.onProvide?.(this.#host, dependency)
    if (dependency.kind === 'network') for (const watcher of this.#watchers) watcher()
  }

  withdraw({ id }: DependencyRef): void {
    this.dependencies.delete(id)
  }

  provided(): readonly DependencyRef[] {
    return [...this.dependencies.values()].map(refOf)
  }

  held(): readonly Dependency[] {
    return [...this.dependencies.values()]
  }

  /** Each container uses half a core while it serves. */
  async usage(containerId: string): Promise<ContainerUsage | undefined> {
    const servedMs = this.#host.containers.get(containerId)?.servedMs
    return servedMs === undefined ? undefined : { cpuUs: 1 + Math.round(servedMs * 500), memoryBytes: 2 ** 26 }
  }

  networkRevisions(): ReadonlyMap<string, number> {
    return new Map(this.tables.map(({ networkId, revision }) => [networkId, revision]))
  }

  watchNetworks(callback: () => void): () => void {
    this.#watchers.add(callback)
    return () => this.#watchers.delete(callback)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // The containers belong to the host.
  }
}
