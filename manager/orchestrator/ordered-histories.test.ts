import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Draft } from '../../src/api/codec/codec.ts'
import type { StoreObject } from '../../src/api/generated/objects.ts'
import type { ServiceSpec } from '../../src/api/generated/specs.ts'
import { stateOf } from '../../src/api/swarm/task-state.ts'
import { randomInt, type Random } from '../../src/base/random.ts'
import { SeededRandom } from '../../src/platform/clock/seeded-random.ts'
import { nodeDraft, serviceDraft, TaskWorld, withImage } from '../../test/support/task-world.ts'
import { rounds } from '../../test/support/rounds.ts'

/** SEED=… repeats one history; HISTORIES=… runs more of them. */
const SEED = Number(process.env['SEED'] ?? 0)
const HISTORIES = SEED === 0 ? Number(process.env['HISTORIES'] ?? rounds(15)) : 1
const EVENTS = 25
const NODES = ['n1', 'n2']
const SERVICES = ['db', 'migrate', 'web', 'proxy'] as const

function draft(id: string, spec: Draft<ServiceSpec>, dependsOn: string): Draft<StoreObject> {
  const labels = dependsOn === '' ? {} : { 'shoal.depends-on': dependsOn }
  const restart = { condition: spec.replicatedJob === undefined ? 'any' : 'on-failure', delayNs: 1e9 } as const
  return serviceDraft(
    {
      annotations: { name: id, labels },
      ...spec,
      update: { monitorNs: 1e9, failureAction: 'continue', maxFailureRatio: 1 },
      task: { restart },
    },
    { id, ...(spec.replicatedJob !== undefined && { jobStatus: {} }) },
  )
}

async function happen(world: TaskWorld, random: Random): Promise<void> {
  const pick = <T>(values: readonly T[]): T => {
    const value = values[randomInt(random, values.length)]
    assert(value !== undefined)
    return value
  }
  const running = world.tasks().filter(task => stateOf(task) === 'running')
  const choice = randomInt(random, 8)
  if (choice < 3 && running.length > 0) await world.fail(pick(running), pick(['failed', 'complete']))
  else if (choice === 3) await world.setNode(pick(NODES), { state: 'down' })
  else if (choice === 4) await world.setNode(pick(NODES), { state: 'ready' })
  else if (choice === 5) await world.updateService(withImage(String(world.nowMs)), pick(SERVICES))
  else await world.advance(randomInt(random, 8_000))
  await world.settle()
}

/** Advances time. Migrations complete once they run. */
async function goOn(world: TaskWorld, byMs: number): Promise<void> {
  for (let passedMs = 0; passedMs < byMs; passedMs += 5_000) {
    await world.advance(5_000)
    for (const task of world.tasks())
      if (task.serviceId === 'migrate' && stateOf(task) === 'running') await world.fail(task, 'complete')
  }
}

test('services that wait for each other all run in the end, in any history of failures', async () => {
  for (let seed = SEED || 1; seed < (SEED || 1) + HISTORIES; seed++) {
    const random = new SeededRandom(seed)
    const world = await TaskWorld.create([
      ...NODES.map(nodeDraft),
      draft('db', {}, ''),
      draft('migrate', { replicatedJob: { maxConcurrent: 1, totalCompletions: 1 } }, 'db:healthy'),
      draft('web', { replicated: { replicas: 2 } }, 'db:healthy:restart,migrate:completed'),
      draft('proxy', { global: {} }, 'web:started'),
    ])
    for (let count = 0; count < EVENTS; count++) await happen(world, random)
    for (const id of NODES) await world.setNode(id, { state: 'ready' })
    await goOn(world, 120_000)
    const live = world.live()
    const shown = live.map(task => `${task.serviceId} ${stateOf(task)} ${task.waitsFor ?? ''}`.trim()).sort()
    assert.deepEqual(
      shown,
      ['db running', 'proxy running', 'proxy running', 'web running', 'web running'],
      `SEED=${seed}`,
    )
    const images = new Set(
      live.map(
        ({ serviceId, spec }) => spec?.container?.image === world.service(serviceId).spec?.task?.container?.image,
      ),
    )
    assert.deepEqual([...images], [true], `SEED=${seed}: an update has not come to its end`)
  }
})
