import assert from 'node:assert/strict'
import test from 'node:test'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import { CAPABILITY } from '../../src/api/swarm/capability.ts'
import type { Node, Task } from '../../src/api/generated/objects.ts'
import { nodeDraft, serviceDraft, TaskWorld, withImage } from '../../test/support/task-world.ts'
import { pausedStatus } from '../control/pause-update.ts'
import { applyTaskStatuses } from '../dispatcher/apply-task-statuses.ts'
import { IMAGE_WAIT_MS } from './awaited-images.ts'

const A_WHILE_MS = 20_000

/** A task on each node, whose update from image "a" has just begun. */
async function updating({ spec = {}, change = withImage('b'), nodes = ['n1', 'n2'] } = {}) {
  const world = await TaskWorld.create([...nodes.map(nodeDraft), serviceDraft({ global: {}, ...spec })])
  for (const id of nodes) await changeNode(world, id, { description: { capability: CAPABILITY } })
  await world.updateService(change)
  await world.run()
  return world
}

async function changeNode(world: TaskWorld, id: string, change: Draft<Node>): Promise<void> {
  await world.store.update(tx => tx.update('node', make('Node', { ...tx.get('node', id), ...change })))
  await world.advance(A_WHILE_MS)
}

const taskOn = (world: TaskWorld, id: string): Task =>
  world.live().find(({ nodeId }) => nodeId === id) ?? assert.fail(id)
const imageOn = (world: TaskWorld, id: string): string => taskOn(world, id).spec?.container?.image ?? ''
const images = (world: TaskWorld): string => imageOn(world, 'n1') + imageOn(world, 'n2')
const message = (world: TaskWorld): string | undefined => world.service().updateStatus?.message

async function report(world: TaskWorld, nodeId: string, hasImages = true): Promise<void> {
  await storeReport(world, nodeId, hasImages)
  await world.advance(A_WHILE_MS)
}

async function storeReport(world: TaskWorld, nodeId: string, hasImages: boolean): Promise<void> {
  const { id, status } = taskOn(world, nodeId)
  const { specVersion, updateStatus } = world.service()
  const fetched = { specVersion, hasImages, resumedAtMs: updateStatus?.failuresAcceptedAtMs }
  const update = { taskId: id, status: status && { ...status, fetched } }
  await world.store.update(tx => applyTaskStatuses(tx, nodeId, [update], { nowMs: world.nowMs, managerId: 'm' }))
  await world.settle()
}

test('an update stops no task until each node has fetched the image or failed to', async () => {
  const world = await updating()
  const { status } = taskOn(world, 'n1')
  await report(world, 'n1')
  assert.equal(images(world), 'aa')
  assert.equal(taskOn(world, 'n1').status?.appliedAtMs, status?.appliedAtMs, 'the task is no younger')
  await report(world, 'n2', false)
  assert.deepEqual([images(world), message(world)], ['bb', 'update completed'])
})

test('a wait is shown after some seconds, with the last nodes by name', async () => {
  const world = await updating({ nodes: ['n1', 'n2', 'n3', 'n4'] })
  assert.equal(message(world), 'update in progress')
  await world.advance(A_WHILE_MS)
  assert.equal(message(world), 'update waits for its nodes to fetch the image')
  await report(world, 'n2')
  assert.equal(message(world), 'update waits for n1, n3, n4 to fetch the image')
})

test('an update goes on without a report after five minutes', async () => {
  const world = await updating()
  await world.advance(IMAGE_WAIT_MS)
  assert.equal(images(world), 'ba')
})

for (const [what, change, waits] of [
  ['is down', { status: { state: 'down' } }, false],
  ['is drained', { spec: { availability: 'drain' } }, false],
  ['is older', { description: { capability: 4 } }, false],
  ['is short of space', { description: { capability: CAPABILITY, diskPressure: {} } }, false],
  ['looks for the next leader', { status: { state: 'disconnected' } }, true],
  ['has not reached the new leader yet', { status: { state: 'unknown' } }, true],
] as const)
  test(`an update ${waits ? 'waits' : 'does not wait'} for a node that ${what}`, async () => {
    const world = await updating()
    await report(world, 'n1')
    await changeNode(world, 'n2', change)
    assert.equal(imageOn(world, 'n1'), waits ? 'a' : 'b')
  })

