import assert from 'node:assert/strict'
import test from 'node:test'
import { make } from '../../src/api/codec/codec.ts'
import { CAPABILITY } from '../../src/api/swarm/capability.ts'
import type { NextImages } from '../../src/api/generated/objects.ts'
import { createTestStore } from '../store/test-store.ts'
import { withNextImages } from './next-images.ts'

const CONTAINER = {
  image: 'app:2',
  registryAuth: 'login',
  mounts: [{ type: 'image', source: 'a.test/files' }],
} as const

async function nextImages({ description = {}, task = {}, placement = {}, spec = {} }): Promise<NextImages | undefined> {
  const { store } = await createTestStore({
    objects: [
      {
        node: {
          id: 'n',
          spec: { availability: 'active', ...spec },
          description: { capability: CAPABILITY, ...description },
        },
      },
      { service: { id: 's', specVersion: 2, spec: { task: { container: CONTAINER, placement } } } },
    ],
  })
  const running = {
    desiredState: 'running',
    status: { state: 'running' },
    spec: { container: { image: 'old' } },
  } as const
  const old = make('Task', { id: 't', serviceId: 's', nodeId: 'n', specVersion: 1, ...running, ...task })
  return withNextImages(store.view(), old).nextImages
}

test('an outdated task names the images of its successor, with the login for its own registry', async () => {
  const references = ['app:2', 'a.test/files']
  assert.deepEqual(await nextImages({}), { references, logins: ['login', ''], specVersion: 2 })
  assert.deepEqual(await nextImages({ description: { capability: 4 } }), { references, logins: [], specVersion: 2 })
})

test('no early fetch onto a full disk, by an older or excluded node, or for a task that ends', async () => {
  for (const given of [
    { description: { diskPressure: { reason: 'full' } } },
    { description: { capability: 3 } },
    { spec: { availability: 'drain' } },
    { spec: { availability: 'pause' } },
    { placement: { constraints: ['node.id!=n'] } },
    { task: { desiredState: 'shutdown' } },
    { task: { spec: { container: CONTAINER } } },
  ])
    assert.equal(await nextImages(given), undefined, JSON.stringify(given))
})
