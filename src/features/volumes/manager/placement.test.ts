import assert from 'node:assert/strict'
import test from 'node:test'
import { stickyService, VolumeWorld } from '../../../../test/support/volume-world.ts'
import { make } from '../../../api/codec/codec.ts'
import { CAPABILITY } from '../../../api/swarm/capability.ts'

const NODES = ['n1', 'n2', 'n3']
const nodeOf = (place = ''): string => place.split('@')[1] ?? ''
const records = (world: VolumeWorld): readonly string[] =>
  world.store
    .view()
    .list('volume')
    .map(({ spec, nodeId }) => `${spec?.annotations?.name}@${nodeId}`)
    .sort()

async function loseNode(world: VolumeWorld, id: string): Promise<void> {
  world.cut(id)
  await world.run(10_000)
}

test('each replica returns to its own volume, and waits while that node is down', async () => {
  const replicas = { replicated: { replicas: 3 } }
  await using world = await VolumeWorld.create(NODES, [
    stickyService('shared', ['cache'], replicas),
    stickyService('slots', ['db-{{.Task.Slot}}'], replicas),
  ])
  await world.run(3_000)
  const places = world.places()
  assert.equal(records(world).length, 6)
  await loseNode(world, 'n2')
  const waiting = world.places().filter(place => !places.includes(place))
  assert.match(
    waiting.join('\n'),
    /^shared.\d: .*volume cache is on node n2.* cache --from n2 --empty.*\nslots.\d: .*db-\d is on node n2/,
  )
  world.nodes.get('n2')?.containers.clear()
  await world.mend('n2')
  await world.run(10_000)
  assert.deepEqual(world.places(), places)
})

test('a replica whose volume is given up joins the volume of another node', async () => {
  await using world = await VolumeWorld.create(NODES, [
    stickyService('web', ['cache'], { replicated: { replicas: 3 } }),
  ])
  await world.run(3_000)
  await loseNode(world, 'n2')
  await assert.rejects(world.move({ name: 'cache', action: 'empty' }), /several nodes .* name one with --from/)
  await world.move({ name: 'cache', from: 'n2', action: 'empty', force: true })
  await world.run(3_000)
  assert.deepEqual(records(world), ['cache@n1', 'cache@n3'])
  assert(world.places().every(place => /@n[13]$/.test(place)))
})

test('global services, names of a node or task, foreign volumes and follow=never get no record', async () => {
  await using world = await VolumeWorld.create(NODES, [])
  world.report('n3', { plain: [], foreign: ['nfs'] })
  const services = [
    stickyService('global', ['a'], { replicated: undefined, global: {} }),
    stickyService('names', ['b-{{.Node.ID}}', 'c-{{.Task.Name}}', 'nfs']),
    stickyService('never', ['d'], { annotations: { labels: { 'shoal.volume.follow': 'never' } } }),
  ]
  await world.store.update(tx => services.forEach(service => tx.create('service', make('Service', service))))
  await world.run(3_000)
  assert.deepEqual([world.places().filter(nodeOf).length, records(world)], [5, []])
})

test('a service of an older build moves as it did, is reported, and becomes sticky without a restart', async () => {
  await using world = await VolumeWorld.create(NODES, [{ ...stickyService('old', ['data']), hasStickyVolumes: false }])
  await world.run(3_000)
  await loseNode(world, nodeOf(world.places()[0]))
  const [place] = world.places()
  assert.deepEqual([nodeOf(place) !== '', world.volumes.list().loose], [true, [{ service: 'old', name: 'data' }]])
  const tasks = world.store.view().list('task').length
  const annotations = { name: 'old', labels: { 'shoal.volume.follow': 'always' } }
  await world.change('service', 'old', ({ spec }) => ({ spec: { ...spec, annotations } }))
  await world.run(1_000)
  assert.deepEqual([records(world), world.store.view().list('task').length], [[`data@${nodeOf(place)}`], tasks])
  await loseNode(world, nodeOf(place))
  assert.match(world.places().join(), /data of volume data is on node/)
})

test('no record is stored while a manager runs an older build', async () => {
  await using world = await VolumeWorld.create(NODES, [])
  await world.change('node', 'n1', ({ description }) => ({
    role: 'manager',
    description: { ...description, capability: 2 },
  }))
  await world.store.update(tx => tx.create('service', make('Service', stickyService('db', ['data']))))
  await world.run(3_000)
  assert.deepEqual([world.places().filter(nodeOf).length, records(world)], [1, []])
  await world.change('node', 'n1', ({ description }) => ({ description: { ...description, capability: CAPABILITY } }))
  await world.run(1_000)
  assert.deepEqual(records(world), [`data@${nodeOf(world.places()[0])}`])
})

