/** The leader's real loops for sticky volumes on a fake clock, with nodes that are models. */
import { ReconcileLoop } from '../../manager/loop.ts'
import { Allocator } from '../../manager/allocator/allocator.ts'
import { resumeTasks } from '../../manager/orchestrator/resume-tasks.ts'
import { ServiceReconciler } from '../../manager/orchestrator/service-reconciler.ts'
import { TaskReaper } from '../../manager/orchestrator/task-reaper.ts'
import { Scheduler } from '../../manager/scheduler/scheduler.ts'
import type { ReplicatedStore } from '../../manager/store/replicated-store.ts'
import { createTestStore } from '../../manager/store/test-store.ts'
import type { NodeReport } from '../../src/features/volumes/manager/node-inventories.ts'
import { VolumeService } from '../../src/features/volumes/manager/volume-service.ts'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import { CAPABILITY } from '../../src/api/swarm/capability.ts'
import type { Node, Service, Task, TaskState, Volume } from '../../src/api/generated/objects.ts'
import { isTaskDesired, occupiesNode, stateOf } from '../../src/api/swarm/task-state.ts'
import { settingsOf } from '../../src/api/swarm/volume/volume-labels.ts'
import type {
  MoveVolumeRequest,
  ReportTransferRequest,
  UseVolumeRequest,
  VolumeInventory,
} from '../../src/api/generated/volumes.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { createId } from '../../src/base/ids.ts'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { SeededRandom } from '../../src/platform/clock/seeded-random.ts'
import { MemoryLogger } from '../../src/platform/log/memory-logger.ts'

const STEP_MS = 500
const DOWN_AFTER_MS = 3_000

/** A node's own knowledge, which is old while it is cut off. */
export class ModelNode {
  cutAtMs: number | undefined
  /** Names of the volumes without a record that it reports. */
  plain: readonly string[] = []
  /** Running containers by task id: the volumes that each writes, and the end of its lease. */
  readonly containers = new Map<string, { readonly volumeIds: readonly string[]; untilMs: number }>()
  /** By volume id: the epoch on disk, and the number of writes that the data has. */
  readonly disk = new Map<string, { epoch: number; writes: number }>()
  /** By volume and tree id: the number of writes. */
  readonly trees = new Map<string, number>()
}

export function stickyService(
  name: string,
  sources: readonly string[],
  more: Draft<Service['spec']> = {},
): Draft<Service> {
  const mounts = sources.map(source => ({ type: 'volume' as const, source, target: `/${source}` }))
  const task = { ...more.task, container: { image: 'db', mounts } }
  const annotations = { ...more.annotations, name }
  return { id: name, hasStickyVolumes: true, spec: { replicated: { replicas: 1 }, ...more, annotations, task } }
}

export class VolumeWorld implements AsyncDisposable {
  readonly nodes = new Map<string, ModelNode>()
  readonly random: SeededRandom
  readonly logger = new MemoryLogger()
  /** Asked before each step of a node, which is left out if it says no. */
  isOnTime = (): boolean => true
  readonly store: ReplicatedStore
  readonly clock: FakeClock
  #leader: { readonly volumes: VolumeService; readonly parts: readonly AsyncDisposable[] }

  static async create(nodeIds: readonly string[], services: readonly Draft<Service>[], seed = 1): Promise<VolumeWorld> {
    const clock = new FakeClock()
    const nodes = nodeIds.map((id): Draft<Node> => ({
      id,
      status: { state: 'ready' },
      spec: { availability: 'active' },
      description: { hostname: id, capability: CAPABILITY },
    }))
    const objects = [...nodes.map(node => ({ node })), ...services.map(service => ({ service }))]
    const { store } = await createTestStore({ objects, nowMs: () => clock.nowMs() })
    return new VolumeWorld(store, clock, seed)
  }

  private constructor(store: ReplicatedStore, clock: FakeClock, seed: number) {
    this.store = store
    this.clock = clock
    this.random = new SeededRandom(seed)
    for (const { id } of store.view().list('node')) this.nodes.set(id, new ModelNode())
    this.#leader = this.#lead()
  }

  get volumes(): VolumeService {
    return this.#leader.volumes
  }

