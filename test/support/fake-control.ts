import { encode, make } from '../../src/api/codec/codec.ts'
import type {
  ExplainPlacementResponse,
  ForecastNodesResponse,
  ServiceStatus,
  StoreEvent,
} from '../../src/api/generated/control.ts'
import type { ChangeStackResponse, StackChange } from '../../src/api/generated/stacks.ts'
import type { SubscribeLogsMessage } from '../../src/api/generated/logs.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { swarmStateError } from '../../src/api/swarm/swarm-state-error.ts'
import type {
  ControlBackend,
  ControlKind,
  ControlObjects,
  ControlSpecs,
  CreatableKind,
  StackCall,
  UpdateCall,
  WatchedChanges,
  WatchPosition,
  Written,
} from '../../src/http/routes/control-backend.ts'
import type { Filters } from '../../src/api/engine/filters.ts'

const NOW_MS = 1_767_225_600_000

/** A control service that keeps objects in memory and has every replica running at once. */
export class FakeControl implements ControlBackend {
  readonly #objects: { [K in ControlKind]: Map<string, ControlObjects[K]> } = {
    node: new Map(),
    service: new Map(),
    task: new Map(),
    network: new Map(),
    secret: new Map(),
    config: new Map(),
    cluster: new Map(),
    stack: new Map(),
    volume: new Map(),
    clustervolume: new Map(),
  }
  readonly #listeners = new Set<(event: StoreEvent) => void>()
  #version = 10
  isManager = false
  logs: SubscribeLogsMessage[] = []
  readonly updates: UpdateCall<keyof ControlSpecs>[] = []

  /** Makes this node the manager of a swarm of one. */
  init(spec: ControlSpecs['cluster']): string {
    this.isManager = true
    const id = this.#id()
    this.#objects.node.set(
      id,
      make('Node', {
        id,
        meta: this.#meta(),
        role: 'manager',
        spec: { role: 'manager', annotations: {} },
        status: { state: 'ready', addr: '10.0.0.1' },
        description: {
          hostname: 'testhost',
          platform: { architecture: 'x86_64', os: 'linux' },
          resources: { nanoCpus: 2e9, memoryBytes: 2 ** 30 },
          engineVersion: '0.1.0',
          capability: 3,
          tlsInfo: { trustRootPem: 'PEM' },
        },
        managerStatus: { leader: true, reachability: 'reachable', addr: '10.0.0.1:2377' },
      }),
    )
    this.#objects.cluster.set(
      'c1',
      make('Cluster', {
        id: 'c1',
        meta: this.#meta(),
        spec,
        rootCa: { joinTokens: { worker: 'SWMTKN-1-w', manager: 'SWMTKN-1-m' } },
        addressPool: ['10.0.0.0/8'],
        subnetSize: 24,
        unlockKey: 'SWMKEY-1-x',
      }),
    )
    return id
  }

  async get<K extends ControlKind>(kind: K, ref: string): Promise<ControlObjects[K]> {
    this.#check()
    const all = [...this.#objects[kind].values()] as ControlObjects[K][]
    const found =
      all.find(({ id }) => id === ref) ??
      all.find(object => nameOf(object) === ref) ??
      all.find(({ id }) => id.startsWith(ref))
    if (found === undefined) throw new ShoalError('not-found', 'no-such-object', `${kind} ${ref} not found`)
    return found
  }

  async list<K extends ControlKind>(kind: K, filters: Filters): Promise<readonly ControlObjects[K][]> {
    this.#check()
    return [...(this.#objects[kind].values() as Iterable<ControlObjects[K]>)].filter(object =>
      Object.entries(filters).every(([name, values]) => matches(object, name, values)),
    )
  }

  async create<K extends CreatableKind>(kind: K, spec: ControlSpecs[K]): Promise<Written<ControlObjects[K]>> {
    this.#check()
    const name = spec.annotations?.name ?? ''
    if ([...this.#objects[kind].values()].some(object => nameOf(object) === name)) {
      throw new ShoalError(
        'already-exists',
        'name-conflict',
        `name conflicts with an existing object: ${kind} ${name} already exists`,
      )
    }
    const blob = (kind === 'secret' || kind === 'config') && { outdatedServices: {} }
    const object = { id: this.#id(), meta: this.#meta(), spec, ...blob } as unknown as ControlObjects[K]
    this.#objects[kind].set(object.id, object)
    this.#emit('create', kind, object)
    if (kind === 'service') this.#spread(object as ControlObjects['service'])
    return { object, warnings: [] }
  }

  async update<K extends keyof ControlSpecs>(call: UpdateCall<K>): Promise<Written<ControlObjects[K]>> {
    this.#check()
    this.updates.push(call)
    const old = await this.get(call.kind, call.id)
    if (call.version !== old.meta?.version) throw new ShoalError('unknown', 'out-of-sequence', 'update out of sequence')
    const object = {
      ...old,
      meta: this.#meta(),
      ...(call.spec === undefined ? {} : { spec: call.spec }),
    } as ControlObjects[K]
    this.#objects[call.kind].set(old.id, object)
    this.#emit('update', call.kind, object, old)
    if (call.kind === 'service') this.#spread(object as ControlObjects['service'])
    return { object, warnings: [] }
  }

  async remove(kind: ControlKind, ref: string): Promise<void> {
    const old = await this.get(kind, ref)
    const { id } = old
    this.#objects[kind].delete(id)
    if (kind === 'service')
      for (const task of this.#objects.task.values()) if (task.serviceId === id) this.#objects.task.delete(task.id)
    this.#emit('remove', kind, old)
  }

  asDeployer(): ControlBackend {
    return this
  }

  async explainPlacement(ref: string): Promise<ExplainPlacementResponse> {
    const task = await this.get('task', ref)
    return { taskId: task.id, summary: 'runs', nodes: [], staleMs: 0 }
  }

  /** Knows services alone. */
  async planStack({ content }: StackCall): Promise<ChangeStackResponse> {
    this.#check()
    const names = (content?.services ?? []).map(({ annotations }) => annotations?.name ?? '')
    const changes = names.map(name => make('StackChange', { kind: 'service', action: 'create', name }))
    return { planId: 'plan', revision: 0, changes }
  }
  async deployStack(call: StackCall): Promise<ChangeStackResponse> {
    for (const spec of call.content?.services ?? []) await this.create('service', spec)
    return { ...(await this.planStack(call)), revision: 1 }
  }
  async forecastNodes(): Promise<ForecastNodesResponse> {
    return { stranded: [] }
  }

  async reportRollout(): Promise<{ readonly replacedBy: number }> {
    this.#check()
    return { replacedBy: 0 }
  }
  async removeStack(name: string): Promise<readonly StackChange[]> {
    const services = await this.list('service', { label: [`com.docker.stack.namespace=${name}`] })
    for (const { id } of services) await this.remove('service', id)
    return services.map(({ id }) => make('StackChange', { kind: 'service', action: 'remove', id }))
  }

  async listWithStatuses(
    filters: Filters,
  ): Promise<{ readonly services: readonly ControlObjects['service'][]; readonly statuses: readonly ServiceStatus[] }> {
    const services = await this.list('service', filters)
    return { services, statuses: await this.serviceStatuses(services.map(({ id }) => id)) }
  }

  async serviceStatuses(ids: readonly string[]): Promise<readonly ServiceStatus[]> {
    return ids.map(serviceId => {
      const running = [...this.#objects.task.values()].filter(task => task.serviceId === serviceId).length
      return { serviceId, runningTasks: running, desiredTasks: running, completedTasks: 0, vacantNodeIds: [] }
    })
  }

  async *watch(_resume: WatchPosition | undefined, signal: AbortSignal): AsyncIterable<WatchedChanges> {
    this.#check()
    const queue: StoreEvent[] = []
    let wake = (): void => {}
    const listener = (event: StoreEvent): void => {
      queue.push(event)
      wake()
    }
    this.#listeners.add(listener)
    try {
      while (!signal.aborted) {
        for (const event of queue.splice(0)) yield { events: [event], version: this.#version, clusterId: 'cluster' }
        if (queue.length > 0) continue
        await new Promise<void>(resolve => {
          wake = resolve
          signal.addEventListener('abort', () => resolve(), { once: true })
        })
      }
    } finally {
      this.#listeners.delete(listener)
    }
  }

  async *subscribeLogs(): AsyncIterable<Uint8Array> {
    for (const message of this.logs) yield encode('SubscribeLogsMessage', message)
  }

  #check(): void {
    if (!this.isManager) throw swarmStateError('inactive')
  }

  #spread(service: ControlObjects['service']): void {
    for (const task of [...this.#objects.task.values()])
      if (task.serviceId === service.id) this.#objects.task.delete(task.id)
    const node = [...this.#objects.node.keys()][0] ?? ''
    for (let slot = 1; slot <= (service.spec?.replicated?.replicas ?? 1); slot++) {
      const id = this.#id()
      this.#objects.task.set(
        id,
        make('Task', {
          id,
          meta: this.#meta(),
          spec: service.spec?.task,
          serviceId: service.id,
          serviceAnnotations: service.spec?.annotations,
          slot,
          nodeId: node,
          desiredState: 'running',
          annotations: { name: `${service.spec?.annotations?.name}.${slot}.${id}` },
          status: {
            state: 'running',
            timestampMs: NOW_MS,
            message: 'started',
            container: { containerId: 'c'.repeat(64), pid: 1 },
          },
          networks: (service.spec?.task?.networks ?? []).map(({ target }) => ({
            networkId: target,
            addresses: ['10.0.1.2/24'],
          })),
        }),
      )
    }
  }

  #emit(action: StoreEvent['action'], kind: ControlKind, object: unknown, old?: unknown): void {
    const event = {
      action,
      object: { [kind]: object },
      ...(old === undefined ? {} : { oldObject: { [kind]: old } }),
      atMs: NOW_MS,
    } as StoreEvent
    for (const listener of this.#listeners) listener(event)
  }

  #meta(): { version: number; createdAtMs: number; updatedAtMs: number } {
    return { version: ++this.#version, createdAtMs: NOW_MS, updatedAtMs: NOW_MS }
  }
  #id(): string {
    return (++this.#version).toString(36).padStart(25, '0')
  }
}

function nameOf(object: ControlObjects[ControlKind]): string {
  if ('description' in object) return object.description?.hostname ?? ''
  return (object.spec as { readonly annotations?: { readonly name: string } } | undefined)?.annotations?.name ?? ''
}

function matches(object: ControlObjects[ControlKind], name: string, values: readonly string[]): boolean {
  const task = object as ControlObjects['task']
  if (name === 'service') return values.includes(task.serviceId)
  if (name === 'node') return values.includes(task.nodeId)
  if (name === 'id') return values.some(value => object.id.startsWith(value))
  if (name === 'name') return values.some(value => nameOf(object).startsWith(value))
  if (name === 'label') {
    const labels =
      task.serviceAnnotations?.labels ??
      (object.spec as { readonly annotations?: { readonly labels: Readonly<Record<string, string>> } } | undefined)
        ?.annotations?.labels ??
      {}
    return values.every(value =>
      value.includes('=') ? labels[value.split('=')[0] ?? ''] === value.split('=')[1] : Object.hasOwn(labels, value),
    )
  }
  return true
}
