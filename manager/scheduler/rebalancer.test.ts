import assert from 'node:assert/strict'
import test from 'node:test'
import type { Draft } from '../../src/api/codec/codec.ts'
import { make } from '../../src/api/codec/codec.ts'
import type { StoreObject, Task } from '../../src/api/generated/objects.ts'
import type { ServiceSpec } from '../../src/api/generated/specs.ts'
import { isTaskServing, occupiesSlot, stateOf } from '../../src/api/swarm/task-state.ts'
import { randomInt } from '../../src/base/random.ts'
import { SeededRandom } from '../../src/platform/clock/seeded-random.ts'
import { nodeDraft, serviceDraft, TaskWorld, withImage } from '../../test/support/task-world.ts'
import { createTestStore } from '../store/test-store.ts'
import { rounds } from '../../test/support/rounds.ts'
import { Rebalancer } from './rebalancer.ts'

/** SEED=… repeats one history. */
const SEED = Number(process.env['SEED'] ?? 0)
const HISTORIES = rounds(20)
const EVENTS = 30
const COOL_DOWN_MS = 60_000

function labelled(spec: Draft<ServiceSpec>): Draft<StoreObject> {
  return serviceDraft({ annotations: { name: 'web', labels: { 'shoal.rebalance': 'true' } }, ...spec })
}
const serving = (world: TaskWorld): readonly Task[] =>
  world.live().filter(task => isTaskServing(task) && task.desiredState === 'running')
const spread = (world: TaskWorld): Record<string, number> => {
  const counts: Record<string, number> = {}
  for (const { nodeId } of serving(world)) counts[nodeId] = (counts[nodeId] ?? 0) + 1
  return counts
}

/** All tasks are on n1, because n2 was down. */
async function lopsided(spec: Draft<ServiceSpec>): Promise<TaskWorld> {
  const world = await TaskWorld.create([nodeDraft('n1'), nodeDraft('n2'), labelled(spec)], [new Rebalancer()])
  await world.setNode('n2', { state: 'down' })
  await world.run()
  await world.advance(10_000)
  await world.setNode('n2', { state: 'ready' })
  return world
}

test('tasks move one by one to a node that has been back for a minute, without a gap in service', async () => {
  const world = await lopsided({ replicated: { replicas: 6 } })
  await world.advance(COOL_DOWN_MS - 1)
  assert.deepEqual(spread(world), { n1: 6 })
  for (let i = 0; i < 60; i++) {
    await world.advance(1_000)
    assert(serving(world).length >= 6)
    assert(world.live().length <= 7, 'one at a time')
  }
  assert.deepEqual(spread(world), { n1: 3, n2: 3 })
  const { version } = world.store.view()
  await world.advance(3_600_000)
  assert.equal(world.store.view().version, version, 'it has come to an end')
})

test("rebalancing needs the service's label, and respects constraints and the maximum per node", async () => {
  for (const spec of [
    { annotations: { name: 'web' } },
    { annotations: { name: 'web', labels: { 'shoal.rebalance': 'false' } } },
    { task: { placement: { constraints: ['node.id == n1'] } } },
    { task: { placement: { constraints: ['service.name == web'] } } },
  ]) {
    const world = await lopsided({ replicated: { replicas: 4 }, ...spec })
    await world.advance(600_000)
    assert.deepEqual(spread(world), { n1: 4 }, JSON.stringify(spec))
  }
})

test('a node that comes and goes within a minute gets no moved tasks', async () => {
  const world = await lopsided({ replicated: { replicas: 4 } })
  for (let i = 0; i < 20; i++) {
    await world.advance(50_000)
    await world.setNode('n2', { state: 'down' })
    await world.advance(10_000)
    await world.setNode('n2', { state: 'ready' })
  }
  assert.equal(world.tasks().length, 4)
})

test('rebalancing pauses while an update is running or paused', async () => {
  const world = await lopsided({ replicated: { replicas: 2 }, update: { parallelism: 1 } })
  await world.setNode('n2', { availability: 'pause' })
  await world.updateService(withImage('b'))
  await world.settle()
  await world.fail(
    world.live().find(task => task.spec?.container?.image === 'b'),
    'rejected',
  )
  await world.run()
  assert.equal(world.service().updateStatus?.state, 'paused')
  await world.advance(10_000)
  await world.setNode('n2', { availability: 'active' })
  await world.advance(600_000)
  assert.deepEqual(spread(world), { n1: 2 })
})

async function event(world: TaskWorld, random: SeededRandom, log: string[]): Promise<void> {
  const node = `n${1 + randomInt(random, 4)}`
  const choice = randomInt(random, 8)
  const say = (text: string): number => log.push(`${world.nowMs % 1e8} ${text}`)
  if (choice < 2) {
    say(`${node} down`)
    await world.setNode(node, { state: 'down' })
  } else if (choice < 5) {
    say(`${node} ready`)
    await world.setNode(node, { state: 'ready', availability: 'active' })
  } else if (choice === 5) {
    say(`${node} drain`)
    await world.setNode(node, { availability: 'drain' })
  } else if (choice === 6) {
    const task = serving(world).at(randomInt(random, 5))
    say(`${task?.id} fails`)
    if (task !== undefined) await world.fail(task)
  } else {
    const replicas = 1 + randomInt(random, 8)
    say(`scale ${replicas}`)
    await world.updateService(spec => make('ServiceSpec', { ...spec, replicated: { replicas } }))
  }
}

