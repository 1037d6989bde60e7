import assert from 'node:assert/strict'
import test from 'node:test'
import { make } from '../../src/api/codec/codec.ts'
import { CAPABILITY } from '../../src/api/swarm/capability.ts'
import { hasCode } from '../../src/base/errors.ts'
import { createTestStore } from './test-store.ts'
import {
  dropSpareImages,
  imagesOf,
  recordImage,
  removeImage,
  reportImages,
  resolveImage,
  SUPERSEDED_MAX,
} from './image-catalog.ts'
import { listImages } from '../../src/features/pushed-images/manager/feature.ts'
import { neededImages } from '../../src/features/disk-cleanup/manager.ts'

const digest = (version: number): string => `sha256:${String(version).repeat(64)}`

/** A cluster whose service runs version 2 of app:1 and would roll back to version 1. */
async function cluster() {
  const spec = (version: number) => ({
    annotations: { name: 'web' },
    task: { container: { image: `app:1@${digest(version)}` } },
  })
  const { store } = await createTestStore({
    objects: [
      { cluster: { id: 'c' } },
      { node: { id: 'm1', role: 'manager', description: { hostname: 'new', capability: CAPABILITY } } },
      { node: { id: 'm2', role: 'manager', description: { hostname: 'old-manager' } } },
      { node: { id: 'w1', role: 'worker', description: { hostname: 'old-worker' } } },
      { service: { id: 's', spec: spec(2), previousSpec: spec(1) } },
    ],
  })
  const push = async (version: number, tag = '1'): Promise<void> => {
    const image = { repository: 'docker.io/library/app', tag, digest: digest(version), holders: ['m1'], sizeBytes: 10 }
    await store.update(tx => recordImage(tx, make('PushedImage', image)))
  }
  const versions = (): readonly number[] => imagesOf(store.view()).map(image => Number(image.digest.at(-1)))
  return { store, push, versions }
}

test('a tag resolves to its newest version, also after an earlier one is pushed again', async () => {
  const { store, push, versions } = await cluster()
  for (const version of [1, 2, 1]) await push(version)
  assert.deepEqual(versions(), [2, 1])
  assert.equal(resolveImage(store.view(), 'docker.io/library/app:1')?.digest, digest(1))
  assert.equal(resolveImage(store.view(), `app:1@${digest(2)}`)?.digest, digest(2))
  for (const other of ['app', 'team/app:1', `web@${digest(1)}`, 'a'.repeat(64), ''])
    assert.equal(resolveImage(store.view(), other), undefined, other)
})

test('a push drops the oldest versions of its tag that no service needs', async () => {
  const { push, versions } = await cluster()
  for (let version = 1; version <= SUPERSEDED_MAX + 4; version++) await push(version)
  assert.deepEqual(versions(), [1, 2, 4, 5, 6, 7, 8, 9])
})

test('cleaning takes only earlier versions that no spec or revision needs, oldest first', async () => {
  const { store, push, versions } = await cluster()
  const services = [{ task: { container: { image: `app:1@${digest(3)}` } } }]
  await store.update(tx => tx.create('stack', make('Stack', { id: 'shop', revisions: [{ services }] })))
  for (const version of [1, 2, 3, 4, 5, 6]) await push(version)
  assert.deepEqual(neededImages(store.view(), 'w1'), {
    references: [...[2, 1, 3].map(version => `app:1@${digest(version)}`), `docker.io/library/app@${digest(6)}`],
    sparePushedBytes: 20,
  })
  await store.update(tx => dropSpareImages(tx, 10))
  assert.deepEqual(versions(), [1, 2, 3, 5, 6])
  await store.update(tx => dropSpareImages(tx, 1000))
  assert.deepEqual(versions(), [1, 2, 3, 6])
})

test('a version that a service needs is removed only by force, or if another tag has it', async () => {
  const { store, push, versions } = await cluster()
  const remove = (reference: string, force = false) => store.update(tx => removeImage(tx, reference, force))
  for (const version of [1, 2, 3]) await push(version)
  await push(2, 'stable')
  for (const used of ['app:1', '1'.repeat(12)])
    await assert.rejects(remove(used), error => hasCode(error, 'pushed-image-in-use'))
  await assert.rejects(remove('app:2'), error => hasCode(error, 'no-such-pushed-image'))
  await remove('app:stable')
  await remove(`app@${digest(3)}`)
  assert.deepEqual(versions(), [1, 2])
  await remove('app:1', true)
  assert.deepEqual(versions(), [])
})

test('a report changes only the images that it names', async () => {
  const { store, push } = await cluster()
  for (const version of [1, 2]) await push(version)
  await store.update(tx => reportImages(tx, 'm2', { held: [digest(1)], lacking: [] }))
  await store.update(tx => reportImages(tx, 'm1', { held: [], lacking: [digest(1)] }))
  assert.deepEqual(
    imagesOf(store.view()).map(({ holders }) => holders),
    [['m2'], ['m1']],
  )
})

test('the list names managers and workers of older builds', async () => {
  const { outdatedManagers, outdatedNodes } = listImages((await cluster()).store.view(), [])
  assert.deepEqual([outdatedManagers, outdatedNodes], [['old-manager'], ['old-manager', 'old-worker']])
})
