import assert from 'node:assert/strict'
import test from 'node:test'
import { StackService } from '../../../../manager/stack/stack-service.ts'
import { imagesOf, recordImage } from '../../../../manager/store/image-catalog.ts'
import { createTestStore } from '../../../../manager/store/test-store.ts'
import { until } from '../../../../test/support/until.ts'
import { make, type Draft } from '../../../api/codec/codec.ts'
import type { ServiceSpec } from '../../../api/generated/specs.ts'
import type { StackContent } from '../../../api/generated/stacks.ts'
import { CAPABILITY } from '../../../api/swarm/capability.ts'
import { PREVIEW_LABEL, withPreviewMark } from '../../../api/swarm/labels/preview.ts'
import { FakeClock } from '../../../platform/clock/fake-clock.ts'
import { SeededRandom } from '../../../platform/clock/seeded-random.ts'
import { MemoryLogger } from '../../../platform/log/memory-logger.ts'
import { managerFeatures } from '../../manager.ts'
import { reservePreview } from './feature.ts'
import { leftoverFilter, PreviewReaper } from './reaper.ts'
import { PREVIEW_RECORD } from './records.ts'

const [ID, STACK, HOST, HOUR_MS] = ['abcdefghij', 'shop-7', '7.shop.test', 3_600_000]
const { signal } = new AbortController()

async function createWorld() {
  const clock = new FakeClock()
  const { store } = await createTestStore({
    hooks: managerFeatures(),
    nowMs: () => clock.nowMs(),
    objects: [
      { cluster: { id: 'c', spec: { annotations: { name: 'default', labels: { 'shoal.http.ingress': 'true' } } } } },
      { node: { id: 'n1', role: 'manager', description: { hostname: 'alpha', capability: CAPABILITY } } },
    ],
  })
  const stacks = new StackService({ store, clock, random: new SeededRandom(1) })
  const reaper = new PreviewReaper({ store, clock, logger: new MemoryLogger() })
  reaper.start()
  const reserve = (lifetimeMs: number) =>
    store.update(tx => reservePreview(tx, { of: 'shop', name: '7', lifetimeMs, isRehearsal: false }, ID, clock.nowMs()))
  await reserve(HOUR_MS)
  return {
    store,
    clock,
    reserve,
    deploy: (name: string, content: Draft<StackContent>) =>
      stacks.deploy(make('ChangeStackRequest', { name, content }), signal),
    remove: (name: string) => stacks.remove({ name, requestId: '' }, signal),
    count: (kind: 'service' | 'network' | 'secret') => store.view().list(kind).length,
    until: (condition: () => boolean) => until(condition, async () => clock.advance(10_000)),
    [Symbol.asyncDispose]: () => reaper[Symbol.asyncDispose](),
  }
}

function service(name: string, labels: Record<string, string>, network?: string): Draft<ServiceSpec> {
  const networks = network === undefined ? [] : [{ target: network, aliases: ['db'] }]
  return { annotations: { name, labels }, replicated: {}, task: { container: { image: 'busybox' }, networks } }
}
const OWN = { [PREVIEW_LABEL]: ID }
const routed = (host: string) => ({ 'shoal.http': host, 'shoal.http.port': '80' })

test('a preview goes at the time of its last reservation, and a deployment that comes later is refused', async () => {
  await using world = await createWorld()
  const content = { services: [service('shop-7_web', OWN)] }
  await world.deploy(STACK, content)
  const { preview } = await world.reserve(2 * HOUR_MS)
  await world.until(() => world.count('service') === 0)
  assert.ok(world.clock.nowMs() >= (preview?.expiresAtMs ?? Infinity))
  await assert.rejects(world.deploy(STACK, content), /has expired or was removed/)
})

test('of an expired preview only what another service uses stays, and only that long', async () => {
  await using world = await createWorld()
  const networks = [{ annotations: { name: 'shop-7_net' } }]
  await world.deploy(STACK, { networks, services: [service('shop-7_web', OWN, 'shop-7_net')] })
  await world.deploy('probe', { services: [service('probe_a', {}, 'shop-7_net')] })
  await world.until(() => world.count('service') === 1)
  assert.equal(world.count('network'), 1)
  await world.remove('probe')
  await world.until(() => world.count('network') === 0 && PREVIEW_RECORD.list(world.store.view()).length === 0)
})

test("a certificate and an image that arrive after the removal go too, but no other's", async () => {
  await using world = await createWorld()
  const certify = (host: string) =>
    world.store.update(tx =>
      tx.create('secret', make('Secret', { id: host, spec: { annotations: { name: host } }, certificate: { host } })),
    )
  const push = (repository: string) =>
    world.store.update(tx => recordImage(tx, make('PushedImage', { repository, tag: 'latest', digest: 'sha256:1' })))
  await world.deploy(STACK, { services: [service('shop-7_web', { ...OWN, ...routed(HOST) })] })
  await world.remove(STACK)
  await Promise.all([certify(HOST), certify('shop.test')])
  await Promise.all([push(withPreviewMark('docker.io/library/web', ID)), push('docker.io/library/shop-7_web')])
  await world.until(() => world.count('secret') === 1 && imagesOf(world.store.view()).length === 1)
  assert.equal(world.store.view().list('secret')[0]?.id, 'shop.test')
  assert.equal(imagesOf(world.store.view())[0]?.repository, 'docker.io/library/shop-7_web')
})

test('nodes may delete a volume only when its preview is gone and no service mounts it', async () => {
  await using world = await createWorld()
  const [data, taken] = [withPreviewMark('shop-7_data', ID), withPreviewMark('shop-7_taken', ID)]
  const names = ['shop-7_data', data, `${data}.removed`, taken]
  const mounts = [{ type: 'volume', source: taken, target: '/d' }] as const
  await world.deploy('keep', { services: [{ ...service('keep_a', {}), task: { container: { image: 'a', mounts } } }] })
  assert.deepEqual(names.filter(leftoverFilter(world.store.view())), [])
  await world.remove(STACK)
  assert.deepEqual(names.filter(leftoverFilter(world.store.view())), [data, `${data}.removed`])
})

test("a preview takes over none of another stack's objects, host names or aliases", async () => {
  await using world = await createWorld()
  const secrets = [{ annotations: { name: 'shop-7_key' }, data: new Uint8Array([1]) }]
  const weighted = { ...routed('shop.test'), 'shoal.http.weight': '1' }
  const networks = [{ annotations: { name: 'shared' } }]
  await world.deploy('shop', { secrets, networks, services: [service('shop_web', weighted, 'shared')] })
  await assert.rejects(world.deploy(STACK, { secrets }), /secret shop-7_key exists and is not the preview's/)
  for (const labels of [weighted, { ...routed('shop.test'), 'shoal.takes-routes-from': 'shop_web' }])
    await assert.rejects(
      world.deploy(STACK, { services: [service('shop-7_web', { ...OWN, ...labels })] }),
      /shop_web has the host name shop\.test/,
    )
  await world.deploy(STACK, { services: [service('shop-7_db', OWN, 'shared')] })
  assert.deepEqual(world.store.view().findByName('service', 'shop-7_db')?.spec?.task?.networks[0]?.aliases, [])
})
