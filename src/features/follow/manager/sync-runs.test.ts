import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createTestStore } from '../../../../manager/store/test-store.ts'
import { make, type Draft } from '../../../api/codec/codec.ts'
import type { PutFollowRequest, ReportHeadRequest, SyncResult } from '../../../api/generated/follow.ts'
import { summarizeStatus } from '../model/status.ts'
import { FOLLOWED_STACK, getFollowedStack, putFollow, requestSync } from './records.ts'
import { recordHeadAndPlanRun, recordSyncResult } from './sync-runs.ts'

const name = 'shop'

async function following() {
  const { store } = await createTestStore({ objects: [{ cluster: { id: 'c' } }] })
  const time = { nowMs: 1_000 }
  const record = () => getFollowedStack(store.view(), name)
  const put = (more: Draft<PutFollowRequest> = {}) =>
    store.update(tx => putFollow(tx, make('PutFollowRequest', { name, source: { remote: 'a:b' }, ...more })))
  await put()
  const report = (news: Draft<ReportHeadRequest>) => {
    const known = { name, generation: record().generation, order: record().order?.number }
    return store.update(tx => recordHeadAndPlanRun(tx, make('ReportHeadRequest', { ...known, ...news }), time.nowMs))
  }
  return {
    ...{ store, time, record, put, report },
    state: () => summarizeStatus(name, record(), false).state,
    begins: async (id: string, order?: number) =>
      (await report({ head: { id }, begins: true, ...(order !== undefined && { order }) })).run !== undefined,
    end: (result: Draft<SyncResult>, generation = record().generation) =>
      store.update(tx => recordSyncResult(tx, { name, generation, result: make('SyncResult', result) }, time.nowMs)),
    /** Handles a commit as the daemon does. @returns whether it was deployed */
    push: async (id: string, digest: string, result: Draft<SyncResult> = { outcome: 'synced' }) => {
      time.nowMs += 1_000
      const isUnchanged = (await report({ head: { id }, begins: true })).digests.includes(digest)
      const ended = make('SyncResult', { ...(isUnchanged ? { isUnchanged } : result), digests: [digest] })
      await store.update(tx =>
        recordSyncResult(tx, { name, generation: record().generation, result: ended }, time.nowMs),
      )
      return !isUnchanged
    },
    order: (isScoped = false) => store.update(tx => requestSync(tx, { name, isScoped })),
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

test('a commit that asks for the same as the last deployment takes over its failure, until a sync', async () => {
  const { push, state, record, order } = await following()
  assert.deepEqual([await push('a', 'good'), await push('b', 'good'), record().synced?.id], [true, false, 'b'])
  await push('c', 'bad', { outcome: 'rolled-back', hasTouched: true })
  await push('d', 'broken file', { outcome: 'failed' })
  assert.deepEqual([await push('e', 'bad'), state()], [false, 'rolled back'])
  assert.deepEqual([record().run?.commit?.id, record().resultCommit?.id, record().synced?.id], ['e', 'c', 'b'])
  await order()
  assert.deepEqual([await push('e', 'bad'), state()], [true, 'synced'])
})

test('an unrelated commit neither ends nor hastens the retries of a deployment', async () => {
  const { push, begins, time } = await following()
  await push('a', 'new', { outcome: 'rolled-back', hasTouched: true, retry: 'always' })
  assert.deepEqual([await push('b', 'new'), await begins('b')], [false, false])
  time.nowMs += 10_000
  assert(await push('b', 'new'))
})

test('after an interrupted deployment, a commit that reverts it is deployed', async () => {
  const { push, begins, store, time } = await following()
  await push('a', 'one')
  await begins('b')
  const revisions = [{ number: 2, createdAtMs: time.nowMs + 1, commit: { id: 'b' } }]
  await store.update(tx => tx.create('stack', make('Stack', { id: name, revisions })))
  assert(await push('c', 'one'))
})

test('a record of 0.2.0 gets its ref and its files at the first poll, and a new folder forgets the files', async () => {
  for (const [output, files] of [
    ['Deploying a.yml and b.yml as the stack shop to this cluster\nshop is up', ['a.yml', 'b.yml']],
    ['compose.yaml:1:1: broken', ['*']],
  ] as const) {
    const { store, record, report, put } = await following()
    const [commit, { generation }] = [{ id: 'a' }, record()]
    const old = make('FollowedStack', { ...record(), run: { commit, generation }, synced: commit, result: { output } })
    await store.update(tx => FOLLOWED_STACK.put(tx, name, old))
    await report({ head: commit, ref: 'refs/tags/v1' })
    await put({ source: { remote: 'a:b', prunes: true } })
    assert.deepEqual([record().resolvedRef, record().files], ['refs/tags/v1', files])
    await put({ source: { remote: 'a:b', folder: 'other' } })
    assert.deepEqual(record().files, [])
  }
})

test('a deploy key is kept, unless the server needs RSA and the key has another type', async () => {
  const { put, record } = await following()
  const kept: unknown[] = []
  for (const key of ['ssh-ed25519 1', 'ssh-ed25519 2', 'ssh-rsa 3', 'ssh-rsa 4', 'ssh-ed25519 5']) {
    await put({ keys: { publicKey: key, deployKey: key.slice(-1), ageIdentity: key } })
    kept.push(record().keys?.deployKey)
  }
  assert.deepEqual([kept.join(''), record().keys?.ageIdentity], ['11333', 'ssh-ed25519 1'])
})
