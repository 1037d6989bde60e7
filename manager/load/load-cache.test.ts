import assert from 'node:assert/strict'
import test from 'node:test'
import { make } from '../../src/api/codec/codec.ts'
import type { NodeLoad } from '../../src/api/generated/load.ts'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { createTestStore } from '../store/test-store.ts'
import { LoadCache } from './load-cache.ts'

const range = (length: number): readonly number[] => Array.from({ length }, (_, i) => i)
const tasksOf = (node: number) => range(10).map(i => ({ taskId: `t${node}.${i}`, serviceId: `s${i}` }))
const loadOf = (node: number): NodeLoad =>
  make('NodeLoad', {
    microCpus: 100,
    memoryBytes: 1000,
    tasks: tasksOf(node).map(task => ({ ...task, microCpus: 1, memoryBytes: 10 })),
  })

async function createCache(nodes: number): Promise<{ readonly cache: LoadCache; readonly clock: FakeClock }> {
  const objects = range(nodes).flatMap(node => [
    { node: { id: `n${node}`, status: { state: 'ready' as const } } },
    ...tasksOf(node).map(({ taskId, serviceId }) => ({ task: { id: taskId, serviceId, nodeId: `n${node}` } })),
  ])
  const [{ store }, clock] = [await createTestStore({ objects }), new FakeClock()]
  return { cache: new LoadCache({ store, clock }), clock }
}

test('the leader wants every sample while it is being read, and else one in 30 s', async () => {
  const { cache, clock } = await createCache(1)
  assert.equal(cache.exchange('n0', undefined), true)
  assert.equal(cache.exchange('n0', loadOf(0)), false)
  cache.read({ keys: ['cluster'] })
  assert.equal(cache.exchange('n0', loadOf(0)), true)
  await clock.advance(26_000)
  assert.equal(cache.exchange('n0', loadOf(0)), false)
  assert.deepEqual(cache.read({ keys: ['node:*'] }), { loads: [], complete: false, recent: [] })
})

test('the last half hour of a silent node is still known, although nobody was reading', async () => {
  const { cache, clock } = await createCache(1)
  let isWanted = false
  for (const beat of range(1000)) {
    isWanted = cache.exchange('n0', isWanted ? { ...loadOf(0), memoryBytes: beat } : undefined)
    await clock.advance(5_000)
  }
  await clock.advance(8 * 3_600_000)
  const { recent } = cache.read({ keys: ['recent:node:n0'] })
  assert.deepEqual([recent.length, recent.at(-1)?.memoryBytes], [60, 995])
})

test('the leader sums 1,000 nodes, and does not wait for ever for one that never reports', async () => {
  const { cache, clock } = await createCache(1000)
  const request = { keys: ['cluster', 'node:*', 'service:*'] }
  cache.read(request)
  for (const node of range(999)) cache.exchange(`n${node}`, loadOf(node))
  assert.equal(cache.read(request).loads.length, 999, 'no partial sums yet')
  await clock.advance(13_000)
  const { loads, complete } = cache.read(request)
  assert.deepEqual([complete, loads.length], [true, 999 + 1 + 10])
  assert.deepEqual(loads.slice(999, 1001), [
    { key: 'cluster', microCpus: 99_900, memoryBytes: 999_000 },
    { key: 'service:s0', microCpus: 999, memoryBytes: 9990 },
  ])
})

test("a node's report counts only for its own tasks, and not after it has fallen silent", async () => {
  const { cache, clock } = await createCache(2)
  const keysOf = (): readonly string[] => cache.read({ keys: ['node:*', 'task:t1.0'] }).loads.map(({ key }) => key)
  keysOf()
  cache.exchange('n0', loadOf(1))
  for (const expected of [['node:n0'], ['node:n0'], ['node:n0'], []]) {
    assert.deepEqual(keysOf(), expected)
    await clock.advance(20_000)
  }
})
