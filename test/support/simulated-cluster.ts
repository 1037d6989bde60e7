import { recordExternalChanges } from '../../manager/stack/revisions.ts'
import { make } from '../../src/api/codec/codec.ts'
import { CONTROL_RPC, MANAGER_ADMIN_RPC } from '../../src/api/generated/methods.ts'
import type { ManagerStatus } from '../../src/api/generated/objects.ts'
import { stateOf } from '../../src/api/swarm/task-state.ts'
import { createId } from '../../src/base/ids.ts'
import { unaryHandler, type RpcClient, type RpcServer } from '../../src/base/rpc.ts'
import { unreachablePost } from '../../src/base/secure-post.ts'
import { createControlBackend } from '../../src/daemon/api/control-client.ts'
import { createLiveBackend } from '../../src/daemon/api/live-backend.ts'
import { Staleness } from '../../src/daemon/api/staleness.ts'
import { managerFeatures } from '../../src/features/manager.ts'
import { createApiServer } from '../../src/http/api-server.ts'
import type { Backends } from '../../src/http/backends.ts'
import { SeededRandom } from '../../src/platform/clock/seeded-random.ts'
import { SystemClock } from '../../src/platform/clock/system-clock.ts'
import { MemoryLogger } from '../../src/platform/log/memory-logger.ts'
import { fixedCredentials } from '../../src/platform/rpc/credentials-source.ts'
import { GrpcDialer } from '../../src/platform/rpc/grpc-dialer.ts'
import { GrpcServer } from '../../src/platform/rpc/grpc-server.ts'
import { ControlService } from '../../manager/control/control-service.ts'
import { LeaderWork } from '../../manager/leader-work.ts'
import { followRows, type RowSource } from '../../manager/live/follow-rows.ts'
import { explainPlacement } from '../../manager/scheduler/explain-placement.ts'
import { MemoryProposer } from '../../manager/store/memory-proposer.ts'
import { ReplicatedStore } from '../../manager/store/replicated-store.ts'
import { ScaleAgent } from '../bench/scale-agent.ts'
import { fakeBackends } from './fake-backends.ts'
import { createTestCluster } from './test-cluster.ts'
import { eventually } from './until.ts'

const READY_MS = 300_000
const LEADER: ManagerStatus = { leader: true, reachability: 'reachable', addr: '10.0.0.254:2377', raftId: 1 }

export interface SimulatedClusterOptions {
  /** The API's Unix socket. The manager's is beside it. */
  readonly socketPath: string
  readonly nodes: number
  /** Named service-0, service-1, ... in the stack `scale`. */
  readonly services: number
  readonly replicas: number
  /** Further backends of the API, such as `load`. */
  readonly backends?: Partial<Backends>
}

/**
 * A real leader with simulated agents, behind the real API server, in this process; gRPC over a Unix socket connects
 * the two. Consensus is that of one manager without a disk. The engine is a fake, and tasks have no logs.
 */
export class SimulatedCluster implements AsyncDisposable {
  readonly store = ReplicatedStore.inMemory()
  readonly logger = new MemoryLogger()
  readonly nodeIds: readonly string[]
  /** Streams of rows that the manager serves now. */
  openFeeds = 0
  /** Set it to false to simulate the loss of the leader, for the live feed alone. */
  hasLeader = true
  readonly #clock = new SystemClock()
  readonly #random = new SeededRandom(1)
  readonly #agents = new Map<string, ScaleAgent>()
  readonly #owned: AsyncDisposable[] = []
  #nextTask = 0
  #taskIds: readonly string[] = []

