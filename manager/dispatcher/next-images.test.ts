import assert from 'node:assert/strict'
import test from 'node:test'
import { make } from '../../src/api/codec/codec.ts'
import { CAPABILITY } from '../../src/api/swarm/capability.ts'
import { createTestStore } from '../store/test-store.ts'
import { withNextImages } from './next-images.ts'

const DIGEST = `sha256:${'a'.repeat(64)}`
const PUSHED = `app@${DIGEST}`

async function nextImages({ image = PUSHED, description = {}, task = {} }): Promise<readonly string[] | undefined> {
  const { store } = await createTestStore({
    objects: [
      { cluster: { id: 'c', imageCatalog: { images: [{ digest: DIGEST }] } } },
      { node: { id: 'n', description: { capability: CAPABILITY, ...description } } },
      { service: { id: 's', specVersion: 2, spec: { task: { container: { image } } } } },
    ],
  })
  const running = {
    desiredState: 'running',
    status: { state: 'running' },
    spec: { container: { image: 'old' } },
  } as const
  const old = make('Task', { id: 't', serviceId: 's', nodeId: 'n', specVersion: 1, ...running, ...task })
  return withNextImages(store.view(), old).nextImages?.references
}

test('an outdated task names the pushed image of its successor', async () => {
  assert.deepEqual(await nextImages({}), [PUSHED])
})

test('no early fetch from a registry, onto a full disk, by an older node or for a task that ends', async () => {
  for (const given of [
    { image: `app@sha256:${'b'.repeat(64)}` },
    { description: { diskPressure: { reason: 'full' } } },
    { description: { capability: 3 } },
    { task: { desiredState: 'shutdown' } },
    { task: { spec: { container: { image: PUSHED } } } },
  ])
    assert.equal(await nextImages(given), undefined, JSON.stringify(given))
})