/** Rebalancing only adds tasks: no slot ever loses its last healthy task. */
async function checkTime(world: TaskWorld, forMs: number, moved: Set<string>): Promise<void> {
  await world.settle()
  const slots = (): Set<number> => new Set(serving(world).map(({ slot }) => slot))
  const before = serving(world).flatMap(({ slot, leavingSinceMs }) => (leavingSinceMs === undefined ? slot : []))
  for (let passed = 0; passed < forMs; passed += 2_000) {
    await world.advance(2_000)
    const now = slots()
    for (const task of serving(world)) if (task.restart?.moveReason !== undefined) moved.add(task.id)
    for (const slot of before) assert(now.has(slot), `slot ${slot} has nothing that runs`)
  }
}

test('rebalancing never stops a task before its replacement runs, and ends, in any history of nodes', async () => {
  const moved = new Set<string>()
  for (let seed = SEED || 1; seed < (SEED ? SEED + 1 : HISTORIES + 1); seed++) {
    const random = new SeededRandom(seed)
    const nodes = ['n1', 'n2', 'n3', 'n4'].map(nodeDraft)
    const world = await TaskWorld.create([...nodes, labelled({ replicated: { replicas: 5 } })], [new Rebalancer()])
    const log: string[] = []
    try {
      for (let i = 0; i < EVENTS; i++) {
        await event(world, random, log)
        await checkTime(world, randomInt(random, 2) * 10_000 + randomInt(random, 2) * 90_000, moved)
      }
      for (const node of ['n1', 'n2', 'n3', 'n4']) await world.setNode(node, { state: 'ready', availability: 'active' })
      await world.advance(1_800_000)
      const counts = ['n1', 'n2', 'n3', 'n4'].map(node => spread(world)[node] ?? 0)
      assert(Math.max(...counts) - Math.min(...counts) <= 1, `not even: ${counts.join(' ')}`)
      assert(
        world
          .tasks()
          .filter(occupiesSlot)
          .every(task => stateOf(task) === 'running'),
      )
      const { version } = world.store.view()
      await world.advance(3_600_000)
      assert.equal(world.store.view().version, version, 'it has come to an end')
    } catch (error) {
      throw new Error(`seed ${seed}: ${String(error)}\n${log.join('\n')}`, { cause: error })
    }
  }
  assert(moved.size > HISTORIES || SEED > 0, `only ${moved.size} tasks were moved`)
})

test('a task moves to a service that it prefers to be near, but does not follow a job', async () => {
  const nowMs = 10 * COOL_DOWN_MS
  const task = (serviceId: string, nodeId: string): Draft<StoreObject> => {
    const spec = serviceId === 'web' ? { placement: { preferences: [{ spreadDescriptor: 'service.name==db' }] } } : {}
    const status = { state: 'running', appliedAtMs: nowMs / 2 } as const
    return { task: { id: serviceId, serviceId, slot: 1, nodeId, spec, desiredState: 'running', status } }
  }
  const moves = async (mode: Draft<ServiceSpec>): Promise<number> => {
    const annotations = { name: 'web', labels: { 'shoal.rebalance': 'true' } }
    const web = { id: 'web', spec: { annotations, replicated: { replicas: 1 } } }
    const db = { id: 'db', spec: { annotations: { name: 'db' }, ...mode } }
    const nodes = [nodeDraft('n1'), nodeDraft('n2')]
    const objects = [...nodes, { service: web }, { service: db }, task('web', 'n1'), task('db', 'n2')]
    const { store } = await createTestStore({ objects })
    return new Rebalancer().decide(store.view(), 'cluster', nowMs).writes.length
  }
  assert.equal(await moves({ replicated: { replicas: 1 } }), 1)
  assert.equal(await moves({ replicatedJob: {} }), 0)
})

test('a task does not move to make room for a job or a crash loop', async () => {
  const nowMs = 10 * COOL_DOWN_MS
  const task = (id: string, serviceId: string, state: 'running' | 'failed'): Draft<StoreObject> => ({
    task: { id, serviceId, slot: 1, nodeId: 'n1', desiredState: 'running', status: { state, appliedAtMs: nowMs / 2 } },
  })
  const moves = async (spec: Draft<ServiceSpec>, ...more: readonly Draft<StoreObject>[]): Promise<number> => {
    const web = {
      id: 'web',
      spec: { annotations: { name: 'web', labels: { 'shoal.rebalance': 'true' } }, replicated: { replicas: 1 } },
    }
    const other = { id: 'other', spec: { annotations: { name: 'other' }, ...spec } }
    const tasks = [task('w', 'web', 'running'), task('a', 'other', 'running'), task('b', 'other', 'running'), ...more]
    const objects = [nodeDraft('n1'), nodeDraft('n2'), { service: web }, { service: other }, ...tasks]
    const { store } = await createTestStore({ objects })
    return new Rebalancer().decide(store.view(), 'cluster', nowMs).writes.length
  }
  assert.equal(await moves({ replicated: { replicas: 2 } }), 1)
  assert.equal(await moves({ replicatedJob: {} }), 0)
  assert.equal(await moves({ replicated: { replicas: 2 } }, task('c', 'other', 'failed')), 0)
})
