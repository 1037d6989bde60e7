import assert from 'node:assert/strict'
import { Agent } from '../../agent/agent.ts'
import { ScriptedExecutor, ScriptedWorld, type TaskScript } from '../../agent/exec/scripted-executor.ts'
import { Manager, type ManagerOptions } from '../../manager/manager.ts'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import { CA_RPC, CONTROL_RPC, RAFT_MEMBERSHIP_RPC } from '../../src/api/generated/methods.ts'
import { OWN_CAPABILITY } from '../../src/api/swarm/capability.ts'
import type { Node, Task } from '../../src/api/generated/objects.ts'
import type { ServiceSpec } from '../../src/api/generated/specs.ts'
import { messageOf, ShoalError } from '../../src/base/errors.ts'
import type { MessageDialer } from '../../src/base/message-channel.ts'
import type { RpcClient, RpcIdentity } from '../../src/base/rpc.ts'
import { createCertificateRequest } from '../../src/ca/certificate-request.ts'
import { createJoinToken } from '../../src/ca/join-token.ts'
import { createRootCa } from '../../src/ca/root-ca.ts'
import { managerFeatures } from '../../src/features/manager.ts'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { SeededRandom } from '../../src/platform/clock/seeded-random.ts'
import { MemoryLogger } from '../../src/platform/log/memory-logger.ts'
import { FaultyNetwork } from '../../src/platform/rpc/faulty-network.ts'
import { MemoryNetwork } from '../../src/platform/rpc/memory-rpc.ts'
import { createMemoryLog } from '../../src/platform/storage/memory-log.ts'
import { MemoryStore } from '../../src/platform/storage/memory-store.ts'
import { testBootstrap } from './test-bootstrap.ts'
import { timePasses } from './time-passes.ts'

const CLUSTER_ID = 'cluster1'
const PORT = 2377
const ROUNDS_MAX = 600

export interface MemorySwarmOptions {
  readonly managers: number
  readonly workers: number
  readonly seed?: number
  /** Managers are nodes with an agent too, as on real hosts. */
  readonly hasManagerAgents?: boolean
  readonly managerOptions?: (name: string) => Partial<ManagerOptions>
}

/** One host with its agent; its processes and its disk outlive the agent. */
export interface MemoryNode {
  readonly name: string
  readonly nodeId: string
  readonly processes: ScriptedWorld
  readonly kv: MemoryStore
  agent: Agent
}

/**
 * A whole cluster in memory on one clock: real managers, real agents, scripted tasks, a network with faults. Hosts are
 * m1, m2, … and w1, w2, …
 */
export class MemorySwarm implements AsyncDisposable {
  readonly clock = new FakeClock()
  readonly faults: FaultyNetwork
  readonly logger = new MemoryLogger()
  script: (task: Task) => TaskScript = () => ({})
  readonly managers = new Map<string, Manager>()
  readonly nodes = new Map<string, MemoryNode>()
  readonly #network = new MemoryNetwork({ clock: this.clock })
  readonly #root: ReturnType<typeof createRootCa>
  readonly #tokens: { readonly worker: string; readonly manager: string }
  readonly #seed: number
  readonly #options: MemorySwarmOptions
  /** What outlives a manager's process. */
  readonly #disks = new Map<string, Pick<ManagerOptions, 'nodeId' | 'kv' | 'log'>>()
  readonly #lives = new Map<string, number>()

