import assert from 'node:assert/strict'
import test from 'node:test'
import {
  deployedImage,
  imagesOf,
  recordImage,
  removeImage,
  resolveImage,
  spareImages,
  SUPERSEDED_MAX,
} from '../../../../manager/store/image-catalog.ts'
import { createTestStore } from '../../../../manager/store/test-store.ts'
import { make } from '../../../api/codec/codec.ts'
import { hasCode } from '../../../base/errors.ts'
import { neededImages } from '../../disk-cleanup/manager.ts'
import { STACK_IMAGE_GC, UNUSED_IMAGE_TTL_MS } from './stack-image-gc.ts'

const digest = (version: number): string => `sha256:${String(version).repeat(64)}`
const OWNER = { stack: 'shop', inputs: '' }

/** The stack "shop" has a revision that runs version 9 of "base" and mounts version 1 of "app". */
async function cluster() {
  const mounts = [{ type: 'image' as const, source: `app@${digest(1)}` }]
  const spec = { annotations: { name: 'web' }, task: { container: { image: `base@${digest(9)}`, mounts } } }
  const { store } = await createTestStore({
    objects: [{ cluster: { id: 'c' } }, { stack: { id: 'shop', revisions: [{ services: [spec] }] } }],
  })
  const record = async (version: number, more: object = { owner: OWNER }): Promise<void> => {
    const image = { repository: 'docker.io/library/app', tag: 'latest', digest: digest(version), ...more }
    await store.update(tx => recordImage(tx, make('PushedImage', image)))
  }
  const versionsAt = async (nowMs: number): Promise<readonly number[]> => {
    for (const write of STACK_IMAGE_GC.decide(store.view(), '', nowMs).writes)
      if (write.kind === 'cluster' && write.action === 'update')
        await store.update(tx => tx.update('cluster', write.object))
    assert.deepEqual(STACK_IMAGE_GC.decide(store.view(), '', nowMs).writes, [])
    return imagesOf(store.view()).map(image => Number(image.digest.at(-1)))
  }
  return { store, spec, record, versionsAt }
}

test('a stack keeps the newest version and those of its revisions; others stay for a day', async () => {
  const { store, record, versionsAt } = await cluster()
  for (const version of [1, 2, 3]) await record(version)
  assert.deepEqual(await versionsAt(0), [1, 2, 3])
  assert.equal(STACK_IMAGE_GC.decide(store.view(), '', 0).wakeAtMs, UNUSED_IMAGE_TTL_MS)
  assert.deepEqual(await versionsAt(UNUSED_IMAGE_TTL_MS), [1, 3])
  assert.deepEqual(spareImages(store.view()), [])
  assert.ok(neededImages(store.view(), 'n').references.includes(`app@${digest(1)}`))
})

test('images go with their stack at once, unless a service of another needs them', async () => {
  const { store, spec, record, versionsAt } = await cluster()
  for (const version of [1, 2]) await record(version)
  await versionsAt(0)
  await store.update(tx => tx.create('service', make('Service', { id: 's', spec })))
  await store.update(tx => tx.remove('stack', 'shop'))
  assert.deepEqual(await versionsAt(0), [1])
  await store.update(tx => tx.remove('service', 's'))
  assert.deepEqual(await versionsAt(0), [])
})

test('the image of a stack that does not exist yet waits a day from its last build', async () => {
  const { record, versionsAt } = await cluster()
  const owner = { ...OWNER, stack: 'new' }
  await record(2, { owner })
  await record(2, { owner, pushedAtMs: 1000 })
  assert.deepEqual(await versionsAt(UNUSED_IMAGE_TTL_MS), [2])
  assert.deepEqual(await versionsAt(UNUSED_IMAGE_TTL_MS + 1000), [])
})

test('what a user has pushed outlasts all builds of its tag, and gets the tag back', async () => {
  const { store, record, versionsAt } = await cluster()
  await record(0, {})
  await record(0)
  for (let version = 2; version <= SUPERSEDED_MAX + 3; version++) await record(version)
  await versionsAt(0)
  await store.update(tx => tx.remove('stack', 'shop'))
  assert.deepEqual(await versionsAt(UNUSED_IMAGE_TTL_MS), [0])
  assert.equal(resolveImage(store.view(), 'app')?.digest, digest(0))
})

test('recording the version that runs writes nothing', async () => {
  const { store, record } = await cluster()
  await record(1)
  const before = imagesOf(store.view())
  await record(1, { owner: OWNER, pushedAtMs: 5 })
  assert.equal(imagesOf(store.view()), before)
})

test('a mounted image cannot be removed, also if its service runs another pushed image', async () => {
  const { store, spec, record } = await cluster()
  await record(1)
  await record(9, { repository: 'docker.io/library/base' })
  await store.update(tx => tx.create('service', make('Service', { id: 's', spec })))
  await assert.rejects(
    store.update(tx => removeImage(tx, 'app', false)),
    error => hasCode(error, 'pushed-image-in-use'),
  )
})

test('for deployments, a tag names the build that its stack runs, and not a later one', async () => {
  const { store, spec, record } = await cluster()
  const annotations = { name: 'web', labels: { 'com.docker.stack.namespace': 'shop' } }
  await store.update(tx => tx.create('service', make('Service', { id: 'w', spec: { ...spec, annotations } })))
  for (const version of [1, 2]) await record(version)
  assert.equal(deployedImage(store.view(), 'app')?.digest, digest(1))
  await record(3, {})
  assert.equal(deployedImage(store.view(), 'app')?.digest, digest(3))
})
