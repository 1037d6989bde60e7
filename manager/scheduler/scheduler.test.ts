import assert from 'node:assert/strict'
import test from 'node:test'
import { make } from '../../src/api/codec/codec.ts'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { MemoryLogger } from '../../src/platform/log/memory-logger.ts'
import { createTestStore } from '../store/test-store.ts'
import { Scheduler } from './scheduler.ts'

const pending = (id: string): Parameters<typeof make<'Task'>>[1] => ({
  id,
  serviceId: 's',
  desiredState: 'running',
  status: { state: 'pending' },
  spec: {},
})

test('the scheduler places pending tasks after a quiet moment, and waiting ones when a node joins', async () => {
  const clock = new FakeClock()
  const { store } = await createTestStore({ objects: [{ task: pending('t1') }], nowMs: () => clock.nowMs() })
  await using scheduler = new Scheduler({ store, clock, logger: new MemoryLogger() })
  scheduler.start()
  await clock.advance(60)
  assert.equal(store.view().get('task', 't1')?.status?.err, 'no suitable node')
  await store.update(tx => tx.create('node', make('Node', { id: 'n1', status: { state: 'ready' } })))
  await clock.advance(10)
  assert.equal(store.view().get('task', 't1')?.nodeId, '')
  await clock.advance(50)
  const placed = store.view().get('task', 't1')
  assert.deepEqual(
    [placed?.nodeId, placed?.status?.state, placed?.status?.message, placed?.status?.err],
    ['n1', 'assigned', 'scheduler assigned task to node', ''],
  )
})

test('a stream of changes delays the scheduler by no more than a second', async () => {
  const clock = new FakeClock()
  const { store } = await createTestStore({
    objects: [{ node: { id: 'n1', status: { state: 'ready' } } }],
    nowMs: () => clock.nowMs(),
  })
  await using scheduler = new Scheduler({ store, clock, logger: new MemoryLogger() })
  scheduler.start()
  for (let i = 0; i < 30; i++) {
    await store.update(tx => tx.create('task', make('Task', pending(`t${i}`))))
    await clock.advance(40)
  }
  assert.equal(store.view().get('task', 't0')?.nodeId, 'n1')
  assert.equal(store.view().get('task', 't29')?.nodeId, '')
})

test('an idle scheduler places the next task of an update at once, and a busy one gathers them', async () => {
  const clock = new FakeClock()
  const { store } = await createTestStore({
    objects: [{ node: { id: 'n1', status: { state: 'ready' } } }],
    nowMs: () => clock.nowMs(),
  })
  await using scheduler = new Scheduler({ store, clock, logger: new MemoryLogger() })
  scheduler.start()
  await clock.advance(1_000)
  const nodeOfNext = async (id: string): Promise<string | undefined> => {
    await store.update(tx => tx.create('task', make('Task', { ...pending(id), restart: { byUpdate: true } })))
    await clock.advance(1)
    return store.view().get('task', id)?.nodeId
  }
  assert.deepEqual([await nodeOfNext('t1'), await nodeOfNext('t2')], ['n1', ''])
})

for (const [lost, waitMs] of [
  [1, 200],
  [2, 5_200],
] as const)
  test(`a new leader spreads tasks over the nodes that reconnect, with ${lost} of 5 lost`, async () => {
    const clock = new FakeClock()
    const ids = ['n1', 'n2', 'n3', 'n4', 'n5']
    const { store } = await createTestStore({
      objects: ids.flatMap(id => [{ node: { id, status: { state: 'unknown' } } }, { task: pending(`t${id}`) }]),
      nowMs: () => clock.nowMs(),
    })
    await using scheduler = new Scheduler({ store, clock, logger: new MemoryLogger() })
    scheduler.start()
    for (const id of ids.slice(lost)) {
      await clock.advance(1_000)
      await store.update(tx => tx.update('node', make('Node', { ...tx.get('node', id), status: { state: 'ready' } })))
    }
    await clock.advance(waitMs)
    const tasks = store.view().list('task')
    assert.deepEqual(new Set(tasks.map(({ nodeId }) => nodeId)), new Set(ids.slice(lost)))
  })
