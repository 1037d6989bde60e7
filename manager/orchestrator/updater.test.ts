import assert from 'node:assert/strict'
import test from 'node:test'
import type { Draft } from '../../src/api/codec/codec.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import type { ServiceSpec } from '../../src/api/generated/specs.ts'
import { stateOf } from '../../src/api/swarm/task-state.ts'
import { nodeDraft, serviceDraft, TaskWorld, withImage } from '../../test/support/task-world.ts'

const imagesOf = (world: TaskWorld): string =>
  world
    .live()
    .map(task => task.spec?.container?.image)
    .sort()
    .join('')
const imagesRunning = (world: TaskWorld): string =>
  world
    .live()
    .filter(task => stateOf(task) === 'running')
    .map(task => task.spec?.container?.image)
    .sort()
    .join('')

/** A running service with image "a". */
async function running(spec: Draft<ServiceSpec>): Promise<TaskWorld> {
  const world = await TaskWorld.create([nodeDraft('n1'), nodeDraft('n2'), serviceDraft(spec)])
  await world.run()
  return world
}

/** Fails each task with image "b" as it appears. */
async function failAllB(world: TaskWorld): Promise<void> {
  for (const task of world.live())
    if (task.spec?.container?.image === 'b' && stateOf(task) === 'running') await world.fail(task)
  await world.settle()
}

test('an update by default goes slot by slot, stop-first, and monitors the first and the last', async () => {
  const world = await running({ replicated: { replicas: 3 } })
  await world.updateService(withImage('b'))
  await world.settle()
  assert.deepEqual(
    [world.service().updateStatus?.state, world.service().updateStatus?.message],
    ['updating', 'update in progress'],
  )
  assert.equal(imagesOf(world), 'aaab')
  assert.equal(world.live().find(task => task.spec?.container?.image === 'b')?.desiredState, 'ready')
  await world.advance(4_999)
  assert.equal(imagesRunning(world), 'aab')
  assert.equal(world.service().updateStatus?.message, 'update waits until a new task has run for 5s')
  await world.advance(1)
  assert.equal(imagesRunning(world), 'bbb')
  assert.equal(world.service().updateStatus?.state, 'updating')
  await world.advance(4_999)
  assert.equal(world.service().updateStatus?.state, 'updating')
  await world.advance(1)
  const status = world.service().updateStatus
  assert.deepEqual(
    [status?.state, status?.message, status?.completedAtMs],
    ['completed', 'update completed', world.nowMs],
  )
})

test('parallelism 0 updates all slots but the last at once; otherwise the delay follows each slot', async () => {
  const all = await running({ replicated: { replicas: 3 }, update: { parallelism: 0 } })
  await all.updateService(withImage('b'))
  await all.run()
  assert.equal(imagesOf(all), 'abb')
  await all.advance(5_000)
  assert.equal(imagesOf(all), 'bbb')
  const two = await running({ replicated: { replicas: 5 }, update: { parallelism: 2, delayNs: 10e9 } })
  await two.updateService(withImage('b'))
  await two.run()
  assert.equal(imagesOf(two), 'aaabb')
  await two.advance(9_999)
  assert.equal(imagesOf(two), 'aaabb')
  await two.advance(1)
  assert.equal(imagesRunning(two), 'abbbb')
})

test('start-first runs the new task beside the old one, which stops when the new one runs', async () => {
  const world = await running({ replicated: { replicas: 2 }, update: { parallelism: 1, order: 'start-first' } })
  await world.updateService(withImage('b'))
  await world.settle()
  assert.equal(imagesOf(world), 'aab')
  assert(world.live().every(task => task.desiredState === 'running'))
  while (!imagesRunning(world).includes('b')) {
    assert.equal(imagesRunning(world), 'aa')
    await world.step()
  }
  await world.advance(6_000)
  assert.equal(imagesRunning(world), 'bb')
  assert.equal(world.service().updateStatus?.state, 'completed')
})

test('start-first stops the old task first if its node has no room for both', async () => {
  const world = await running({ replicated: { replicas: 2 }, update: { parallelism: 1, order: 'start-first' } })
  await world.updateService(withImage('b'))
  await world.settle()
  const made = world.live().find(({ spec }) => spec?.container?.image === 'b')
  assert(made?.restart !== undefined && made.status !== undefined)
  const { status, restart } = made
  await world.store.update(tx => {
    tx.update('task', {
      ...made,
      status: { ...status, state: 'pending' },
      restart: { ...restart, excludesPredecessor: true },
    })
  })
  await world.settle()
  const wanted = world.live().filter(({ desiredState }) => desiredState === 'running')
  assert.deepEqual(wanted.map(({ spec }) => spec?.container?.image).sort(), ['a', 'b'])
  await world.advance(30_000)
  assert.equal(imagesRunning(world), 'bb')
})

