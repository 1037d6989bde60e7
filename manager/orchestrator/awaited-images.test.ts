import assert from 'node:assert/strict'
import test from 'node:test'
import type { Draft } from '../../src/api/codec/codec.ts'
import { CAPABILITY } from '../../src/api/swarm/capability.ts'
import type { NodeDescription, Task } from '../../src/api/swarm/objects.ts'
import { serviceDraft, TaskWorld, withImage } from '../../test/support/task-world.ts'
import { applyTaskStatuses } from '../dispatcher/apply-task-statuses.ts'
import { IMAGE_WAIT_MS } from './awaited-images.ts'

/** Two tasks, whose update from image "a" to "b" has begun. */
async function updating(more: Draft<NodeDescription> = {}): Promise<TaskWorld> {
  const description = { hostname: 'n', capability: CAPABILITY, ...more }
  const world = await TaskWorld.create([
    { node: { id: 'n', status: { state: 'ready' }, spec: { availability: 'active' }, description } },
    serviceDraft({ replicated: { replicas: 2 } }),
  ])
  await world.run()
  await world.updateService(withImage('b'))
  await world.advance(60_000)
  return world
}

const images = (world: TaskWorld): string =>
  world
    .live()
    .map(task => task.spec?.container?.image)
    .join('')

async function report(world: TaskWorld, { id, status }: Task): Promise<void> {
  const update = { taskId: id, status: status && { ...status, fetchedSpecVersion: world.service().specVersion } }
  await world.store.update(tx => applyTaskStatuses(tx, 'n', [update], { nowMs: world.nowMs, managerId: 'm' }))
  await world.advance(60_000)
}

test('an update stops no task until all have reported the image, which does not make them younger', async () => {
  const world = await updating()
  const [first, second] = world.live() as [Task, Task]
  assert.equal(world.service().updateStatus?.message, 'update waits for its nodes to fetch the image')
  await report(world, first)
  assert.equal(images(world), 'aa')
  assert.equal(world.store.view().get('task', first.id)?.status?.appliedAtMs, first.status?.appliedAtMs)
  await report(world, second)
  assert.equal(images(world), 'bb')
})

test('an update goes on without a report after five minutes', async () => {
  const world = await updating()
  await world.advance(IMAGE_WAIT_MS)
  assert.equal(images(world), 'bb')
})

test('an update does not wait for an older node', async () => {
  assert.equal(images(await updating({ capability: 4 })), 'bb')
})
