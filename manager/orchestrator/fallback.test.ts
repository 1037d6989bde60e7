import assert from 'node:assert/strict'
import test from 'node:test'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import type { UpdateObjectRequest } from '../../src/api/generated/control.ts'
import { replicasOf } from '../../src/api/swarm/defaults.ts'
import { canReturnToLastGood } from '../../src/api/swarm/last-good.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import type { FailureAction, ServiceSpec, UpdateOrder } from '../../src/api/generated/specs.ts'
import { isTaskHealthy, isTaskLive, isTaskServing, stateOf } from '../../src/api/swarm/task-state.ts'
import { randomInt, type Random } from '../../src/base/random.ts'
import { SeededRandom } from '../../src/platform/clock/seeded-random.ts'
import { nodeDraft, serviceDraft, TaskWorld, withImage } from '../../test/support/task-world.ts'
import { updateService } from '../control/service-commands.ts'
import { serviceStatusOf } from '../control/service-statuses.ts'
import { rounds } from '../../test/support/rounds.ts'
import { ConstraintEnforcer } from './constraint-enforcer.ts'

/** SEED=… repeats one history; HISTORIES=… runs more of them. */
const SEED = Number(process.env['SEED'] ?? 0)
const HISTORIES = Number(process.env['HISTORIES'] ?? rounds(20))
const NODES = ['n1', 'n2', 'n3']
const TICK_MS = 500
/** The name of an image says how it behaves. All others work. */
const BAD_IMAGES = ['exits-0', 'exits-2', 'exits-4', 'quits-2', 'unhealthy', 'missing']

const imageOf = (task: Task): string => task.spec?.container?.image ?? ''
const specImage = (world: TaskWorld): string | undefined => world.service().spec?.task?.container?.image
const stateOfUpdate = (world: TaskWorld): string | undefined => world.service().updateStatus?.state
const serving = (world: TaskWorld): string => world.live().filter(isTaskServing).map(imageOf).sort().join(' ')
const good = (world: TaskWorld): readonly Task[] =>
  world.live().filter(task => imageOf(task) === 'a' && isTaskHealthy(task))
const scaled = (replicas: number) => (spec: ServiceSpec) => ({ ...spec, replicated: { replicas } })

async function running(spec: Draft<ServiceSpec>): Promise<TaskWorld> {
  const annotations = { name: 'web', labels: { 'com.docker.stack.namespace': 'shop', ...spec.annotations?.labels } }
  const objects = [...NODES.map(nodeDraft), serviceDraft({ ...spec, annotations })]
  const world = await TaskWorld.create(objects, [new ConstraintEnforcer()])
  await world.run()
  return world
}

/** Lets time pass, with tasks that behave as their images say. `check` runs after each step. */
async function play(world: TaskWorld, forMs: number, check = (): void => {}): Promise<void> {
  for (const endMs = world.nowMs + forMs; world.nowMs < endMs; await world.wait(TICK_MS)) {
    for (let version = 0; version !== world.store.view().version;) {
      version = world.store.view().version
      for (const task of world.live().filter(isTaskLive)) await misbehave(world, task)
      await world.settle()
      check()
      await world.step(task => !(imageOf(task) === 'stuck' && stateOf(task) === 'starting'))
      await world.settle()
    }
  }
}

async function misbehave(world: TaskWorld, task: Task): Promise<void> {
  const [kind, seconds] = imageOf(task).split('-')
  const isOver = stateOf(task) === 'running' && world.nowMs - (task.status?.appliedAtMs ?? 0) >= Number(seconds) * 1000
  if (isOver) await world.fail(task, kind === 'quits' ? 'complete' : 'failed')
  if (kind === 'unhealthy' && stateOf(task) === 'starting') await world.fail(task)
  if (kind === 'missing' && stateOf(task) === 'preparing') await world.fail(task, 'rejected')
}

async function ask(world: TaskWorld, request: Draft<UpdateObjectRequest>): Promise<void> {
  const version = world.service().meta?.version
  await world.store.update(tx => {
    updateService(tx, make('UpdateObjectRequest', { kind: 'service', id: 's', version, ...request }), ++world.nowMs)
  })
}

