import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import type { TaskSpec } from '../../src/api/generated/specs.ts'
import { createTestStore } from '../store/test-store.ts'
import { composeLinksOf, noteDockerLinks } from './link-order.ts'

const annotations = { name: 'shop_web', labels: { 'compose.service': 'web', 'com.docker.stack.image': 'web:1' } }
const DEPLOYED = { container: { image: 'web:1', env: ['A=1', 'B=2'] } }

/** Whether a task with the template `next` gets Compose's names, after a new leader has found `found` running. */
async function getsComposeLinks(found: Draft<Task>, next: Draft<TaskSpec>): Promise<boolean | undefined> {
  const { store } = await createTestStore()
  await store.update(tx => {
    tx.create('service', make('Service', { id: 's', spec: { annotations, task: DEPLOYED } }))
    const task = { id: 't', serviceId: 's', serviceAnnotations: annotations, spec: DEPLOYED }
    tx.create('task', make('Task', { ...task, status: { state: 'running' }, ...found }))
  })
  await noteDockerLinks(store)
  const { dockerLinksVersion } = store.view().get('service', 's') ?? {}
  return composeLinksOf(make('Service', { spec: { annotations, task: next }, dockerLinksVersion })).composeLinks
}

test("a service of 0.4.0 keeps Docker's interface names through restarts, image updates and rotations", async () => {
  const unattended = { image: 'web:1@sha256:1', env: ['B=2', 'A=1'], secrets: [{ secretId: 'new' }] }
  for (const next of [DEPLOYED, { ...DEPLOYED, forceUpdate: 1 }, { container: unattended }])
    assert.equal(await getsComposeLinks({}, next), false)
})

test("it gets Compose's names when its owner changes it", async () => {
  for (const change of [{ env: ['A=2', 'B=2'] }, { args: ['serve'] }])
    assert.equal(await getsComposeLinks({}, { container: { ...DEPLOYED.container, ...change } }), true)
})

test("a service of 0.5.0 keeps Compose's names, also if its task has never served", async () => {
  assert.equal(await getsComposeLinks({ servingSinceMs: 1 }, DEPLOYED), true)
  assert.equal(await getsComposeLinks({ status: { state: 'starting' } }, DEPLOYED), true)
})
