import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make } from '../../src/api/codec/codec.ts'
import type { Clock } from '../../src/base/clock.ts'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { MemoryLogger } from '../../src/platform/log/memory-logger.ts'
import type { ObjectStore } from '../store/object-store.ts'
import { createTestStore } from '../store/test-store.ts'
import { ClockMender } from './clock-mender.ts'

const DAY_MS = 24 * 3_600_000

/** A leader whose clock can be set. */
class Leader {
  readonly time = new FakeClock()
  offsetMs = 0
  jumpMs = 0
  wakings = 0
  readonly clock: Clock = {
    nowMs: () => this.time.nowMs() + this.offsetMs,
    monotonicMs: () => this.time.monotonicMs(),
    sleep: (ms, signal) => this.time.sleep(ms, signal),
    after: (ms, callback) => this.time.after(ms, callback),
    jumpMs: () => this.jumpMs,
  }

  async createStore(): Promise<ObjectStore> {
    return (await createTestStore({ nowMs: () => this.clock.nowMs() })).store
  }

  async mend(store: ObjectStore): Promise<ClockMender> {
    const mender = new ClockMender(
      { store, clock: this.clock, logger: new MemoryLogger(), onSetForward: () => void this.wakings++ },
      [],
    )
    mender.start()
    await this.time.advance(1)
    return mender
  }

  /** Stores a task that waits for its restart, and a volume with a backup and a next one. */
  async write(store: ObjectStore, id: string): Promise<void> {
    const nowMs = this.clock.nowMs()
    await store.update(tx => {
      tx.create('task', make('Task', { id, restart: { notBeforeMs: nowMs + 5_000 } }))
      tx.create('volume', make('Volume', { id, backups: { last: { atMs: nowMs }, nextAtMs: nowMs + DAY_MS } }))
    })
    await this.time.advance(1_000)
  }
}

const createdMs = (store: ObjectStore, id: string): number => store.view().get('task', id)?.meta?.createdAtMs ?? NaN

for (const isRunning of [false, true])
  test(`times in the future move back in order, under ${isRunning ? 'the same' : 'a new'} leader`, async () => {
    const leader = new Leader()
    const store = await leader.createStore()
    await leader.write(store, 'd-before')
    await leader.time.advance(2 * DAY_MS)
    const before = store.view().get('task', 'd-before')
    await using _same = isRunning ? await leader.mend(store) : undefined
    leader.offsetMs = 120 * DAY_MS
    await leader.write(store, 'c-ahead')
    await leader.write(store, 'b-ahead')
    await leader.time.advance(10_000)
    leader.offsetMs = 0
    await using _new = isRunning ? undefined : await leader.mend(store)
    await leader.write(store, 'a-after')
    await leader.time.advance(10_000)

    const tasks = store.view().list('task')
    const byAge = tasks.map(({ id }) => id).sort((a, b) => createdMs(store, a) - createdMs(store, b))
    assert.deepEqual(byAge, ['d-before', 'c-ahead', 'b-ahead', 'a-after'])
    assert.ok(tasks.every(({ restart }) => (restart?.notBeforeMs ?? Infinity) <= leader.clock.nowMs()))
    assert.ok((store.view().get('volume', 'b-ahead')?.backups?.nextAtMs ?? Infinity) <= leader.clock.nowMs())
    assert.equal(store.view().get('task', 'd-before'), before)
  })

test('the loops are woken once when the clock is set forward', async () => {
  const leader = new Leader()
  await using _mender = await leader.mend(await leader.createStore())
  leader.offsetMs = 30 * DAY_MS
  await leader.time.advance(60_000)
  assert.equal(leader.wakings, 1)
})

test('a leader with the right time writes nothing', async () => {
  const leader = new Leader()
  const store = await leader.createStore()
  await leader.write(store, 'a')
  const { version } = store.view()
  leader.offsetMs = -5 * 60_000
  await using _mender = await leader.mend(store)
  await leader.time.advance(60_000)
  assert.equal(store.view().version, version)
})

test('a leader whose clock is behind keeps tasks and backups going, but spares the dates of backups', async () => {
  const leader = new Leader()
  const store = await leader.createStore()
  const savedAtMs = leader.clock.nowMs()
  await leader.write(store, 'a')
  leader.offsetMs = leader.jumpMs = -30 * DAY_MS
  await using _mender = await leader.mend(store)
  const { last, nextAtMs = Infinity } = store.view().get('volume', 'a')?.backups ?? {}
  assert.ok(createdMs(store, 'a') <= leader.clock.nowMs() && nextAtMs <= leader.clock.nowMs())
  assert.equal(last?.atMs, savedAtMs)
})