test('a failed task pauses the update with a message, until the next update', async () => {
  const world = await running({ replicated: { replicas: 3 } })
  await world.updateService(withImage('b'))
  await world.settle()
  const task = world.live().find(({ spec }) => spec?.container?.image === 'b')
  await world.fail(task, 'rejected')
  await world.settle()
  assert.deepEqual(
    [world.service().updateStatus?.state, world.service().updateStatus?.message],
    ['paused', `update paused due to failure or early termination of task ${task?.id}`],
  )
  await world.advance(60_000)
  assert.equal(imagesRunning(world), 'aaa')
  await world.updateService(withImage('c'))
  await world.advance(60_000)
  assert.equal(imagesRunning(world), 'ccc')
  assert.equal(world.service().updateStatus?.state, 'completed')
})

test('a task that ends within the monitor period is a failed update, a later end is not', async () => {
  for (const [afterMs, state] of [
    [3_000, 'paused'],
    [6_000, 'updating'],
  ] as const) {
    const world = await running({
      replicated: { replicas: 2 },
      update: { parallelism: 1, delayNs: 4e9, monitorNs: 5e9 },
    })
    await world.updateService(withImage('b'))
    await world.run()
    const task = world.live().find(({ spec }) => spec?.container?.image === 'b')
    await world.advance(afterMs)
    await world.fail(task, 'complete')
    await world.settle()
    assert.equal(world.service().updateStatus?.state, state, `after ${afterMs}`)
  }
})

test('a task that turns unhealthy within the monitor period fails the update before it has stopped', async () => {
  const world = await running({
    replicated: { replicas: 3 },
    update: { parallelism: 1, maxFailureRatio: 0.5, delayNs: 4e9, monitorNs: 5e9 },
  })
  await world.updateService(withImage('b'))
  await world.run()
  const first = world.live().find(({ spec }) => spec?.container?.image === 'b')
  await world.turnUnhealthy(first)
  await world.advance(20_000)
  assert.equal(world.service().updateStatus?.state, 'updating', 'one of three is tolerated')
  await world.fail(world.tasks().find(({ id }) => id === first?.id))
  await world.advance(4_000)
  await world.turnUnhealthy(world.live().find(({ restart }) => restart?.byUpdate === true))
  await world.settle()
  assert.equal(world.service().updateStatus?.state, 'paused')
})

test('start-first keeps the old task while the new one is unhealthy', async () => {
  const world = await running({ replicated: { replicas: 1 }, update: { parallelism: 1, order: 'start-first' } })
  await world.updateService(withImage('b'))
  await world.settle()
  const created = world.live().find(({ spec }) => spec?.container?.image === 'b')
  assert(created?.status !== undefined)
  // The manager was away while the task was healthy: it gets both changes at once.
  await world.turnUnhealthy({ ...created, nodeId: 'n1', status: { ...created.status, state: 'running' } })
  await world.settle()
  assert.equal(imagesRunning(world), 'a')
  assert.equal(world.service().updateStatus?.state, 'paused')
})

test('an update tolerates failures up to the ratio, and any number with action continue', async () => {
  const tolerant = await running({ replicated: { replicas: 2 }, update: { parallelism: 1, maxFailureRatio: 0.5 } })
  await tolerant.updateService(withImage('b'))
  await tolerant.settle()
  await tolerant.fail(
    tolerant.live().find(({ spec }) => spec?.container?.image === 'b'),
    'rejected',
  )
  await tolerant.advance(60_000)
  assert.equal(tolerant.service().updateStatus?.state, 'completed')
  const careless = await running({ replicated: { replicas: 2 }, update: { parallelism: 1, failureAction: 'continue' } })
  await careless.updateService(withImage('b'))
  for (let i = 0; i < 4; i++) {
    await careless.run()
    await failAllB(careless)
  }
  await careless.advance(60_000)
  assert.equal(careless.service().updateStatus?.state, 'completed')
  assert.equal(imagesRunning(careless), 'bb')
})

