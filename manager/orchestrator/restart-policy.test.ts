/** What the end of a host costs a service: nothing under `shoal up`, and an attempt in Swarm's meaning. */
import assert from 'node:assert/strict'
import test from 'node:test'
import type { Draft } from '../../src/api/codec/codec.ts'
import type { ServiceSpec } from '../../src/api/generated/specs.ts'
import { COMPOSE_SERVICE_LABEL } from '../../src/api/swarm/stack.ts'
import { HOST_FAILURE, HOST_SHUTDOWN } from '../../src/api/engine/host-end.ts'
import { nonZeroExit } from '../../src/api/swarm/status-messages.ts'
import { nodeDraft, serviceDraft, TaskWorld, withImage } from '../../test/support/task-world.ts'
import { withStatus } from '../store/verdict.ts'

const UP = { annotations: { name: 'web', labels: { [COMPOSE_SERVICE_LABEL]: 'web' } } }
const TWICE = { task: { restart: { condition: 'on-failure', attemptsMax: 2 } } } as const
const SETTLE_MS = 60_000

type Fault = (world: TaskWorld) => Promise<void>

const endWith =
  (err: string): Fault =>
  async world => {
    const [task] = world.live()
    assert(task?.status !== undefined)
    const status = { ...task.status, state: 'failed', err, appliedAtMs: world.nowMs } as const
    await world.store.update(tx => tx.update('task', withStatus(task, status)))
  }

/** Takes the task's node out until the task has been replaced. */
const leaveBy =
  (change: Parameters<TaskWorld['setNode']>[1]): Fault =>
  async world => {
    const [task] = world.live()
    assert(task !== undefined)
    await world.setNode(task.nodeId, change)
    await world.advance(SETTLE_MS)
    await world.setNode(task.nodeId, { state: 'ready', availability: 'active' })
  }

const CRASH = endWith(nonZeroExit(255, ''))
const POWER_FAILURE = endWith(nonZeroExit(255, HOST_FAILURE))
const HOST_FAULTS = {
  'power failure': POWER_FAILURE,
  shutdown: endWith(`task: ${HOST_SHUTDOWN}`),
  'lost node': leaveBy({ state: 'down' }),
  drain: leaveBy({ availability: 'drain' }),
}

async function start(spec: Draft<ServiceSpec>): Promise<TaskWorld> {
  const service = serviceDraft({ replicated: { replicas: 1 }, ...spec })
  const world = await TaskWorld.create([nodeDraft('n1'), nodeDraft('n2'), service])
  await world.advance(SETTLE_MS)
  return world
}

/** The number of desired tasks after each fault. */
async function tasksAfter(spec: Draft<ServiceSpec>, faults: readonly Fault[]): Promise<readonly number[]> {
  const world = await start(spec)
  const counts = []
  for (const fault of faults) {
    await fault(world)
    await world.advance(SETTLE_MS)
    counts.push(world.live().length)
  }
  return counts
}

for (const [name, fault] of Object.entries(HOST_FAULTS)) {
  test(`under up, a ${name} uses no attempt, and needs none`, async () => {
    const spec = { ...UP, ...TWICE }
    assert.deepEqual(await tasksAfter(spec, [fault, fault, fault, CRASH, CRASH, CRASH]), [1, 1, 1, 1, 1, 0])
    assert.deepEqual(await tasksAfter(spec, [CRASH, CRASH, fault]), [1, 1, 1])
  })

  test(`as in Swarm, a ${name} uses an attempt of other services`, async () => {
    assert.deepEqual(await tasksAfter(TWICE, [fault, fault, fault]), [1, 1, 0])
  })

  test(`under up, a task that is never restarted does not run again after a ${name}`, async () => {
    assert.deepEqual(await tasksAfter({ ...UP, task: { restart: { condition: 'none' } } }, [fault]), [0])
  })
}

test("a power failure during a new task's monitor period fails an update only in Swarm's meaning", async () => {
  const stateAfter = async (spec: Draft<ServiceSpec>, fault: Fault): Promise<string | undefined> => {
    const world = await start({ ...spec, update: { parallelism: 1, monitorNs: 20e9, failureAction: 'pause' } })
    await world.updateService(withImage('b'))
    await world.advance(1_000)
    await fault(world)
    await world.advance(SETTLE_MS)
    return world.service().updateStatus?.state
  }
  assert.equal(await stateAfter(UP, POWER_FAILURE), 'completed')
  assert.equal(await stateAfter(UP, CRASH), 'paused')
  assert.equal(await stateAfter({}, POWER_FAILURE), 'paused')
  assert.equal(await stateAfter({ ...UP, task: { restart: { condition: 'none' } } }, POWER_FAILURE), 'paused')
})
