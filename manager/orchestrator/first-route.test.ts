import assert from 'node:assert/strict'
import test from 'node:test'
import { make } from '../../src/api/codec/codec.ts'
import { stateOf } from '../../src/api/swarm/task-state.ts'
import { nodeDraft, serviceDraft, TaskWorld, withImage } from '../../test/support/task-world.ts'
import type { StoreChange, StoreView } from '../store/object-store.ts'
import type { Decision, Reconciler } from '../store/reconciler.ts'

/** Gives new tasks an address on each network of their service, as the allocator does. */
class Addresses implements Reconciler {
  readonly name = 'addresses'
  keys(view: StoreView): Iterable<string> {
    return view.list('task').map(({ id }) => id)
  }
  keysOf(change: StoreChange): Iterable<string> {
    return change.kind === 'task' ? [change.object.id] : []
  }
  decide(view: StoreView, key: string): Decision {
    const task = view.get('task', key)
    const ips = view.get('service', task?.serviceId ?? '')?.endpoint?.virtualIps ?? []
    if (task === undefined || stateOf(task) !== 'new' || task.networks.length === ips.length) return { writes: [] }
    const networks = ips.map(({ networkId }) => make('NetworkAttachment', { networkId }))
    return { writes: [{ action: 'update', kind: 'task', object: { ...task, networks } }] }
  }
}

async function isReplacedOnce(world: TaskWorld): Promise<void> {
  const before = new Set(world.live().map(({ id }) => id))
  // What the allocator does when the HTTP ingress is turned on.
  await world.store.update(tx => {
    const endpoint = make('Endpoint', { virtualIps: [{ networkId: 'ingress' }] })
    tx.update('service', { ...world.service(), endpoint })
  })
  await world.advance(60_000)
  const after = world.live()
  assert.deepEqual(
    after.map(task => [stateOf(task), task.networks.length, before.has(task.id)]),
    [
      ['running', 1, false],
      ['running', 1, false],
    ],
  )
}

const ROUTED = serviceDraft({
  annotations: { name: 's', labels: { 'shoal.http': 'app.example.test', 'shoal.http.port': '80' } },
  replicated: { replicas: 2 },
})

test('tasks from before the HTTP ingress was turned on are replaced once', async () => {
  const world = await TaskWorld.create([nodeDraft('n1'), ROUTED], [new Addresses()])
  await world.run()
  await isReplacedOnce(world)
})

test('tasks of a completed update are replaced, too, when the HTTP ingress is turned on', async () => {
  const world = await TaskWorld.create([nodeDraft('n1'), ROUTED], [new Addresses()])
  await world.run()
  await world.updateService(withImage('b'))
  await world.advance(60_000)
  assert.equal(world.service().updateStatus?.state, 'completed')
  await isReplacedOnce(world)
})
