import assert from 'node:assert/strict'
import test from 'node:test'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import type { ServiceSpec } from '../../src/api/generated/specs.ts'
import { isTaskDesired, isTaskLive, stateOf } from '../../src/api/swarm/task-state.ts'
import { randomInt } from '../../src/base/random.ts'
import { SeededRandom } from '../../src/platform/clock/seeded-random.ts'
import { nodeDraft, serviceDraft, TaskWorld } from '../../test/support/task-world.ts'
import { ScheduleReconciler } from './schedule-reconciler.ts'

const MINUTE_MS = 60_000
/** SEED=… repeats one history; HISTORIES=… runs more of them. */
const HISTORIES = Number(process.env['HISTORIES'] ?? 3)
const none = { restart: { condition: 'none' } } as const
const running = (world: TaskWorld): Task[] => world.tasks().filter(task => isTaskDesired(task) && isTaskLive(task))

async function scheduled(
  labels: Readonly<Record<string, string>>,
  spec: Draft<ServiceSpec> = { replicated: { replicas: 0 }, task: none },
): Promise<TaskWorld> {
  const all = { 'swarm.cronjob.enable': 'true', 'swarm.cronjob.schedule': '* * * * *', ...labels }
  const isJob = spec.replicatedJob !== undefined || spec.globalJob !== undefined
  const world = await TaskWorld.create(
    [
      nodeDraft('n1'),
      nodeDraft('n2'),
      serviceDraft({ ...spec, annotations: { name: 'job', labels: all } }, isJob ? { jobStatus: {} } : {}),
    ],
    [new ScheduleReconciler()],
  )
  world.nowMs -= world.nowMs % MINUTE_MS
  await world.run()
  return world
}

async function finish(world: TaskWorld, state: 'complete' | 'failed' = 'complete'): Promise<void> {
  for (const task of running(world)) await world.fail(task, state)
  await world.run()
}

test('a scheduled service waits at zero replicas, and each run is a new task that may end', async () => {
  const world = await scheduled({})
  assert.equal(world.tasks().length, 0)
  for (let run = 1; run <= 4; run++) {
    await world.advance(MINUTE_MS)
    assert.equal(running(world).length, 1, `run ${run}`)
    await finish(world, run === 2 ? 'failed' : 'complete')
    assert.deepEqual([running(world).length, world.tasks().length], [0, run])
    assert.equal(world.service().updateStatus, undefined)
  }
  assert.equal(world.service().previousSpec, undefined, 'what the user wrote before is not pushed out')
})

test('a run replaces all tasks of the previous one at once, unless the service skips running ones', async () => {
  const replacing = await scheduled({ 'swarm.cronjob.replicas': '3' })
  await replacing.advance(MINUTE_MS)
  const first = running(replacing).map(task => task.id)
  await replacing.advance(MINUTE_MS)
  const second = running(replacing).map(task => task.id)
  assert.deepEqual([first.length, second.length, new Set([...first, ...second]).size], [3, 3, 6])

  const skipping = await scheduled({ 'swarm.cronjob.skip-running': 'true' })
  await skipping.advance(2 * MINUTE_MS)
  assert.equal(skipping.tasks().length, 1)
  assert.match(skipping.service().schedule?.message ?? '', /^skipped the run of .*Z: the one before still ran$/)
  await finish(skipping)
  await skipping.advance(MINUTE_MS)
  assert.equal(skipping.tasks().length, 2)
})

test('jobs and global services can have a schedule too', async () => {
  const job = await scheduled({}, { replicatedJob: { maxConcurrent: 2, totalCompletions: 2 }, task: none })
  await finish(job)
  await job.advance(MINUTE_MS)
  assert.deepEqual([running(job).length, job.service().jobStatus?.iteration], [2, 1])
  for (const mode of [{ global: {} }, { globalJob: {} }]) {
    const world = await scheduled({}, { ...mode, task: none })
    const before = running(world).map(task => task.id)
    await finish(world)
    await world.advance(MINUTE_MS)
    const after = running(world).map(task => task.id)
    assert.deepEqual([before.length, after.length, new Set([...before, ...after]).size], [2, 2, 4])
  }
})