  private constructor(nodes: number) {
    this.nodeIds = Array.from({ length: nodes }, () => createId(this.#random))
    this.store.attach(new MemoryProposer(this.store, () => Date.now()))
  }

  /** Resolves when all tasks run and the API listens. */
  static async start(options: SimulatedClusterOptions): Promise<SimulatedCluster> {
    const cluster = new SimulatedCluster(options.nodes)
    try {
      await cluster.#startLeader()
      for (let number = 0; number < options.services; number++)
        await cluster.createService(`service-${number}`, options.replicas)
      await cluster.#until('all tasks run', () => cluster.#running().length === options.services * options.replicas)
      await cluster.#startApi(options, await cluster.#startRpc(`unix:${options.socketPath}.manager`))
      return cluster
    } catch (error) {
      await cluster[Symbol.asyncDispose]()
      throw error
    }
  }

  /** A node has 64 CPUs and 256 GiB. */
  async createService(name: string, replicas: number, memoryBytes = 64 * 2 ** 20): Promise<void> {
    const spec = make('ServiceSpec', {
      annotations: { name, labels: { 'com.docker.stack.namespace': 'scale' } },
      replicated: { replicas },
      task: {
        container: { image: 'busybox:1.36', command: ['sleep', '3600'], env: ['MODE=production'] },
        resources: { reservations: { nanoCpus: 1e7, memoryBytes } },
      },
    })
    const id = createId(this.#random)
    await this.store.update(tx => tx.create('service', make('Service', { id, spec })))
  }

  /** Gives the next `count` running tasks a new status time, each in a write of its own: one changed row each. */
  async touchTasks(count: number): Promise<void> {
    if (this.#taskIds.length === 0) this.#taskIds = this.#running()
    for (let left = count; left > 0; left--) {
      const id = this.#taskIds[this.#nextTask++ % this.#taskIds.length] ?? ''
      await this.store.update(tx => {
        const task = tx.get('task', id)
        if (task?.status !== undefined)
          tx.update('task', { ...task, status: { ...task.status, timestampMs: Date.now() } })
      })
    }
  }

  /** The node vanishes; the leader notices after three heartbeat periods. */
  stopNode(nodeId: string): void {
    this.#agents.get(nodeId)?.stop()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const agent of this.#agents.values()) agent.stop()
    for (const part of this.#owned.splice(0).reverse()) await part[Symbol.asyncDispose]()
  }

  #running(): string[] {
    const tasks = this.store.view().list('task')
    return tasks.filter(task => stateOf(task) === 'running').map(({ id }) => id)
  }

  async #until(what: string, condition: () => boolean): Promise<void> {
    await eventually(what, READY_MS, async () => condition() || undefined)
  }

  async #startLeader(): Promise<void> {
    const { store, logger, nodeIds } = this
    const [leaderId = ''] = nodeIds
    await store.update(tx => {
      tx.create('cluster', make('Cluster', { id: 'scale', spec: { annotations: { name: 'default' } } }))
      for (const id of nodeIds) {
        const role = id === leaderId ? 'manager' : 'worker'
        tx.create('node', make('Node', { id, spec: { availability: 'active', role }, role }))
      }
    })
    const work = new LeaderWork({
      features: managerFeatures(),
      store,
      clock: this.#clock,
      random: this.#random,
      logger,
      nodeId: leaderId,
      localAddress: '10.0.0.254',
      managers: () => [{ nodeId: leaderId, addr: LEADER.addr, weight: 1 }],
      joinToken: () => '',
      membership: { isMember: id => id === leaderId, remove: async () => {} },
    })
    this.#owned.push(work)
    await work.start()
    for (const [at, nodeId] of nodeIds.entries()) {
      const hostname = `node-${at + 1}`
      const agent = new ScaleAgent({
        nodeId,
        hostname,
        clock: this.#clock,
        dispatcher: work.dispatcher,
        onRunning() {},
      })
      this.#agents.set(nodeId, agent)
      void agent.run()
    }
    await this.#until('all nodes are ready', () =>
      nodeIds.every(id => store.view().get('node', id)?.status?.state === 'ready'),
    )
  }

  async #startRpc(address: string): Promise<RpcClient> {
    const [leaderId = ''] = this.nodeIds
    const control = new ControlService({
      recordRevision: (tx, stack, nowMs) => recordExternalChanges(tx, stack, 'ignore', nowMs),
      store: this.store,
      clock: this.#clock,
      random: this.#random,
      post: unreachablePost,
      confirmRead: async () => {},
      secrets: { joinToken: () => '', unlockKey: () => '' },
      membership: {
        isMember: id => id === leaderId,
        canRemove: () => false,
        managerStatus: id => (id === leaderId ? LEADER : undefined),
      },
    })
    const credentials = fixedCredentials(createTestCluster('scale').node(leaderId, 'manager'))
    const server = new GrpcServer({ credentials, logger: this.logger })
    this.#owned.push(server)
    serveControl(server, control, this.store)
    const source: RowSource = {
      store: this.store,
      clock: this.#clock,
      status: () => ({ hasLeader: this.hasLeader, leaderAddr: LEADER.addr, leaderlessMs: 0, leaderlessReason: '' }),
      ownManagers: () => new Map([[leaderId, LEADER]]),
      listManagers: async () =>
        control
          .list({ kind: 'node', filters: { role: { values: ['manager'] } } })
          .objects.flatMap(({ node }) => node ?? []),
    }
    server.handle(MANAGER_ADMIN_RPC.followRows, (_, { signal }) => {
      this.openFeeds++
      signal.addEventListener('abort', () => this.openFeeds--, { once: true })
      return followRows(source, signal)
    })
    await server.listen(address)
    const client = new GrpcDialer({ credentials }).dial(address)
    this.#owned.push(client)
    return client
  }

  async #startApi({ socketPath, backends }: SimulatedClusterOptions, client: RpcClient): Promise<void> {
    const common = { clock: this.#clock, random: this.#random, manager: () => client }
    const fakes = fakeBackends()
    fakes.control.isManager = true
    const info = { hostname: 'node-1', version: '0.1.0', role: 'manager', managers: [LEADER.addr] } as const
    const server = createApiServer({
      ...common,
      logger: this.logger,
      version: info.version,
      backends: {
        ...fakes,
        control: createControlBackend({
          ...common,
          failure: () => '',
          untilManagerAnswers: async () => {},
          staleness: new Staleness(),
        }),
        live: createLiveBackend({ ...common, info: () => info, agent: () => undefined }),
        ...backends,
      },
    })
    this.#owned.push(server)
    await server.listen(`unix://${socketPath}`)
  }
}

function serveControl(server: RpcServer, control: ControlService, store: ReplicatedStore): void {
  const { get, list, create, update, remove, listServiceStatuses, watch } = CONTROL_RPC
  server.handle(
    get,
    unaryHandler(async request => ({ ...control.get(request), staleMs: 0 })),
  )
  server.handle(
    list,
    unaryHandler(async request => ({ ...control.list(request), staleMs: 0 })),
  )
  server.handle(
    listServiceStatuses,
    unaryHandler(async request => ({ ...control.listServiceStatuses(request), staleMs: 0 })),
  )
  server.handle(
    create,
    unaryHandler(async (request, { signal }) => control.create(request, signal)),
  )
  server.handle(
    update,
    unaryHandler(async (request, { signal }) => control.update(request, signal)),
  )
  server.handle(
    remove,
    unaryHandler(async (request, { signal }) => control.remove(request, signal)),
  )
  server.handle(
    CONTROL_RPC.explainPlacement,
    unaryHandler(async ({ ref }) => ({
      ...explainPlacement(store.view(), control.get({ kind: 'task', ref }).object?.task),
      staleMs: 0,
    })),
  )
  server.handle(watch, async function* (requests, { signal }) {
    for await (const request of requests) yield* control.watch(request, signal)
  })
}
