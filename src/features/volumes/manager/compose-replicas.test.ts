/** Host names and the order of stops, for services of `shoal up` that share a volume. */
import assert from 'node:assert/strict'
import test from 'node:test'
import { overwrite } from '../../../../manager/store/test-store.ts'
import { stickyService, VolumeWorld } from '../../../../test/support/volume-world.ts'
import { make } from '../../../api/codec/codec.ts'
import type { Task } from '../../../api/generated/objects.ts'
import { isTaskDesired } from '../../../api/swarm/task-state.ts'
import { tasksBeside } from './node-requests.ts'

function service(name: string, { dependsOn = '', graceSeconds = 10 } = {}) {
  const labels = { 'com.docker.stack.namespace': 'shop', 'compose.service': name, 'shoal.depends-on': dependsOn }
  const { spec, ...rest } = stickyService(`shop_${name}`, ['data'], { annotations: { labels } })
  const container = { ...spec?.task?.container, stopGracePeriodNs: graceSeconds * 1e9 }
  return { ...rest, spec: { ...spec, task: { container } } }
}

async function deploy(...services: readonly ReturnType<typeof service>[]): Promise<VolumeWorld> {
  const world = await VolumeWorld.create(['n1', 'n2'], services)
  await world.run(10_000)
  return world
}

const taskOf = ({ store }: VolumeWorld, name: string): Task =>
  store.view().tasksOfService(`shop_${name}`).find(isTaskDesired) ?? assert.fail(name)

test('a replica keeps its host name through a crash, a move and a rename, and no other service gets it', async () => {
  await using world = await deploy(service('mq'))
  const steps = [
    async () => world.nodes.forEach(({ containers }) => containers.clear()),
    async () => world.move({ name: 'data' }),
  ]
  for (const step of steps) {
    const { id } = taskOf(world, 'mq')
    await step()
    await world.run(10_000)
    assert.notEqual(taskOf(world, 'mq').id, id)
    assert.equal(taskOf(world, 'mq').hostname, 'shop-mq-1')
  }
  await world.store.update(tx => tx.remove('service', 'shop_mq'))
  await world.add(service('broker'))
  await world.add(service('tool'))
  assert.deepEqual([taskOf(world, 'broker').hostname, taskOf(world, 'tool').hostname], ['shop-mq-1', 'shop-tool-1'])
})

test('a move stops the slowest task first, and a dependency last', async () => {
  const worker = service('worker', { graceSeconds: 600, dependsOn: 'db' })
  await using world = await deploy(service('db', { graceSeconds: 900 }), service('web', { dependsOn: 'db' }), worker)
  const tasks = ['db', 'web', 'worker'].map(name => taskOf(world, name))
  const stopped = new Set<string>()
  await world.move({ name: 'data' })
  await world.run(15_000, () => {
    for (const { id, serviceId } of tasks)
      if (world.store.view().get('task', id)?.desiredState === 'shutdown') stopped.add(serviceId)
  })
  assert.deepEqual([...stopped], ['shop_worker', 'shop_web', 'shop_db'])
  assert.notEqual(taskOf(world, 'db').nodeId, tasks[0]?.nodeId)
})

test('a move waits for a server that is initialising its data', async () => {
  await using world = await deploy(service('db'))
  const { id } = taskOf(world, 'db')
  const report = async (state: 'starting' | 'running'): Promise<void> =>
    world.store.update(tx =>
      overwrite(tx, 'task', { ...taskOf(world, 'db'), status: make('TaskStatus', { state, initializing: true }) }),
    )
  await report('starting')
  await world.move({ name: 'data' })
  await world.run(10_000)
  assert.equal(taskOf(world, 'db').id, id)
  await report('running')
  await world.run(10_000)
  assert.notEqual(taskOf(world, 'db').id, id)
})

test("a new task waits for its predecessor and a removed service, but not for another service's old task", async () => {
  await using world = await deploy(service('web'), service('worker'), service('gone'))
  const old = ['web', 'worker', 'gone'].map(name => taskOf(world, name))
  world.isOnTime = () => false
  await world.store.update(tx => tx.remove('service', 'shop_gone'))
  for (const id of ['shop_web', 'shop_worker'])
    await world.change('service', id, ({ spec }) => ({
      specVersion: 9,
      // The nodes are slow, so the old tasks must not wait for their successors.
      spec: { ...spec, update: { maxFailureRatio: 1 }, task: { ...spec?.task, forceUpdate: 1 } },
    }))
  await world.run(2_000)
  const beside = tasksBeside(world.store.view(), taskOf(world, 'web').id).filter(task => !isTaskDesired(task))
  assert.deepEqual(
    beside.map(({ id }) => id),
    [old[1]?.id],
  )
})
