import assert from 'node:assert/strict'
import test from 'node:test'
import type { Draft } from '../src/api/codec/codec.ts'
import type { Service, StoreObject } from '../src/api/generated/objects.ts'
import { ShoalError } from '../src/base/errors.ts'
import { FakeClock } from '../src/platform/clock/fake-clock.ts'
import { MemoryLogger } from '../src/platform/log/memory-logger.ts'
import { ReconcileLoop } from './loop.ts'
import type { ObjectStore } from './store/object-store.ts'
import type { Decision, Reconciler } from './store/reconciler.ts'
import { createTestStore } from './store/test-store.ts'

/** Sets specVersion 7 on every service, after two seconds if its name is "later". */
class Seven implements Reconciler {
  readonly name = 'seven'
  readonly decided: string[] = []
  readonly #laterMs: number

  constructor(laterMs: number) {
    this.#laterMs = laterMs
  }
  keys(view: Parameters<Reconciler['keys']>[0]): string[] {
    return view.list('service').map(service => service.id)
  }
  keysOf(change: Parameters<Reconciler['keysOf']>[0]): string[] {
    return change.kind === 'service' ? [change.object.id] : []
  }
  decide(view: Parameters<Reconciler['decide']>[0], key: string, nowMs: number): Decision {
    this.decided.push(key)
    if (key === 'broken') throw new ShoalError('internal', 'unexpected-value', 'this key can not be decided')
    const service = view.get('service', key)
    if (service === undefined || service.specVersion === 7) return { writes: [] }
    if (key === 'later' && nowMs < this.#laterMs) return { writes: [], wakeAtMs: this.#laterMs }
    return { writes: [{ action: 'update', kind: 'service', object: { ...service, specVersion: 7 } }] }
  }
}

const service = (id: string): Draft<StoreObject> => ({ service: { id, spec: { annotations: { name: id } } } })
const versions = (store: ObjectStore): Record<string, number> =>
  Object.fromEntries(
    store
      .view()
      .list('service')
      .map((s: Service) => [s.id, s.specVersion]),
  )

async function setUp(
  ...ids: string[]
): Promise<{ clock: FakeClock; store: ObjectStore; seven: Seven; loop: ReconcileLoop }> {
  const clock = new FakeClock()
  const { store } = await createTestStore({ objects: ids.map(service), nowMs: () => clock.nowMs() })
  const seven = new Seven(clock.nowMs() + 2_000)
  return {
    clock,
    store,
    seven,
    loop: new ReconcileLoop({ store, reconciler: seven, clock, logger: new MemoryLogger() }),
  }
}

test('the loop works all keys at the start in one log entry, and changed keys later', async () => {
  const { clock, store, loop } = await setUp('a', 'b', 'c')
  await using _ = loop
  const { version } = store.view()
  loop.start()
  await clock.advance(0)
  assert.deepEqual(versions(store), { a: 7, b: 7, c: 7 })
  assert.equal(store.view().version, version + 1)
  await store.update(tx => {
    for (const s of tx.list('service').slice(0, 1)) tx.update('service', { ...s, specVersion: 1 })
  })
  await clock.advance(0)
  assert.deepEqual(versions(store), { a: 7, b: 7, c: 7 })
})

test('the loop does not work a service whose version alone was raised', async () => {
  const { clock, store, seven, loop } = await setUp('a')
  await using _ = loop
  loop.start()
  await clock.advance(0)
  const decisions = seven.decided.length
  await store.update(tx => {
    for (const s of tx.list('service')) tx.update('service', s)
  })
  await clock.advance(0)
  assert.equal(seven.decided.length, decisions)
})

test('the loop works a key again at the time that its decision asks for', async () => {
  const { clock, store, loop } = await setUp('later')
  await using _ = loop
  loop.start()
  await clock.advance(1_999)
  assert.deepEqual(versions(store), { later: 0 })
  await clock.advance(1)
  assert.deepEqual(versions(store), { later: 7 })
})

test('a key that fails delays no other key, and is retried after growing pauses', async () => {
  const { clock, store, seven, loop } = await setUp('a', 'broken', 'c')
  await using _ = loop
  loop.start()
  await clock.advance(0)
  assert.deepEqual(versions(store), { a: 7, broken: 0, c: 7 })
  const tries = seven.decided.filter(key => key === 'broken').length
  await clock.advance(999)
  assert.equal(seven.decided.filter(key => key === 'broken').length, tries)
  await clock.advance(1)
  assert.equal(seven.decided.filter(key => key === 'broken').length, tries + 1)
  await clock.advance(60_000)
  assert.equal(seven.decided.filter(key => key === 'broken').length, tries + 6)
})

test('a disposed loop leaves no timer behind', async () => {
  const { clock, loop, store } = await setUp('later')
  loop.start()
  await clock.advance(0)
  await loop[Symbol.asyncDispose]()
  assert.equal(clock.pendingCount, 0)
  await clock.advance(5_000)
  assert.deepEqual(versions(store), { later: 0 })
})

test('a loop pauses between slow decisions, and works all keys', async t => {
  const { clock, store, seven, loop } = await setUp('a', 'b', 'c')
  await using _ = loop
  t.mock.method(clock, 'monotonicMs', () => seven.decided.length * 100)
  const pausedAfter: number[] = []
  t.mock.method(clock, 'sleep', async () => void pausedAfter.push(seven.decided.length))
  loop.start()
  await clock.advance(0)
  assert.deepEqual(pausedAfter.slice(0, 3), [1, 2, 3])
  assert.deepEqual(versions(store), { a: 7, b: 7, c: 7 })
})
