/** Alerts of real managers and agents in simulated time: an ordinary day, and the ways to lose a quorum. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make } from '../../../../src/api/codec/codec.ts'
import { ALERTS_RPC, CONTROL_RPC } from '../../../../src/api/generated/methods.ts'
import type { NodeAvailability, ServiceSpec } from '../../../../src/api/generated/specs.ts'
import { AlertSwarm, type Sent } from '../../../support/alert-swarm.ts'

const HOUR_MS = 3_600_000
const LOST_AND_BACK = ['firing', 'resolved']

function outages({ sent }: AlertSwarm): readonly Sent[] {
  return sent.filter(({ message }) => message.news.some(({ trouble }) => trouble?.kind === 'quorum-lost'))
}

function changes(world: AlertSwarm): readonly (string | undefined)[] {
  return world.told('quorum-lost').map(line => line.split(' ')[0])
}

async function changeService({ swarm }: AlertSwarm, id: string, changed: (spec: ServiceSpec) => ServiceSpec) {
  await swarm.until('the service is changed', async () => {
    const service = (await swarm.local().unary(CONTROL_RPC.get, { kind: 'service', ref: id })).object?.service
    assert(service?.spec !== undefined)
    const request = { kind: 'service', id, version: service.meta?.version ?? 0 } as const
    const spec = { service: changed(service.spec) }
    await swarm.local().unary(CONTROL_RPC.update, make('UpdateObjectRequest', { ...request, spec }))
    return true
  })
}

async function setAvailability({ swarm }: AlertSwarm, name: string, availability: NodeAvailability): Promise<void> {
  await swarm.until(`${name} is ${availability}`, async () => {
    const node = (await swarm.listNodes()).find(({ id }) => id === swarm.node(name).nodeId)
    assert(node?.spec !== undefined)
    const request = { kind: 'node', id: node.id, version: node.meta?.version ?? 0 } as const
    const spec = { node: { ...node.spec, availability } }
    await swarm.local().unary(CONTROL_RPC.update, make('UpdateObjectRequest', { ...request, spec }))
    return true
  })
}

test('a day of updates, drains, reboots and elections sends nothing', async t => {
  await using world = await AlertSwarm.start(3, 1, 1_000)
  const { swarm } = world
  const create = (name: string, order: 'start-first' | 'stop-first'): Promise<string> =>
    swarm.during(() =>
      swarm.createService({
        ...{ annotations: { name }, replicated: { replicas: 4 }, update: { parallelism: 1, order } },
        task: { container: { image: 'app:0' } },
      }),
    )
  const services = [await create('web', 'start-first'), await create('queue', 'stop-first')]
  const names = [...swarm.nodes.keys()]
  const [startMs, leaders] = [swarm.clock.nowMs(), new Set<string>()]
  for (let hour = 1; hour <= 24; hour++) {
    const container = make('ContainerSpec', { image: `app:${hour}` })
    for (const id of services)
      await changeService(world, id, spec => ({ ...spec, task: make('TaskSpec', { ...spec.task, container }) }))
    await world.pass(5)
    // In the middle of the updates.
    const { leader } = world
    leaders.add(leader)
    await world.stop(leader)
    await world.pass(15)
    await world.resume(leader)
    await world.pass(300)

    const name = names[hour % names.length] ?? ''
    await setAvailability(world, name, 'drain')
    await world.pass(60)
    await world.stop(name)
    await world.pass(300)
    await world.resume(name)
    await world.pass(30)
    await setAvailability(world, name, 'active')
    await swarm.clock.advance(startMs + hour * HOUR_MS - swarm.clock.nowMs())
    const running = (await swarm.during(() => swarm.tasks())).filter(task => task.status?.state === 'running')
    assert.deepEqual(
      running.map(({ spec }) => spec?.container?.image),
      Array.from({ length: 8 }, () => `app:${hour}`),
    )
    assert.deepEqual(world.told(), [], `hour ${hour}`)
  }
  t.diagnostic(`48 updates, 24 drains with a reboot, 24 killed leaders (${[...leaders].join(', ')}): no message`)
  // The silence was not that of a broken path.
  await world.stop('w1')
  await world.pass(120)
  assert.deepEqual(world.told(), ['firing node-down w1'])
})

test('a crash loop that has ended before its alert is due is not sent, and one that goes on is', async () => {
  await using world = await AlertSwarm.start(1, 1, 200)
  const { swarm } = world
  const untilMs = swarm.clock.nowMs() + 40_000
  swarm.script = ({ spec }) =>
    spec?.container?.image === 'bad' || swarm.clock.nowMs() < untilMs ? { runMs: 500, exitCode: 1 } : {}
  for (const name of ['late', 'bad'])
    await swarm.during(() =>
      swarm.createService({ annotations: { name }, replicated: { replicas: 1 }, task: { container: { image: name } } }),
    )
  await world.pass(300)
  assert.deepEqual(world.told(), ['firing crash-loop bad'])
})

test('two survivors of five send one message, also after their restarts, and one when it is over', async () => {
  await using world = await AlertSwarm.start(5, 0, 200)
  await world.stop('m1', 'm2', 'm3')
  await world.pass(55)
  assert.deepEqual(world.told(), [])
  await world.pass(30)
  assert.deepEqual(changes(world), ['firing'])
  await world.pass(120)
  for (const name of ['m4', 'm5']) {
    await world.stop(name)
    await world.resume(name)
    await world.pass(150)
  }
  assert.deepEqual(changes(world), ['firing'])
  await world.resume('m1', 'm2', 'm3')
  await world.pass(180)
  assert.deepEqual([changes(world), world.sent.length], [LOST_AND_BACK, 2])

  await world.stop('m3', 'm4', 'm5')
  await world.pass(90)
  assert.deepEqual(changes(world), [...LOST_AND_BACK, 'firing'])
})

test('a survivor that cannot reach the channel leaves the message to another', async () => {
  for (const offline of ['m4', 'm5']) {
    await using world = await AlertSwarm.start(5, 0, 200)
    world.offline.add(offline)
    await world.stop('m1', 'm2', 'm3')
    await world.pass(120)
    assert.deepEqual(changes(world), ['firing'], `${offline} is offline`)
  }
})

test('a manager that starts alone tells of the quorum, and its recovery ends the alert', async () => {
  await using world = await AlertSwarm.start(3, 0, 200)
  await world.pass(10)
  await world.stop('m1', 'm2', 'm3')
  await world.resume('m2')
  await world.pass(90)
  assert.deepEqual(changes(world), ['firing'])
  await world.stop('m2')
  await world.swarm.restartManager('m2', { forceNewCluster: true })
  await world.pass(30)
  assert.deepEqual(changes(world), LOST_AND_BACK)
  await world.pass(15 * 60)
  assert.deepEqual(world.told('single-manager'), ['firing single-manager'])
})

test('messages that waited come before that of the quorum, and none comes twice', async () => {
  await using world = await AlertSwarm.start(3, 1, 200)
  for (const name of ['m1', 'm2', 'm3']) world.offline.add(name)
  await world.stop('w1')
  await world.pass(150)
  await world.stop('m1', 'm2')
  world.offline.clear()
  await world.pass(90)
  assert.deepEqual(world.told()[0], 'firing node-down w1')
  assert.deepEqual(changes(world), ['firing'])
  await world.resume('m1', 'm2')
  await world.pass(180)
  assert.deepEqual([changes(world), world.sent.length], [LOST_AND_BACK, 3])
})

test('of an outage that nobody could report only the end is sent, and nothing of a muted one', async () => {
  await using world = await AlertSwarm.start(3, 0, 200)
  const outage = async (): Promise<void> => {
    await world.pass(5)
    await world.stop('m1', 'm2')
    await world.pass(120)
    await world.resume('m1', 'm2')
    await world.pass(10)
    world.offline.clear()
    await world.pass(120)
  }
  for (const name of ['m1', 'm2', 'm3']) world.offline.add(name)
  await outage()
  assert.deepEqual(changes(world), ['resolved'])
  await world.swarm.during(() => world.swarm.local().unary(ALERTS_RPC.mute, { match: '', durationMs: HOUR_MS }))
  await outage()
  assert.equal(outages(world).length, 1)
})
