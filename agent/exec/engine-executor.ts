import type { Config, Node, NodeDescription, Secret, Task } from '../../src/api/generated/objects.ts'
import { ownersOf } from '../../src/api/swarm/host/sidecars.ts'
import type { Clock } from '../../src/base/clock.ts'
import { KeyedMutex } from '../../src/base/async/keyed-mutex.ts'
import type { Logger } from '../../src/base/logger.ts'
import type { Engine } from '../engine/engine.ts'
import { AttachmentController } from './attachment-controller.ts'
import type { PortProbe } from './port-check.ts'
import { ContainerController } from './container-controller.ts'
import { containerUsage, type ContainerUsage } from './container-usage.ts'
import type { Controller } from './controller.ts'
import type { Dependency, DependencyRef, Executor } from './executor.ts'
import type { IngressProxy, TaskAssets, VolumeGate } from './feature-hooks.ts'
import { NetworkProgrammer } from './network-programmer.ts'
import type { PlainAttachments } from './plain-attachments.ts'
import type { TaskImages } from './pull-image.ts'
import { SidecarController } from './sidecar-controller.ts'
import type { TaskFileStore } from './task-files.ts'
import { StartLimiter } from '../engine/start-limiter.ts'
import type { WorkProbes } from './work-watch.ts'

export interface EngineExecutorOptions {
  readonly engine: Engine
  readonly files: TaskFileStore
  /** Called every few seconds. See nodeDescription(). */
  readonly describe: () => Promise<NodeDescription>
  /** Absent: images are not pulled. */
  readonly images?: TaskImages
  /** Absent: plain containers cannot join cluster networks. */
  readonly attachments?: PlainAttachments
  /** Absent: no task has sticky volumes. */
  readonly volumes?: VolumeGate
  /** Absent: no HTTP ingress. */
  readonly proxy?: IngressProxy
  readonly assets?: TaskAssets
  /** Absent: no task waits for its ports. */
  readonly ports?: PortProbe
  /** Absent: no task is seen to work on its data. */
  readonly work?: WorkProbes
  /** Adds steps to a container's controller, such as mounting cluster volumes. */
  readonly wrapController?: (task: Task, controller: Controller) => Controller
  readonly clock: Clock
  readonly logger: Logger
}

/** Runs tasks as containers of the engine. Does not own the engine. */
export class EngineExecutor implements Executor {
  readonly #options: EngineExecutorOptions
  readonly #networks: NetworkProgrammer
  readonly #turns: StartLimiter
  readonly #volumeStarts = new KeyedMutex()
  readonly #stopping = new Set<string>()
  readonly #secrets = new Map<string, Secret>()
  readonly #configs = new Map<string, Config>()
  #node: Node | undefined

  constructor(options: EngineExecutorOptions) {
    this.#options = options
    this.#turns = new StartLimiter(options.clock)
    this.#networks = new NetworkProgrammer({
      engine: options.engine.networks,
      clock: options.clock,
      logger: options.logger,
      proxy: options.proxy,
      assets: options.assets,
      secrets: this.#secrets,
    })
  }

  describe(): Promise<NodeDescription> {
    return this.#options.describe()
  }

  configure(node: Node): void {
    this.#node = node
  }

  createController(task: Task): Controller {
    const { engine, files, images, attachments, clock, logger } = this.#options
    if (task.spec?.attachment !== undefined && attachments !== undefined)
      return new AttachmentController(task, { engine, attachments, networks: this.#networks })
    const Kind = ownersOf(task.spec, task.serviceAnnotations).length > 0 ? SidecarController : ContainerController
    const controller = new Kind(task, {
      engine,
      files,
      clock,
      logger,
      networks: this.#networks,
      turns: this.#turns,
      volumeStarts: this.#volumeStarts,
      stopping: this.#stopping,
      work: this.#options.work,
      volumes: this.#options.volumes,
      ports: this.#options.ports,
      assets: this.#options.assets,
      node: () => this.#node,
      secrets: { secret: id => this.#secrets.get(id), config: id => this.#configs.get(id) },
      ...(images === undefined ? {} : { images }),
    })
    return this.#options.wrapController?.(task, controller) ?? controller
  }

  provide(dependency: Dependency): void {
    switch (dependency.kind) {
      case 'secret':
        this.#secrets.set(dependency.value.id, dependency.value)
        this.#networks.secretsChanged()
        return
      case 'config':
        this.#configs.set(dependency.value.id, dependency.value)
        return
      case 'network':
        this.#networks.put(dependency.value)
        return
    }
  }

  withdraw({ kind, id }: DependencyRef): void {
    switch (kind) {
      case 'secret':
        this.#secrets.delete(id)
        this.#networks.secretsChanged()
        return
      case 'config':
        this.#configs.delete(id)
        return
      case 'network':
        this.#networks.remove(id)
        return
    }
  }

  provided(): readonly DependencyRef[] {
    const refs = (kind: DependencyRef['kind'], ids: Iterable<string>): readonly DependencyRef[] =>
      [...ids].map(id => ({ kind, id }))
    return [
      ...refs('secret', this.#secrets.keys()),
      ...refs('config', this.#configs.keys()),
      ...refs('network', this.#networks.ids()),
    ]
  }

  held(): readonly Dependency[] {
    return [
      ...Array.from(this.#secrets.values(), value => ({ kind: 'secret', value }) as const),
      ...Array.from(this.#configs.values(), value => ({ kind: 'config', value }) as const),
      ...this.#networks.tables().map(value => ({ kind: 'network', value }) as const),
    ]
  }

  usage(containerId: string): Promise<ContainerUsage | undefined> {
    return containerUsage(this.#options.engine.containers, containerId)
  }

  networkRevisions(): ReadonlyMap<string, number> {
    return this.#networks.revisions()
  }

  watchNetworks(callback: () => void): () => void {
    return this.#networks.watch(callback)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#networks[Symbol.asyncDispose]()
  }
}