test('a task that does not serve is replaced during the wait', async () => {
  const world = await updating()
  await world.turnUnhealthy(taskOn(world, 'n2'))
  await world.run()
  assert.equal(images(world), 'ab')
})

test('a second update waits for its own image', async () => {
  const world = await updating()
  await report(world, 'n1')
  await world.updateService(withImage('c'))
  await report(world, 'n2')
  assert.equal(images(world), 'aa')
  await report(world, 'n1')
  assert.equal(images(world), 'cc')
})

test('start-first and an unchanged image wait for nothing', async () => {
  const startFirst = await updating({ spec: { update: { order: 'start-first' } } })
  assert.equal(startFirst.live().filter(task => task.spec?.container?.image === 'b').length, 2)
  const forced = await updating({
    change: spec => make('ServiceSpec', { ...spec, task: { ...spec.task, forceUpdate: 1 } }),
  })
  assert.ok(forced.live().some(task => task.spec?.forceUpdate === 1))
})

test('a rollback waits for nothing', async () => {
  const world = await updating({ spec: { update: { failureAction: 'rollback', monitorNs: 60e9 } } })
  for (const id of ['n1', 'n2']) await report(world, id)
  assert.equal(images(world), 'ba')
  await world.fail(taskOn(world, 'n1'))
  await world.advance(A_WHILE_MS)
  assert.equal(images(world), 'aa')
})

const newest = (world: TaskWorld): Task =>
  world.live().find(task => task.spec?.container?.image === 'b') ?? assert.fail()
const desired = (world: TaskWorld): string =>
  world
    .live()
    .map(task => `${task.spec?.container?.image} ${task.desiredState}`)
    .sort()
    .join()

/** The only node cannot get the image, and has rejected two new tasks. */
async function withoutImage(): Promise<TaskWorld> {
  const world = await updating({ nodes: ['n1'], spec: { update: { failureAction: 'continue' } } })
  await storeReport(world, 'n1', false)
  for (let round = 0; round < 2; round++) {
    await world.fail(newest(world), 'rejected')
    await world.settle()
    await world.wait(A_WHILE_MS)
  }
  assert.deepEqual([desired(world), world.service().updateStatus?.state], ['a running,b ready', 'updating'])
  return world
}

test('a task serves until its successor has the image, and stops before that starts', async () => {
  const world = await withoutImage()
  await world.put(newest(world), 'ready')
  await world.settle()
  await world.wait(A_WHILE_MS)
  assert.equal(desired(world), 'b ready')
  await world.run()
  assert.equal(desired(world), 'b running')
})

test('a spared task stays when the old image is set again', async () => {
  const world = await withoutImage()
  const old = world.live().filter(task => task !== newest(world))
  await world.updateService(withImage('a'))
  await world.advance(A_WHILE_MS)
  assert.deepEqual(world.live(), old)
})

test('a spared task never runs beside an outdated successor, and yields to a corrected image', async () => {
  const world = await withoutImage()
  await world.updateService(withImage('c'))
  await world.advance(A_WHILE_MS)
  assert.equal(desired(world), 'a running')
  await report(world, 'n1')
  assert.equal(desired(world), 'c running')
})

test('an update fails if the successor needs the place of a task whose node lacks the image', async () => {
  const world = await withoutImage()
  const status = { state: 'pending', err: 'no suitable node' } as const
  const restart = { ...newest(world).restart, excludesPredecessor: true }
  await world.store.update(tx => tx.update('task', make('Task', { ...newest(world), status, restart })))
  await world.settle()
  assert.equal(desired(world), 'a running')
  assert.equal(world.service().updateStatus?.message, 'update paused because n1 failed to pull b')
})

test('a resume pulls again, and retries a rejected task that its policy does not restart', async () => {
  const world = await updating({ nodes: ['n1'], spec: { task: { restart: { condition: 'none' } } } })
  await storeReport(world, 'n1', false)
  await world.fail(newest(world), 'rejected')
  await world.advance(A_WHILE_MS)
  const updateStatus = pausedStatus(world.service(), false, world.nowMs)
  await world.store.update(tx => tx.update('service', { ...world.service(), updateStatus }))
  await world.advance(A_WHILE_MS)
  assert.deepEqual([desired(world), message(world)], ['a running', 'update waits for n1 to fetch the image'])
  await report(world, 'n1')
  assert.deepEqual([desired(world), message(world)], ['b running', 'update completed'])
})