  /** The desired tasks as "service.slot@node", or with the reason why they have no node. */
  places(): readonly string[] {
    const tasks = this.store.view().list('task').filter(isTaskDesired)
    return tasks
      .map(task => `${task.serviceId}.${task.slot}${task.nodeId === '' ? `: ${task.status?.err}` : `@${task.nodeId}`}`)
      .sort()
  }

  async changeLeader(): Promise<void> {
    await this[Symbol.asyncDispose]()
    this.#leader = this.#lead()
  }

  async move(request: Draft<MoveVolumeRequest>): Promise<void> {
    await this.volumes.move(make('MoveVolumeRequest', request), new AbortController().signal)
  }

  async use(request: Draft<UseVolumeRequest>): Promise<void> {
    await this.volumes.use(make('UseVolumeRequest', request), new AbortController().signal)
  }

  /** The node tells the leader which volumes it has. */
  report(id: string, inventory: Draft<VolumeInventory>): void {
    const node = this.nodes.get(id)
    if (node !== undefined) node.plain = inventory.plain ?? []
    this.volumes.inventories.record(id, reportOf(inventory))
  }

  async scale(id: string, replicas: number): Promise<void> {
    await this.change('service', id, ({ spec }) => ({ spec: { ...spec, replicated: { replicas } } }))
    await this.run(3_000)
  }

  async add(...services: readonly Draft<Service>[]): Promise<void> {
    await this.store.update(tx => services.forEach(service => tx.create('service', make('Service', service))))
    await this.run(3_000)
  }

  async change<K extends 'node' | 'service'>(
    kind: K,
    id: string,
    change: (object: K extends 'node' ? Node : Service) => object,
  ): Promise<void> {
    await this.store.update(tx => {
      const object = tx.get(kind, id) as K extends 'node' ? Node : Service
      tx.update(kind, { ...object, ...change(object) } as never)
    })
  }

  async setAvailability(id: string, availability: 'active' | 'drain'): Promise<void> {
    await this.change('node', id, ({ spec }) => ({ spec: { ...spec, availability } }))
  }

  cut(id: string): void {
    const node = this.nodes.get(id)
    if (node !== undefined) node.cutAtMs ??= this.clock.nowMs()
  }

  async mend(id: string): Promise<void> {
    const model = this.nodes.get(id)
    if (model !== undefined) model.cutAtMs = undefined
    this.report(id, { plain: model?.plain ?? [] })
    await this.store.update(tx => {
      const node = tx.get('node', id)
      if (node?.status?.state !== 'down') return
      resumeTasks(tx, node)
      tx.update('node', { ...node, downSinceMs: 0, status: { ...node.status, state: 'ready' } })
    })
  }

  /** @param afterStep checks invariants */
  async run(ms: number, afterStep: () => void = () => {}): Promise<void> {
    for (let passedMs = 0; passedMs < ms; passedMs += STEP_MS) {
      await this.clock.advance(STEP_MS)
      for (const [id, node] of this.nodes) await this.#step(id, node)
      afterStep()
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const part of this.#leader.parts) await part[Symbol.asyncDispose]()
  }

  #lead(): { readonly volumes: VolumeService; readonly parts: readonly AsyncDisposable[] } {
    const { store, clock, random, logger } = this
    const volumes = new VolumeService({ store, clock, random, logger })
    const reconcilers = [new ServiceReconciler({ createId: () => createId(random) }), new Allocator(), new TaskReaper()]
    const parts = [
      ...[...reconcilers, volumes.reconciler].map(
        reconciler => new ReconcileLoop({ store, reconciler, clock, logger }),
      ),
      new Scheduler({ store, clock, logger, inventories: volumes.inventories }),
      volumes,
    ]
    for (const part of parts) part.start()
    for (const [id, { cutAtMs, plain }] of this.nodes)
      if (cutAtMs === undefined) volumes.inventories.record(id, reportOf({ plain }))
    return { volumes, parts }
  }