test('a version that crashes after two seconds costs a stop-first update one replica', async () => {
  const world = await running({ replicated: { replicas: 5 } })
  await world.updateService(withImage('exits-2'))
  await play(world, 30_000, () => assert(good(world).length >= 4))
  assert.equal(stateOfUpdate(world), 'paused')
})

test('start-first gives all traffic to the new version at once, and keeps further old tasks on standby', async () => {
  const world = await running({ replicated: { replicas: 3 }, update: { order: 'start-first', parallelism: 1 } })
  await world.updateService(withImage('b'))
  await world.run()
  assert.deepEqual([serving(world), good(world).length], ['b b b', 2])
  assert.equal(serviceStatusOf(world.store.view(), 's').runningTasks, 3)
  await world.advance(5_000)
  assert.deepEqual([good(world).length, stateOfUpdate(world), world.service().lastGood], [0, 'completed', undefined])
})

test('the task on standby gets its traffic back at the first failure', async () => {
  const world = await running({ replicated: { replicas: 1 }, update: { order: 'start-first' } })
  const [old] = good(world)
  await world.updateService(withImage('exits-2'))
  await play(world, 30_000, () => assert.notEqual(serving(world), ''))
  assert.deepEqual([world.live().map(({ id }) => id), serving(world), stateOfUpdate(world)], [[old?.id], 'a', 'paused'])
  assert.deepEqual(world.tasks().map(stateOf).sort(), ['failed', 'running'])
})

test('a status from before an election proves nothing', async () => {
  const world = await running({ replicated: { replicas: 1 }, update: { order: 'start-first' } })
  await world.updateService(withImage('b'))
  await world.run()
  for (const id of NODES) await world.setNode(id, { state: 'unknown' })
  await world.advance(20_000)
  for (const id of NODES) await world.setNode(id, { state: 'ready' })
  await world.advance(1_999)
  assert.equal(good(world).length, 1)
  await world.advance(1)
  assert.equal(good(world).length, 0)
})

test('a failure counts before a proof that comes in the same moment', async () => {
  const world = await running({ replicated: { replicas: 3 }, update: { order: 'start-first', parallelism: 1 } })
  await world.updateService(withImage('b'))
  await world.run()
  world.nowMs += 5_000
  await world.fail(world.live().find(task => imageOf(task) === 'b'))
  await world.run()
  assert.deepEqual([good(world).length, stateOfUpdate(world)], [2, 'paused'])
})

test('a failure ratio of 1 replaces all replicas at once, but does not call a failed update completed', async () => {
  const world = await running({ replicated: { replicas: 3 }, update: { parallelism: 0, maxFailureRatio: 1 } })
  await world.updateService(withImage('exits-2'))
  await play(world, 30_000)
  assert.deepEqual([good(world).length, stateOfUpdate(world)], [0, 'updating'])
})

test('an automatic rollback returns to the last good spec and the present replicas, without blank tasks', async () => {
  const world = await running({ replicated: { replicas: 3 }, update: { parallelism: 1, failureAction: 'rollback' } })
  for (const change of [withImage('exits-4'), scaled(4), withImage('exits-2')]) {
    await world.updateService(change)
    await play(world, 1_000)
  }
  await play(world, 30_000)
  assert.deepEqual([serving(world), stateOfUpdate(world)], ['a a a a', 'rollback-completed'])
  assert.deepEqual(
    world.tasks().filter(task => task.nodeId === ''),
    [],
  )
})

test('an update pauses instead of rolling back if no version has run well', async () => {
  const update = { failureAction: 'rollback' } as const
  const world = await running({ replicated: { replicas: 1 }, update, task: { container: { image: 'exits-2' } } })
  await play(world, 8_000)
  await world.updateService(withImage('exits-4'))
  await play(world, 10_000)
  assert.match(world.service().updateStatus?.message ?? '', /^update paused .*; no other version has run well$/)
  await assert.rejects(ask(world, { rollBackToLastGood: true }), { code: 'no-good-spec' })
})

