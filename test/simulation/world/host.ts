import { Agent, type AgentEvents } from '../../../agent/agent.ts'
import type { Controller } from '../../../agent/exec/controller.ts'
import type { ManagerBootstrap } from '../../../manager/bootstrap-cluster.ts'
import { HOST_FAILURE } from '../../../src/api/engine/host-end.ts'
import type { Node } from '../../../src/api/generated/objects.ts'
import type { Clock } from '../../../src/base/clock.ts'
import type { Logger } from '../../../src/base/logger.ts'
import type { MessageDialer } from '../../../src/base/message-channel.ts'
import { messageOf } from '../../../src/base/errors.ts'
import { createJoinToken } from '../../../src/ca/join-token.ts'
import { createRootCa } from '../../../src/ca/root-ca.ts'
import { SeededRandom } from '../../../src/platform/clock/seeded-random.ts'
import { CrashDisk } from '../../../src/platform/storage/crash-disk.ts'
import { ProcessClock, START_MS } from '../cluster/sim-clock.ts'
import { SimManager } from '../cluster/sim-manager.ts'
import { SimProcess } from '../cluster/sim-process.ts'
import type { Container } from './container.ts'
import { SimController } from './controller.ts'
import { SimExecutor } from './executor.ts'
import type { TaskHooks } from './feature.ts'
import type { World } from './world.ts'

/** One run of a host's daemon. Once it is killed, its clock stands still and its calls hang. */
export interface Daemon {
  readonly world: World
  readonly host: Host
  readonly agent: Agent
  readonly executor: SimExecutor
  readonly clock: Clock
  readonly dialer: MessageDialer
  readonly logger: Logger
}

/** Networks of 30 addresses, so that addresses are used again and can run out. */
const SUBNET_SIZE = 27
const RANDOM = new SeededRandom(1)
/** One root for all stories. Its key differs from process to process, and nothing that they do depends on it. */
const ROOT = createRootCa({ nowMs: START_MS, random: RANDOM })
const BOOTSTRAP: ManagerBootstrap = {
  ...{ rootCertPem: ROOT.certPem, rootKeyPem: ROOT.keyPem },
  ...{ workerToken: createJoinToken(ROOT.certPem, RANDOM), managerToken: createJoinToken(ROOT.certPem, RANDOM) },
  ...{ addressPool: [], subnetSize: SUBNET_SIZE, dataPathPort: 0 },
}

/** A machine with the real agent, the real manager while it has that role, and simulated containers. */
export class Host {
  /** Its host name, and the id of its node. */
  readonly name: string
  readonly manager: SimManager
  /** By task id. */
  readonly containers = new Map<string, Container>()
  /** Reported to the managers while its disk is full. */
  diskProblem: string | undefined
  /** It is switched off for good. */
  isGone = false
  /** Its kernel has overlay networks: a daemon has run since the last power cut. */
  hasOverlays = false
  readonly #world: World
  readonly #disk: CrashDisk
  #role: Node['role']
  #process: SimProcess | undefined
  #daemon: Daemon | undefined

  constructor(world: World, name: string, role: Node['role'] | 'founder') {
    this.#world = world
    this.name = name
    this.#role = role === 'worker' ? 'worker' : 'manager'
    this.manager = new SimManager(
      {
        world: world.sim,
        nodeId: name,
        ...(role === 'founder' && { bootstrap: BOOTSTRAP }),
        via: () => (world.leader ?? world.hosts.find(host => host !== this && host.isManager) ?? this).manager.address,
        onDamage: (_, error) => world.violate('AcknowledgedLasts', `${name} reports damage: ${messageOf(error)}`),
        managerOptions: () => world.managerOptions(this),
      },
      role !== 'worker',
    )
    this.#disk = new CrashDisk(new ProcessClock(world.sim.clock, this.manager.time), world.sim.random)
  }

  get isManager(): boolean {
    return this.manager.isMember
  }
  /** Undefined while it does not run. */
  get daemon(): Daemon | undefined {
    return this.#daemon
  }

  /** Starts the processes that do not run. */
  start(): void {
    if (this.isGone) return
    this.manager.isHeldDown = false
    this.manager.start()
    if (this.#process === undefined) this.#startDaemon()
  }

  /** Its containers and its manager keep running. */
  async killDaemon(): Promise<void> {
    const process = this.#process
    this.#process = this.#daemon = undefined
    this.#disk.kill()
    await process?.kill()
  }

  async cutPower(): Promise<void> {
    this.manager.isHeldDown = true
    this.hasOverlays = false
    const ended = [this.killDaemon(), this.manager.crash()]
    this.#disk.crash()
    for (const container of this.containers.values()) container.exit(255, HOST_FAILURE)
    for (const observer of this.#world.observers) observer.onPowerCut?.(this)
    await Promise.all(ended)
  }

  #startDaemon(): void {
    const world = this.#world
    const { name: nodeId, manager } = this
    const identity = { nodeId, role: this.#role, clusterId: world.sim.clusterId }
    const process = new SimProcess(world.sim, { host: nodeId, time: manager.time, identity })
    const { clock, random, dialer } = process
    const { logger } = manager
    const hooks: TaskHooks[] = []
    const executor = new SimExecutor(world, this, task =>
      hooks.reduce<Controller>(
        (inner, each) => each.control?.(task, inner) ?? inner,
        new SimController(task, daemon, hooks),
      ),
    )
    const more = world.observers.map(observer => observer.agentOptions?.(this))
    const agent = new Agent({
      ...more.reduce((all, options) => ({ ...all, ...options }), {}),
      ...{ clock, random, logger, nodeId, dialer, executor },
      kv: this.#disk.openKv(),
      managers: world.hosts.filter(host => host.isManager).map(host => host.manager.address),
      events: {
        ...more.reduce<AgentEvents>((all, options) => ({ ...all, ...options?.events }), {}),
        onNode: node => void clock.after(0, () => void this.#takeRole(node.role)),
      },
    })
    const daemon: Daemon = { world, host: this, agent, executor, clock, dialer, logger }
    this.hasOverlays = true
    this.#process = process
    this.#daemon = daemon
    hooks.push(...world.observers.flatMap(observer => observer.onDaemon?.(daemon) ?? []))
    void agent.start()
  }

  /** A new role comes with a new certificate, which the daemon's restart stands for. */
  async #takeRole(role: Node['role']): Promise<void> {
    if (role === this.#role && (role === 'manager') === this.isManager) return
    this.#role = role
    if (role === 'manager') this.manager.join()
    else await this.manager.retire()
    await this.killDaemon()
    if (!this.manager.isHeldDown) this.start()
  }
}
