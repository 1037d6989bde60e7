import assert from 'node:assert/strict'
import test, { type TestContext } from 'node:test'
import { make } from '../../api/codec/codec.ts'
import type { LoadMessage, LoadRequest } from '../../api/dashboard/live.ts'
import { FakeClock } from '../../platform/clock/fake-clock.ts'
import { MemoryLogger } from '../../platform/log/memory-logger.ts'
import { ClusterLoad, type ClusterLoadDeps } from './cluster-load.ts'
import { LoadSampler } from './load-sampler.ts'

/** A host that uses one core, with tasks of the service "s" that use a quarter each. */
function startSampler(t: TestContext) {
  const [clock, life, running] = [new FakeClock(), new AbortController(), new Map<string, number>()]
  const sampler = new LoadSampler({
    host: () => ({ cpuUs: clock.monotonicMs() * 1000, memoryBytes: 4096 }),
    capacity: { cpuCount: 2, memoryTotalBytes: 8192 },
    containers: () =>
      [...running].map(([id, sinceMs]) => ({
        ...{ id, name: id, periods: 0, throttledPeriods: 0, throttledUs: 0, waitingUs: 0 },
        ...{ heldBytes: 100, cacheBytes: 0, highWaterBytes: 0, refaults: 0 },
        labels: { 'com.docker.swarm.task.id': id, 'com.docker.swarm.service.id': 's' },
        cpuUs: (clock.monotonicMs() - sinceMs) * 250,
        memoryBytes: 100,
      })),
    disk: async () => 0.5,
    kept: {
      add: () => undefined,
      history: async () => ({ cluster: { cpus: [2, null, 3], memoryBytes: [1, null, 1] } }),
    },
    clock,
    logger: new MemoryLogger(),
  })
  sampler.run(life.signal).catch(() => undefined)
  t.after(() => life.abort())
  return { clock, sampler, running }
}

function follow(t: TestContext, deps: ClusterLoadDeps, request: LoadRequest) {
  const [life, messages] = [new AbortController(), [] as LoadMessage[]]
  const ended = (async () => {
    for await (const message of new ClusterLoad(deps).followLoad(request, life.signal)) messages.push(message)
  })()
  t.after(() => life.abort())
  return { life, messages, ended }
}

test('the sampler keeps an hour, also of tasks that have ended', async t => {
  const { clock, sampler, running } = startSampler(t)
  const cpusOf = (key: string) => sampler.lastHour([key]).history[key]?.cpus
  await clock.advance(1_000)
  running.set('a', clock.monotonicMs()).set('b', clock.monotonicMs())
  await clock.advance(20_000)
  running.delete('a')
  await clock.advance(10_000)
  assert.deepEqual(cpusOf('task:a'), [null, 0.25, 0.25, null])
  assert.deepEqual(cpusOf('service:s'), [0.25, 0.5, 0.5, null])
  assert.deepEqual(sampler.latest?.tasks, [{ taskId: 'b', serviceId: 's', microCpus: 250_000, memoryBytes: 100 }])
  await clock.advance(3_600_000)
  assert.equal(cpusOf('task:a'), undefined)
  assert.deepEqual(cpusOf('cluster'), new Array(360).fill(1))
})

test('a manager of 1,000 nodes answers at once, omits silent and older nodes, and rests when unread', async t => {
  const { clock, sampler } = startSampler(t)
  await clock.advance(1_000)
  const nodes = Array.from({ length: 1000 }, (_, i) => make('Node', { id: `n${i}`, status: { state: 'ready' } }))
  let calls = 0
  const deps: ClusterLoadDeps = {
    sampler,
    clock,
    self: () => ({ nodeId: 'n0', isManager: true }),
    control: { list: async () => nodes, get: () => Promise.reject(new Error('none')) } as ClusterLoadDeps['control'],
    readLeader: async () => ({
      loads: [{ key: 'cluster', microCpus: ++calls, memoryBytes: 1 }],
      complete: true,
      recent: [],
    }),
    askNode: async (nodeId, { keys }) => {
      calls++
      return nodeId === 'n1' ? new Promise(() => undefined) : nodeId === 'n2' ? undefined : sampler.lastHour(keys)
    },
  }
  const { life, messages, ended } = follow(t, deps, { latest: ['node:*'], history: ['cluster'] })
  const atMs = clock.nowMs()
  await clock.advance(0)
  assert.deepEqual(messages[0], { latest: { 'node:n0': [atMs, 1, 4096, 0.5] } })
  await clock.advance(1_000)
  assert.deepEqual(messages.at(-1)?.history, { cluster: [[atMs, 998, 998 * 4096]] })
  await clock.advance(59_000)
  assert.equal(calls, 999 + 7, 'each node once, and the leader every 10 s')
  life.abort()
  await ended
  await clock.advance(60_000)
  assert.equal(calls, 999 + 7)
})

test('a worker reports its own host and asks no other', async t => {
  const { clock, sampler } = startSampler(t)
  await clock.advance(1_000)
  const never = (): never => assert.fail('asked')
  const self = () => ({ nodeId: 'w', isManager: false })
  const parts = { sampler, clock, self, control: { list: never, get: never }, readLeader: never, askNode: never }
  const { messages } = follow(t, parts, { latest: ['cluster'], history: ['node:w', 'node:other'] })
  const atMs = clock.nowMs()
  await clock.advance(1)
  assert.deepEqual(messages[0]?.latest, { 'node:w': [atMs, 1, 4096, 0.5], cluster: [atMs, 1, 4096] })
  assert.deepEqual(Object.assign({}, ...messages.map(({ history }) => history)), {
    'node:w': [[atMs, 1, 4096, 0.5]],
    'node:other': [],
  })
})

test('a long range adds up the means of the nodes that keep them, and is sent anew every five minutes', async t => {
  const { clock, sampler } = startSampler(t)
  await clock.advance(1_000)
  const nodes = ['own', 'new', 'old'].map(id => make('Node', { id, status: { state: 'ready' } }))
  const deps: ClusterLoadDeps = {
    sampler,
    clock,
    self: () => ({ nodeId: 'own', isManager: true }),
    control: { list: async () => nodes, get: () => Promise.reject(new Error('none')) } as ClusterLoadDeps['control'],
    readLeader: async () => ({ loads: [], complete: true, recent: [] }),
    askNode: async (nodeId, { keys, range }) => sampler.history(keys, nodeId === 'old' ? '1h' : range),
  }
  const { messages } = follow(t, deps, { latest: [], history: ['cluster'], range: '7d' })
  const hourMs = clock.nowMs() - (clock.nowMs() % 3_600_000)
  const histories = () => messages.flatMap(({ history, range }) => (history === undefined ? [] : [{ history, range }]))
  await clock.advance(299_000)
  const cluster = [
    [hourMs - 7_200_000, 6, 2],
    [hourMs, 4, 2],
  ]
  assert.deepEqual(histories(), [{ history: { cluster }, range: '7d' }])
  await clock.advance(1_000)
  assert.equal(histories().length, 2)
})
