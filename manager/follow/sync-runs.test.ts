import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import { verdictOf } from '../../src/api/swarm/follow-state.ts'
import type { PutFollowRequest, ReportHeadRequest, SyncResult } from '../../src/api/swarm/follow.ts'
import { createTestStore } from '../store/test-store.ts'
import { followedStack, orderSync, putFollow } from './put-follow.ts'
import { reportHead, reportSync } from './sync-runs.ts'

const name = 'shop'

async function following() {
  const { store } = await createTestStore({ objects: [{ cluster: { id: 'c' } }] })
  const time = { nowMs: 1_000 }
  const record = () => followedStack(store.view(), name)
  const put = (more: Draft<PutFollowRequest> = {}) =>
    store.update(tx => putFollow(tx, make('PutFollowRequest', { name, source: { remote: 'a:b' }, ...more })))
  await put()
  const report = (news: Draft<ReportHeadRequest>) => {
    const known = { name, generation: record().generation, order: record().order?.number }
    return store.update(tx => reportHead(tx, make('ReportHeadRequest', { ...known, ...news }), time.nowMs))
  }
  return {
    ...{ store, time, record, put, report },
    state: () => verdictOf(name, record(), false).state,
    begins: async (id: string, order?: number) =>
      (await report({ head: { id }, begins: true, ...(order !== undefined && { order }) })).run !== undefined,
    end: (result: Draft<SyncResult>, generation = record().generation) =>
      store.update(tx => reportSync(tx, { name, generation, result: make('SyncResult', result) }, time.nowMs)),
    order: (isScoped = false) => store.update(tx => orderSync(tx, { name, isScoped })),
  }
}

test('an outage is written once, although its text has other numbers each time', async () => {
  const { store, report, state } = await following()
  await report({ sourceError: 'no answer after 3 ms' })
  const { version } = store.view()
  await report({ sourceError: 'no answer after 12 ms' })
  assert.deepEqual([store.view().version, state()], [version, 'unreachable'])
})

test('a failure is retried as often as its kind allows, with growing pauses', async () => {
  for (const [retry, expected] of [
    ['never', []],
    ['twice', [10, 20]],
    ['always', [10, 20, 40, 80]],
  ] as const) {
    const { time, begins, end } = await following()
    const pauses: number[] = []
    assert(await begins('a'))
    await end({ retry })
    for (let seconds = 10, last = 0; seconds <= 150; seconds += 10) {
      time.nowMs += 10_000
      if (!(await begins('a'))) continue
      pauses.push(seconds - last)
      last = seconds
      await end({ retry })
    }
    assert.deepEqual(pauses, expected)
  }
})

test('an order is answered only by a look that began after it, also under the next leader', async () => {
  const { begins, end, order, record } = await following()
  await begins('a')
  await order()
  await end({ outcome: 'synced' })
  assert.deepEqual([await begins('a', 0), record().answered], [false, 0])
  assert.deepEqual([await begins('a'), await begins('a')], [true, true])
  await end({ outcome: 'synced' })
  assert.deepEqual([await begins('a'), record().answered], [false, 1])
})

test('a rollback ends the retries of a commit, and not the next commit', async () => {
  const { store, time, begins, end, state } = await following()
  await begins('a')
  await end({ retry: 'always' })
  const revisions = [{ number: 3, createdAtMs: time.nowMs + 1, message: 'rollback to 1' }]
  await store.update(tx => tx.create('stack', make('Stack', { id: name, revisions })))
  time.nowMs += 60_000
  assert.deepEqual([await begins('a'), await begins('b')], [false, true])
  await end({ outcome: 'synced' })
  assert.equal(state(), 'synced')
})

test('new options keep the keys and void the old run, and a password stays with its server', async () => {
  const { put, record, begins, end, state, order } = await following()
  await put({ keys: { ageIdentity: 'first' }, login: { server: 'one', password: 'secret' } })
  await begins('a')
  const { generation } = record()
  await put({ keys: { ageIdentity: 'second' }, login: { server: 'one' }, intervalMs: 5 })
  assert.deepEqual([record().generation, record().login?.password], [generation, 'secret'])
  await put({ source: { isTrusted: true }, login: { server: 'two' } })
  await end({ outcome: 'synced' }, generation)
  assert.deepEqual([state(), record().keys?.ageIdentity, record().login?.password], ['pending', 'first', ''])
  await assert.rejects(order(true), { code: 'out-of-scope' })
})
