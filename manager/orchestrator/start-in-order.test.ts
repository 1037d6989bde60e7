import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import type { Service, StoreObject, Task } from '../../src/api/generated/objects.ts'
import type { ServiceSpec } from '../../src/api/generated/specs.ts'
import { COMPOSE_SERVICE_LABEL } from '../../src/api/swarm/stack.ts'
import { occupiesSlot, stateOf } from '../../src/api/swarm/task-state.ts'
import { nodeDraft, serviceDraft, TaskWorld, withImage } from '../../test/support/task-world.ts'

function service(
  id: string,
  spec: Draft<ServiceSpec> = {},
  dependsOn = '',
  rest: Draft<Service> = {},
): Draft<StoreObject> {
  const labels = dependsOn === '' ? {} : { 'shoal.depends-on': dependsOn }
  return serviceDraft({ annotations: { name: id, labels }, ...spec }, { id, ...rest })
}
const JOB: Draft<ServiceSpec> = { replicatedJob: { maxConcurrent: 1, totalCompletions: 1 } }
const job = (id: string, dependsOn = ''): Draft<StoreObject> => service(id, JOB, dependsOn, { jobStatus: {} })

function tasksOf(world: TaskWorld, id: string): readonly Task[] {
  return world.tasks().filter(task => task.serviceId === id)
}
/** States of a service's desired tasks, with the services that they wait for. */
function show(world: TaskWorld, id: string): string {
  return tasksOf(world, id)
    .filter(task => occupiesSlot(task) || stateOf(task) === 'complete')
    .map(task => [stateOf(task), ...(task.waitsFor === undefined ? [] : [`waits for ${task.waitsFor}`])].join(' '))
    .join(', ')
}
const running = (world: TaskWorld, id: string): Task | undefined =>
  tasksOf(world, id).find(task => stateOf(task) === 'running')

test('services start in the order of their dependencies: database, migration, web', async () => {
  const world = await TaskWorld.create([nodeDraft('n1'), service('web', {}, 'db:healthy,migrate:completed')])
  await world.run()
  assert.equal(
    show(world, 'web'),
    'new waits for db (there is no such service yet) and migrate (there is no such service yet)',
  )
  await world.store.update(tx => {
    for (const draft of [service('db'), job('migrate', 'db:healthy')])
      tx.create('service', make('StoreObject', draft).service ?? assert.fail())
  })
  await world.settle()
  assert.equal(show(world, 'web'), 'new waits for db to be healthy and migrate to complete')
  assert.equal(show(world, 'migrate'), '')
  assert.equal(tasksOf(world, 'migrate')[0]?.waitsFor, 'db to be healthy')
  while (running(world, 'db') === undefined) {
    assert.equal(tasksOf(world, 'migrate')[0]?.waitsFor, 'db to be healthy')
    await world.step()
    await world.settle()
  }
  await world.run()
  assert.equal(show(world, 'web'), 'new waits for migrate to complete')
  await world.fail(running(world, 'migrate'), 'complete')
  await world.run()
  assert.equal(show(world, 'web'), 'running')
})

test('a replacement of a crashed task waits only for services that stopped meanwhile', async () => {
  const world = await TaskWorld.create([
    nodeDraft('n1'),
    nodeDraft('n2'),
    service('db', { task: { restart: { condition: 'any', delayNs: 20e9 } } }),
    job('migrate'),
    service('web', { replicated: { replicas: 2 } }, 'db:healthy,migrate:completed'),
  ])
  await world.run()
  await world.fail(running(world, 'migrate'), 'complete')
  await world.advance(1_000)
  assert.equal(show(world, 'web'), 'running, running')
  await world.updateService(spec => spec, 'migrate')
  await world.run()
  await world.fail(running(world, 'web'))
  await world.advance(6_000)
  assert.equal(show(world, 'web'), 'running, running', 'another run of the job concerns only new versions')
  await world.fail(running(world, 'db'))
  await world.fail(running(world, 'web'))
  await world.advance(10_000)
  assert.equal(show(world, 'web'), 'running, new waits for db to be healthy')
  await world.advance(15_000)
  assert.equal(show(world, 'web'), 'running, running')
})

test('after an outage, tasks wait until the nodes of their dependencies have reported again', async () => {
  const world = await TaskWorld.create([
    nodeDraft('n1'),
    nodeDraft('n2'),
    service('db'),
    service('web', { task: { restart: { condition: 'any', delayNs: 0 } } }, 'db:healthy'),
  ])
  await world.advance(1_000)
  const db = running(world, 'db')
  const [other] = ['n1', 'n2'].filter(id => id !== db?.nodeId)
  assert(db !== undefined && other !== undefined)
  await world.setNode(db.nodeId, { state: 'down' })
  await world.setNode(db.nodeId, { state: 'ready' })
  await world.fail(running(world, 'web'))
  await world.run()
  assert.match(show(world, 'web'), /waits for db to be healthy/)
  await world.advance(2_000)
  assert.equal(show(world, 'web'), 'running')
})