test('action rollback goes back to the previous spec and completes as a rollback', async () => {
  const world = await running({ replicated: { replicas: 3 }, update: { parallelism: 1, failureAction: 'rollback' } })
  await world.updateService(withImage('b'))
  await world.settle()
  const task = world.live().find(({ spec }) => spec?.container?.image === 'b')
  await world.fail(task)
  await world.settle()
  const service = world.service()
  assert.deepEqual(
    [service.updateStatus?.state, service.updateStatus?.message],
    ['rollback-started', `update rolled back due to failure or early termination of task ${task?.id}`],
  )
  assert.equal(service.spec?.task?.container?.image, 'a')
  assert.equal(service.previousSpec, undefined)
  await world.advance(60_000)
  assert.equal(imagesRunning(world), 'aaa')
  assert.deepEqual(
    [world.service().updateStatus?.state, world.service().updateStatus?.message],
    ['rollback-completed', 'rollback completed'],
  )
})

test('a failing rollback pauses and is never rolled back', async () => {
  const world = await running({ replicated: { replicas: 1 }, update: { parallelism: 1, failureAction: 'rollback' } })
  await world.updateService(spec =>
    withImage('b')({
      ...spec,
      rollback: { parallelism: 1, delayNs: 0, failureAction: 'rollback', maxFailureRatio: 0, order: 'stop-first' },
    }),
  )
  await world.store.update(tx => {
    const service = tx.get('service', 's')
    if (service?.previousSpec !== undefined)
      tx.update('service', {
        ...service,
        previousSpec: withImage('a')({ ...service.previousSpec, rollback: service.spec?.rollback }),
      })
  })
  for (let i = 0; i < 20 && world.service().updateStatus?.state !== 'rollback-paused'; i++) {
    await world.step()
    for (const task of world.live())
      if (task.restart?.byUpdate === true && stateOf(task) === 'running') await world.fail(task)
    await world.settle()
  }
  assert.equal(world.service().updateStatus?.state, 'rollback-paused')
})

test('changed labels, replicas or update config restart no task; force does', async () => {
  const world = await running({ replicated: { replicas: 2 } })
  const before = world.live().map(({ id }) => id)
  await world.updateService(spec => ({
    ...spec,
    annotations: { name: 'web', labels: { x: 'y' } },
    replicated: { replicas: 3 },
  }))
  await world.advance(10_000)
  assert.deepEqual(
    world
      .live()
      .map(({ id }) => id)
      .slice(0, 2),
    before,
  )
  assert.equal(world.service().updateStatus, undefined)
  await world.updateService(spec => ({ ...spec, ...(spec.task && { task: { ...spec.task, forceUpdate: 1 } }) }))
  await world.advance(10_000)
  assert.equal(world.live().filter(({ id }) => before.includes(id)).length, 0)
})

test('an update replaces a task that has finished for good', async () => {
  const world = await running({ replicated: { replicas: 1 }, task: { restart: { condition: 'none' } } })
  await world.fail(world.live()[0], 'complete')
  await world.settle()
  await world.updateService(withImage('b'))
  await world.run()
  assert.equal(imagesRunning(world), 'b')
})

test('a second update during the first replaces the tasks of both earlier versions', async () => {
  const world = await running({ replicated: { replicas: 4 }, update: { parallelism: 1, delayNs: 60e9 } })
  await world.updateService(withImage('b'))
  await world.run()
  assert.equal(imagesOf(world), 'aaab')
  await world.updateService(spec =>
    withImage('c')({
      ...spec,
      update: { parallelism: 2, delayNs: 0, failureAction: 'pause', maxFailureRatio: 0, order: 'stop-first' },
    }),
  )
  await world.advance(10_000)
  assert.equal(imagesRunning(world), 'cccc')
  assert.equal(world.service().updateStatus?.state, 'completed')
})

test('a start-first slot whose new task fails for good keeps the old one and is not tried again', async () => {
  const update = { parallelism: 1, order: 'start-first', failureAction: 'continue' } as const
  const world = await running({ replicated: { replicas: 1 }, update, task: { restart: { condition: 'none' } } })
  await world.updateService(withImage('b'))
  await world.settle()
  await world.fail(world.live().find(({ spec }) => spec?.container?.image === 'b'))
  await world.advance(60_000)
  assert.equal(imagesRunning(world), 'a')
  assert.equal(world.tasks().length, 2)
})

const isB = (task: Task): boolean => task.spec?.container?.image === 'b'

/** Advances time while image "b" never becomes healthy. */
async function sufferB(world: TaskWorld, forMs: number): Promise<void> {
  for (const endMs = world.nowMs + forMs; world.nowMs < endMs; await world.wait(500)) {
    for (let i = 0; i < 10; i++) {
      await world.step()
      for (const task of world.live().filter(isB)) if (stateOf(task) === 'starting') await world.fail(task)
      await world.settle()
    }
  }
}

