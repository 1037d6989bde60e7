import assert from 'node:assert/strict'
import test from 'node:test'
import { make } from '../../src/api/codec/codec.ts'
import { stateOf } from '../../src/api/swarm/task-state.ts'
import { nodeDraft, serviceDraft, TaskWorld, withImage } from '../../test/support/task-world.ts'

const nodesOf = (world: TaskWorld): string[] =>
  world
    .live()
    .map(task => task.nodeId)
    .sort()

test('each node that meets the constraints gets one task, named after it', async () => {
  const world = await TaskWorld.create([
    nodeDraft('n1'),
    nodeDraft('n2'),
    nodeDraft('n3'),
    serviceDraft({ global: {}, task: { placement: { constraints: ['node.hostname != n3'] } } }),
  ])
  await world.run()
  assert.deepEqual(nodesOf(world), ['n1', 'n2'])
  const [task] = world.live()
  assert.deepEqual([task?.slot, task?.annotations?.name], [0, `web.${task?.nodeId}.${task?.id}`])
})

test('a drained or lost node loses its global task, which is replaced only when the node is back', async () => {
  const world = await TaskWorld.create([nodeDraft('n1'), nodeDraft('n2'), serviceDraft({ global: {} })])
  await world.run()
  await world.setNode('n1', { availability: 'drain' })
  await world.setNode('n2', { state: 'down' })
  await world.run()
  assert.deepEqual(nodesOf(world), [])
  await world.setNode('n1', { availability: 'active' })
  await world.run()
  assert.deepEqual(nodesOf(world), ['n1'])
})

test('tasks of a removed node are deleted', async () => {
  const world = await TaskWorld.create([nodeDraft('n1'), nodeDraft('n2'), serviceDraft({ global: {} })])
  await world.run()
  await world.remove('node', 'n1')
  await world.settle()
  assert.deepEqual(
    world.tasks().map(task => task.nodeId),
    ['n2'],
  )
})

test('a failed task is restarted on its node after the delay', async () => {
  const world = await TaskWorld.create([nodeDraft('n1'), serviceDraft({ global: {} })])
  await world.run()
  await world.fail(world.live()[0])
  await world.advance(5_000)
  assert.deepEqual(
    world.live().map(task => [task.nodeId, stateOf(task)]),
    [['n1', 'running']],
  )
})

test('an update of a global service goes from node to node, and reaches paused nodes once activated', async () => {
  const world = await TaskWorld.create([
    nodeDraft('n1'),
    nodeDraft('n2'),
    nodeDraft('n3'),
    serviceDraft({ global: {} }),
  ])
  await world.run()
  await world.setNode('n3', { availability: 'pause' })
  await world.updateService(withImage('b'))
  await world.settle()
  assert.equal(world.live().filter(task => task.spec?.container?.image === 'b').length, 1)
  await world.advance(10_000)
  assert.equal(world.service().updateStatus?.state, 'completed')
  const imageOn = (nodeId: string): string | undefined =>
    world.live().find(task => task.nodeId === nodeId)?.spec?.container?.image
  assert.deepEqual(['n1', 'n2', 'n3'].map(imageOn), ['b', 'b', 'a'])
  const status = world.service().updateStatus
  await world.setNode('n3', { availability: 'active' })
  await world.run()
  assert.equal(imageOn('n3'), 'b')
  assert.deepEqual(world.service().updateStatus, status)
})

test('a node that is paused after its old task was told to stop still starts the new one', async () => {
  const world = await TaskWorld.create([nodeDraft('n1'), serviceDraft({ global: {} })])
  await world.run()
  await world.updateService(withImage('b'))
  await world.settle()
  const successor = world.live().at(-1)
  assert(successor?.desiredState === 'ready')
  await world.put(successor, 'ready')
  await world.settle()
  await world.setNode('n1', { availability: 'pause' })
  await world.run()
  assert.deepEqual(
    world.live().map(task => [task.spec?.container?.image, task.status?.state]),
    [['b', 'running']],
  )
})

test('an update whose constraints no node meets fails, and stops no task', async () => {
  const world = await TaskWorld.create([nodeDraft('n1'), nodeDraft('n2'), serviceDraft({ global: {} })])
  const constrain = async (constraint: string): Promise<void> => {
    await world.updateService(spec =>
      make('ServiceSpec', { ...spec, task: { ...spec.task, placement: { constraints: [constraint] } } }),
    )
    await world.advance(60_000)
  }
  await world.advance(60_000)
  await constrain('node.hostname==typo')
  assert.equal(world.places(), 'n1 running, n2 running')
  assert.equal(world.service().updateStatus?.message, 'update paused because no active node meets its constraints')
  await constrain('node.hostname==n2')
  assert.equal(world.places(), 'n2 running')
})

for (const count of [2, 3])
  test(`an update of ${count} nodes does not wait for one whose task had failed for good before it`, async () => {
    const nodes = ['n1', 'n2', 'n3'].slice(0, count).map(id => nodeDraft(id))
    const world = await TaskWorld.create([
      ...nodes,
      serviceDraft({ global: {}, task: { restart: { condition: 'none' } } }),
    ])
    await world.advance(60_000)
    await world.updateService(withImage('b'))
    await world.run()
    await world.fail(world.live().find(task => task.spec?.container?.image === 'b'))
    await world.advance(10_000)
    assert.equal(world.service().updateStatus?.state, 'paused')
    await world.updateService(spec =>
      make('ServiceSpec', { ...spec, annotations: { name: 'web', labels: { a: 'b' } } }),
    )
    await world.settle()
    for (let step = 0; step < 6; step++) await world.advance(10_000)
    assert.match(world.service().updateStatus?.message ?? '', /^update paused due to failure/)
    assert.equal(world.live().length, count - 1)
  })

test('an update returns to a slot whose successor gave way to a task that then failed for good', async () => {
  const spec = { global: {}, task: { restart: { condition: 'none' } }, update: { parallelism: 0 } } as const
  const world = await TaskWorld.create([nodeDraft('n1'), nodeDraft('n2'), serviceDraft(spec)])
  await world.run()
  const old = world.live()
  await world.updateService(withImage('b'))
  await world.settle()
  const successor = world.live().find(task => task.spec?.container?.image === 'b') ?? assert.fail()
  await world.put(successor, 'assigned')
  await world.fail(old.find(task => task.nodeId !== successor.nodeId))
  await world.settle()
  assert.ok(!world.live().some(({ id }) => id === successor.id), 'the last good task stays')
  await world.fail(old.find(task => task.nodeId === successor.nodeId))
  await world.advance(30_000)
  assert.deepEqual(nodesOf(world), ['n1', 'n2'])
  assert.equal(world.service().updateStatus?.state, 'completed')
})
