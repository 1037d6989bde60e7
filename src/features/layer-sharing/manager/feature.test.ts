import assert from 'node:assert/strict'
import test from 'node:test'
import { createTestStore } from '../../../../manager/store/test-store.ts'
import { make, type Draft } from '../../../api/codec/codec.ts'
import type { FindBlobRequest } from '../../../api/generated/shared-layers.ts'
import { BlobIndex, INDEXED_OFFERS_MAX, registerOfferAndFindPeer } from './feature.ts'
import { OFFER_KEY_BYTES, OFFER_TTL_MS } from '../model.ts'

const digestOf = (number: number): string => `sha256:${number.toString(16).padStart(64, '0')}`
const LOGINS = { a: 'key', b: 'key', c: 'key', d: 'key', e: 'key', stranger: '', down: 'key', ended: 'key' }

/** Each node has a task of app:1, whose service has gone on to app:2. @returns the neighbour that a node is sent to */
async function leader(): Promise<(nodeId: string, more?: Draft<FindBlobRequest>, nowMs?: number) => string> {
  const { store } = await createTestStore({
    objects: Object.entries(LOGINS).flatMap(([id, registryAuth]) => [
      { node: { id, status: { state: id === 'down' ? 'down' : 'ready' }, description: { dataAddress: `at-${id}` } } },
      { service: { id, spec: { annotations: { name: id }, task: { container: { image: 'app:2', registryAuth } } } } },
      {
        task: {
          id,
          nodeId: id,
          serviceId: id,
          status: { state: id === 'ended' ? 'shutdown' : 'running' },
          spec: { container: { image: 'app:1', registryAuth } },
        },
      },
    ]),
  })
  const index = new BlobIndex()
  return (nodeId, more = {}, nowMs = 0) => {
    const offer = { id: `of-${nodeId}`, key: new Uint8Array(OFFER_KEY_BYTES), port: 7946 }
    const asked = { image: 'app:1', registryAuth: 'key', digest: digestOf(0), offer, ...more }
    const { neighbour } = registerOfferAndFindPeer(
      { index, view: store.view(), nowMs },
      nodeId,
      make('FindBlobRequest', asked),
    )
    return neighbour?.nodeId ?? 'registry'
  }
}

test('the first node asks the registry, and each one serves two others', async () => {
  const find = await leader()
  assert.deepEqual(
    ['a', 'b', 'c', 'd', 'e'].map(id => find(id)),
    ['registry', 'a', 'a', 'b', 'b'],
  )
})

test('when a source fails, only the first of its receivers goes to the registry', async () => {
  const find = await leader()
  for (const id of ['a', 'b', 'c', 'd']) find(id)
  assert.equal(find('c', { failedOfferIds: ['of-a'] }), 'b')
  assert.equal(find('b', { failedOfferIds: ['of-a'] }), 'registry')
})

test('a node meets only those with the same login, and only for images of its own tasks', async () => {
  const find = await leader()
  find('a')
  assert.equal(find('stranger', { registryAuth: '' }), 'registry')
  assert.throws(() => find('stranger'), { code: 'image-not-assigned' })
  assert.throws(() => find('b', { image: 'other:1' }), { code: 'image-not-assigned' })
  assert.throws(() => find('ended'), { code: 'image-not-assigned' })
  assert.equal(find('b', { image: 'app:2' }), 'a')
})

test('nodes that are down or avoided, and offers that have expired, are passed over', async () => {
  const find = await leader()
  find('down')
  assert.equal(find('a'), 'registry')
  assert.equal(find('b', { avoidedNodeIds: ['a'] }), 'registry')
  assert.equal(find('c', { usesRegistry: true }), 'registry')
  assert.equal(find('d', {}, OFFER_TTL_MS), 'registry')
})

test('the leader forgets the blobs that were asked for longest ago', async () => {
  const find = await leader()
  for (let number = 0; number <= INDEXED_OFFERS_MAX; number++) find('a', { digest: digestOf(number) })
  assert.equal(find('b', { digest: digestOf(INDEXED_OFFERS_MAX) }), 'a')
  assert.equal(find('b'), 'registry')
})

test('a malformed question is refused', async () => {
  const find = await leader()
  for (const more of [{ digest: '../x' }, { offer: { id: 'x', port: 1 } }])
    assert.throws(() => find('a', more), { code: 'malformed-message' })
})