test('scaling and a repeated deployment keep a pause, and new replicas get the good version', async () => {
  const world = await running({ replicated: { replicas: 3 } })
  await world.updateService(withImage('unhealthy'))
  await play(world, 2_000)
  const { updateStatus } = world.service()
  for (const change of [withImage('unhealthy'), scaled(5)]) await world.updateService(change)
  await play(world, 2_000)
  assert.deepEqual([world.service().updateStatus, serving(world)], [updateStatus, 'a a a a'])
  const { previousSpec, previousSpecFailed } = world.service()
  assert.deepEqual([previousSpec?.task, replicasOf(previousSpec)], [world.service().spec?.task, 3], 'as in Docker')
  assert.equal(previousSpecFailed, true)
  await ask(world, { rollBackToLastGood: true })
  await play(world, 10_000)
  assert.deepEqual([serving(world), stateOfUpdate(world)], ['a a a a a', 'rollback-completed'])
  assert.equal(canReturnToLastGood(world.service()), false)
})

test('docker service update without a change retries a paused update', async () => {
  const world = await running({ replicated: { replicas: 3 } })
  await world.updateService(withImage('b'))
  await world.run()
  await world.fail(world.live().find(task => imageOf(task) === 'b'))
  await world.advance(60_000)
  await ask(world, { spec: { service: world.service().spec } })
  assert.equal(stateOfUpdate(world), 'paused', 'as docker stack deploy asks')
  await ask(world, { spec: { service: world.service().spec }, registryAuthFrom: 'spec' })
  await world.advance(60_000)
  assert.deepEqual([serving(world), stateOfUpdate(world)], ['b b b', 'completed'])
})

test("Docker's rollback to a failing spec keeps a good task, and does not complete", async () => {
  const world = await running({ replicated: { replicas: 3 } })
  for (const change of [withImage('exits-4'), withImage('a')]) {
    await world.updateService(change)
    await play(world, 20_000)
  }
  await ask(world, { rollback: true })
  await play(world, 30_000)
  assert.deepEqual([good(world).length, stateOfUpdate(world)], [2, 'rollback-paused'])
  assert.equal(canReturnToLastGood(world.service()), true)
})

test('a rollback completes only when all replicas serve', async () => {
  const world = await running({
    replicated: { replicas: 2 },
    update: { parallelism: 1, order: 'start-first', failureAction: 'rollback' },
    task: { restart: { condition: 'any', delayNs: 60e9 } },
  })
  await world.advance(10_000)
  await world.updateService(withImage('unhealthy'))
  await world.settle()
  await world.fail(good(world)[1])
  await play(world, 80_000, () => assert(stateOfUpdate(world) !== 'rollback-completed' || serving(world) === 'a a'))
  assert.equal(stateOfUpdate(world), 'rollback-completed')
})

test('a spec that was set without replicas becomes the good one once it has run', async () => {
  const world = await running({ replicated: { replicas: 0 } })
  await world.updateService(withImage('b'))
  await world.advance(60_000)
  assert.equal(canReturnToLastGood(world.service()), true)
  await world.updateService(scaled(1))
  await world.advance(5_000)
  assert.equal(world.service().lastGood, undefined)
})

for (const [failureAction, state, left] of [
  ['pause', 'paused', ''],
  ['continue', 'paused', ''],
  ['rollback', 'rollback-completed', 'a'],
] as const)
  test(`an update with action ${failureAction} fails when its task is still starting at the deadline`, async () => {
    const annotations = { labels: { 'shoal.update.progress-timeout': '20s' } }
    const container = { image: 'a', healthcheck: { startPeriodNs: 10e9 } }
    const update = { failureAction }
    const world = await running({ annotations, replicated: { replicas: 1 }, update, task: { container } })
    await world.updateService(withImage('stuck'))
    await play(world, 34_000)
    assert.equal(stateOfUpdate(world), 'updating')
    await play(world, 10_000)
    assert.deepEqual([stateOfUpdate(world), serving(world)], [state, left])
    assert.match(world.service().updateStatus?.message ?? '', /due to no progress for 20s: task \w+ is still starting$/)
  })

test('resuming a failing update never costs the good version its last replica, even while that restarts', async () => {
  const world = await running({ replicated: { replicas: 2 } })
  await world.updateService(withImage('exits-2'))
  await play(world, 4_000)
  await ask(world, { pauseUpdate: false })
  await world.fail(good(world)[0])
  await play(world, 20_000)
  assert.deepEqual([good(world).length, stateOfUpdate(world)], [1, 'paused'])
})

