import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import type { LinkLayout, Service, Task } from '../../src/api/generated/objects.ts'
import type { TaskSpec } from '../../src/api/generated/specs.ts'
import { createTestStore } from '../store/test-store.ts'
import { firstLinkLayout, linkLayoutOf, noteLinkLayouts } from './link-order.ts'

const annotations = { name: 'shop_web', labels: { 'compose.service': 'web', 'com.docker.stack.image': 'web:1' } }
const DEPLOYED = { container: { image: 'web:1', env: ['A=1', 'B=2'] } }
const OF_0_4 = { task: {}, manager: '0.4.0' }
const OF_0_5 = { task: { servingSinceMs: 1 }, manager: '0.5.0' }

/** What a new leader finds: the service's task if it has one, and the version that the last leader has reported. */
interface Found {
  readonly task?: Draft<Task>
  readonly service?: Draft<Service>
  readonly manager: string
}

/** The layout of a task with the template `next`. */
async function layoutAfter(found: Found, next: Draft<TaskSpec> = DEPLOYED): Promise<LinkLayout | undefined> {
  const { store } = await createTestStore()
  await store.update(tx => {
    tx.create('node', make('Node', { id: 'n', role: 'manager', description: { engineVersion: found.manager } }))
    tx.create('service', make('Service', { id: 's', spec: { annotations, task: DEPLOYED }, ...found.service }))
    const task = { id: 't', serviceId: 's', serviceAnnotations: annotations, spec: DEPLOYED }
    if (found.task) tx.create('task', make('Task', { ...task, status: { state: 'running' }, ...found.task }))
  })
  await noteLinkLayouts(store)
  const { linkLayout, linkLayoutVersion } = store.view().get('service', 's') ?? {}
  return linkLayoutOf(make('Service', { spec: { annotations, task: next }, linkLayout, linkLayoutVersion })).linkLayout
}

test('a service keeps its layout through restarts, image updates and rotations', async () => {
  const unattended = { image: 'web:1@sha256:1', env: ['B=2', 'A=1'], secrets: [{ secretId: 'new' }] }
  for (const next of [DEPLOYED, { ...DEPLOYED, forceUpdate: 1 }, { container: unattended }])
    assert.deepEqual([await layoutAfter(OF_0_4, next), await layoutAfter(OF_0_5, next)], ['docker', 'separate'])
})

test('it gets one address when its owner changes it', async () => {
  for (const found of [OF_0_4, OF_0_5])
    for (const change of [{ env: ['A=2', 'B=2'] }, { args: ['serve'] }])
      assert.equal(await layoutAfter(found, { container: { ...DEPLOYED.container, ...change } }), 'single')
})

test("a service that does not run keeps the layout of the last leader's version", async () => {
  assert.equal(await layoutAfter({ manager: '0.4.0' }), 'docker')
  assert.equal(await layoutAfter({ manager: '0.5.0' }), 'separate')
  assert.equal(await layoutAfter({ manager: '0.5.0', task: { status: { state: 'starting' } } }), 'separate')
})

test("a task says more than the managers' versions", async () => {
  assert.equal(await layoutAfter({ ...OF_0_4, manager: '0.5.0' }), 'docker')
  assert.equal(await layoutAfter({ ...OF_0_5, manager: '0.4.0' }), 'separate')
  assert.equal(await layoutAfter({ manager: '0.5.0', task: { linkLayout: 'single' } }), 'single')
})

test('a new service has one address under the next leader too', async () => {
  const service = firstLinkLayout(make('ServiceSpec', { annotations }))
  assert.equal(await layoutAfter({ manager: '0.5.0', service }), 'single')
})
