import { NodeVolumes } from '../../../agent/csi/node-volumes.ts'
import { CsiController } from '../../../manager/csi/csi-controller.ts'
import { assignmentsOf, storeReport } from '../../../manager/csi/node-assignments.ts'
import { PublicationReconciler } from '../../../manager/csi/publication-reconciler.ts'
import { ReconcileLoop } from '../../../manager/loop.ts'
import { Scheduler } from '../../../manager/scheduler/scheduler.ts'
import type { ObjectStore } from '../../../manager/store/object-store.ts'
import { make } from '../../../src/api/codec/codec.ts'
import { isSingleNode, needsClaim } from '../../../src/api/csi/volume-access.ts'
import type { VolumeAccess } from '../../../src/api/generated/cluster-volumes.ts'
import type { Task, TaskState } from '../../../src/api/generated/objects.ts'
import { isTaskDesired, isTerminal, occupiesNode, stateOf } from '../../../src/api/swarm/task-state.ts'
import type { Clock } from '../../../src/base/clock.ts'
import type { CallCsi } from '../../../src/base/csi-call.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import type { Logger } from '../../../src/base/logger.ts'
import { randomInt, type Random } from '../../../src/base/random.ts'
import { TaskGroup } from '../../../src/base/async/task-group.ts'

export const VOLUME_ID = 'v'

/** One volume with its storage, and what runs on it. Violations are recorded when they happen. */
export class World {
  readonly violations: string[] = []
  readonly attached = new Set<string>()
  readonly mounted = new Set<string>()
  /** Running containers by task id. */
  readonly containers = new Map<string, Task>()
  readonly cut = new Set<string>()
  isFaulty = true
  exists = false
  readonly parts: { store: ObjectStore; clock: Clock; random: Random; logger: Logger }
  readonly #access: VolumeAccess

  constructor(parts: World['parts'], access: VolumeAccess) {
    this.parts = parts
    this.#access = access
  }

  /** The leader's loops, for one leadership. */
  lead(): AsyncDisposable {
    const call = ((_socket, method, request: { nodeId?: string }, { signal }) =>
      this.#unreliably(() => this.#control(method.path, request.nodeId ?? ''), signal)) as CallCsi
    const loops = [
      new Scheduler(this.parts),
      new ReconcileLoop({ ...this.parts, reconciler: new PublicationReconciler() }),
      new CsiController({ ...this.parts, nodeId: 'leader', csi: { call, confirmRead: async () => {} } }),
    ]
    for (const loop of loops) loop.start()
    return {
      [Symbol.asyncDispose]: async () => void (await Promise.all(loops.map(loop => loop[Symbol.asyncDispose]()))),
    }
  }

  /** A node's daemon. Its containers and mounts outlive it. */
  runDaemon(nodeId: string): AsyncDisposable {
    const { store, clock, logger } = this.parts
    const remote = <T>(work: () => T | Promise<T>, signal: AbortSignal): Promise<T> =>
      this.#unreliably(() => (this.cut.has(nodeId) ? Promise.reject(lost()) : work()), signal)
    const volumes = new NodeVolumes({
      ...this.parts,
      leader: {
        poll: (_known, signal) => remote(() => assignmentsOf(store.view(), nodeId), signal),
        report: (report, signal) =>
          remote(() => store.update(tx => storeReport(tx, nodeId, make('ReportVolumeRequest', report))), signal),
      },
      mounter: {
        load: async () => {},
        ids: () => (this.mounted.has(nodeId) ? [VOLUME_ID] : []),
        mount: (_assignment, signal) => this.#unreliably(() => this.#mount(nodeId), signal),
        unmount: (_id, signal) => this.#unreliably(() => this.#unmount(nodeId), signal),
      },
      runningTasks: async () => this.on(nodeId).map(({ id }) => id),
    })
    volumes.startPolling()
    const tasks = new TaskGroup(logger)
    const known = new Set<string>()
    tasks.run('assignments', async signal => {
      for (; ; await clock.sleep(200, signal)) {
        const assigned = this.cut.has(nodeId) ? [] : store.view().tasksOfNode(nodeId).filter(occupiesNode)
        for (const task of [...assigned, ...this.on(nodeId)]) {
          if (!known.has(task.id)) tasks.run('task', signal => this.#runTask(task, volumes, signal))
          known.add(task.id)
        }
      }
    })
    return {
      [Symbol.asyncDispose]: async () =>
        void (await Promise.all([tasks, volumes].map(part => part[Symbol.asyncDispose]()))),
    }
  }

  on(nodeId: string): readonly Task[] {
    return [...this.containers.values()].filter(task => task.nodeId === nodeId)
  }

  /** As an agent: learns late that a task is to stop, and takes its time to start and to stop it. */
  async #runTask(task: Task, volumes: NodeVolumes, signal: AbortSignal): Promise<void> {
    const { store, clock, random } = this.parts
    const unwanted = new AbortController()
    const start = async (): Promise<void> => {
      await clock.sleep(randomInt(random, 1500), signal)
      this.#start(task)
    }
    const started = this.containers.has(task.id)
      ? undefined
      : volumes.use(task, start, AbortSignal.any([signal, unwanted.signal])).catch(() => undefined)
    for (; ; await clock.sleep(randomInt(random, 1500), signal)) {
      if (this.cut.has(task.nodeId)) continue
      const latest = store.view().get('task', task.id)
      if (latest === undefined || !isTaskDesired(latest)) break
      if (this.containers.has(task.id)) await this.#report(task.id, 'running')
    }
    unwanted.abort(new Error('the task is to stop'))
    await started
    await clock.sleep(randomInt(random, 5000), signal)
    this.containers.delete(task.id)
    while (this.cut.has(task.nodeId)) await clock.sleep(500, signal)
    await this.#report(task.id, 'shutdown')
  }

  async #report(id: string, state: TaskState): Promise<void> {
    await this.parts.store.update(tx => {
      const task = tx.get('task', id)
      if (task !== undefined && stateOf(task) !== state && !isTerminal(stateOf(task)))
        tx.update('task', { ...task, status: make('TaskStatus', { state }) })
    })
  }