test('the constraints of a failed version do not evict the good one', async () => {
  const world = await running({ replicated: { replicas: 3 } })
  const placement = { constraints: ['node.hostname==typo'] }
  await world.updateService(spec =>
    withImage('missing')(make('ServiceSpec', { ...spec, task: { ...spec.task, placement } })),
  )
  await play(world, 2_000)
  for (const id of NODES) await world.setNode(id, { availability: 'active' })
  await world.settle()
  assert.equal(serving(world), 'a a a')
})

function pick<T>(random: Random, values: readonly T[]): T {
  return values[randomInt(random, values.length)] ?? assert.fail()
}

/** What a person does during a failing update. A drain of stop-first tasks interrupts them, as in Docker. */
async function interfere(world: TaskWorld, random: Random, order: UpdateOrder): Promise<string> {
  const { spec } = world.service()
  const [what, node] = [pick(random, ['again', 'label', 'scale', 'image', 'drain', 'resume']), pick(random, NODES)]
  const isSafeToDrain = (order === 'start-first' && spec?.replicated) || good(world).some(each => each.nodeId !== node)
  const isSpare =
    world.store
      .view()
      .list('node')
      .filter(each => each.spec?.availability === 'active').length > 2
  const hasSlots = spec?.global !== undefined || replicasOf(spec) > 1 || order === 'start-first'
  if (what === 'again') await world.updateService(same => same)
  if (what === 'image' && hasSlots) await world.updateService(withImage(pick(random, BAD_IMAGES)))
  if (what === 'scale' && spec?.replicated) await world.updateService(scaled(2 + randomInt(random, 4)))
  if (what === 'drain' && isSafeToDrain && isSpare) await world.setNode(node, { availability: 'drain' })
  if (what === 'resume' && stateOfUpdate(world) === 'paused') await ask(world, { pauseUpdate: false })
  if (what === 'label') {
    const labels = { ...spec?.annotations?.labels, at: String(world.nowMs) }
    await world.updateService(each => ({ ...each, annotations: { name: 'web', labels } }))
  }
  return `${what} ${node} ${specImage(world)} ${replicasOf(world.service().spec)}`
}

test('whatever a person does during a failing update, a good task keeps running and the status is true', async () => {
  for (let seed = SEED || 1; seed <= (SEED || HISTORIES); seed++) {
    const random = new SeededRandom(seed)
    const order = pick<UpdateOrder>(random, ['stop-first', 'start-first'])
    const failureAction = pick<FailureAction>(random, ['pause', 'continue', 'rollback'])
    const update = {
      order,
      failureAction,
      parallelism: randomInt(random, 4),
      maxFailureRatio: pick(random, [0, 0, 0.4]),
    }
    const mode = pick(random, [{ global: {} }, { replicated: { replicas: 2 } }, { replicated: { replicas: 4 } }])
    const restart = { condition: 'any', delayNs: pick(random, [1e9, 5e9]) } as const
    const annotations = { labels: { 'shoal.update.progress-timeout': '15s' } }
    const world = await running({ ...mode, annotations, update, rollback: update, task: { restart } })
    const image = pick(random, [...BAD_IMAGES, 'stuck'])
    const log = [JSON.stringify({ mode, update, restart, image })]
    const check = (): void => {
      assert(good(world).length > 0, 'a good task runs')
      assert.notEqual(serving(world), '', 'a task gets the traffic')
      if (stateOfUpdate(world)?.endsWith('completed') === true) assert.equal(specImage(world), 'a')
    }
    try {
      await world.updateService(withImage(image))
      for (let step = 0; step < 5; step++) {
        await play(world, TICK_MS * (1 + randomInt(random, 8)), check)
        log.push(`${world.nowMs % 100_000} ${stateOfUpdate(world)}: ${await interfere(world, random, order)}`)
      }
      await play(world, 50_000, check)
      assert.match(
        stateOfUpdate(world) ?? 'none',
        specImage(world) === 'a' ? /^(rollback-completed|none)$/ : /^paused$/,
      )
      if (specImage(world) !== 'a') await ask(world, { rollBackToLastGood: true })
      await play(world, 12_000, check)
      assert.equal(good(world).length, serviceStatusOf(world.store.view(), 's').desiredTasks)
      assert.equal(world.live().length, good(world).length)
    } catch (error) {
      const tasks = world.tasks().map(t => `${t.slot} ${t.nodeId} ${imageOf(t)} ${stateOf(t)}/${t.desiredState}`)
      const story = [...log, world.service().updateStatus?.message, ...tasks].join('\n')
      throw new Error(`seed ${seed}: ${String(error)}\n${story}`, { cause: error })
    }
  }
})