  private constructor(options: MemorySwarmOptions) {
    const { seed = 1 } = options
    this.#options = options
    const random = new SeededRandom(seed)
    this.#seed = seed
    this.faults = new FaultyNetwork({ clock: this.clock, random })
    this.#root = createRootCa({ nowMs: this.clock.nowMs(), random })
    this.#tokens = {
      worker: createJoinToken(this.#root.certPem, random),
      manager: createJoinToken(this.#root.certPem, random),
    }
  }

  /** Founds a cluster and lets everyone join. */
  static async start(options: MemorySwarmOptions): Promise<MemorySwarm> {
    const swarm = new MemorySwarm(options)
    for (let i = 1; i <= options.managers; i++) await swarm.#startManager(`m${i}`)
    await swarm.until(
      'all managers vote',
      async () =>
        (await swarm.local().unary(RAFT_MEMBERSHIP_RPC.members, {})).members.filter(member => !member.learner)
          .length === options.managers,
    )
    if (options.hasManagerAgents === true)
      for (const [name, { nodeId }] of swarm.#disks) await swarm.#startAgent(name, nodeId)
    for (let i = 1; i <= options.workers; i++)
      await swarm.#startAgent(`w${i}`, await swarm.#issue(swarm.#tokens.worker))
    await swarm.until(
      'all workers are ready',
      async () => (await swarm.listNodes()).filter(node => node.status?.state === 'ready').length >= swarm.nodes.size,
    )
    return swarm
  }

  /** The local socket of a live manager. */
  local(): RpcClient {
    const [name] = this.managers.keys()
    return this.#network.createDialer().dial(`unix:/run/${name}`)
  }

  node(name: string): MemoryNode {
    const node = this.nodes.get(name)
    assert(node !== undefined)
    return node
  }

  async createService(draft: Draft<ServiceSpec>): Promise<string> {
    const { object } = await this.local().unary(CONTROL_RPC.create, { spec: { service: make('ServiceSpec', draft) } })
    return object?.service?.id ?? ''
  }

  async scale(id: string, replicas: number): Promise<void> {
    const service = (await this.local().unary(CONTROL_RPC.get, { kind: 'service', ref: id })).object?.service
    assert(service?.spec !== undefined)
    await this.local().unary(
      CONTROL_RPC.update,
      make('UpdateObjectRequest', {
        kind: 'service',
        id,
        version: service.meta?.version ?? 0,
        spec: { service: { ...service.spec, replicated: { replicas } } },
      }),
    )
  }

  async removeService(id: string): Promise<void> {
    await this.local().unary(CONTROL_RPC.remove, { kind: 'service', ref: id, force: false })
  }

  async listNodes(): Promise<readonly Node[]> {
    const { objects } = await this.local().unary(CONTROL_RPC.list, { kind: 'node', filters: {} })
    return objects.flatMap(object => object.node ?? [])
  }

  async tasks(): Promise<readonly Task[]> {
    const { objects } = await this.local().unary(CONTROL_RPC.list, { kind: 'task', filters: {} })
    return objects.flatMap(object => object.task ?? [])
  }

  /** Names of the hosts, once for each process that runs on it. */
  placement(): readonly string[] {
    return [...this.nodes.values()].flatMap(node => node.processes.running().map(() => node.name)).sort()
  }

  async killManager(name: string): Promise<void> {
    await this.managers.get(name)?.[Symbol.asyncDispose]()
    this.managers.delete(name)
  }

  leader(): string | undefined {
    return [...this.managers].find(([, manager]) => manager.status().leader)?.[0]
  }

  async restartAgent(name: string): Promise<void> {
    const node = this.node(name)
    await node.agent[Symbol.asyncDispose]()
    node.agent = this.#createAgent(node)
    await node.agent.start()
  }

  /** Lets time pass until `isSo` holds; retries while the cluster has no leader. */
  async until(what: string, isSo: () => boolean | Promise<boolean>): Promise<void> {
    for (let round = 0; round < ROUNDS_MAX; round++) {
      if (await this.during(async () => this.#isSoNow(isSo))) return
      await this.clock.advance(100)
    }
    const lines = this.logger.lines
      .filter(line => line.level !== 'debug')
      .slice(-20)
      .map(
        ({ level, message, fields }) =>
          `${level} ${message} ${messageOf(fields['err'] ?? '')} ${messageOf(fields['node'] ?? '')}`,
      )
    throw new Error(`seed ${this.#seed}: never came true: ${what}\n${lines.join('\n')}`)
  }

  /** Time passes while this goes on. */
  async during<T>(work: () => Promise<T>): Promise<T> {
    return timePasses(this.clock, work)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.during(async () => {
      for (const node of this.nodes.values()) await node.agent[Symbol.asyncDispose]()
      for (const manager of this.managers.values()) await manager[Symbol.asyncDispose]()
    })
  }

  async #isSoNow(isSo: () => boolean | Promise<boolean>): Promise<boolean> {
    try {
      return await isSo()
    } catch (error) {
      if (error instanceof ShoalError && (error.kind === 'unavailable' || error.kind === 'deadline-exceeded'))
        return false
      throw error
    }
  }

  async #startManager(name: string): Promise<void> {
    const nodeId = name === 'm1' ? name : await this.#issue(this.#tokens.manager)
    this.#disks.set(name, { nodeId, kv: new MemoryStore(), log: createMemoryLog() })
    const manager = await this.restartManager(name)
    await this.until(`${name} knows a leader`, () => manager.status().hasLeader)
  }

  /** Starts a manager on its disk, after killManager(). */
  async restartManager(name: string, orders: Partial<ManagerOptions> = {}): Promise<Manager> {
    const isFirst = name === 'm1'
    const { nodeId, kv, log } = this.#disks.get(name) ?? assert.fail(name)
    const identity: RpcIdentity = { nodeId, role: 'manager', clusterId: CLUSTER_ID }
    const manager = await this.during(() =>
      Manager.start({
        features: managerFeatures(),
        clock: this.clock,
        random: new SeededRandom(this.#seed * 1_000 + name.charCodeAt(1) + 1e6 * this.#restarts(name)),
        logger: this.logger.with({ node: name }),
        kv,
        log,
        dialer: this.#dialer(identity, name),
        server: this.#network.createServer(),
        localServer: this.#network.createServer(),
        listenAddress: `${name}:${PORT}`,
        localAddress: `unix:/run/${name}`,
        advertiseAddress: `${name}:${PORT}`,
        nodeId,
        clusterId: CLUSTER_ID,
        pid: 1,
        onStop: () => {},
        ...(isFirst ? { bootstrap: testBootstrap(this.#root, this.#tokens) } : { joinAddress: `m1:${PORT}` }),
        ...this.#options.managerOptions?.(name),
        ...orders,
      }),
    )
    this.managers.set(name, manager)
    return manager
  }

  /** Each life of a process needs random numbers of its own, or it would make the same ids again. */
  #restarts(name: string): number {
    const count = this.#lives.get(name) ?? 0
    this.#lives.set(name, count + 1)
    return count
  }

  async #startAgent(name: string, nodeId: string): Promise<void> {
    const node = { name, nodeId, processes: new ScriptedWorld(), kv: new MemoryStore() }
    const agent = this.#createAgent(node)
    this.nodes.set(name, { ...node, agent })
    await agent.start()
  }

  async #issue(token: string): Promise<string> {
    const csrPem = new TextEncoder().encode(createCertificateRequest().csrPem)
    let nodeId = ''
    await this.until('a certificate is issued', async () => {
      ;({ nodeId } = await this.#network
        .createDialer()
        .dial(`m1:${PORT}`)
        .unary(CA_RPC.issueCertificate, { csrPem, token, availability: 'active' }))
      return true
    })
    return nodeId
  }

  #createAgent(node: Pick<MemoryNode, 'name' | 'nodeId' | 'processes' | 'kv'>): Agent {
    const description = make('NodeDescription', {
      ...OWN_CAPABILITY,
      hostname: node.name,
      platform: { os: 'linux', architecture: 'x86_64' },
      resources: { nanoCpus: 4e9, memoryBytes: 8e9 },
      dataAddress: '10.77.0.9',
    })
    const role = this.#disks.has(node.name) ? 'manager' : 'worker'
    return new Agent({
      clock: this.clock,
      random: new SeededRandom(this.#seed * 2_000 + node.name.charCodeAt(1)),
      logger: this.logger.with({ node: node.name }),
      nodeId: node.nodeId,
      kv: node.kv,
      dialer: this.#dialer({ nodeId: node.nodeId, role, clusterId: CLUSTER_ID }, node.name),
      managers: [`m1:${PORT}`],
      executor: new ScriptedExecutor({
        clock: this.clock,
        world: node.processes,
        description,
        script: task => this.script(task),
      }),
    })
  }

  #dialer(identity: RpcIdentity, host: string): MessageDialer {
    return this.faults.wrap(this.#network.createDialer({ identity, remoteAddress: '10.77.0.9' }), host)
  }
}
