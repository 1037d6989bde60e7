import assert from 'node:assert/strict'
import test from 'node:test'
import type { Draft } from '../../src/api/codec/codec.ts'
import type { StoreObject, Task } from '../../src/api/generated/objects.ts'
import { createTestStore } from '../store/test-store.ts'
import { explainPlacement } from './explain-placement.ts'

const GIB = 2 ** 30

const node = (id: string, rest: object = {}): Draft<StoreObject> => ({
  node: {
    id,
    status: { state: 'ready' },
    spec: { annotations: { labels: { disk: 'hdd' } } },
    description: { hostname: `host-${id}`, resources: { nanoCpus: 2e9, memoryBytes: 4 * GIB } },
    ...rest,
  },
})
const task = (id: string, rest: Draft<Task>): Draft<StoreObject> => ({
  task: { id, serviceId: 's', slot: 1, desiredState: 'running', ...rest },
})
const reservations = { nanoCpus: 5e8, memoryBytes: 3 * GIB }

async function explained(id: string, ...objects: Draft<StoreObject>[]) {
  const view = (await createTestStore({ objects })).store.view()
  const { summary, nodes } = explainPlacement(view, view.get('task', id))
  return { summary, nodes: Object.fromEntries(nodes.map(({ nodeId, lacks }) => [nodeId, lacks])) }
}

test('the explanation lists everything that each node lacks, with amounts', async () => {
  const wanted = { resources: { reservations }, placement: { constraints: ['node.labels.disk == ssd'] } }
  const { summary, nodes } = await explained(
    't',
    node('a', { status: { state: 'down' } }),
    node('b'),
    node('c', { spec: { annotations: { labels: { disk: 'ssd' } } } }),
    task('r', { nodeId: 'b', status: { state: 'running' }, spec: { resources: { reservations } } }),
    task('t', { status: { state: 'pending', err: 'no suitable node (…)' }, spec: wanted }),
  )
  assert.equal(summary, 'waits for a node: no suitable node (…)')
  assert.deepEqual(nodes['a'], [
    { filter: 'ready', reason: 'state down' },
    { filter: 'constraints', reason: "node.labels.disk == ssd: the node has 'hdd'" },
  ])
  assert.deepEqual(nodes['b'], [
    { filter: 'resources', reason: 'memory: 3GiB wanted, 1GiB free', wanted: 3 * GIB, free: GIB },
    { filter: 'constraints', reason: "node.labels.disk == ssd: the node has 'hdd'" },
  ])
  assert.deepEqual(nodes['c'], [])
})

test('the explanation for a placed task does not count its own resources', async () => {
  const { summary, nodes } = await explained(
    't',
    node('a'),
    task('t', { nodeId: 'a', status: { state: 'preparing' }, spec: { resources: { reservations } } }),
  )
  assert.equal(summary, 'waits for host-a to have its image, networks and volumes')
  assert.deepEqual(nodes, { a: [] })
})

test('a constraint that the service no longer has does not keep its running task on the node', async () => {
  const placement = { constraints: ['node.hostname == host-a'] }
  const { nodes } = await explained(
    't',
    node('a'),
    node('b'),
    { service: { id: 's', specVersion: 2, spec: { annotations: { name: 'pinned' }, task: {} } } },
    task('t', { nodeId: 'a', specVersion: 1, status: { state: 'running' }, spec: { placement } }),
  )
  assert.deepEqual(nodes, { a: [], b: [] })
})
