/** Services of `shoal up` that have to share a node, under the scheduler, the orchestrator and volume moves. */
import assert from 'node:assert/strict'
import test from 'node:test'
import { forecastNodes } from '../../../../manager/stack/forecast-nodes.ts'
import { stickyService, VolumeWorld } from '../../../../test/support/volume-world.ts'
import { make } from '../../../api/codec/codec.ts'
import { isTaskDesired } from '../../../api/swarm/task-state.ts'

const NODES = ['n1', 'n2', 'n3']

function service(name: string, { beside = '', volumes = [] as string[], constraints = [] as string[] } = {}) {
  const labels = { 'com.docker.stack.namespace': 's', 'compose.service': name }
  return stickyService(`s_${name}`, volumes, {
    annotations: { labels: { ...labels, ...(beside && { 'compose.beside': beside }) } },
    task: { placement: { constraints } },
  })
}

async function deploy(...services: readonly ReturnType<typeof service>[]): Promise<VolumeWorld> {
  const world = await VolumeWorld.create(NODES, services)
  await world.run(10_000)
  return world
}

/** The node on which all tasks run. */
function nodeOf(world: VolumeWorld): string {
  const tasks = world.store.view().list('task').filter(isTaskDesired)
  const [place = '', ...others] = new Set(tasks.map(({ nodeId, status }) => `${nodeId} ${status?.state}`))
  assert.ok(others.length === 0 && place.endsWith(' running'), world.places().join('\n'))
  assert.equal(tasks.length, world.store.view().list('service').length)
  return place.replace(' running', '')
}

const PROXY = service('proxy', { beside: 'web,db' })
const STATELESS = [PROXY, service('web'), service('db')]
const WITH_DATA = [PROXY, service('web', { volumes: ['media'] }), service('db', { volumes: ['data'] })]

for (const [kind, services] of Object.entries({ 'without volumes': STATELESS, 'with volumes': WITH_DATA }))
  test(`a group ${kind} is placed, restarted and drained together, and the drain is foreseen`, async () => {
    await using world = await deploy(...services)
    const first = nodeOf(world)
    world.nodes.forEach(({ containers }) => containers.clear())
    await world.run(15_000)
    const second = nodeOf(world)
    if (services === WITH_DATA) assert.equal(second, first)
    const drain = make('ForecastNodesRequest', { specs: { [second]: make('NodeSpec', { availability: 'drain' }) } })
    assert.deepEqual(
      world.store.rehearse(tx => forecastNodes(tx, drain)),
      [],
    )
    await world.setAvailability(second, 'drain')
    await world.run(30_000)
    assert.notEqual(nodeOf(world), second)
  })

test('a group goes where the constraints of all members allow, and others are still spread', async () => {
  await using world = await deploy(PROXY, service('web'), service('db', { constraints: ['node.hostname==n3'] }))
  assert.equal(nodeOf(world), 'n3')
  await world.add(service('other'))
  assert.ok(!world.places().includes('s_other.1@n3'))
})

test('a group starts on the node that reports its volume', async () => {
  await using world = await deploy()
  world.report('n3', { plain: ['data'] })
  await world.add(PROXY, service('web'), service('db', { volumes: ['data'] }))
  await world.run(10_000)
  assert.equal(nodeOf(world), 'n3')
})

test('the move of one volume takes the whole group along, also members that are never restarted', async () => {
  const { spec, ...proxy } = PROXY
  const once = { ...proxy, spec: { ...spec, task: { ...spec?.task, restart: { condition: 'none' as const } } } }
  await using world = await deploy(once, ...WITH_DATA.slice(1))
  const to = NODES.find(id => id !== nodeOf(world)) ?? ''
  await world.move({ name: 'data', to })
  await world.run(30_000)
  assert.equal(nodeOf(world), to)
})

test('a group waits for the lost node of its volumes, and one without volumes moves', async () => {
  for (const services of [STATELESS, WITH_DATA]) {
    await using world = await deploy(...services)
    const lost = nodeOf(world)
    world.cut(lost)
    await world.run(15_000)
    if (services === WITH_DATA) assert.match(world.places().join(), new RegExp(`s_proxy.1: .*group is on node ${lost}`))
    await world.mend(lost)
    await world.run(15_000)
    assert.equal(nodeOf(world) === lost, services === WITH_DATA)
  }
})