test('a task that never started does not bind its service to the node', async () => {
  await using world = await VolumeWorld.create(NODES, [stickyService('db', ['data'])])
  world.isOnTime = () => false
  await world.run(1_000)
  const first = nodeOf(world.places()[0])
  await loseNode(world, first)
  assert.match(world.places().join(), new RegExp(`^db.1@(?!${first})`))
})

test('copies prefer another zone, stay within their age, and are made anew when their node is down', async () => {
  const labels = { 'shoal.volume.copies': '1', 'shoal.volume.every': '20s' }
  await using world = await VolumeWorld.create(NODES, [])
  for (const [id, zone] of [
    ['n1', 'a'],
    ['n2', 'a'],
    ['n3', 'b'],
  ] as const)
    await world.change('node', id, ({ spec }) => ({ spec: { ...spec, annotations: { name: '', labels: { zone } } } }))
  world.report('n1', { plain: ['data'], foreign: [] })
  await world.store.update(tx =>
    tx.create('service', make('Service', stickyService('db', ['data'], { annotations: { labels } }))),
  )
  await world.run(3_000)
  const copies = () => world.store.view().list('volume')[0]?.copies ?? []
  await world.run(60_000, () => assert(world.clock.nowMs() - (copies()[0]?.atMs ?? 0) < 20_000))
  assert.deepEqual(
    copies().map(({ nodeId }) => nodeId),
    ['n3'],
  )
  await loseNode(world, 'n3')
  assert.deepEqual(
    copies().map(({ nodeId }) => nodeId),
    ['n2'],
  )
})

test('a volume is not moved to a node that cannot join the encrypted network of its service', async () => {
  await using world = await VolumeWorld.create(NODES, [])
  const encryption = { keys: [{ generation: 1, publicKey: 'key', port: 51820 }], problem: '' }
  await world.change('node', 'n1', ({ description }) => ({ description: { ...description, encryption } }))
  world.report('n1', { plain: ['data'], foreign: [] })
  await world.store.update(tx => {
    const spec = { annotations: { name: 'private' }, driver: { name: 'overlay', options: { encrypted: '' } } }
    tx.create('network', make('Network', { id: 'private', spec }))
    tx.create(
      'service',
      make('Service', stickyService('db', ['data'], { task: { networks: [{ target: 'private' }] } })),
    )
  })
  await world.run(3_000)
  await assert.rejects(world.move({ name: 'data' }), /n2: it cannot encrypt networks/)
})

test('tasks that a move stops are replaced also without restarts in their policy', async () => {
  await using world = await VolumeWorld.create(NODES, [
    stickyService('db', ['data'], { task: { restart: { condition: 'none' } } }),
  ])
  await world.run(3_000)
  const to = NODES.find(id => id !== nodeOf(world.places()[0]))
  await world.move({ name: 'data', to })
  await world.run(5_000)
  assert.deepEqual(world.places(), [`db.1@${to}`])
})

test("a host name in --from is not taken for the beginning of another node's id", async () => {
  await using world = await VolumeWorld.create(['abc', 'xyz'], [])
  await world.change('node', 'xyz', ({ description }) => ({ description: { ...description, hostname: 'a' } }))
  world.report('abc', { plain: ['data'], foreign: [] })
  await assert.rejects(world.move({ name: 'data', from: 'a', action: 'empty' }), /node a has no local volume data/)
  await world.move({ name: 'data', from: 'ab', to: 'abc' })
  assert.deepEqual(records(world), ['data@abc'])
})

test('the first volume of a Compose project goes where the services that start later can use it', async () => {
  const ofProject = (name: string, volumes: readonly string[], order: string, constraints: readonly string[] = []) => {
    const labels = { 'com.docker.stack.namespace': 'shop', 'compose.service': name, 'shoal.depends-on': order }
    return stickyService(name, volumes, { annotations: { labels }, task: { placement: { constraints } } })
  }
  for (const node of NODES) {
    await using world = await VolumeWorld.create(NODES, [
      ofProject('a', ['one'], ''),
      ofProject('b', ['two'], ''),
      ofProject('c', ['one', 'two'], 'a,b', [`node.id==${node}`]),
    ])
    await world.run(10_000)
    assert.deepEqual(records(world), [`one@${node}`, `two@${node}`])
  }
})