test('a scheduled service with long-running tasks is restarted by a rolling update', async () => {
  const world = await scheduled({ 'swarm.cronjob.replicas': '2' }, { replicated: { replicas: 2 } })
  const before = running(world).map(task => task.id)
  await world.advance(MINUTE_MS)
  assert.equal(world.service().updateStatus?.state, 'updating')
  await world.advance(MINUTE_MS - 1)
  assert.equal(world.service().updateStatus?.state, 'completed')
  assert.ok(running(world).every(task => !before.includes(task.id)))
})

test('a run missed during an outage is made up for once, if it is not too late', async () => {
  const world = await scheduled({ 'swarm.cronjob.schedule': '0 * * * *', 'shoal.cronjob.catch-up': '10m' })
  const next = world.service().schedule?.nextRunMs ?? 0
  world.nowMs = next + 5 * MINUTE_MS
  await world.run()
  assert.equal(running(world).length, 1)
  await finish(world)
  world.nowMs = next + 3 * 60 * MINUTE_MS + 20 * MINUTE_MS
  await world.run()
  assert.equal(world.tasks().length, 1)
  assert.match(world.service().schedule?.message ?? '', /^missed the run of /)
  assert.equal(world.service().schedule?.nextRunMs, next + 4 * 60 * MINUTE_MS)
})

test("a swarm-cronjob in the cluster takes precedence, and a label can disable the managers' schedule", async () => {
  const world = await scheduled({})
  const other = make('Service', {
    id: 'other',
    spec: {
      annotations: { name: 'cron' },
      replicated: {},
      task: { container: { image: 'ghcr.io/crazy-max/swarm-cronjob:1.14@sha256:0' } },
    },
  })
  await world.store.update(tx => tx.create('service', other))
  await world.advance(2 * MINUTE_MS)
  assert.equal(world.tasks().filter(task => task.serviceId === 's').length, 0)
  assert.equal(world.service().schedule?.message, 'left to the service cron, which reads the same labels')
  await world.remove('service', 'other')
  await world.advance(MINUTE_MS)
  assert.equal(world.tasks().filter(task => task.serviceId === 's').length, 1)
  const off = await scheduled({ 'shoal.cronjob.enable': 'false' })
  await off.advance(2 * MINUTE_MS)
  assert.deepEqual([off.tasks().length, off.service().schedule], [0, undefined])
})

test('a service that was stored with invalid schedule labels shows the error', async () => {
  const world = await scheduled({ 'swarm.cronjob.schedule': 'daily' })
  assert.match(world.service().schedule?.message ?? '', /the schedule "daily" is not valid/)
})

test('each due time has exactly one run, whenever leaders change', async () => {
  const first = Number(process.env['SEED'] ?? 0)
  for (let seed = first; seed < first + HISTORIES; seed++) {
    const random = new SeededRandom(seed)
    const world = await scheduled({ 'swarm.cronjob.schedule': '*/10 * * * * *' })
    const startMs = world.nowMs
    const runs: number[] = []
    let known = 0
    for (let step = 0; step < 60; step++) {
      // A new leader, whose clock is up to two seconds off, decides on everything again.
      const skewMs = randomInt(random, 3) === 0 ? randomInt(random, 4_000) - 2_000 : 0
      const trueMs = world.nowMs + randomInt(random, 6_000)
      world.nowMs = trueMs + skewMs
      const leader = new ScheduleReconciler()
      for (const key of leader.keys(world.store.view())) {
        const { writes } = leader.decide(world.store.view(), key, world.nowMs)
        await world.store.update(tx => {
          for (const write of writes) if (write.action === 'update') tx.update(write.kind, write.object)
        })
      }
      const last = world.service().schedule?.lastRunMs ?? 0
      if (last !== known) runs.push((known = last))
      await world.run()
      if (randomInt(random, 2) === 0) await finish(world)
      world.nowMs = Math.max(trueMs, startMs)
    }
    const due = runs.map(ms => Math.floor(ms / 10_000))
    const because = `SEED=${seed} ${runs.map(ms => ms - startMs).join(' ')}`
    assert.equal(new Set(due).size, due.length, because)
    const expected = Math.floor((world.nowMs - startMs) / 10_000)
    assert.ok(Math.abs(due.length - expected) <= 1, `${because}: ${due.length} of ${expected}`)
    assert.ok(running(world).every(task => stateOf(task) !== 'complete'))
  }
})
