/**
 * `npm run bench -- scale [nodes] [services] [tasks of each]`: a whole leader in this process (store, orchestrator,
 * allocator, scheduler, dispatcher and the other loops) with simulated agents. Consensus is that of one manager without
 * a disk. Says every ten seconds how far it is, then how long it took until all tasks ran, and until those of a lost
 * node ran elsewhere.
 */
import { make } from '../../src/api/codec/codec.ts'
import { stateOf } from '../../src/api/swarm/task-state.ts'
import { createId } from '../../src/base/ids.ts'
import { managerFeatures } from '../../src/features/manager.ts'
import { SeededRandom } from '../../src/platform/clock/seeded-random.ts'
import { SystemClock } from '../../src/platform/clock/system-clock.ts'
import { MemoryLogger } from '../../src/platform/log/memory-logger.ts'
import { LeaderWork } from '../../manager/leader-work.ts'
import { MemoryProposer } from '../../manager/store/memory-proposer.ts'
import { ReplicatedStore } from '../../manager/store/replicated-store.ts'
import { ScaleAgent } from './scale-agent.ts'

const [nodeCount = 5_000, serviceCount = 1_000, replicas = 1_000] = process.argv.slice(2).map(Number)
const taskCount = serviceCount * replicas
const NODES_PER_WRITE = 500
const TOLD_EVERY_MS = 10_000
const MIB = 2 ** 20

const clock = new SystemClock()
const random = new SeededRandom(1)
const logger = new MemoryLogger()

/** Each entry takes a turn of the event loop, as one that goes to a disk: others get theirs in between. */
class TurnTakingProposer extends MemoryProposer {
  override async propose(...[draft, signal]: Parameters<MemoryProposer['propose']>): Promise<number> {
    await clock.sleep(0, signal)
    return super.propose(draft, signal)
  }
}
const store = ReplicatedStore.inMemory()
store.attach(new TurnTakingProposer(store, () => Date.now()))
const nodeIds = Array.from({ length: nodeCount }, () => createId(random))

/** Counts tasks that run, and tells who waits when enough do. */
class Running {
  count = 0
  #wanted = Infinity
  #reached: () => void = () => {}

  readonly add = (): void => {
    this.count += 1
    if (this.count >= this.#wanted) this.#reached()
  }
  async reaches(count: number): Promise<void> {
    this.#wanted = count
    if (this.count < count)
      await new Promise<void>(resolve => {
        this.#reached = resolve
      })
  }
}
const running = new Running()

async function createCluster(): Promise<void> {
  await store.update(tx =>
    tx.create('cluster', make('Cluster', { id: 'scale', spec: { annotations: { name: 'default' } } })),
  )
  for (let at = 0; at < nodeCount; at += NODES_PER_WRITE)
    await store.update(tx => {
      for (const id of nodeIds.slice(at, at + NODES_PER_WRITE))
        tx.create('node', make('Node', { id, spec: { availability: 'active' }, role: 'worker' }))
    })
}

async function createService(number: number): Promise<void> {
  const spec = make('ServiceSpec', {
    annotations: { name: `service-${number}`, labels: { 'com.docker.stack.namespace': 'scale' } },
    replicated: { replicas },
    task: {
      container: { image: 'busybox:1.36', command: ['sleep', '3600'], env: ['MODE=production', `NUMBER=${number}`] },
      resources: { reservations: { nanoCpus: 1e7, memoryBytes: 64 * MIB } },
      restart: { condition: 'any', delayNs: 5e9 },
    },
  })
  await store.update(tx => tx.create('service', make('Service', { id: createId(random), spec })))
}

function seconds(sinceMs: number): number {
  return (performance.now() - sinceMs) / 1_000
}
function memory(): string {
  globalThis.gc?.()
  const objects = process.memoryUsage().heapUsed / MIB
  const resident = process.resourceUsage().maxRSS / 1024
  return `${Math.round(objects)} MiB of objects, at most ${Math.round(resident)} MiB resident`
}

/** Says how far it is from time to time. */
function tellProgress(startMs: number): Disposable {
  let before = { atMs: startMs, count: 0 }
  const timer = setInterval(() => {
    const now = { atMs: performance.now(), count: running.count }
    const rate = ((now.count - before.count) / (now.atMs - before.atMs)) * 1_000
    before = now
    const resident = Math.round(process.memoryUsage.rss() / MIB)
    console.log(
      `  after ${seconds(startMs).toFixed(0)} s: ${now.count} of ${taskCount} run, ${Math.round(rate)} a second, ` +
        `${resident} MiB`,
    )
  }, TOLD_EVERY_MS)
  return { [Symbol.dispose]: () => clearInterval(timer) }
}

async function startAgents(work: LeaderWork): Promise<Map<string, ScaleAgent>> {
  const agents = new Map(
    nodeIds.map(nodeId => [
      nodeId,
      new ScaleAgent({ nodeId, clock, dispatcher: work.dispatcher, onRunning: running.add }),
    ]),
  )
  for (const agent of agents.values()) void agent.run()
  while (
    store
      .view()
      .list('node')
      .some(node => node.status?.state !== 'ready')
  )
    await clock.sleep(50)
  return agents
}

async function placeAll(): Promise<void> {
  const startMs = performance.now()
  const cpu = process.cpuUsage()
  using _progress = tellProgress(startMs)
  for (let number = 0; number < serviceCount; number++) await createService(number)
  await running.reaches(taskCount)
  const took = seconds(startMs)
  const { user, system } = process.cpuUsage(cpu)
  console.log(`all ${taskCount} tasks run after ${took.toFixed(1)} s: ${Math.round(taskCount / took)} a second`)
  console.log(`processor time: ${((user + system) / 1e6).toFixed(1)} s; memory: ${memory()}`)
}

async function loseNode(agents: Map<string, ScaleAgent>): Promise<void> {
  const [nodeId = ''] = nodeIds
  const lost = store
    .view()
    .tasksOfNode(nodeId)
    .filter(task => stateOf(task) === 'running').length
  const startMs = performance.now()
  agents.get(nodeId)?.stop()
  const isBack = running.reaches(running.count + lost)
  while (store.view().get('node', nodeId)?.status?.state !== 'down') await clock.sleep(5)
  const noticed = seconds(startMs)
  await isBack
  const whole = seconds(startMs)
  console.log(
    `a node with ${lost} tasks vanishes: noticed after ${noticed.toFixed(1)} s, ` +
      `its tasks run elsewhere ${(whole - noticed).toFixed(2)} s later`,
  )
}

await createCluster()
const work = new LeaderWork({
  features: managerFeatures(),
  store,
  clock,
  random,
  logger,
  nodeId: 'manager',
  localAddress: '10.0.0.254',
  managers: () => [{ nodeId: 'manager', addr: '10.0.0.254:2377', weight: 1 }],
  joinToken: () => '',
  membership: { isMember: () => false, remove: async () => {} },
})
await work.start()
const registering = performance.now()
const agents = await startAgents(work)
console.log(`${nodeCount} nodes registered in ${seconds(registering).toFixed(1)} s`)
await placeAll()
await loseNode(agents)
for (const line of logger.lines) if (line.level === 'warn' || line.level === 'error') console.log(line)
for (const agent of agents.values()) agent.stop()
await work[Symbol.asyncDispose]()
process.exit()
