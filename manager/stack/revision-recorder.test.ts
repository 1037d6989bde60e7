import assert from 'node:assert/strict'
import test from 'node:test'
import type { Draft } from '../../src/api/codec/codec.ts'
import { CAPABILITY } from '../../src/api/swarm/capability.ts'
import type { Service, StoreObject, UpdateState } from '../../src/api/generated/objects.ts'
import { createTestStore } from '../store/test-store.ts'
import type { StoreView } from '../store/object-store.ts'
import { RevisionRecorder } from './revision-recorder.ts'

const START_MS = 1_000_000
const LABELS = { 'com.docker.stack.namespace': 'shop' }
const MANAGER: Draft<StoreObject> = { node: { id: 'n', role: 'manager', description: { capability: CAPABILITY } } }

async function viewOf(...objects: readonly Draft<StoreObject>[]): Promise<StoreView> {
  const { store } = await createTestStore({ objects: [MANAGER, ...objects], nowMs: () => START_MS })
  return store.view()
}
const service = (state: UpdateState = 'none'): Draft<Service> => ({
  id: 's',
  spec: { annotations: { name: 'shop_web', labels: LABELS }, task: { container: { image: 'web:1' } } },
  updateStatus: { state },
})

test('a stack deployed by another client becomes a revision once it is unchanged for some seconds', async () => {
  const recorder = new RevisionRecorder()
  const view = await viewOf({ service: service() })
  assert.deepEqual([...recorder.keys(view)], ['shop'])
  const early = recorder.decide(view, 'shop', START_MS + 1)
  assert.deepEqual([early.writes, early.wakeAtMs], [[], START_MS + 5_000])
  const [write] = recorder.decide(view, 'shop', START_MS + 5_000).writes
  assert.ok(write?.action === 'create' && write.kind === 'stack')
  assert.deepEqual(
    write.object.revisions.map(({ number, services }) => [number, services[0]?.annotations?.name]),
    [[1, 'shop_web']],
  )
  const noted = await viewOf({ service: service() }, { stack: write.object })
  assert.deepEqual(recorder.decide(noted, 'shop', START_MS + 5_000).writes, [])
})

test('an automatic rollback makes no revision', async () => {
  const view = await viewOf({ service: service('rollback-completed') })
  assert.deepEqual(new RevisionRecorder().decide(view, 'shop', START_MS + 9_000).writes, [])
})

test('a stack without objects is deleted', async () => {
  const view = await viewOf({ stack: { id: 'shop', spec: { annotations: { name: 'shop' } } } })
  assert.deepEqual(new RevisionRecorder().decide(view, 'shop', START_MS).writes, [
    { action: 'remove', kind: 'stack', id: 'shop' },
  ])
})
