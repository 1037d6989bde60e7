import { LeaderWork } from '../../../manager/leader-work.ts'
import { createNetwork, removeNetwork } from '../../../manager/control/network-commands.ts'
import { createService, removeService } from '../../../manager/control/service-commands.ts'
import type { ReplicatedStore } from '../../../manager/store/replicated-store.ts'
import { createTestStore } from '../../../manager/store/test-store.ts'
import { make } from '../../../src/api/codec/codec.ts'
import { stateOf } from '../../../src/api/swarm/task-state.ts'
import { createId } from '../../../src/base/ids.ts'
import { managerFeatures } from '../../../src/features/manager.ts'
import { FakeClock } from '../../../src/platform/clock/fake-clock.ts'
import { SeededRandom } from '../../../src/platform/clock/seeded-random.ts'
import { MemoryLogger } from '../../../src/platform/log/memory-logger.ts'
import { ScaleAgent } from '../../bench/scale-agent.ts'

const NODES = 4
/** Of simulated time. */
const STEP_MS = 100
const WAIT_MS_MAX = 120_000

interface Stack {
  readonly networks: readonly string[]
  readonly services: readonly string[]
  readonly tasks: number
}

/**
 * A whole leader and agents without containers, under `docker stack deploy` and `docker stack rm` again and again:
 * often before the tasks of the last one have stopped, sometimes before they have started.
 */
export class NetworkCycles implements AsyncDisposable {
  readonly store: ReplicatedStore
  readonly #clock = new FakeClock()
  readonly #random: SeededRandom
  readonly #work: LeaderWork
  readonly #agents: readonly ScaleAgent[]
  readonly #stacks = new Map<string, Stack>()

  private constructor(store: ReplicatedStore, seed: number) {
    this.store = store
    this.#random = new SeededRandom(seed)
    const clock = this.#clock
    this.#work = new LeaderWork({
      features: managerFeatures(),
      store,
      clock,
      random: this.#random,
      logger: new MemoryLogger(),
      nodeId: 'manager',
      localAddress: '10.9.0.1',
      managers: () => [{ nodeId: 'manager', addr: '10.9.0.1:2377', weight: 1 }],
      joinToken: () => '',
      membership: { isMember: () => false, remove: async () => {} },
    })
    this.#agents = Array.from(
      { length: NODES },
      (_, at) => new ScaleAgent({ nodeId: `n${at}`, clock, dispatcher: this.#work.dispatcher, onRunning: () => {} }),
    )
  }

  static async start(seed: number): Promise<NetworkCycles> {
    const nodes = Array.from({ length: NODES }, (_, at) => ({
      node: { id: `n${at}`, spec: { availability: 'active' }, role: 'worker' } as const,
    }))
    const ingress = { network: { id: 'ingress', spec: { annotations: { name: 'ingress' }, ingress: true } } }
    const cluster = { cluster: { id: 'cluster', spec: { annotations: { name: 'default' } } } }
    const { store } = await createTestStore({ objects: [cluster, ingress, ...nodes] })
    const cycles = new NetworkCycles(store, seed)
    await cycles.#work.start()
    for (const agent of cycles.#agents) void agent.run()
    await cycles.#until('nodes have addresses', () =>
      store
        .view()
        .list('node')
        .every(node => node.attachments.length === 1 && node.status?.state === 'ready'),
    )
    return cycles
  }

  /** One of a few stacks is removed if it is there, and deployed. */
  async cycle(): Promise<void> {
    const name = `stack${Math.floor(this.#random.next() * 3)}`
    await this.#remove(name)
    const stack = await this.#deploy(name)
    const isAwaited = this.#random.next() < 0.7
    if (isAwaited) await this.#until(`${name} runs`, () => this.#running(stack) === stack.tasks)
  }

  /** Removes all stacks and waits until nothing is left to do. */
  async clear(): Promise<void> {
    for (const name of this.#stacks.keys()) await this.#remove(name)
    await this.#until('all tasks are gone', () => this.store.view().list('task').length === 0)
    await this.#clock.advance(1_000)
  }

  /** Resources in use, by kind. */
  inUse(): Readonly<Record<string, number>> {
    const view = this.store.view()
    const [nodes, services, tasks] = [view.list('node'), view.list('service'), view.list('task')]
    return {
      networks: view.list('network').length,
      subnets: view.list('network').filter(network => network.state?.ipam !== undefined).length,
      tunnels: new Set(view.list('network').map(network => network.state?.vni)).size,
      services: services.length,
      tasks: tasks.length,
      ports: services.flatMap(service => service.endpoint?.ports ?? []).length,
      addresses:
        [...nodes.flatMap(node => node.attachments), ...tasks.flatMap(task => task.networks)].length +
        services.flatMap(service => service.endpoint?.virtualIps ?? []).length,
      timers: this.#clock.pendingCount,
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const agent of this.#agents) agent.stop()
    await this.#work[Symbol.asyncDispose]()
  }

  async #deploy(name: string): Promise<Stack> {
    const some = (most: number): readonly number[] =>
      Array.from({ length: 1 + Math.floor(this.#random.next() * most) }, (_, at) => at)
    const networks: string[] = []
    for (const at of some(2)) {
      const id = createId(this.#random)
      const spec = make('NetworkSpec', { annotations: { name: `${name}_net${at}` } })
      await this.store.update(tx => createNetwork(tx, id, spec))
      networks.push(id)
    }
    const services: string[] = []
    let tasks = 0
    for (const at of some(3)) {
      const id = createId(this.#random)
      const replicas = some(4).length
      const ports = this.#random.next() < 0.5 ? [{ targetPort: 80 }] : []
      const spec = make('ServiceSpec', {
        annotations: { name: `${name}_service${at}` },
        replicated: { replicas },
        task: { container: { image: 'busybox' }, networks: networks.map(target => ({ target })) },
        endpoint: { mode: this.#random.next() < 0.8 ? 'vip' : 'dnsrr', ports: ports.map(each => ({ ...each })) },
      })
      if (spec.endpoint?.mode === 'dnsrr' && ports.length > 0) continue
      await this.store.update(tx => createService(tx, id, spec, this.#clock.nowMs()))
      services.push(id)
      tasks += replicas
    }
    const stack = { networks, services, tasks }
    this.#stacks.set(name, stack)
    return stack
  }

  async #remove(name: string): Promise<void> {
    const stack = this.#stacks.get(name)
    if (stack === undefined) return
    this.#stacks.delete(name)
    for (const id of stack.services) await this.store.update(tx => removeService(tx, id))
    for (const id of stack.networks) await this.store.update(tx => removeNetwork(tx, id))
  }

  #running(stack: Stack): number {
    const tasks = stack.services.flatMap(id => this.store.view().tasksOfService(id))
    return tasks.filter(task => stateOf(task) === 'running').length
  }

  async #until(what: string, isSo: () => boolean): Promise<void> {
    for (let waitedMs = 0; !isSo(); waitedMs += STEP_MS) {
      if (waitedMs > WAIT_MS_MAX) throw new Error(`not within ${WAIT_MS_MAX} ms: ${what}; ${this.#waiting()}`)
      await this.#clock.advance(STEP_MS)
    }
  }

  #waiting(): string {
    const tasks = this.store.view().list('task')
    return JSON.stringify(tasks.slice(0, 5).map(task => [stateOf(task), task.desiredState, task.status?.err]))
  }
}
