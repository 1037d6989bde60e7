import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import type { StoreObject } from '../../src/api/generated/objects.ts'
import type { ObjectKind, StoreTx } from './object-store.ts'
import { createTestStore } from './test-store.ts'

const revision = (number: number, state: 'failed' | 'succeeded') =>
  make('StackRevision', { number, outcome: { state } })

const OBJECTS: readonly Draft<StoreObject>[] = [
  { task: { id: 'task', serviceId: 'gone', slot: 1, nodeId: 'gone', status: { state: 'failed' } } },
  { volume: { id: 'volume', epoch: 2 } },
  { stack: { id: 'stack', revisions: [revision(5, 'succeeded'), revision(2, 'failed')] } },
  { cluster: { id: 'cluster', managerCapability: 6, incarnations: [7] } },
]

const VIOLATIONS: readonly (readonly [rule: string, kind: ObjectKind, fields: object])[] = [
  ['a task keeps its service and slot', 'task', { slot: 2 }],
  ["a task's node is set once", 'task', { nodeId: 'other' }],
  ["a task's state only advances", 'task', { status: make('TaskStatus', { state: 'running' }) }],
  ["a volume's epoch only grows", 'volume', { epoch: 1 }],
  ['revision numbers only grow', 'stack', { revisions: [revision(1, 'failed')] }],
  ['the outcome of a revision is written once', 'stack', { revisions: [revision(2, 'succeeded')] }],
  ['the capability that managers need only grows', 'cluster', { managerCapability: 5 }],
  ['restores stay on record', 'cluster', { incarnations: [] }],
]

function change(tx: StoreTx, kind: ObjectKind, fields: object): void {
  tx.update(kind, { ...(tx.get(kind, kind) ?? assert.fail(kind)), ...fields })
}

for (const [rule, kind, fields] of VIOLATIONS)
  test(`${rule}: a violation fails its transaction, and no other in the same log entry`, async () => {
    const { store } = await createTestStore({ objects: OBJECTS })
    const before = store.view().get(kind, kind)
    const refused = store.update(tx => {
      tx.create('node', make('Node', { id: 'refused' }))
      change(tx, kind, fields)
    })
    const accepted = store.update(tx => tx.create('node', make('Node', { id: 'accepted' })))
    await assert.rejects(refused, { code: 'invariant-violated', message: new RegExp(rule) })
    await accepted
    assert.equal(store.view().get(kind, kind), before)
    assert.deepEqual(
      store
        .view()
        .list('node')
        .map(({ id }) => id),
      ['accepted'],
    )
  })

test('objects that were stored in an inconsistent state can be changed and removed', async () => {
  const { store } = await createTestStore({ objects: OBJECTS })
  await store.update(tx => {
    change(tx, 'task', { desiredState: 'remove' })
    change(tx, 'stack', { revisions: [revision(5, 'succeeded'), revision(2, 'failed'), revision(3, 'succeeded')] })
  })
  await store.update(tx => tx.remove('task', 'task'))
  assert.deepEqual([store.view().list('task').length, store.view().get('stack', 'stack')?.revisions.length], [0, 3])
})
