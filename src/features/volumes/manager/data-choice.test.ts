/** Which data a task gets, through the leader's real loops. */
import assert from 'node:assert/strict'
import test from 'node:test'
import { stickyService, VolumeWorld } from '../../../../test/support/volume-world.ts'
import { make } from '../../../api/codec/codec.ts'
import { CAPABILITY } from '../../../api/swarm/capability.ts'
import { volumesToKeepOnPrune, decideUnreferencedCopyFate } from './needed-data.ts'
import { applyDiskReport } from './node-requests.ts'

const NODES = ['n1', 'n2', 'n3']
const DB = stickyService('db', ['data'])
const COPIED = { annotations: { labels: { 'shoal.volume.copies': '1' } } }

const nodeOf = (world: VolumeWorld): string => world.places()[0]?.split('@')[1] ?? ''
const recordOf = (world: VolumeWorld) => world.store.view().volumesNamed('data')[0] ?? assert.fail('no record')

async function withDatabase(service = DB): Promise<VolumeWorld> {
  const world = await VolumeWorld.create(NODES, [service])
  await world.run(3_000)
  return world
}

async function removeService(world: VolumeWorld, id: string): Promise<void> {
  await world.store.update(tx => tx.remove('service', id))
  await world.run(3_000)
}

async function loseNode(world: VolumeWorld, id: string): Promise<void> {
  world.cut(id)
  await world.run(10_000)
}

test('scaling down keeps the replica with the oldest data, also while its node is down', async () => {
  await using world = await withDatabase()
  const home = nodeOf(world)
  await loseNode(world, home)
  await world.scale('db', 2)
  await world.scale('db', 1)
  assert.match(world.places().join(), new RegExp(`^db.1: .*data of volume data is on node ${home}`))
})

test('a service under a new name, and under its old one again, gets the data and not a leftover', async () => {
  await using world = await withDatabase()
  const home = nodeOf(world)
  await world.scale('db', 3)
  await world.scale('db', 1)
  for (const [old, name] of [
    ['db', 'pg'],
    ['pg', 'db'],
  ] as const) {
    await removeService(world, old)
    await world.add(stickyService(name, ['data']))
    assert.deepEqual(world.places(), [`${name}.1@${home}`])
  }
})

test('with a volume for each slot, scaling keeps the lowest slots', async () => {
  await using world = await withDatabase(stickyService('db', ['db-{{.Task.Slot}}'], { replicated: { replicas: 3 } }))
  await loseNode(world, nodeOf(world))
  await world.scale('db', 1)
  assert.match(world.places().join(), /^db.1: /)
})

test('after the removal of its volume a service does not take the leftover of another replica unasked', async () => {
  await using world = await withDatabase()
  const primary = recordOf(world)
  await world.scale('db', 2)
  const other = world.places()[1]?.split('@')[1] ?? ''
  await world.scale('db', 1)
  await world.scale('db', 0)
  await world.store.update(tx => tx.remove('volume', primary.id))
  await world.scale('db', 1)
  assert.match(world.places().join(), new RegExp(`other replicas left their own on node ${other}; .shoal volume use`))
  world.report(other, { plain: ['data'] })
  await world.use({ name: 'data', node: other })
  await world.run(3_000)
  assert.equal(nodeOf(world), other)
})

test('of volumes without a record the one with files is taken, and of several the user chooses', async () => {
  await using world = await VolumeWorld.create(NODES, [])
  world.report('n1', { plain: ['data', 'twice'], empty: ['data'] })
  world.report('n3', { plain: ['data', 'twice'] })
  await world.add(DB, stickyService('other', ['twice']))
  const problem = 'nodes n1, n3 each have a volume twice; choose one with `shoal volume use twice --node NODE`'
  assert.deepEqual(world.places(), ['db.1@n3', `other.1: no suitable node (${problem})`])
  assert.deepEqual(world.volumes.list().undecided, [{ name: 'twice', problem }])
  await assert.rejects(world.use({ name: 'twice', node: 'n2' }), /node n2 has no volume twice/)
  await world.use({ name: 'twice', node: 'n3' })
  await world.run(3_000)
  assert.deepEqual(world.places(), ['db.1@n3', 'other.1@n3'])
  assert.deepEqual(world.volumes.list().unused, [{ name: 'twice', of: 'twice', nodeId: 'n1' }])
  await assert.rejects(world.use({ name: 'twice', node: 'n1' }), /service other uses it on node n3; scale it to 0/)
})

