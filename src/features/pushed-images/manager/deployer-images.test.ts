import assert from 'node:assert/strict'
import test from 'node:test'
import { IMAGES_MAX, imagesOf, recordImage } from '../../../../manager/store/image-catalog.ts'
import { checkImageUse } from '../../../../manager/store/image-use.ts'
import { createTestStore } from '../../../../manager/store/test-store.ts'
import { serviceSpec } from '../../../../test/support/deployer-world.ts'
import { make } from '../../../api/codec/codec.ts'
import { parseReference } from '../../../api/engine/image-reference.ts'
import type { PushedImage } from '../../../api/generated/objects.ts'
import { STACK_LABEL } from '../../../api/swarm/stack.ts'
import { managerFeatures } from '../../manager.ts'
import { PREVIEW_RECORD } from '../../previews/manager/records.ts'
import { IMAGES_RESERVED_FOR_ADMINS, DEPLOYER_IMAGES_MAX, recordDeployerImage } from './deployer-images.ts'

const REFUSED = { code: 'out-of-scope' }
const digest = (version: number): string => `sha256:${String(version).padStart(64, '0')}`

function imageOf(name: string, stack: string | undefined, version = 1): PushedImage {
  const { repository, tag = 'latest' } = parseReference(name)
  const owner = stack === undefined ? {} : { owner: { stack } }
  return make('PushedImage', { repository, tag, digest: digest(version), ...owner })
}

/** The stack "bank" runs shop_tool of a registry. */
async function cluster(images: readonly PushedImage[] = []) {
  const annotations = { name: 'bank_web', labels: { [STACK_LABEL]: 'bank' } }
  const spec = { annotations, task: { container: { image: 'shop_tool:2' } } }
  const { store } = await createTestStore({
    hooks: managerFeatures(),
    objects: [
      { cluster: { id: 'c', imageCatalog: { images } } },
      { service: { id: 's', spec } },
      { stack: { id: 'shop' } },
      { stack: { id: 'shop_eu' } },
    ],
  })
  const record = (name: string, stack: string | undefined, version = 1, scope = ['shop', 'my_shop*']) =>
    store.update(tx => recordDeployerImage(tx, scope, imageOf(name, stack, version)))
  return { store, record }
}

test('a stack may use its own images, shared ones and those of registries', async () => {
  const { store } = await cluster([imageOf('shop_web', 'shop'), imageOf('base', undefined), imageOf('nginx', 'bank')])
  for (const name of ['shop_web', `shop_web:latest@${digest(1)}`, 'shop_new', 'base', 'nginx:1', 'db:1', 'a.io/bank_x'])
    assert.doesNotThrow(() => checkImageUse(store.view(), store.hooks, 'shop', name), name)
})

test('a stack may use no image of another, in any spelling, and no id', async () => {
  const { store } = await cluster([imageOf('bank_web', 'bank'), imageOf('nginx', 'bank', 2)])
  await store.update(tx => recordImage(tx, imageOf('nginx', undefined, 3)))
  for (const name of [
    ...['bank_web', 'docker.io/library/bank_web:latest', 'index.docker.io/bank_web', `bank_web@${digest(1)}`],
    ...[`nginx:1@${digest(2)}`, 'bank_web:old', 'bank_local', 'shop_eu_web', 'shop_web-shoal-preview-0123456789'],
    ...[digest(1), digest(1).slice(7), 'sha256:0', 'ab'],
  ])
    assert.throws(() => checkImageUse(store.view(), store.hooks, 'shop', name), REFUSED, name)
})

test("a deployer's image reaches no service with an admin's rights, by its tag or by a later build", async () => {
  const built = (name: string, version: number): PushedImage => ({
    ...imageOf(name, 'shop', version),
    owner: { stack: 'shop', inputs: 'of the admin', stackSeen: false },
  })
  const { store, record } = await cluster([built('shop_agent', 1), built('shop_pinned', 1)])
  const mounts = [
    { type: 'bind', source: '/', target: '/host' },
    ...[`shop_pinned:latest@${digest(1)}`, 'shop_local'].map(source => ({ type: 'image', source }) as const),
  ] as const
  const spec = serviceSpec('shop_agent', { image: 'shop_agent', mounts })
  await store.update(tx => tx.create('service', make('Service', { id: 'a', spec })))
  for (const name of ['shop_agent', 'shop_local'])
    await assert.rejects(record(name, 'shop', 2), /shop_agent reads it with an admin's rights .*have an admin deploy/)
  await record('shop_agent:other', 'shop', 3)
  for (const image of [built('shop_agent', 1), built('shop_pinned', 1), built('shop_pinned', 2), built('shop_web', 2)])
    await store.update(tx => recordDeployerImage(tx, ['shop'], image))
  const reusable = imagesOf(store.view()).filter(({ owner }) => owner?.inputs === 'of the admin')
  assert.deepEqual(
    reusable.map(image => `${image.repository.replace(/.*\//, '')} ${image.digest.at(-1)}`),
    ['shop_agent 1', 'shop_pinned 1', 'shop_web 2'],
  )
})

test('a deployer records only names of its stack that nobody else has or runs', async () => {
  const { store, record } = await cluster([imageOf('shop_base', undefined), imageOf('shop_old:1', 'bank')])
  for (const name of ['nginx', 'a.io/shop_web', 'shop_a/b', 'shopping_web', 'bank_web'])
    await assert.rejects(record(name, 'shop'), /the images of shop are named shop_…/, name)
  for (const name of ['shop_base', 'shop_old:2', 'shop_tool:2', 'shop_eu_web', 'shop_web-shoal-preview-0123456789'])
    await assert.rejects(record(name, 'shop'), /is taken outside of the stack shop/, name)
  await assert.rejects(record('bank_web', 'bank'), REFUSED)
  await assert.rejects(record('shop_web', undefined), REFUSED)
  assert.equal(imagesOf(store.view()).length, 2)
  await record('shop_web', 'shop')
  await store.update(tx => PREVIEW_RECORD.put(tx, '0123456789', make('Preview', { stack: 'my_shop-pr-1' })))
  await record('my-shop-pr-1_web-shoal-preview-0123456789', 'my_shop-pr-1')
  assert.equal(imagesOf(store.view()).length, 4)
  await store.update(tx => recordImage(tx, imageOf('shop_tool:2', 'shop')))
  await assert.rejects(record('shop_tool:2', 'shop', 2), /is taken/)
})

test('a deployer has a share of the catalog, and all of them leave places to admins', async () => {
  const many = (count: number, stack: string) =>
    Array.from({ length: count }, (_, at) => imageOf(`${stack}_${at}`, stack))
  const full = await cluster(many(DEPLOYER_IMAGES_MAX, 'my_shop2'))
  await assert.rejects(full.record('shop_web', 'shop'), /a deployer's share/)
  assert.equal(imagesOf(full.store.view()).length, DEPLOYER_IMAGES_MAX)
  await full.record('my_shop2_0', 'my_shop2')
  await full.record('shop_web', 'shop', 1, ['shop'])
  const crowded = await cluster(many(IMAGES_MAX - IMAGES_RESERVED_FOR_ADMINS, 'bank'))
  await assert.rejects(crowded.record('shop_web', 'shop'), /kept for admins/)
})