test('a failing update that is scaled to one replica keeps the good task', async () => {
  const world = await running({ replicated: { replicas: 3 } })
  await world.updateService(withImage('exits-4'))
  await play(world, 1_000)
  await world.updateService(scaled(1))
  await play(world, 20_000, () => assert(good(world).length > 0))
  assert.deepEqual([world.live().map(imageOf), stateOfUpdate(world)], [['a'], 'paused'])
})

test('a start-first update that is scaled to one replica keeps only one old task', async () => {
  const world = await running({ replicated: { replicas: 2 }, update: { order: 'start-first', parallelism: 1 } })
  await world.updateService(scaled(3))
  await world.settle()
  // The update begins with the third slot, whose old task has yet to start.
  await world.updateService(withImage('stuck'))
  await play(world, 2_000)
  await world.updateService(scaled(1))
  await play(world, 2_000)
  assert.deepEqual(world.live().map(imageOf).sort(), ['a', 'stuck'])
})

test('a good task that is killed or drained during the monitor period comes back with its own version', async () => {
  for (const loss of ['killed', 'drained']) {
    const world = await running({ replicated: { replicas: 2 }, update: { parallelism: 1, monitorNs: 60e9 } })
    await world.updateService(withImage('exits-20'))
    await play(world, 5_000)
    const [last = assert.fail()] = good(world)
    if (loss === 'killed') await world.fail(last)
    else await drain(world, last.nodeId)
    await play(world, 10_000)
    assert.equal(serving(world), 'a exits-20', loss)
  }
})

test('scaling to zero during an update does not make its version the good one', async () => {
  const world = await running({ replicated: { replicas: 2 }, update: { parallelism: 1, monitorNs: 20e9 } })
  await world.updateService(withImage('exits-12'))
  await play(world, 3_000)
  for (const replicas of [0, 2]) {
    await world.updateService(scaled(replicas))
    await play(world, 30_000)
  }
  await ask(world, { rollBackToLastGood: true })
  await play(world, 30_000)
  assert.equal(serving(world), 'a a')
})

test('an update that also scales to one replica tries the new version beside the old one', async () => {
  for (const image of ['unhealthy', 'exits-2', 'b']) {
    const world = await running({ replicated: { replicas: 3 } })
    await world.updateService(spec => scaled(1)(withImage(image)(spec)))
    await play(world, 60_000, () => assert(image === 'b' || good(world).length >= 1, image))
    assert.deepEqual([serving(world), world.live().length], [image === 'b' ? 'b' : 'a', 1])
  }
})

test('an update notices the failure of the task that replaces one of its own on a drained node', async () => {
  for (const order of ['start-first', 'stop-first'] as const) {
    const world = await running({ replicated: { replicas: 3 }, update: { order, parallelism: 1 } })
    await world.updateService(withImage('unhealthy'))
    await world.settle()
    await world.step()
    const first = world.live().find(task => imageOf(task) === 'unhealthy') ?? assert.fail()
    assert.equal(stateOf(first), 'assigned')
    await drain(world, first.nodeId)
    await world.settle()
    await play(world, 20_000)
    assert.equal(stateOfUpdate(world), 'paused', order)
  }
})

async function drain(world: TaskWorld, nodeId: string): Promise<void> {
  await world.store.update(tx => {
    const node = tx.get('node', nodeId) ?? assert.fail()
    tx.update('node', { ...node, spec: make('NodeSpec', { ...node.spec, availability: 'drain' }) })
  })
}
