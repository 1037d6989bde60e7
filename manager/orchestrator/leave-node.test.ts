import assert from 'node:assert/strict'
import test from 'node:test'
import { overwrite } from '../store/test-store.ts'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import type { ServiceSpec } from '../../src/api/generated/specs.ts'
import { isTaskServing, stateOf } from '../../src/api/swarm/task-state.ts'
import { nodeDraft, serviceDraft, TaskWorld, withImage } from '../../test/support/task-world.ts'

const START_FIRST = { parallelism: 1, order: 'start-first' } as const

async function onOneNode(spec: Draft<ServiceSpec> = {}): Promise<TaskWorld> {
  const world = await TaskWorld.create([
    nodeDraft('n1'),
    nodeDraft('n2'),
    serviceDraft({ replicated: { replicas: 2 }, update: START_FIRST, ...spec }),
  ])
  await world.setNode('n2', { availability: 'pause' })
  await world.run()
  await world.setNode('n2', { availability: 'active' })
  return world
}

test('a task of a start-first service on a drained node stops once its replacement is healthy', async () => {
  const world = await onOneNode()
  await world.setNode('n1', { availability: 'drain' })
  await world.settle()
  assert.equal(world.places(), ' new,  new, n1 running, n1 running')
  for (let i = 0; i < 5; i++) {
    await world.step()
    await world.settle()
    assert.match(world.places(), /n1 running, n1 running/)
  }
  await world.run()
  assert.equal(world.places(), 'n2 running, n2 running')
  assert.equal(world.tasks().filter(task => stateOf(task) === 'shutdown').length, 2)
})

test('a task on a drained node stops after a minute if its replacement finds no node', async () => {
  const world = await onOneNode()
  await world.setNode('n2', { availability: 'pause' })
  await world.setNode('n1', { availability: 'drain' })
  await world.advance(59_999)
  assert.equal(world.places(), ' new,  new, n1 running, n1 running')
  await world.advance(1)
  assert.equal(world.places(), ' new,  new')
})

test('a failed replacement is retried beside the task on the drained node, for at most five minutes', async () => {
  const world = await onOneNode({ replicated: { replicas: 1 } })
  await world.setNode('n1', { availability: 'drain' })
  let tries = 0
  for (let passedMs = 0; passedMs < 299_000; passedMs += 1_000) {
    await world.settle()
    await world.step()
    const next = world.live().find(task => task.nodeId === 'n2')
    if (next !== undefined && stateOf(next) === 'accepted') {
      await world.fail(next, 'rejected')
      tries++
    }
    await world.settle()
    assert.match(world.places(), /n1 running/, `after ${passedMs}`)
    assert.equal(world.live().length, 2)
    await world.wait(1_000)
  }
  assert(tries > 10)
  await world.advance(2_000)
  assert.doesNotMatch(world.places(), /n1/)
})

test('a drained node that is activated again keeps its task', async () => {
  const world = await onOneNode()
  const before = world.live().map(({ id }) => id)
  await world.setNode('n1', { availability: 'drain' })
  await world.settle()
  await world.setNode('n1', { availability: 'active' })
  await world.run()
  assert.deepEqual(
    world.live().map(({ id }) => id),
    before,
  )
})

test('a drain stops one stop-first replica at a time, and only once its successor has a node', async () => {
  const world = await onOneNode({ replicated: { replicas: 3 }, update: { parallelism: 1 } })
  await world.setNode('n1', { availability: 'drain' })
  await world.settle()
  assert.equal(world.live().filter(isTaskServing).length, 3)
  for (let steps = 0; steps < 20; steps++) {
    await world.step()
    await world.settle()
    assert(world.live().filter(isTaskServing).length >= 2, world.places())
  }
  assert.equal(world.places(), 'n2 running, n2 running, n2 running')
})

test('the only replica outlasts an update whose task finds no node', async () => {
  const world = await onOneNode({ replicated: { replicas: 1 }, update: {} })
  for (const node of ['n1', 'n2']) await world.setNode(node, { availability: 'pause' })
  await world.updateService(withImage('b'))
  await world.advance(3_600_000)
  assert.deepEqual([world.places(), world.service().rollout?.state], ['n1 running', 'failed'])
})

test('a drain during an update without a place moves the old version', async () => {
  const world = await onOneNode({ replicated: { replicas: 1 }, update: {} })
  await world.advance(60_000)
  await world.updateService(withImage('b'))
  const isNew = (task: Task): boolean => task.spec?.container?.image === 'b'
  for (let steps = 0; steps < 20; steps++) {
    if (steps === 2) await world.setNode('n1', { availability: 'drain' })
    await world.settle()
    await world.step()
    await world.store.update(tx => {
      for (const task of world.live().filter(isNew))
        overwrite(
          tx,
          'task',
          make('Task', { ...task, nodeId: '', status: { state: 'pending', err: 'no suitable node' } }),
        )
    })
  }
  assert.equal(world.places(), ' pending, n2 running')
})
