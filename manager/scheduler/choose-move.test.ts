import assert from 'node:assert/strict'
import test from 'node:test'
import type { Draft } from '../../src/api/codec/codec.ts'
import type { StoreObject } from '../../src/api/generated/objects.ts'
import type { TaskSpec } from '../../src/api/generated/specs.ts'
import { createTestStore } from '../store/test-store.ts'
import { Rebalancer } from './rebalancer.ts'

const NOW_MS = 1_700_000_000_000

/** The chosen move as "from > to", among nodes a1, a2, b1 and b2 in zones a and b. */
async function moveOf(on: readonly string[], spec: Draft<TaskSpec> = {}, more: readonly Draft<StoreObject>[] = []) {
  const labels = { 'shoal.rebalance': 'true' }
  const objects: readonly Draft<StoreObject>[] = [
    ...['a1', 'a2', 'b1', 'b2'].map(id => ({
      node: { id, status: { state: 'ready' }, spec: { annotations: { labels: { zone: id.slice(0, 1) } } } } as const,
    })),
    {
      service: {
        id: 's',
        spec: { annotations: { name: 's', labels }, replicated: { replicas: on.length }, task: spec },
      },
    },
    ...on.map((nodeId, i) => running(`s${i}`, 's', nodeId, { slot: i + 1, spec })),
    ...more,
  ]
  const { writes } = new Rebalancer().decide((await createTestStore({ objects })).store.view(), '', NOW_MS)
  const [write] = writes
  if (write?.action !== 'update' || write.kind !== 'task') return undefined
  return `${write.object.nodeId} > ${write.object.move?.nodeId}`
}
function running(id: string, serviceId: string, nodeId: string, rest: object = {}): Draft<StoreObject> {
  return { task: { id, serviceId, nodeId, slot: 1, desiredState: 'running', status: { state: 'running' }, ...rest } }
}
const byZone = { placement: { preferences: [{ spreadDescriptor: 'node.labels.zone' }] } }

test('a move takes a task from the fullest node to the emptiest, counting tasks of all services', async () => {
  assert.equal(await moveOf(['a1', 'a1', 'a2', 'b1']), 'a1 > b2')
  assert.equal(await moveOf(['a1', 'a2', 'b1']), undefined)
  const others = ['a1', 'b1', 'b2'].map((nodeId, i) => running(`o${i}`, 'other', nodeId))
  assert.equal(await moveOf(['a1'], {}, others), 'a1 > a2')
})

test('a move evens out placement preferences first, then the nodes of a branch', async () => {
  assert.equal(await moveOf(['a1', 'a2']), undefined)
  assert.match((await moveOf(['a1', 'a2'], byZone)) ?? '', /^a\d > b\d$/)
  assert.equal(await moveOf(['a1', 'a1', 'b1', 'b2'], byZone), 'a1 > a2')
  const wish = { placement: { preferences: [{ spreadDescriptor: 'node.id in (b2)' }] } }
  assert.equal(await moveOf(['a1'], wish), 'a1 > b2')
  assert.equal(await moveOf(['b2', 'b2'], wish), undefined)
})

test('a move chooses only nodes that pass the filters', async () => {
  const crowd = ['a1', 'a1', 'a1']
  assert.equal(await moveOf(crowd, { placement: { constraints: ['node.labels.zone == a'] } }), 'a1 > a2')
  assert.equal(await moveOf(crowd, { resources: { reservations: { nanoCpus: 1e9 } } }), undefined)
  const keepsAway = { placement: { constraints: ['service.name != s'] } }
  const shy = { service: { id: 'shy', spec: { annotations: { name: 'shy' }, task: keepsAway } } }
  const there = ['a2', 'b1'].map((nodeId, i) => running(`y${i}`, 'shy', nodeId))
  assert.equal(await moveOf(crowd, {}, [shy, ...there]), 'a1 > b2')
})

test('a task that another service is placed next to does not move', async () => {
  const placement = { constraints: ['service.name == s'] }
  const follower = { service: { id: 'f', spec: { annotations: { name: 'f' }, task: { placement } } } }
  assert.equal(await moveOf(['a1', 'a1'], {}, [follower]), undefined)
})
