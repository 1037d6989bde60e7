/** Where one-off tasks go, through the leader's real loops, and when they are removed. */
import assert from 'node:assert/strict'
import test from 'node:test'
import { createTestStore } from '../../../../manager/store/test-store.ts'
import { stickyService, VolumeWorld } from '../../../../test/support/volume-world.ts'
import { make, type Draft } from '../../../api/codec/codec.ts'
import type { Task } from '../../../api/generated/objects.ts'
import type { CreateOneOffRequest } from '../../../api/generated/one-offs.ts'
import { ONE_OFF_LEASE_MS } from '../../../api/swarm/one-off.ts'
import { createOneOff } from './create-one-off.ts'
import { OneOffReaper } from './one-off-reaper.ts'

const NODES = ['n1', 'n2', 'n3']

async function withService(source: string, replicas: number): Promise<VolumeWorld> {
  const world = await VolumeWorld.create(NODES, [stickyService('db', [source], { replicated: { replicas } })])
  await world.run(3_000)
  return world
}

async function runOneOff(world: VolumeWorld, draft: Draft<CreateOneOffRequest> = {}): Promise<Task> {
  const request = make('CreateOneOffRequest', { service: 'db', args: ['sh'], ...draft })
  const id = `once${world.store.view().version}`
  await world.store.update(tx => createOneOff(tx, request, { id, nowMs: 0 }))
  await world.run(3_000)
  return world.store.view().get('task', id) ?? assert.fail('it is gone')
}

function replicaOf(world: VolumeWorld, slot: number): Task {
  const tasks = world.store.view().tasksOfService('db')
  return tasks.find(task => task.slot === slot && task.desiredState === 'running') ?? assert.fail(`no slot ${slot}`)
}

const dataOf = ({ nodeId, volumes }: Task): unknown => [nodeId, volumes?.ids]

test('it gets the volume of the first replica, or that of the slot or node that is named', async () => {
  for (const source of ['data', 'data-{{.Task.Slot}}']) {
    await using world = await withService(source, 2)
    const [first, second] = [replicaOf(world, 1), replicaOf(world, 2)]
    assert.deepEqual(dataOf(await runOneOff(world)), dataOf(first))
    assert.deepEqual(dataOf(await runOneOff(world, { slot: 2 })), dataOf(second))
    assert.deepEqual(dataOf(await runOneOff(world, { node: second.nodeId })), dataOf(second))
    assert.equal(world.store.view().list('volume').length, 2)
  }
})

test('at 0 replicas it gets the primary volume, and waits while that node is down', async () => {
  await using world = await withService('data', 1)
  const first = replicaOf(world, 1)
  await world.scale('db', 3)
  await world.scale('db', 0)
  assert.deepEqual(dataOf(await runOneOff(world)), dataOf(first))
  world.cut(first.nodeId)
  await world.run(10_000)
  const waiting = await runOneOff(world)
  assert.equal(waiting.nodeId, '')
  assert.match(waiting.status?.err ?? '', new RegExp(`volume data is on node ${first.nodeId}`))
})

test('before the first task of a service it creates the volume that this task gets', async () => {
  await using world = await withService('data', 0)
  const oneOff = await runOneOff(world, { node: 'n3' })
  await world.scale('db', 1)
  assert.deepEqual(dataOf(replicaOf(world, 1)), dataOf(oneOff))
  assert.equal(oneOff.nodeId, 'n3')
})

test('it waits for a move that is under way, and a move that begins later fails', async () => {
  await using world = await withService('data', 1)
  const from = replicaOf(world, 1).nodeId
  const to = NODES.find(id => id !== from) ?? ''
  await world.move({ name: 'data', to })
  const { id } = await runOneOff(world)
  await world.run(10_000)
  assert.equal(world.store.view().get('task', id)?.nodeId, to)
  await world.move({ name: 'data', to: from })
  await world.run(10_000)
  const [volume] = world.store.view().volumesNamed('data')
  assert.equal(volume?.nodeId, to)
  assert.match(JSON.stringify(volume.moveFailure), /one-off task db.run.\w+ uses it/)
})

test('it is refused while a manager is too old, and is not placed on a node that is', async () => {
  await using world = await withService('data', 1)
  const { nodeId } = replicaOf(world, 1)
  await world.store.update(tx => {
    const node = tx.get('node', nodeId) ?? assert.fail()
    const description = { ...make('NodeDescription', {}), ...node.description, capability: 3 }
    tx.update('node', { ...node, description, role: 'worker', spec: make('NodeSpec', { role: 'worker' }) })
  })
  assert.match((await runOneOff(world)).status?.err ?? '', /one-off tasks need Shoal 0.2.0/)
  await world.store.update(tx => tx.update('node', { ...(tx.get('node', nodeId) ?? assert.fail()), role: 'manager' }))
  await assert.rejects(runOneOff(world), { code: 'managers-outdated' })
})

test('without its client it is removed, unless its command is under way without a terminal', async () => {
  for (const [status, tty, isRemoved] of [
    [{ state: 'pending' }, false, true],
    [{ state: 'ready' }, false, true],
    [{ state: 'starting', err: 'container db.1 writes volume data' }, false, true],
    [{ state: 'starting' }, false, false],
    [{ state: 'running' }, false, false],
    [{ state: 'running' }, true, true],
    [{ state: 'failed' }, false, true],
  ] as const) {
    const task = { id: 't', oneOff: {}, desiredState: 'running', status, spec: { container: { tty } } } as const
    const view = (await createTestStore({ objects: [{ task }] })).store.view()
    const reaper = new OneOffReaper()
    assert.deepEqual(reaper.decide(view, 't', 0).writes, [])
    reaper.renew('t', 1)
    assert.deepEqual(reaper.decide(view, 't', ONE_OFF_LEASE_MS).writes, [])
    assert.equal(reaper.decide(view, 't', ONE_OFF_LEASE_MS + 1).writes.length, Number(isRemoved), status.state)
    assert.deepEqual(new OneOffReaper().decide(view, 't', 9 * ONE_OFF_LEASE_MS).writes, [], 'under a new leader')
  }
})

test('it is stopped when a copy on another node has taken over', async () => {
  const task = { id: 't', nodeId: 'n1', oneOff: {}, desiredState: 'running', volumes: { ids: ['v'] } } as const
  const { store } = await createTestStore({ objects: [{ task }, { volume: { id: 'v', nodeId: 'n2' } }] })
  assert.deepEqual(new OneOffReaper().decide(store.view(), 't', 0).writes, [
    { action: 'update', kind: 'task', object: { ...store.view().get('task', 't'), desiredState: 'shutdown' } },
  ])
})
