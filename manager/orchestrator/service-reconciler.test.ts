import assert from 'node:assert/strict'
import test from 'node:test'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import type { Node, Task } from '../../src/api/generated/objects.ts'
import { createTestStore } from '../store/test-store.ts'
import { ServiceReconciler } from './service-reconciler.ts'

const reconciler = new ServiceReconciler({ createId: () => 'x' })
const task = (draft: Draft<Task>): Task =>
  make('Task', {
    id: 't',
    serviceId: 's',
    nodeId: 'n1',
    desiredState: 'running',
    status: { state: 'assigned' },
    ...draft,
  })
const node = (draft: Draft<Node>): Node => make('Node', { id: 'n1', status: { state: 'ready' }, ...draft })

async function keysOf(object: Task, old: Task | undefined): Promise<string[]> {
  const { store } = await createTestStore({
    objects: [
      { node: node({}) },
      { node: node({ id: 'n2', status: { state: 'down' } }) },
      { service: { id: 'u', spec: { annotations: { name: 'u' } }, updateStatus: { state: 'updating' } } },
    ],
  })
  return [
    ...reconciler.keysOf(
      { kind: 'task', action: old === undefined ? 'create' : 'update', object, ...(old && { old }) },
      store.view(),
    ),
  ]
}

test('a first task that advances to running needs no decision', async () => {
  assert.deepEqual(await keysOf(task({}), undefined), [])
  assert.deepEqual(await keysOf(task({ status: { state: 'running' } }), task({})), [])
  assert.deepEqual(await keysOf(task({}), task({ nodeId: '' })), [])
})

test('the end of a task, a changed desired state and a lost node need a decision', async () => {
  assert.deepEqual(await keysOf(task({ status: { state: 'failed' } }), task({})), ['s'])
  assert.deepEqual(await keysOf(task({ desiredState: 'shutdown' }), task({})), ['s'])
  assert.deepEqual(await keysOf(task({ nodeId: 'n2' }), task({ nodeId: '' })), ['s'])
})

test('a new replacement needs a decision, and so does each running task of an updated service', async () => {
  assert.deepEqual(await keysOf(task({ restart: { predecessorId: 'p' } }), undefined), ['s'])
  assert.deepEqual(await keysOf(task({ serviceId: 'u', status: { state: 'running' } }), task({ serviceId: 'u' })), [
    'u',
  ])
})

test('a change of a node needs decisions on the services with tasks there and on all global ones', async () => {
  const { store } = await createTestStore({
    objects: [
      { task: { id: 't', serviceId: 's', nodeId: 'n1' } },
      { task: { id: 'u', serviceId: 'other', nodeId: 'n2' } },
      { service: { id: 'g', spec: { annotations: { name: 'g' }, global: {} } } },
    ],
  })
  const down = node({ status: { state: 'down' } })
  assert.deepEqual(
    [...reconciler.keysOf({ kind: 'node', action: 'update', object: down, old: node({}) }, store.view())],
    ['s', 'g'],
  )
  const keysAfter = (old: Draft<Node>): string[] => [
    ...reconciler.keysOf(
      { kind: 'node', action: 'update', object: node({ spec: {} }), old: node({ spec: {}, ...old }) },
      store.view(),
    ),
  ]
  assert.deepEqual(keysAfter({ status: { state: 'unknown' } }), ['g'], 'it only registers with a new leader')
  for (const old of [down, { spec: { availability: 'drain' } }, { description: { hostname: 'other' } }] as const)
    assert.deepEqual(keysAfter(old), ['s', 'g'])
})

test('the keys are all services, and removed services that still have tasks', async () => {
  const { store } = await createTestStore({
    objects: [{ service: { id: 'a', spec: { annotations: { name: 'a' } } } }, { task: { id: 't', serviceId: 'gone' } }],
  })
  assert.deepEqual([...reconciler.keys(store.view())], ['a', 'gone'])
})
