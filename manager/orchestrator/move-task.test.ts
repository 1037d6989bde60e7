import assert from 'node:assert/strict'
import test from 'node:test'
import type { Draft } from '../../src/api/codec/codec.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import type { ServiceSpec } from '../../src/api/generated/specs.ts'
import { stateOf } from '../../src/api/swarm/task-state.ts'
import { nodeDraft, serviceDraft, TaskWorld, withImage } from '../../test/support/task-world.ts'

/** One task that is to move from n1 to n2. */
async function moving(spec: Draft<ServiceSpec> = {}): Promise<TaskWorld> {
  const world = await TaskWorld.create([
    nodeDraft('n1'),
    nodeDraft('n2'),
    serviceDraft({ replicated: { replicas: 1 }, ...spec }),
  ])
  await world.setNode('n2', { availability: 'pause' })
  await world.run()
  await world.setNode('n2', { availability: 'active' })
  const [task] = world.live()
  assert(task !== undefined)
  await world.store.update(tx => tx.update('task', { ...task, move: { nodeId: 'n2', reason: 'a test' } }))
  return world
}
const on = (world: TaskWorld, nodeId: string): Task | undefined => world.live().find(task => task.nodeId === nodeId)

test('a moved task stops once the new one has been healthy for five seconds', async () => {
  const world = await moving()
  await world.run()
  assert.equal(world.places(), 'n1 running, n2 running')
  await world.advance(4_999)
  assert.equal(world.places(), 'n1 running, n2 running')
  await world.advance(1)
  assert.equal(world.places(), 'n2 running')
  assert.equal(on(world, 'n2')?.restart?.moveReason, 'a test')
})

test('a move whose new task fails is undone, and the old task stays', async () => {
  const world = await moving({ task: { restart: { condition: 'on-failure', attemptsMax: 1 } } })
  await world.run()
  await world.fail(on(world, 'n2'))
  await world.advance(600_000)
  assert.equal(world.places(), 'n1 running')
  assert.equal(on(world, 'n1')?.move, undefined)
  await world.fail(on(world, 'n1'))
  await world.advance(10_000)
  assert.match(world.places(), /^n\d running$/, 'a move is none of the attempts of the restart policy')
})

test('a move is undone after half a minute if the new task does not fit on its node', async () => {
  const world = await moving()
  await world.settle()
  await world.setNode('n2', { availability: 'pause' })
  await world.advance(29_000)
  assert.equal(world.live().length, 2)
  await world.advance(1_000)
  assert.equal(world.places(), 'n1 running')
})

test('a new task replaces the old one at once if that fails during the move', async () => {
  const world = await moving()
  await world.run()
  await world.fail(on(world, 'n1'))
  await world.run()
  assert.equal(world.places(), 'n2 running')
  await world.advance(60_000)
  assert.equal(world.tasks().length, 2)
})

test('an update ends a move and replaces the task', async () => {
  const world = await moving()
  await world.run()
  await world.updateService(withImage('b'))
  await world.advance(60_000)
  assert.deepEqual(
    world.live().map(task => [stateOf(task), task.spec?.container?.image, task.move]),
    [['running', 'b', undefined]],
  )
  assert.equal(world.service().updateStatus?.state, 'completed')
})

test('scaling to zero removes both tasks of a move', async () => {
  const world = await moving()
  await world.run()
  await world.updateService(spec => ({ ...spec, replicated: { replicas: 0 } }))
  await world.advance(1_000)
  assert.equal(world.places(), '')
})