test('a constraint chooses among found volumes, and one that excludes all of them makes the task wait', async () => {
  await using world = await VolumeWorld.create(NODES, [])
  for (const node of ['n1', 'n3']) world.report(node, { plain: ['a1', 'b1'] })
  const on = (node: string) => ({ task: { placement: { constraints: [`node.hostname==${node}`] } } })
  await world.add(stickyService('a', ['a1'], on('n3')), stickyService('b', ['b1'], on('n2')))
  assert.match(world.places().join(), /^a.1@n3,b.1: .*is on nodes n1, n3, which the service's constraints exclude/)
})

test('readers, and replicas of a service that shares a volume, all run with the data', async () => {
  const reader = stickyService('web', [], { replicated: { replicas: 3 } })
  const mounts = [{ type: 'volume' as const, source: 'files', target: '/files', readOnly: true }]
  const readers = { ...reader, spec: { ...reader.spec, task: { container: { image: 'web', mounts } } } }
  await using world = await VolumeWorld.create(NODES, [
    stickyService('app', ['files'], { replicated: { replicas: 2 } }),
    readers,
  ])
  await world.run(3_000)
  assert.equal(world.places().length, 5)
  assert.equal(new Set(world.places().map(place => place.split('@')[1] ?? place)).size, 1)
})

test('a new leader makes no volume before each node that is up has said what it has', async () => {
  await using world = await VolumeWorld.create(NODES, [])
  world.volumes.inventories.record('n2', undefined)
  await world.add(DB)
  assert.match(world.places().join(), /volume data may be on node n2, whose volumes are not known yet/)
  world.report('n2', { plain: ['data'] })
  await world.run(1_000)
  assert.deepEqual(world.places(), ['db.1@n2'])
})

test('after a restore of the cluster a new volume waits for nodes that are down, until they are removed', async () => {
  await using world = await VolumeWorld.create(NODES, [])
  await loseNode(world, 'n2')
  await world.change('node', 'n2', () => ({ hasUnknownVolumes: true }))
  await world.changeLeader()
  await world.add(DB)
  assert.match(world.places().join(), /may be on node n2, not seen since the cluster was restored/)
  await world.store.update(tx => tx.remove('node', 'n2'))
  await world.run(1_000)
  assert.match(world.places().join(), /^db.1@/)
})

test('a copy that has outlived its cluster makes a new service wait', async () => {
  await using world = await VolumeWorld.create(NODES, [])
  world.report('n2', { plain: ['data.copy'], setAside: { 'data.copy': 0 } })
  await world.add(DB)
  assert.match(world.places().join(), /`shoal volume use data --node n2 --source data.copy` continues from the copy/)
})

test('a host that joins anew gets its volume back when its old entry is down; a clone does not', async () => {
  await using world = await withDatabase()
  const { id, hostname } = recordOf(world)
  for (const [nodeId, name] of [
    ['clone', 'other'],
    ['anew', hostname],
  ] as const) {
    const description = { hostname: name, capability: CAPABILITY }
    await world.store.update(tx =>
      tx.create('node', make('Node', { id: nodeId, description, status: { state: 'ready' } })),
    )
    const report = make('WatchVolumesRequest', { held: { [id]: 1 } })
    world.volumes.inventories.record(nodeId, report)
    await world.store.update(tx => applyDiskReport(tx, nodeId, report, world.volumes.context()))
  }
  assert.equal(recordOf(world).nodeId, hostname)
  await loseNode(world, hostname)
  assert.equal(recordOf(world).nodeId, 'anew')
})

test('the choice of removed data holds, although the node reports the removal after it', async () => {
  await using world = await withDatabase()
  await world.scale('db', 0)
  const { id, nodeId } = recordOf(world)
  world.report(nodeId, { plain: ['data.removed'] })
  await world.use({ name: 'data', node: nodeId, source: 'data.removed' })
  const report = make('WatchVolumesRequest', { removed: [id] })
  await world.store.update(tx => applyDiskReport(tx, nodeId, report, world.volumes.context()))
  const record = recordOf(world)
  assert.deepEqual([record.nodeId, record.source, record.hasData], [nodeId, 'data.removed', true])
  assert.notEqual(record.id, id)
})

test('a copy is dropped only while newer data is safe', async () => {
  await using world = await withDatabase(stickyService('db', ['data'], COPIED))
  const { id, nodeId, copies } = recordOf(world)
  const { inventories } = world.volumes
  const fate = (volumeId = id, removed: readonly string[] = []) =>
    decideUnreferencedCopyFate(
      world.store.view(),
      'elsewhere',
      { volumeId, epoch: 1 },
      { inventories, removedIds: new Set(removed) },
    )
  assert.deepEqual([copies.length, fate(), fate('gone'), fate('gone', ['gone'])], [1, 'undecided', 'last', 'given-up'])
  inventories.record(nodeId, make('WatchVolumesRequest', { held: { [id]: 1 } }))
  assert.deepEqual([fate(), volumesToKeepOnPrune(world.store.view(), ['data.epoch-1'])], ['superseded', []])
  await loseNode(world, nodeId)
  await world.change('service', 'db', ({ spec }) => ({ spec: { ...spec, annotations: { name: 'db', labels: {} } } }))
  await world.run(3_000)
  assert.deepEqual([recordOf(world).copies.length, fate()], [1, 'last'])
  assert.deepEqual(volumesToKeepOnPrune(world.store.view(), ['data.epoch-1']), ['data.epoch-1'])
})

test('a prune is told of the volumes of all services, also global ones and templates', async () => {
  const global = { replicated: undefined, global: {} }
  const sources = ['logs', 'db-{{.Node.Hostname}}-x', 'tmp-{{.Task.ID}}']
  await using world = await VolumeWorld.create(NODES, [stickyService('all', sources, global)])
  const names = ['logs', 'logs2', 'db-n1-x', 'db-n1', 'db-x', 'tmp-1']
  assert.deepEqual(volumesToKeepOnPrune(world.store.view(), names), ['logs', 'db-n1-x'])
})

test('hooks and backups of a shared volume stay with the service that has their labels', async () => {
  const ofStack = (stack: string, labels: Record<string, string>) =>
    stickyService(stack, ['data'], { annotations: { labels: { 'com.docker.stack.namespace': stack, ...labels } } })
  await using world = await withDatabase(ofStack('alpha', { 'shoal.volume.before': 'a' }))
  await world.add(ofStack('beta', { 'shoal.volume.backup': 'backups', 'shoal.volume.after': 'b' }))
  const { spec } = recordOf(world)
  assert.deepEqual(
    [spec?.annotations?.labels, spec?.hookService, spec?.otherHooks, spec?.backupStack],
    [
      { 'shoal.volume.before': 'a', 'shoal.volume.backup': 'backups' },
      'alpha',
      [{ service: 'beta', before: '', after: 'b' }],
      'beta',
    ],
  )
})

test('the volume that a replica left behind gives way to a move only with --force', async () => {
  await using world = await VolumeWorld.create(['n1', 'n2'], [DB])
  await world.run(3_000)
  await world.scale('db', 2)
  await assert.rejects(world.move({ name: 'data', from: 'n1' }), /n2: it has a volume data of its own/)
  await world.scale('db', 1)
  await assert.rejects(world.move({ name: 'data' }), /of a replica that was scaled away/)
  await world.move({ name: 'data', force: true })
  await world.run(5_000)
  assert.deepEqual([world.places(), world.store.view().list('volume').length], [['db.1@n2'], 1])
})

test('the commands that a waiting task names bring its volumes together', async () => {
  await using world = await VolumeWorld.create(NODES, [])
  world.report('n2', { plain: ['left', 'right'], empty: ['right'] })
  world.report('n3', { plain: ['right'] })
  await world.add(stickyService('db', ['left', 'right']))
  assert.match(world.places().join(), /`shoal volume move right --to n2` brings them together/)
  await world.move({ name: 'right', to: 'n2' })
  await world.run(5_000)
  assert.deepEqual(world.places(), ['db.1@n2'])
})
