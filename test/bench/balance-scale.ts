/**
 * `npm run bench -- balance-scale [nodes] [tasks]`: a whole leader in this process with simulated agents that are all
 * on one network. Says how long it takes from a healthy task until each agent's table sends it clients. The agents
 * decode their tables in this process too, which a cluster's do elsewhere.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { make } from '../../src/api/codec/codec.ts'
import type { NetworkTable } from '../../src/api/generated/dispatcher.ts'
import { createId } from '../../src/base/ids.ts'
import { managerFeatures } from '../../src/features/manager.ts'
import { SeededRandom } from '../../src/platform/clock/seeded-random.ts'
import { SystemClock } from '../../src/platform/clock/system-clock.ts'
import { MemoryLogger } from '../../src/platform/log/memory-logger.ts'
import { LeaderWork } from '../../manager/leader-work.ts'
import { MemoryProposer } from '../../manager/store/memory-proposer.ts'
import { ReplicatedStore } from '../../manager/store/replicated-store.ts'
import { quantile } from './measure.ts'
import { ScaleAgent } from './scale-agent.ts'

const [nodeCount = 500, taskCount = 100] = process.argv.slice(2).map(Number)
const clock = new SystemClock()
const random = new SeededRandom(1)
const logger = new MemoryLogger()
const store = ReplicatedStore.inMemory()
store.attach(new MemoryProposer(store, () => Date.now()))
const nodeIds = Array.from({ length: nodeCount }, () => createId(random))

/** By task: when it was healthy, and how many agents send it clients. */
const healthyMs = new Map<string, number>()
const balancing = new Map<string, number>()
const times: number[] = []
let isMeasured = false

/** What each agent has seen ready, so that a table that repeats it does not count. */
function seer(): (table: NetworkTable) => void {
  const seen = new Set<string>()
  return ({ endpoints }) => {
    for (const { taskId, ready } of endpoints) {
      if (!ready || seen.has(taskId)) continue
      seen.add(taskId)
      const count = (balancing.get(taskId) ?? 0) + 1
      balancing.set(taskId, count)
      if (count === nodeCount && isMeasured) times.push(performance.now() - (healthyMs.get(taskId) ?? NaN))
    }
  }
}

/** Every node has one task of it, so that all are on the network. */
const everywhere = make('ServiceSpec', {
  annotations: { name: 'everywhere' },
  global: {},
  task: { container: { image: 'busybox' }, networks: [{ target: 'net' }] },
})
const web = (replicas: number) =>
  make('ServiceSpec', {
    annotations: { name: 'web' },
    replicated: { replicas },
    task: { container: { image: 'busybox' }, networks: [{ target: 'net' }] },
  })

await store.update(tx => {
  tx.create('cluster', make('Cluster', { id: 'scale', spec: { annotations: { name: 'default' } } }))
  const ipam = { configs: [{ subnet: '10.50.0.0/16' }] }
  tx.create('network', make('Network', { id: 'net', spec: { annotations: { name: 'front' }, ipam } }))
  for (const id of nodeIds) tx.create('node', make('Node', { id, spec: { availability: 'active' }, role: 'worker' }))
  tx.create('service', make('Service', { id: 'everywhere', spec: everywhere }))
  tx.create('service', make('Service', { id: 'web', spec: web(0) }))
})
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
for (const nodeId of nodeIds) {
  const onHealthy = (taskId: string): void => void healthyMs.set(taskId, performance.now())
  void new ScaleAgent({
    nodeId,
    clock,
    dispatcher: work.dispatcher,
    onRunning: () => {},
    onHealthy,
    onTable: seer(),
  }).run()
}
const isEverywhere = (): boolean => [...balancing.values()].filter(count => count === nodeCount).length === nodeCount
const beganMs = performance.now()
while (!isEverywhere()) await sleep(100)
console.log(`${nodeCount} nodes are on one network after ${((performance.now() - beganMs) / 1000).toFixed(1)} s`)
isMeasured = true
for (let replicas = 1; replicas <= taskCount; replicas++) {
  await store.update(tx => {
    const service = tx.get('service', 'web')
    if (service !== undefined) tx.update('service', { ...service, spec: web(replicas) })
  })
  while (times.length < replicas) await sleep(5)
}
const [half, most] = [0.5, 0.99].map(part => quantile(times, part).toFixed(0))
console.log(
  `from healthy to balanced on all nodes: p50 ${half} ms, p99 ${most} ms, ${taskCount} tasks one after the other`,
)
for (const line of logger.lines) if (line.level === 'warn' || line.level === 'error') console.log(line)
process.exit()