test('an update waits for the next run of a job that it depends on, while the old tasks serve', async () => {
  const world = await TaskWorld.create([nodeDraft('n1'), job('migrate'), service('web', {}, 'migrate:completed')])
  await world.run()
  await world.fail(running(world, 'migrate'), 'complete')
  await world.advance(20_000)
  const old = running(world, 'web')?.id
  await world.updateService(withImage('b'), 'web')
  await world.advance(1_000)
  await world.updateService(withImage('b'), 'migrate')
  await world.advance(10_000)
  assert.equal(running(world, 'web')?.id, old)
  assert.equal(world.service('web').updateStatus?.message, 'update waits for migrate to complete')
  await world.fail(running(world, 'migrate'), 'complete')
  await world.advance(10_000)
  assert.equal(running(world, 'web')?.spec?.container?.image, 'b')
  assert.equal(world.service('web').updateStatus?.state, 'completed')
})

test('a migration does not start on a database that the same deployment replaces', async () => {
  const drafts = [service('db'), job('migrate', 'db:healthy'), service('web', {}, 'migrate:completed')]
  const world = await TaskWorld.create([nodeDraft('n1'), ...drafts])
  await world.run()
  await world.fail(running(world, 'migrate'), 'complete')
  await world.advance(20_000)
  await world.updateService(withImage('b'), 'db')
  await world.updateService(withImage('b'), 'migrate')
  await world.settle()
  const waits = (): readonly (string | undefined)[] =>
    tasksOf(world, 'migrate').flatMap(task => (task.spec?.container?.image === 'b' ? [task.waitsFor] : []))
  assert.equal(running(world, 'db')?.desiredState, 'running')
  assert.deepEqual(waits(), ['db to be healthy after its update'])
  await world.advance(10_000)
  assert.deepEqual(
    ['db', 'migrate'].map(id => running(world, id)?.spec?.container?.image),
    ['b', 'b'],
  )
})

test('an update replaces tasks that never started at once, and the new ones wait in turn', async () => {
  const world = await TaskWorld.create([
    nodeDraft('n1'),
    job('migrate'),
    service('web', { replicated: { replicas: 3 }, update: { order: 'start-first' } }, 'migrate:completed'),
  ])
  await world.run()
  await world.updateService(withImage('b'), 'web')
  await world.run()
  assert.equal(show(world, 'web'), Array(3).fill('new waits for migrate to complete').join(', '))
  assert.deepEqual(
    [...new Set(world.live().map(task => `${task.serviceId} ${task.spec?.container?.image}`))],
    ['web b'],
  )
  await world.fail(running(world, 'migrate'), 'complete')
  await world.advance(10_000)
  assert.equal(show(world, 'web'), 'running, running, running')
  assert.equal(world.service('web').updateStatus?.state, 'completed')
})

test('an update of a dependency restarts the service once if its label asks for that', async () => {
  const world = await TaskWorld.create([
    nodeDraft('n1'),
    service('db'),
    service('web', {}, 'db:healthy:restart'),
    service('api', {}, 'db:healthy'),
  ])
  await world.advance(20_000)
  const [web, api] = [running(world, 'web')?.id, running(world, 'api')?.id]
  await world.updateService(withImage('b'), 'db')
  await world.advance(60_000)
  const next = running(world, 'web')
  assert.notEqual(next?.id, web)
  assert.equal(next?.spec?.forceUpdate, 1)
  assert.equal(running(world, 'api')?.id, api)
  await world.advance(60_000)
  assert.equal(running(world, 'web')?.id, next.id)
})

test('a cycle of dependencies after a rollback is ignored, and removing the labels ends the waiting', async () => {
  const world = await TaskWorld.create([
    nodeDraft('n1'),
    service('a', {}, 'b'),
    service('b', {}, 'a'),
    service('c', {}, 'x'),
  ])
  await world.run()
  assert.equal(`${show(world, 'a')}, ${show(world, 'b')}`, 'running, running')
  assert.equal(show(world, 'c'), 'new waits for x (there is no such service yet)')
  await world.updateService(spec => ({ ...spec, annotations: { name: 'c', labels: {} } }), 'c')
  await world.run()
  assert.equal(show(world, 'c'), 'running')
})

test("a dependency that cannot start is named in the task's status, and an optional one is skipped", async () => {
  const never = { restart: { condition: 'none' } } as const
  const world = await TaskWorld.create([
    nodeDraft('n1'),
    service('empty', { replicated: { replicas: 0 } }),
    service('once', { task: never }),
    service('always'),
    service('a', {}, 'empty:healthy,once:completed,always:completed'),
    service('b', {}, 'once:completed:optional,nobody:optional'),
  ])
  await world.run()
  await world.fail(running(world, 'once'))
  await world.run()
  assert.equal(
    show(world, 'a'),
    'new waits for empty to be healthy (it has no replicas) and once to complete (it has failed) and ' +
      'always to complete (it is restarted whenever it ends: set its restart condition to on-failure)',
  )
  assert.equal(show(world, 'b'), 'running')
})

test('under shoal up, a restart does not wait for a dependency that has ended for good', async () => {
  const labels = { 'shoal.depends-on': 'once', [COMPOSE_SERVICE_LABEL]: 'web' }
  const world = await TaskWorld.create([
    nodeDraft('n1'),
    service('once', { task: { restart: { condition: 'none' } } }),
    service('web', { annotations: { name: 'web', labels } }),
    service('plain', {}, 'once'),
  ])
  await world.run()
  for (const name of ['once', 'web', 'plain']) await world.fail(running(world, name))
  await world.advance(10_000)
  assert.equal(show(world, 'web'), 'running')
  assert.match(show(world, 'plain'), /waits for once to start \(it has failed\)/)
})