for (const order of ['stop-first', 'start-first'] as const) {
  test(`with action continue and ${order} a version that never works takes one slot, until it works`, async () => {
    const update = { parallelism: 1, order, failureAction: 'continue', monitorNs: 5e9 } as const
    const world = await running({
      replicated: { replicas: 4 },
      update,
      task: { restart: { condition: 'any', delayNs: 1e9 } },
    })
    await world.updateService(withImage('b'))
    await sufferB(world, 20_000)
    assert.equal(imagesRunning(world), order === 'stop-first' ? 'aaa' : 'aaaa')
    assert.equal(world.live().filter(isB).length, 1)
    assert.equal(world.service().updateStatus?.state, 'updating')
    await world.advance(3_000)
    assert.equal(imagesRunning(world), 'aaab', 'the first one must last')
    await world.advance(10_000)
    assert.equal(imagesRunning(world), 'bbbb')
    assert.equal(world.service().updateStatus?.state, 'completed')
  })
}

test('action continue updates past as many failed slots as the ratio allows', async () => {
  const update = { parallelism: 1, failureAction: 'continue', maxFailureRatio: 0.5 } as const
  const world = await running({
    replicated: { replicas: 4 },
    update,
    task: { restart: { condition: 'any', delayNs: 1e9 } },
  })
  await world.updateService(withImage('b'))
  await sufferB(world, 30_000)
  assert.equal(imagesRunning(world), 'a')
})

test('action continue pauses the update if the restart policy does not retry the failed task', async () => {
  const update = { parallelism: 1, failureAction: 'continue' } as const
  const world = await running({ replicated: { replicas: 3 }, update, task: { restart: { condition: 'none' } } })
  await world.updateService(withImage('b'))
  await sufferB(world, 1_000)
  const failed = world.tasks().find(isB)
  await world.advance(60_000)
  assert.equal(imagesRunning(world), 'aa')
  assert.equal(
    world.service().updateStatus?.message,
    `update paused due to failure or early termination of task ${failed?.id}`,
  )
})

test('action continue pauses at once if an earlier update has lost its only new task for good', async () => {
  const update = { parallelism: 1, failureAction: 'continue' } as const
  const world = await running({ replicated: { replicas: 2 }, update, task: { restart: { condition: 'none' } } })
  await world.updateService(withImage('b'))
  await sufferB(world, 1_000)
  await world.advance(60_000)
  await world.updateService(spec => ({ ...spec, annotations: { name: 'web', labels: { a: 'b' } } }))
  await world.advance(10_000)
  assert.deepEqual([imagesRunning(world), world.service().updateStatus?.state], ['a', 'paused'])
})

test('a task that fails or moves before an update reaches its slot keeps its version', async () => {
  const world = await running({ replicated: { replicas: 3 }, task: { restart: { condition: 'any', delayNs: 0 } } })
  await world.updateService(withImage('b'))
  await sufferB(world, 1_000)
  assert.equal(world.service().updateStatus?.state, 'paused')
  const [old, other] = world.live().filter(task => !isB(task))
  await world.fail(old)
  await world.run()
  assert.equal(imagesRunning(world), 'aab')
  await world.setNode(other?.nodeId ?? '', { availability: 'drain' })
  await world.run()
  assert.equal(imagesRunning(world), 'aab')
})

/** Starts the update to "b", and has the node of each new task report whether it is working on its data. */
async function startingB(world: TaskWorld, ...initializing: readonly boolean[]): Promise<readonly Task[]> {
  await world.updateService(withImage('b'))
  for (let i = 0; i < 10; i++) {
    await world.settle()
    await world.step(task => stateOf(task) !== 'starting')
  }
  const tasks = world.live().filter(isB)
  await world.store.update(tx => {
    for (const [at, { status, ...task }] of tasks.entries())
      tx.update('task', { ...task, status: status && { ...status, initializing: initializing[at] } })
  })
  await world.settle()
  return tasks
}

test('an idle task that has never been healthy fails the update, although it runs on', async () => {
  const world = await running({ replicated: { replicas: 1 }, update: { failureAction: 'rollback' } })
  await startingB(world, false)
  assert.match(world.service().rollout?.reason ?? '', /^update rolled back .*: it keeps failing its health check$/)
  await world.advance(10_000)
  assert.equal(imagesRunning(world), 'a')
})

test('a failed update is not rolled back while one of its tasks works on its data', async () => {
  const update = { parallelism: 2, order: 'start-first', failureAction: 'rollback' } as const
  const world = await running({ replicated: { replicas: 4 }, update })
  const [working, failing] = await startingB(world, true, true)
  await world.fail(failing)
  await world.wait(3_600_000)
  assert.deepEqual([world.service().updateStatus?.state, imagesOf(world)], ['updating', 'aaaabb'])
  await world.put(working ?? assert.fail(), 'running')
  await world.advance(10_000)
  assert.deepEqual([world.service().updateStatus?.state, imagesRunning(world)], ['rollback-completed', 'aaaa'])
})

