import assert from 'node:assert/strict'
import test from 'node:test'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import type { UpdateObjectRequest } from '../../src/api/generated/control.ts'
import { HTTP_INGRESS } from '../../src/api/swarm/http/ingress-settings.ts'
import type { ResponseVerdict } from '../../src/api/generated/objects.ts'
import type { UpdateConfig } from '../../src/api/generated/specs.ts'
import { readUpdateLabels } from '../../src/api/swarm/labels/update-labels.ts'
import { isTaskServing } from '../../src/api/swarm/task-state.ts'
import { nodeDraft, serviceDraft, TaskWorld, withImage } from '../../test/support/task-world.ts'
import { updateService } from '../control/service-commands.ts'

const ROUTE = { 'shoal.http': 'a.test', 'shoal.http.port': '80', 'shoal.http.tls': 'off' }
const PAUSE = { 'shoal.update.pause-after': '2' }
const FAILING = { failing: [{ taskId: 't', total: 20, errors: 18 }] }

/** Four tasks, whose update from image "a" to "b" has begun. */
async function updating(labels: Record<string, string>, update: Draft<UpdateConfig> = {}): Promise<TaskWorld> {
  const world = await TaskWorld.create([
    { cluster: { id: 'c', spec: { annotations: { name: 'default', labels: { [HTTP_INGRESS]: 'true' } } } } },
    nodeDraft('n1'),
    serviceDraft({
      annotations: { name: 'web', labels },
      replicated: { replicas: 4 },
      update: { parallelism: 1, ...update },
    }),
  ])
  await world.run()
  await world.updateService(withImage('b'))
  await world.settle()
  return world
}

/** The images of the tasks, and the update's state, a minute later. */
async function outcome(world: TaskWorld): Promise<string> {
  await world.advance(60_000)
  const images = world.live().map(task => task.spec?.container?.image)
  return `${images.sort().join('')} ${world.service().updateStatus?.state}`
}

async function judge(world: TaskWorld, verdict: Draft<ResponseVerdict>): Promise<void> {
  const service = world.service()
  const updateStatus = make('UpdateStatus', { ...service.updateStatus, responses: verdict })
  await world.store.update(tx => tx.update('service', { ...service, updateStatus }))
}

async function request(world: TaskWorld, change: Draft<UpdateObjectRequest>): Promise<void> {
  const { id, meta } = world.service()
  const asked = make('UpdateObjectRequest', { kind: 'service', id, version: meta?.version ?? 0, ...change })
  await world.store.update(tx => updateService(tx, asked, world.nowMs))
}

test('an update pauses once after as many tasks as its label says, whatever its parallelism', async () => {
  for (const parallelism of [0, 1, 3]) {
    const world = await updating(PAUSE, { parallelism })
    assert.equal(await outcome(world), 'aabb paused')
    assert.equal(world.service().updateStatus?.message, 'update paused on request after 2 of 4 tasks')
    await request(world, { pauseUpdate: false })
    await request(world, { spec: { service: { ...world.service().spec, replicated: { replicas: 5 } } } })
    assert.equal(await outcome(world), 'bbbbb completed')
    await request(world, { rollback: true })
    assert.equal(await outcome(world), 'aaaa rollback-completed')
  }
  assert.equal(await outcome(await updating({ 'shoal.update.pause-after': '4' })), 'bbbb completed')
})

test('a task that fails within its monitor period fails the update instead of waiting in the pause', async () => {
  const world = await updating(PAUSE, { failureAction: 'rollback' })
  await world.advance(4_000)
  await world.fail(world.live().find(task => task.spec?.container?.image === 'b'))
  assert.equal(await outcome(world), 'aaaa rollback-completed')
})

test('a doubt holds the update until it is over', async () => {
  const world = await updating(ROUTE)
  await judge(world, { doubted: 1 })
  assert.equal(await outcome(world), 'aaab updating')
  await judge(world, {})
  assert.equal(await outcome(world), 'bbbb completed')
})

test('failing responses get the failure action and ratio, and stay in the message', async () => {
  for (const [update, expected] of [
    [{ failureAction: 'pause' }, 'aaaa paused'],
    [{ failureAction: 'rollback' }, 'aaaa rollback-completed'],
    [{ failureAction: 'continue' }, 'aaab updating'],
    [{ maxFailureRatio: 0.25 }, 'bbbb completed'],
  ] as const) {
    const world = await updating(ROUTE, update)
    await judge(world, FAILING)
    assert.equal(await outcome(world), expected)
    assert.equal(
      /task t: 18 of its last 20/.test(world.service().updateStatus?.message ?? ''),
      'failureAction' in update,
    )
  }
})

test('tasks whose errors have paused an update get no traffic until it is resumed', async () => {
  const world = await updating(ROUTE)
  const serving = (): number => world.live().filter(isTaskServing).length
  await world.run()
  await judge(world, FAILING)
  assert.deepEqual([await outcome(world), serving()], ['aaab paused', 3])
  await request(world, { pauseUpdate: false })
  assert.deepEqual([await outcome(world), serving()], ['bbbb completed', 4])
})

test('a service in maintenance, or with the label, is not held for its responses', async () => {
  for (const [name, value] of Object.entries({
    'shoal.http.maintenance': 'true',
    'shoal.update.check-responses': 'false',
  })) {
    const world = await updating({ ...ROUTE, [name]: value })
    await judge(world, FAILING)
    assert.equal(await outcome(world), 'bbbb completed')
  }
})

test('a misspelled label or an invalid value is refused by name', () => {
  assert.throws(() => readUpdateLabels({ 'shoal.update.pause_after': '1' }), /pause_after is unknown; there are/)
  assert.throws(() => readUpdateLabels({ 'shoal.update.pause-after': '10%' }), /"10%" is not a number/)
  assert.throws(() => readUpdateLabels({ 'shoal.update.warm-up': '30' }), /"30" is not a duration/)
})

test('a task that completes fails its update only if it has replaced one that ran', async () => {
  for (const [hadCompleted, state] of [
    [true, 'completed'],
    [false, 'paused'],
  ] as const) {
    const task = { container: { image: 'a' }, restart: { condition: 'on-failure' } } as const
    const world = await TaskWorld.create([nodeDraft('n1'), serviceDraft({ replicated: { replicas: 1 }, task })])
    await world.run()
    if (hadCompleted) await world.fail(world.live()[0], 'complete')
    await world.updateService(withImage('b'))
    await world.run()
    await world.fail(world.live()[0], 'complete')
    await world.advance(60_000)
    assert.equal(world.service().updateStatus?.state, state)
  }
})

test('without a health check, the first new task has time for its first responses', async () => {
  const world = await updating(ROUTE, { order: 'start-first' })
  const fresh = (): number => world.live().filter(task => task.spec?.container?.image === 'b').length
  await world.advance(2_000)
  assert.equal(fresh(), 1)
  await world.advance(2_000)
  assert.equal(fresh(), 4)
})
