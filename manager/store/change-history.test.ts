import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make } from '../../src/api/codec/codec.ts'
import { ChangeHistory } from './change-history.ts'
import type { StoreChange, StoreChanges } from './object-store.ts'

const SIGNAL = new AbortController().signal

function changed(version: number, options: { readonly changes?: number; readonly bytes?: number } = {}): StoreChanges {
  const change: StoreChange = {
    kind: 'config',
    action: 'create',
    object: make('Config', { id: `c${version}`, spec: { data: new Uint8Array(options.bytes ?? 0) } }),
  }
  return { version, atMs: version, changes: Array.from({ length: options.changes ?? 1 }, () => change) }
}
async function take(history: AsyncIterable<StoreChanges>, count: number): Promise<readonly number[]> {
  const versions: number[] = []
  for await (const { version } of history) if (versions.push(version) === count) break
  return versions
}

test('a reader gets all changes after its version, each once and in order', async () => {
  const history = new ChangeHistory(10)
  for (const version of [11, 13, 17]) history.add(changed(version))
  assert.deepEqual(await take(history.after(10, SIGNAL), 3), [11, 13, 17])
  assert.deepEqual(await take(history.after(12, SIGNAL), 2), [13, 17])
  const coming = take(history.after(13, SIGNAL), 3)
  history.add(changed(18))
  history.add(changed(20))
  assert.deepEqual(await coming, [17, 18, 20])
})

test('a reader from a future version waits for it, and skips the changes before it', async () => {
  const history = new ChangeHistory(10)
  const coming = take(history.after(12, SIGNAL), 1)
  for (const version of [11, 12, 13]) history.add(changed(version))
  assert.deepEqual(await coming, [13])
})

test('a reader from a version that is no longer held fails with lagged', async () => {
  const history = new ChangeHistory(10)
  await assert.rejects(take(history.after(9, SIGNAL), 1), { code: 'lagged', kind: 'resource-exhausted' })
  for (let version = 11; version <= 5011; version++) history.add(changed(version))
  await assert.rejects(take(history.after(10, SIGNAL), 1), { code: 'lagged' })
  assert.deepEqual(await take(history.after(5009, SIGNAL), 2), [5010, 5011])
})

test('a reader that is too slow fails with lagged, and delays no other', async () => {
  const history = new ChangeHistory(0)
  history.add(changed(1))
  const slow = history.after(0, SIGNAL)[Symbol.asyncIterator]()
  await slow.next()
  for (let version = 2; version <= 5000; version++) history.add(changed(version))
  await assert.rejects(Promise.resolve(slow.next()), { code: 'lagged' })
})

test('large configs and secrets count as several changes, but the last change is always held', async () => {
  const history = new ChangeHistory(0)
  for (let version = 1; version <= 6; version++) history.add(changed(version, { bytes: 2 ** 20 }))
  await assert.rejects(take(history.after(0, SIGNAL), 1), { code: 'lagged' })
  assert.deepEqual(await take(history.after(3, SIGNAL), 3), [4, 5, 6])
  history.add(changed(7, { bytes: 8 * 2 ** 20 }))
  assert.deepEqual(await take(history.after(6, SIGNAL), 1), [7])
  history.add(changed(8, { changes: 20_000 }))
  assert.deepEqual(await take(history.after(7, SIGNAL), 1), [8])
})

test('replacing the state makes its readers fail with lagged', async () => {
  const history = new ChangeHistory(0)
  const waiting = take(history.after(0, SIGNAL), 1)
  history.restart(50)
  await assert.rejects(waiting, { code: 'lagged' })
  history.add(changed(51))
  assert.deepEqual(await take(history.after(50, SIGNAL), 1), [51])
})

test('an abort ends a reader that waits', async () => {
  const stop = new AbortController()
  const waiting = take(new ChangeHistory(0).after(0, stop.signal), 1)
  stop.abort(new Error('enough'))
  await assert.rejects(waiting, /enough/)
})

function mixed(version: number, atMs: number): StoreChanges {
  const task: StoreChange = { kind: 'task', action: 'create', object: make('Task', { id: `t${version}` }) }
  return { version, atMs, changes: [task, ...(version % 2 === 0 ? changed(version).changes : [])] }
}

test('after a minute the changes of tasks are dropped, and only their readers have to list again', async () => {
  const history = new ChangeHistory(0)
  for (const version of [1, 2, 3, 4]) history.add(mixed(version, version * 25_000))
  assert.deepEqual(history.since(1)?.length, 3)
  history.add(mixed(5, 125_000))
  const kinds = history.all().map(({ changes }) => changes.map(({ kind }) => kind).join())
  assert.deepEqual(kinds, ['config', 'task', 'task,config', 'task'])
  assert.equal(history.since(1), undefined)
  assert.equal(history.since(1, ['config', 'task']), undefined)
  await assert.rejects(take(history.after(1, SIGNAL), 1), { code: 'lagged' })
  assert.deepEqual(await take(history.after(2, SIGNAL), 3), [3, 4, 5])
  assert.deepEqual(await take(history.after(0, SIGNAL, ['config']), 2), [2, 3])
})

test('of slow changes the last 512 are held', () => {
  const history = new ChangeHistory(0)
  for (let version = 1; version <= 5000; version++) history.add(mixed(version, version * 61_000))
  assert.equal(history.all().length, 513)
  assert.equal(history.since(3974, ['config'])?.length, 513)
  assert.equal(history.since(3973, ['config']), undefined)
})