  #start(task: Task): void {
    this.containers.set(task.id, task)
    this.#check(this.mounted.has(task.nodeId), 'a container started without its volume')
    const exclusive = [...this.containers.values()].filter(({ clusterVolumes }) =>
      clusterVolumes?.mounts.some(({ readOnly }) => needsClaim(this.#access, readOnly)),
    )
    this.#check(exclusive.length <= 1, 'two containers have an exclusive volume')
  }

  #mount(nodeId: string): string {
    this.mounted.add(nodeId)
    this.#check(this.attached.has(nodeId), 'mounted before it was attached')
    return `/${VOLUME_ID}`
  }

  #unmount(nodeId: string): void {
    this.mounted.delete(nodeId)
    this.#check(this.on(nodeId).length === 0, 'unmounted under a container')
  }

  #control(path: string, nodeId: string): object {
    if (path.endsWith('/CreateVolume')) this.exists = true
    if (path.endsWith('/DeleteVolume')) this.exists = false
    if (path.endsWith('/ControllerPublishVolume')) this.attached.add(nodeId)
    if (path.endsWith('/ControllerUnpublishVolume')) this.attached.delete(nodeId)
    this.#check(this.attached.size <= 1 || !isSingleNode(this.#access), 'attached to two nodes')
    this.#check(
      [...this.mounted].every(id => this.attached.has(id)),
      'detached while it was mounted',
    )
    this.#check(this.exists || this.attached.size === 0, 'deleted while it was attached')
    return {
      ...make('CsiControllerCapabilities', {
        capabilities: [{ rpc: { type: 'create-delete-volume' } }, { rpc: { type: 'publish-unpublish-volume' } }],
      }),
      ...make('CsiCreateVolumeResponse', { volume: { volumeId: 'disk' } }),
      publishContext: {},
    }
  }

  /** A call that takes time, and may lose its request or its response. */
  async #unreliably<T>(work: () => T | Promise<T>, signal: AbortSignal): Promise<T> {
    const { clock, random } = this.parts
    const travel = async (): Promise<void> => {
      await clock.sleep(randomInt(random, 300), signal)
      if (this.isFaulty && random.next() < 0.05) throw lost()
    }
    await travel()
    const result = await work()
    await travel()
    return result
  }

  #check(isSo: boolean, otherwise: string): void {
    if (!isSo) this.violations.push(`${otherwise} at ${this.parts.clock.monotonicMs()} ms`)
  }
}

function lost(): ShoalError {
  return new ShoalError('unavailable', 'csi-call-failed', 'the call was lost')
}