test('the progress deadline of a replica of shoal up counts from the end of its work', async () => {
  const world = await running({ annotations: { name: 'web', labels: { 'compose.service': 'web' } } })
  const [{ id } = assert.fail()] = await startingB(world, true)
  await world.wait(3_600_000)
  await world.store.update(tx => {
    const { status, ...task } = tx.get('task', id) ?? assert.fail()
    tx.update('task', { ...task, status: status && { ...status, initializing: undefined, appliedAtMs: world.nowMs } })
  })
  await world.wait(600_000)
  assert.equal(world.service().updateStatus?.state, 'updating')
  await world.wait(5_000)
  assert.equal(world.service().updateStatus?.state, 'paused')
})

test("a task's verdict is stored, and outlasts what it was derived from", async () => {
  const world = await running({ replicated: { replicas: 1 }, update: { monitorNs: 5e9 } })
  const verdicts = (): unknown =>
    world
      .tasks()
      .filter(isB)
      .map(({ verdict }) => verdict)
  await world.updateService(withImage('b'))
  await world.advance(4_999)
  assert.deepEqual(verdicts(), [undefined])
  await world.advance(1)
  assert.deepEqual(verdicts(), ['passed'])
  await world.updateService(spec => ({ ...spec, update: spec.update && { ...spec.update, monitorNs: 3_600e9 } }))
  await world.fail(world.live()[0])
  await world.advance(10_000)
  await world.fail(world.live()[0])
  await world.settle()
  assert.deepEqual(verdicts(), ['passed', 'failed', undefined])
})

test('an update that an older leader began keeps the times that it has stored', async () => {
  const world = await running({ replicated: { replicas: 2 }, update: { parallelism: 1, delayNs: 4e9 } })
  await world.updateService(withImage('b'))
  await world.advance(3_000)
  const { servingSinceMs = 0, restart, ...task } = world.live().find(isB) ?? assert.fail()
  await world.store.update(tx =>
    tx.update('task', { ...task, restart: restart && { ...restart, runningAtMs: servingSinceMs } }),
  )
  // A later status, as with a warning, does not restart its monitor period.
  await world.put(task, 'running')
  await world.advance(2_000)
  assert.equal(imagesRunning(world), 'bb')
})

test('an update begins with slots that have no running task', async () => {
  const world = await running({ replicated: { replicas: 3 } })
  await world.fail(world.live().find(({ slot }) => slot === 2))
  await world.updateService(withImage('b'))
  await world.settle()
  assert.deepEqual(
    world
      .live()
      .filter(isB)
      .map(({ slot }) => slot),
    [2],
  )
  assert.equal(imagesRunning(world), 'aa')
})

test('a drained node does not count as a failure of the update', async () => {
  const world = await running({ replicated: { replicas: 3 } })
  await world.updateService(withImage('b'))
  await world.settle()
  while (!imagesRunning(world).includes('b')) {
    await world.step()
    await world.settle()
  }
  await world.setNode(world.live().find(isB)?.nodeId ?? '', { availability: 'drain' })
  await world.advance(60_000)
  assert.equal(world.service().updateStatus?.state, 'completed')
  assert.equal(imagesRunning(world), 'bbb')
})

test('scaling a service repeatedly does not spread a version that never works', async () => {
  const restart = { condition: 'any', delayNs: 1e9 } as const
  const world = await running({ replicated: { replicas: 4 }, task: { restart } })
  await world.updateService(withImage('b'))
  for (let i = 0; i < 6; i++) {
    await sufferB(world, 3_000)
    assert.equal(world.service().updateStatus?.state, 'paused')
    assert.match(world.service().updateStatus?.message ?? '', /^update paused due to failure/)
    assert.equal(imagesRunning(world), 'aaa')
    await world.updateService(spec => ({ ...spec, annotations: { name: 'web', labels: { try: String(i) } } }))
  }
  await world.advance(60_000)
  assert.equal(imagesRunning(world), 'bbbb', 'once it works, the update that was begun anew goes on')
})

test('scaling during an update does not start the update of another slot', async () => {
  const world = await running({ replicated: { replicas: 4 } })
  await world.updateService(withImage('b'))
  for (let replicas = 5; replicas < 8; replicas++) {
    await world.updateService(spec => ({ ...spec, replicated: { replicas } }))
    await world.settle()
    assert.equal(world.live().filter(task => task.restart?.byUpdate).length, 1)
  }
})