  async #step(id: string, node: ModelNode): Promise<void> {
    const nowMs = this.clock.nowMs()
    for (const [taskId, { volumeIds, untilMs }] of node.containers) {
      if (untilMs <= nowMs) node.containers.delete(taskId)
      else for (const data of volumeIds.flatMap(each => node.disk.get(each) ?? [])) data.writes++
    }
    if (node.cutAtMs === undefined) {
      await this.#renew(id, node)
      for (const task of this.store.view().tasksOfNode(id).filter(occupiesNode))
        if (this.isOnTime()) await this.#advance(task, node)
      if (this.isOnTime()) await this.#transfer(id, node)
    } else if (nowMs - node.cutAtMs >= DOWN_AFTER_MS && this.store.view().get('node', id)?.status?.state === 'ready')
      await this.change('node', id, ({ status }) => ({ downSinceMs: nowMs, status: { ...status, state: 'down' } }))
  }

  async #renew(id: string, node: ModelNode): Promise<void> {
    const leases = Object.fromEntries(
      this.store
        .view()
        .list('volume')
        .flatMap(volume => {
          const { failoverMs } = settingsOf(volume)
          return volume.nodeId === id && failoverMs !== undefined ? [[volume.id, failoverMs]] : []
        }),
    )
    const { ids } = await this.volumes.renewLease({ leases }, callerOf(id))
    for (const container of node.containers.values())
      for (const volumeId of container.volumeIds.filter(each => ids.includes(each)))
        container.untilMs = this.clock.nowMs() + (leases[volumeId] ?? 0)
  }

  async #advance(task: Task, node: ModelNode): Promise<void> {
    const state = stateOf(task)
    if (!isTaskDesired(task)) {
      node.containers.delete(task.id)
      return this.#report(task, 'shutdown')
    }
    if (state === 'running' && !node.containers.has(task.id)) return this.#report(task, 'failed')
    if (state === 'assigned') return this.#report(task, 'ready')
    if (state !== 'ready' || task.desiredState === 'ready') return
    const asked = { taskId: task.id, starts: true }
    const volumes =
      task.volumes === undefined
        ? []
        : (await unlessRefused(this.volumes.acquire(asked, callerOf(task.nodeId))))?.volumes
    if (volumes === undefined) return
    for (const { id, epoch, treeId } of volumes)
      if (node.disk.get(id)?.epoch !== epoch)
        node.disk.set(id, { epoch, writes: node.trees.get(`${id}/${treeId}`) ?? 0 })
    node.containers.set(task.id, { volumeIds: volumes.map(({ id }) => id), untilMs: Infinity })
    await this.#renew(task.nodeId, node)
    await this.#report(task, 'running')
  }

  async #report({ id }: Task, state: TaskState): Promise<void> {
    await this.store.update(tx => {
      const task = tx.get('task', id)
      if (task?.status !== undefined) tx.update('task', { ...task, status: { ...task.status, state } })
    })
  }

  /** As the target. It takes the source's data as it is, so only the leader's order of steps keeps it whole. */
  async #transfer(id: string, node: ModelNode): Promise<void> {
    const all = this.store.view().list('volume')
    const transferOf = ({ move, copying }: Volume) => move ?? copying
    const first = all.find(volume => transferOf(volume)?.toNodeId === id && transferOf(volume)?.phase !== 'stopping')
    const [transfer, source] = [first && transferOf(first), this.nodes.get(first?.nodeId ?? '')]
    if (transfer === undefined || source === undefined || source.cutAtMs !== undefined) return
    for (const volume of all.filter(each => transferOf(each)?.id === transfer.id)) {
      const data = source.disk.get(volume.id)
      const writes = data?.epoch === volume.epoch ? data.writes : source.trees.get(`${volume.id}/${volume.treeId}`)
      node.trees.set(`${volume.id}/${transfer.id}`, writes ?? 0)
    }
    const step: ReportTransferRequest['step'] = first?.move?.phase === 'copying' ? 'synced' : 'complete'
    await unlessRefused(
      this.volumes.report(make('ReportTransferRequest', { transferId: transfer.id, step }), callerOf(id)),
    )
  }
}

function reportOf(inventory: Draft<VolumeInventory>): NodeReport {
  return { inventory: make('VolumeInventory', inventory), held: {} }
}

function callerOf(nodeId: string) {
  return { identity: { nodeId, role: 'worker', clusterId: '' } as const, signal: new AbortController().signal }
}

export async function unlessRefused<T>(promise: Promise<T>): Promise<T | undefined> {
  return promise.catch((error: unknown) => {
    if (error instanceof ShoalError) return undefined
    throw error
  })
}
