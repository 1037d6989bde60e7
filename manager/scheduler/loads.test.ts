import assert from 'node:assert/strict'
import test from 'node:test'
import { make } from '../../src/api/codec/codec.ts'
import type { Task, TaskState } from '../../src/api/generated/objects.ts'
import { randomInt, type Random } from '../../src/base/random.ts'
import { SeededRandom } from '../../src/platform/clock/seeded-random.ts'
import { TASKS_PER_SLICE } from '../store/follow-store.ts'
import type { StoreTx } from '../store/object-store.ts'
import { createTestStore, overwrite } from '../store/test-store.ts'
import { loadsOf, LoadTable } from './loads.ts'
import type { NodeLoad } from './node-load.ts'
import { planPlacements } from './plan-placements.ts'

const STATES: readonly TaskState[] = ['new', 'pending', 'assigned', 'running', 'failed', 'rejected', 'complete']
const NODES = 5
const TASKS = 30
const STEP_MS = 20_000

test('loads that follow random changes equal those counted anew, and plans leave them as they were', async () => {
  const random = new SeededRandom(3)
  const { store } = await createTestStore({
    objects: [{ service: { id: 's0', spec: { replicated: { replicas: 1 } } } }, { service: { id: 's1' } }],
  })
  const table = new LoadTable()
  table.observe({ view: store.view(), changes: 'all' })
  const commits = store.watch(new AbortController().signal)[Symbol.asyncIterator]()
  for (let step = 0; step < 1_500; step++) {
    const nowMs = step * STEP_MS
    const next = commits.next()
    await store.update(tx => {
      for (let count = 1 + randomInt(random, 4); count > 0; count--) change(tx, random, nowMs)
      // Ensures a commit.
      tx.create('config', make('Config', { id: `c${step}` }))
    })
    table.observe((await next).value as Parameters<LoadTable['observe']>[0])
    const view = store.view()
    const counted = loadsOf(view, view.list('task'), nowMs)
    assert.deepEqual(shown(table.loads(nowMs)), shown(counted), `step ${step}`)
    assert.deepEqual(planPlacements(view, nowMs, table.loads(nowMs)), planPlacements(view, nowMs))
    assert.deepEqual(shown(table.loads(nowMs)), shown(counted), `after the plan of step ${step}`)
  }
})

test('a new leader counts many tasks in slices, and misses no change between them', async () => {
  const placed = { desiredState: 'running', status: { state: 'running' } } as const
  const tasks = Array.from({ length: TASKS_PER_SLICE }, (_, at) => ({ task: { id: `t${at}`, nodeId: 'a', ...placed } }))
  const { store } = await createTestStore({ objects: [...['a', 'b', 'c'].map(id => ({ node: { id } })), ...tasks] })
  const table = new LoadTable()
  table.observe({ view: store.view(), changes: 'all' })
  assert.deepEqual([...table.loads(0).keys()], ['a'])
  await store.update(tx => {
    tx.remove('node', 'c')
    tx.create('node', make('Node', { id: 'd' }))
    for (const id of ['a', 'b', 'd']) tx.create('task', make('Task', { id, nodeId: id, ...placed }))
  })
  const view = store.view()
  table.observe({ view, changes: store.recentChanges().at(-1)?.changes ?? [] })
  assert.ok(table.catchUp())
  assert.deepEqual(shown(table.loads(0)), shown(loadsOf(view, view.list('task'), 0)))
})

function change(tx: StoreTx, random: Random, nowMs: number): void {
  if (random.next() < 0.1) {
    const id = `n${randomInt(random, NODES)}`
    const old = tx.get('node', id)
    if (old === undefined) tx.create('node', make('Node', { id, ...nodeFacts(random) }))
    else if (random.next() < 0.3) tx.remove('node', id)
    else tx.update('node', { ...old, ...make('Node', nodeFacts(random)), id, ...(old.meta && { meta: old.meta }) })
    return
  }
  const id = `t${randomInt(random, TASKS)}`
  const old = tx.get('task', id)
  if (old === undefined) tx.create('task', newTask(id, random, nowMs))
  else if (random.next() < 0.2) tx.remove('task', id)
  else overwrite(tx, 'task', { ...newTask(id, random, nowMs), ...(old.meta && { meta: old.meta }) })
}

function nodeFacts(random: Random): Parameters<typeof make<'Node'>>[1] {
  const resources = { nanoCpus: 1e9 * randomInt(random, 9), generic: [{ kind: 'gpu', discrete: randomInt(random, 4) }] }
  return { status: { state: 'ready' }, description: { hostname: 'h', resources } }
}

function newTask(id: string, random: Random, nowMs: number): Task {
  return make('Task', {
    id,
    serviceId: `s${randomInt(random, 2)}`,
    nodeId: random.next() < 0.7 ? `n${randomInt(random, NODES)}` : '',
    desiredState: random.next() < 0.7 ? 'running' : 'shutdown',
    status: { state: STATES[randomInt(random, STATES.length)], appliedAtMs: nowMs },
    genericResources: random.next() < 0.2 ? [{ kind: 'gpu', discrete: 1 }] : [],
    endpoint: { ports: random.next() < 0.2 ? [{ publishMode: 'host', publishedPort: 80, protocol: 'tcp' }] : [] },
    spec: { resources: { reservations: { nanoCpus: 1e8 * randomInt(random, 5), memoryBytes: 1024 } } },
  })
}

function shown(loads: ReadonlyMap<string, NodeLoad>): unknown {
  return [...loads].map(([id, load]) => [
    id,
    load.node.description,
    [load.nanoCpusFree, load.memoryBytesFree, load.generic.count('gpu'), load.tasksTotal],
    [...load.services()].sort(([a], [b]) => (a < b ? -1 : 1)),
    [load.usesHostPort('tcp/80'), load.failuresOf('s0/0'), load.failuresOf('s1/0')],
  ])
}
