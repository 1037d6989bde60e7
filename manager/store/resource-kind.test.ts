import assert from 'node:assert/strict'
import { test } from 'node:test'
import { encode, make, type Draft } from '../../src/api/codec/codec.ts'
import { CAPABILITY } from '../../src/api/swarm/capability.ts'
import type { StoreObject } from '../../src/api/generated/objects.ts'
import { applyWrites } from './apply-writes.ts'
import { refuseOldManager } from './outdated-managers.ts'
import { resourceKind } from './resource-kind.ts'
import { createTestStore } from './test-store.ts'

const ROW = { message: 'Plugin', countMax: 2, bytesMax: 20 } as const
const NOTES = resourceKind({ ...ROW, type: 'note' })
const NOTE_BOOKS = resourceKind({ ...ROW, type: 'note-book' })
const CLUSTER: readonly Draft<StoreObject>[] = [
  { cluster: { id: 'c' } },
  { node: { id: 'new', role: 'manager', description: { capability: CAPABILITY } } },
  { node: { id: 'worker', role: 'worker', description: { capability: 1 } } },
]

test('objects are put, listed by name and removed, apart from those of other types', async () => {
  const { store } = await createTestStore({ objects: CLUSTER })
  await store.update(tx => {
    NOTES.put(tx, 'b', { name: 'first' })
    NOTES.put(tx, 'a', { name: 'second' })
    NOTE_BOOKS.put(tx, 'a', { name: 'book' })
  })
  await store.update(tx => NOTES.put(tx, 'b', { name: 'third' }))
  const listed = (): string[] => NOTES.list(store.view()).map(({ name, value }) => `${name}=${value.name}`)
  assert.deepEqual(listed(), ['a=second', 'b=third'])
  await store.update(tx => NOTES.remove(tx, 'a'))
  assert.deepEqual([listed(), NOTE_BOOKS.get(store.view(), 'a')?.value.name], [['b=third'], 'book'])
  await assert.rejects(
    store.update(tx => NOTES.remove(tx, 'a')),
    { code: 'object-not-found', message: 'note a not found' },
  )
})

test('names, sizes and counts are limited, and an object can still be replaced at the limit', async () => {
  const { store } = await createTestStore({ objects: CLUSTER })
  const put = (name: string, text = ''): Promise<void> => store.update(tx => NOTES.put(tx, name, { name: text }))
  for (const name of ['', 'a/b', 'x'.repeat(65)]) await assert.rejects(put(name), { code: 'invalid-spec' })
  await assert.rejects(put('a', 'x'.repeat(19)), { code: 'resource-too-large', message: /21 bytes.* limit is 20/ })
  await put('a', 'x'.repeat(18))
  await put('b')
  await assert.rejects(put('c'), { code: 'too-many-resources' })
  await put('b', 'changed')
  for (const wrong of [{ type: 'a/b' }, { bytesMax: 2 ** 21 }, { countMax: 2 ** 30 }])
    assert.throws(() => resourceKind({ ...ROW, type: 'note', ...wrong }), { code: 'unexpected-value' })
})

test('a change keeps the fields of a later version', async () => {
  const { store } = await createTestStore({ objects: CLUSTER })
  const later = { publicKey: 'kept', port: 7 }
  const laterNotes = resourceKind({ ...ROW, type: 'note', message: 'TunnelKey' })
  await store.update(tx => laterNotes.put(tx, 'a', later))
  await store.update(tx => NOTES.put(tx, 'a', { ...NOTES.get(tx, 'a')?.value, name: 'changed' }))
  assert.deepEqual(laterNotes.get(store.view(), 'a')?.value, make('TunnelKey', { ...later, publicKey: 'changed' }))
})

test('nothing is stored while a manager, or a node about to become one, runs 0.1.0', async () => {
  const description = { hostname: 'beta', engineVersion: '0.1.0', capability: 3 }
  const { store } = await createTestStore({
    objects: [
      ...CLUSTER,
      { node: { id: 'joining', role: 'manager' } },
      { node: { id: 'old', role: 'worker', spec: { role: 'manager' }, description } },
    ],
  })
  const refusal = {
    code: 'managers-outdated',
    message:
      'objects of the type note need Shoal 0.2.0 or later on all managers: ' +
      'upgrade joining (has not reported its version), beta (0.1.0)',
  }
  await assert.rejects(
    store.update(tx => NOTES.put(tx, 'a', {})),
    refusal,
  )
  // As a control loop writes.
  const object = { id: 'note/a', type: 'note', name: 'a', payload: encode('Plugin', {}) }
  await assert.rejects(
    store.update(tx => applyWrites(tx, [{ action: 'create', kind: 'resource', object }])),
    refusal,
  )
  refuseOldManager(store.view(), 'beta', 3)
})

test('a cluster that has had an object needs 0.2.0 of new managers for good', async () => {
  const { store } = await createTestStore({ objects: CLUSTER })
  await store.update(tx => NOTES.put(tx, 'a', {}))
  await store.update(tx => NOTES.remove(tx, 'a'))
  for (const capability of [undefined, 3])
    assert.throws(() => refuseOldManager(store.view(), 'beta', capability), { code: 'manager-too-old' })
  refuseOldManager(store.view(), 'beta', CAPABILITY)
})

test('the kinds of 0.1.0 keep out the pre-releases that would stop at them', async () => {
  for (const [object, needed] of [
    [{ stack: { id: 's' } }, 2],
    [{ volume: { id: 'v' } }, 3],
    [{ clustervolume: { id: 'v' } }, 3],
  ] as const) {
    const { store } = await createTestStore({ objects: [...CLUSTER, object] })
    assert.throws(() => refuseOldManager(store.view(), 'beta', needed - 1), { code: 'manager-too-old' })
    for (const capability of [undefined, needed]) refuseOldManager(store.view(), 'beta', capability)
  }
})
