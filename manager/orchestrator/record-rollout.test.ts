import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Draft } from '../../src/api/codec/codec.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import type { ServiceSpec } from '../../src/api/generated/specs.ts'
import { COMPOSE_SERVICE_LABEL } from '../../src/api/swarm/stack.ts'
import { occupiesSlot, stateOf } from '../../src/api/swarm/task-state.ts'
import { nodeDraft, serviceDraft, TaskWorld, withImage } from '../../test/support/task-world.ts'
import { judgeService } from './record-rollout.ts'

const START_MS = 1_700_000_000_000

/** A first deployment of `web`, which depends on `db`. */
async function deploy(web: Draft<ServiceSpec> = {}, dependsOn = 'db'): Promise<TaskWorld> {
  const draft = (id: string, labels: Record<string, string>, spec: Draft<ServiceSpec> = {}) =>
    serviceDraft(
      { annotations: { name: id, labels: { [COMPOSE_SERVICE_LABEL]: id, ...labels } }, ...spec },
      { id, rollout: { startedAtMs: START_MS }, lastGood: {} },
    )
  const world = await TaskWorld.create([
    nodeDraft('n1'),
    draft('db', {}),
    draft('web', { 'shoal.depends-on': dependsOn }, web),
  ])
  await world.run()
  return world
}

function running(world: TaskWorld, id: string): readonly Task[] {
  return world.tasks().filter(task => task.serviceId === id && occupiesSlot(task) && stateOf(task) === 'running')
}

async function setOpening(world: TaskWorld, isOpening: true | undefined): Promise<void> {
  const [task = assert.fail()] = running(world, 'db')
  const status = { ...(task.status ?? assert.fail()), isOpening, appliedAtMs: world.nowMs }
  await world.store.update(tx => tx.update('task', { ...task, status }))
}

/** Each replica of `web` exits after a second, and is restarted. */
async function crash(world: TaskWorld, times: number, state: 'failed' | 'complete' = 'failed'): Promise<void> {
  for (let done = 0; done < times; done++) {
    await world.advance(1_000)
    for (const task of running(world, 'web')) await world.fail(task, state)
    await world.advance(5_000)
  }
}

function verdict(world: TaskWorld): string {
  const { state, cause = '' } = judgeService(world.store.view(), world.service('web'), world.nowMs) ?? {}
  return `${state} ${cause}`.trim()
}

test('a crash loop is three crashes of one replica, not one crash of three', async () => {
  const world = await deploy({ replicated: { replicas: 3 } })
  await crash(world, 2)
  assert.equal(world.service('web').rollout?.state, 'running')
  await crash(world, 1)
  assert.equal(world.service('web').rollout?.cause, 'crash-loop')
})

test('exits do not count while a dependency is starting, and count again afterwards', async () => {
  const world = await deploy()
  await setOpening(world, true)
  await crash(world, 6)
  await setOpening(world, undefined)
  await crash(world, 2)
  assert.equal(world.service('web').rollout?.state, 'running')
  await crash(world, 1)
  assert.equal(world.service('web').rollout?.state, 'failed')
})

test('an update outlasts the exits of its task while a dependency is starting', async () => {
  const world = await deploy()
  await world.advance(10_000)
  await setOpening(world, true)
  await world.updateService(withImage('b'), 'web')
  await crash(world, 4)
  await setOpening(world, undefined)
  await world.advance(10_000)
  assert.equal(world.service('web').updateStatus?.state, 'completed')
})

test('an exit counts if no restart follows it', async () => {
  const world = await deploy({ task: { restart: { condition: 'none' } } })
  await setOpening(world, true)
  await crash(world, 1)
  assert.equal(world.service('web').rollout?.cause, 'not-restarted')
})

test('a worker that exits with 0 at once is told both settings', async () => {
  const world = await deploy()
  await crash(world, 3, 'complete')
  assert.match(world.service('web').rollout?.remedy ?? '', /run once.*exit and start again/)
})

test('a service that fails after its rollout gets a verdict, and keeps its stored outcome', async () => {
  const world = await deploy()
  await world.advance(60_000)
  assert.equal(verdict(world), 'succeeded')
  await crash(world, 2)
  assert.equal(verdict(world), 'running')
  await world.fail(running(world, 'web')[0])
  await world.run()
  assert.equal(verdict(world), 'failed crash-loop')
  assert.equal(world.service('web').rollout?.state, 'succeeded')
  await world.advance(20_000)
  assert.equal(verdict(world), 'succeeded')
})

test('a crash loop whose tasks outlast the monitor period is not a success between two crashes', async () => {
  const world = await deploy()
  await world.advance(60_000)
  for (let crashes = 0; crashes < 4; crashes++) {
    await world.fail(running(world, 'web')[0])
    await world.advance(13_000)
  }
  assert.equal(verdict(world), 'running')
})

test('an update does not wait for a dependency that keeps crashing', async () => {
  const world = await deploy({}, 'db:healthy')
  await world.advance(60_000)
  const crashDatabase = async (): Promise<void> => {
    await world.fail(world.tasks().find(task => task.serviceId === 'db' && occupiesSlot(task)))
    await world.run()
  }
  for (let crashes = 0; crashes < 2; crashes++) {
    await crashDatabase()
    await world.advance(6_000)
  }
  await world.fail(running(world, 'db')[0])
  await world.run()
  await world.updateService(withImage('b'), 'web')
  await world.run()
  assert.equal(verdict(world), 'running')
  await crashDatabase()
  assert.equal(verdict(world), 'failed dependency')
  assert.match(world.service('web').rollout?.reason ?? '', /it waits for db, which keeps crashing/)
})
