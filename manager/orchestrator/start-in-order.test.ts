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

/** The images of a service's running tasks. */
const imagesOf = (world: TaskWorld, id: string): string =>
  tasksOf(world, id)
    .flatMap(task => (stateOf(task) === 'running' ? [task.spec?.container?.image] : []))
    .sort()
    .join(' ')
const START_FIRST = { update: { order: 'start-first' } } as const

/** Lets a second pass at a time, in which the database's new tasks get no further than their nodes. */
async function whileDatabasePulls(world: TaskWorld, seconds: number, image = 'b'): Promise<void> {
  for (let second = 0; second < seconds; second++) {
    await world.wait(1_000)
    await world.step(task => task.serviceId !== 'db' || task.spec?.container?.image !== image)
  }
  await world.settle()
}

async function runningPair(db: Draft<ServiceSpec>, web: Draft<ServiceSpec>, label = 'db:healthy'): Promise<TaskWorld> {
  const world = await TaskWorld.create([nodeDraft('n1'), service('db', db), service('web', web, label)])
  await world.advance(20_000)
  return world
}

async function updateBoth(world: TaskWorld, image = 'b'): Promise<void> {
  await world.updateService(withImage(image), 'db')
  await world.settle()
  await world.updateService(withImage(image), 'web')
}

for (const [label, verb] of [
  ['db:healthy', 'be healthy'],
  ['db', 'start'],
])
  test(`a new version waits for the new version of its dependency to ${verb}, and so does the way back`, async () => {
    const world = await runningPair({}, START_FIRST, label)
    for (const [old, image] of ['ab', 'ba']) {
      await updateBoth(world, image)
      await whileDatabasePulls(world, 20, image)
      assert.equal(imagesOf(world, 'web'), old)
      assert.equal(world.service('web').updateStatus?.message, `update waits for db to ${verb} after its update`)
      await world.advance(30_000)
      assert.deepEqual([imagesOf(world, 'db'), imagesOf(world, 'web')], [image, image])
    }
  })

test('a task keeps serving if its dependency is updated just after its own service', async () => {
  const world = await runningPair({}, {})
  await world.updateService(withImage('b'), 'web')
  await world.settle()
  await world.updateService(withImage('b'), 'db')
  await whileDatabasePulls(world, 20)
  assert.equal(imagesOf(world, 'web'), 'a')
  await world.advance(30_000)
  assert.equal(imagesOf(world, 'web'), 'b')
})

test('one new task of a dependency is enough, except for a migration', async () => {
  const world = await TaskWorld.create([
    nodeDraft('n1'),
    service('db', { replicated: { replicas: 3 }, update: { parallelism: 1, delayNs: 600e9 } }),
    service('web', {}, 'db:healthy'),
    job('migrate', 'db:healthy'),
    service('worker', {}, 'migrate:completed'),
  ])
  await world.advance(20_000)
  await updateBoth(world)
  await world.updateService(withImage('b'), 'migrate')
  await world.advance(30_000)
  assert.deepEqual(
    ['db', 'web', 'migrate'].map(id => imagesOf(world, id)),
    ['a a b', 'b', ''],
  )
})

test('the old version of a dependency counts once its update has failed, or finds no node', async () => {
  for (const isRejected of [true, false]) {
    const world = await runningPair(START_FIRST, {})
    await updateBoth(world)
    await world.settle()
    const next = tasksOf(world, 'db').find(task => task.spec?.container?.image === 'b') ?? assert.fail()
    const status = make('TaskStatus', { state: 'pending', err: 'no suitable node' })
    if (isRejected) await world.fail(next, 'rejected')
    else await world.store.update(tx => tx.update('task', { ...next, status }))
    await world.settle()
    assert.equal(world.service('web').updateStatus?.message, 'update in progress')
  }
})

test('a crashed replica does not wait for the update of its dependency', async () => {
  const world = await runningPair({}, {})
  await updateBoth(world)
  await world.fail(running(world, 'web'))
  await whileDatabasePulls(world, 20)
  assert.equal(imagesOf(world, 'web'), 'a')
})

/** A web server whose update waits for a migration that does not end. `change` precedes that, and replaces no task. */
async function migrating(change: (spec: ServiceSpec) => ServiceSpec): Promise<TaskWorld> {
  const web = service('web', { replicated: { replicas: 2 } }, 'db:healthy,migrate:completed')
  const world = await TaskWorld.create([nodeDraft('n1'), service('db'), job('migrate'), web])
  await world.run()
  await world.fail(running(world, 'migrate'), 'complete')
  await world.advance(20_000)
  await world.updateService(spec => change({ ...spec, replicated: { replicas: 1 } }), 'web')
  await world.advance(20_000)
  await world.updateService(withImage('b'), 'migrate')
  await world.updateService(withImage('b'), 'web')
  await world.advance(10_000)
  return world
}

const constrained = (spec: ServiceSpec): ServiceSpec =>
  make('ServiceSpec', { ...spec, task: { ...spec.task, placement: { constraints: ['node.hostname==n1'] } } })

for (const [name, change] of Object.entries({ scaling: (spec: ServiceSpec) => spec, 'a new constraint': constrained }))
  test(`after ${name}, a replica that crashes during a migration is restarted in its old version`, async () => {
    const world = await migrating(change)
    await world.fail(running(world, 'web'))
    await world.advance(10_000)
    assert.equal(imagesOf(world, 'web'), 'a')
  })

test('a restart that waits for the database keeps its old version during a migration', async () => {
  const world = await migrating(spec => spec)
  await world.fail(running(world, 'db'))
  await world.fail(running(world, 'web'))
  await world.advance(20_000)
  assert.equal(imagesOf(world, 'web'), 'a')
})
