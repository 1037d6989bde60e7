import assert from 'node:assert/strict'
import test from 'node:test'
import type { Draft } from '../../src/api/codec/codec.ts'
import type { StoreObject } from '../../src/api/generated/objects.ts'
import { createTestStore } from '../store/test-store.ts'
import { planPlacements } from './plan-placements.ts'

interface ServiceDraft {
  readonly constraints?: string[]
  readonly preferences?: string[]
  readonly labels?: Record<string, string>
  /** Nodes that already have a task of the service. */
  readonly on?: string[]
  /** Number of tasks to place. */
  readonly pending?: number
}

function service(id: string, { constraints = [], preferences = [], labels = {}, on = [], pending = 0 }: ServiceDraft) {
  const spec = {
    placement: { constraints, preferences: preferences.map(spreadDescriptor => ({ spreadDescriptor })) },
  }
  const draft = (name: string, rest: object): Draft<StoreObject> => ({
    task: { id: `${id}-${name}`, serviceId: id, desiredState: 'running', spec, ...rest },
  })
  return [
    { service: { id, spec: { annotations: { name: id, labels }, task: spec, replicated: { replicas: 1 } } } },
    ...on.map((nodeId, i) => draft(`r${i}`, { nodeId, status: { state: 'running' } })),
    ...Array.from({ length: pending }, (_, i) => draft(`p${i}`, { slot: i + 1, status: { state: 'pending' } })),
  ] satisfies Draft<StoreObject>[]
}

/** The node of each pending task, or the reason for none, among four nodes in two zones: a1, a2, b1, b2. */
async function placed(...services: readonly Draft<StoreObject>[][]): Promise<Record<string, string>> {
  const nodes = ['a1', 'a2', 'b1', 'b2'].map((id): Draft<StoreObject> => ({
    node: { id, status: { state: 'ready' }, spec: { annotations: { labels: { zone: id.slice(0, 1) } } } },
  }))
  const { store } = await createTestStore({ objects: [...nodes, ...services.flat()] })
  return Object.fromEntries(
    planPlacements(store.view(), 0).placements.map(placement => [
      placement.taskId,
      placement.kind === 'assign' ? placement.nodeId : placement.kind === 'explain' ? placement.err : placement.kind,
    ]),
  )
}

test('a task is placed next to the service that it names, also if both are placed in the same plan', async () => {
  const web = service('a-web', { constraints: ['service.name == cache'], pending: 2 })
  assert.deepEqual(await placed(web, service('cache', { on: ['b1'] })), { 'a-web-p0': 'b1', 'a-web-p1': 'b1' })
  const both = await placed(web, service('cache', { pending: 1 }))
  assert.equal(both['a-web-p0'], both['cache-p0'])
})

test('a task is placed away from services by name and by label, in any order of their placement', async () => {
  const labels = { tier: 'database' }
  const constraints = ['service.labels.tier != database']
  const others = service('db1', { labels, on: ['a1', 'a2', 'b1'] })
  assert.deepEqual(await placed(others, service('db2', { labels, constraints, pending: 2 })), {
    'db2-p0': 'b2',
    'db2-p1': 'no suitable node (service.labels.tier != database not satisfied on 4 nodes)',
  })
  const shy = service('shy', { constraints: ['service.name not in (noisy*)'], on: ['a1', 'a2', 'b1', 'b2'] })
  assert.deepEqual(await placed(shy, service('noisy1', { pending: 1 })), {
    'noisy1-p0': 'no suitable node (kept away by other services on 4 nodes)',
  })
})

test('affinity to a service can apply to all nodes with the same value of a label', async () => {
  const near = service('web', { constraints: ['service.name == cache within node.labels.zone'], pending: 2 })
  const nodes = Object.values(await placed(service('cache', { on: ['b1'] }), near))
  assert.deepEqual(nodes.sort(), ['b1', 'b2'])
  const apart = service('db', { constraints: ['service.name != db within node.labels.zone'], pending: 3 })
  const outcome = Object.values(await placed(apart))
  assert.deepEqual(
    outcome
      .slice(0, 2)
      .map(id => id.slice(0, 1))
      .sort(),
    ['a', 'b'],
  )
  assert.match(outcome[2] ?? '', /^no suitable node \(service.name != db within node.labels.zone not satisfied/)
})

test('a service can keep its tasks together: the first one is placed on any node', async () => {
  const together = service('pack', { constraints: ['service.name == pack'], pending: 3 })
  assert.equal(new Set(Object.values(await placed(together))).size, 1)
})

test('constraints within a stack can use the short names of services', async () => {
  const labels = { 'com.docker.stack.namespace': 'shop' }
  const web = service('shop_web', { labels, constraints: ['service.name == cache'], pending: 1 })
  assert.deepEqual(await placed(web, service('shop_cache', { labels, on: ['b2'] })), { 'shop_web-p0': 'b2' })
  assert.match(
    (await placed(web, service('shop_cache', { on: ['b2'] })))['shop_web-p0'] ?? '',
    /there is no such service/,
  )
})

test('tasks show that their services wait for each other, or for one that does not exist', async () => {
  const ring = await placed(
    service('a', { constraints: ['service.name == b'], pending: 1 }),
    service('b', { constraints: ['service.name == c'], pending: 1 }),
    service('c', { constraints: ['service.name == a'], pending: 1 }),
    service('d', { constraints: ['service.name == a'], pending: 1 }),
    service('e', { constraints: ['service.name == nobody'], pending: 1 }),
  )
  assert.equal(
    ring['a-p0'],
    'no suitable node (service.name == b not satisfied on 4 nodes: a waits for b waits for c waits for a)',
  )
  assert.equal(ring['d-p0'], 'no suitable node (service.name == a not satisfied on 4 nodes)')
  assert.match(ring['e-p0'] ?? '', /there is no such service/)
})

test('a constraint as a placement preference fills matching nodes first, then the others', async () => {
  const cache = service('cache', { on: ['b1'] })
  const soft = (preference: string, constraints: string[] = []) =>
    service('web', { preferences: [preference], constraints, pending: 1 })
  assert.deepEqual(await placed(cache, soft('service.name == cache')), { 'web-p0': 'b1' })
  assert.deepEqual(await placed(cache, soft('service.name == cache', ['node.id != b1', 'node.labels.zone == b'])), {
    'web-p0': 'b2',
  })
  assert.deepEqual(await placed(cache, soft('node.id in (b2)')), { 'web-p0': 'b2' })
  const crowd = service('crowd', { on: ['a1', 'a2', 'b1'] })
  assert.deepEqual(await placed(crowd, soft('service.name != crowd')), { 'web-p0': 'b2' })
})
