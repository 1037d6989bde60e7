import assert from 'node:assert/strict'
import test from 'node:test'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import type { UpdateObjectRequest } from '../../src/api/generated/control.ts'
import { nodeDraft, serviceDraft, TaskWorld, withImage } from '../../test/support/task-world.ts'
import { updateService } from './service-commands.ts'

function imagesOf(world: TaskWorld): string {
  return world
    .live()
    .map(task => task.spec?.container?.image)
    .sort()
    .join('')
}

/** A service of three tasks whose update from image "a" to "b" has begun with one slot. */
async function updating(): Promise<TaskWorld> {
  const world = await TaskWorld.create([nodeDraft('n1'), serviceDraft({ replicated: { replicas: 3 } })])
  await world.run()
  await world.updateService(withImage('b'))
  await world.settle()
  return world
}

async function request(world: TaskWorld, change: Draft<UpdateObjectRequest>): Promise<void> {
  const { id, meta } = world.service()
  const asked = make('UpdateObjectRequest', { kind: 'service', id, version: meta?.version ?? 0, ...change })
  await world.store.update(tx => updateService(tx, asked, world.nowMs))
  await world.settle()
}

async function failB(world: TaskWorld): Promise<void> {
  await world.fail(world.live().find(task => task.spec?.container?.image === 'b'))
  await world.settle()
}

test('a paused update starts no further slot, also after scaling, until it is resumed', async () => {
  const world = await updating()
  await request(world, { pauseUpdate: true })
  await request(world, { pauseUpdate: true })
  await world.run()
  await request(world, { spec: { service: { ...world.service().spec, replicated: { replicas: 4 } } } })
  await world.advance(60_000)
  assert.deepEqual([imagesOf(world), world.service().updateStatus?.state], ['aabb', 'paused'])
  assert.equal(world.service().previousSpec?.task?.container?.image, 'a')
  await request(world, { pauseUpdate: false })
  await world.run()
  await world.advance(60_000)
  assert.deepEqual([imagesOf(world), world.service().updateStatus?.state], ['bbbb', 'completed'])
  await assert.rejects(request(world, { pauseUpdate: true }), { code: 'no-update-running' })
})

test('a failure during a pause counts at the resume, and a second resume accepts it', async () => {
  const world = await updating()
  await request(world, { pauseUpdate: true })
  await world.run()
  await failB(world)
  await request(world, { pauseUpdate: false })
  assert.match(world.service().updateStatus?.message ?? '', /paused due to failure/)
  await request(world, { pauseUpdate: false })
  await world.advance(60_000)
  assert.deepEqual([imagesOf(world), world.service().updateStatus?.state], ['bbb', 'completed'])
})

test('a failure after the monitor period does not count, though the task started during a pause', async () => {
  const world = await updating()
  await request(world, { pauseUpdate: true })
  await world.run()
  await world.advance(60_000)
  await failB(world)
  await request(world, { pauseUpdate: false })
  assert.equal(world.service().updateStatus?.state, 'updating')
})

test('a rollback is paused and resumed as a rollback', async () => {
  const world = await updating()
  await world.advance(5_000)
  await request(world, { rollback: true })
  await request(world, { pauseUpdate: true })
  await world.run()
  assert.deepEqual([imagesOf(world), world.service().updateStatus?.state], ['abb', 'rollback-paused'])
  await request(world, { pauseUpdate: false })
  await world.run()
  await world.advance(60_000)
  assert.deepEqual([imagesOf(world), world.service().updateStatus?.state], ['aaa', 'rollback-completed'])
})
