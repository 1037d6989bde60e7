import assert from 'node:assert/strict'
import test from 'node:test'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import type { Node, Service, Task } from '../../src/api/generated/objects.ts'
import { createTestStore } from '../store/test-store.ts'
import { resumeTasks } from './resume-tasks.ts'

/** Time of the store's initial writes. */
const WRITTEN_MS = 1_700_000_000_000

interface Case {
  readonly node?: Draft<Node>
  readonly service?: Draft<Service>
  readonly old?: Draft<Task>
  /** The replacement. */
  readonly next?: Draft<Task>
}

/** Desired states after the node has returned: of the task on it, and of its replacement. */
async function afterReturn({ node, service, old, next }: Case): Promise<readonly (string | undefined)[]> {
  const slot = { serviceId: 's', slot: 1 }
  const { store } = await createTestStore({
    objects: [
      { node: make('Node', { id: 'n1', status: { state: 'down' }, downSinceMs: WRITTEN_MS - 1, ...node }) },
      { service: make('Service', { id: 's', spec: { replicated: { replicas: 1 } }, ...service }) },
      {
        task: make('Task', {
          ...{ id: 'old', nodeId: 'n1', desiredState: 'shutdown', status: { state: 'running' } },
          ...slot,
          ...old,
        }),
      },
      { task: make('Task', { id: 'next', desiredState: 'running', status: { state: 'pending' }, ...slot, ...next }) },
    ],
  })
  await store.update(tx => {
    const away = tx.get('node', 'n1')
    if (away !== undefined) resumeTasks(tx, away)
  })
  return ['old', 'next'].map(id => store.view().get('task', id)?.desiredState)
}

test('a task that still runs on a returning node is kept, and its replacement is removed', async () => {
  assert.deepEqual(await afterReturn({}), ['running', 'remove'])
  assert.deepEqual(await afterReturn({ next: { nodeId: 'n2', status: { state: 'preparing' } } }), ['running', 'remove'])
  const inGlobal = { service: { spec: { global: {} } }, old: { slot: 0 }, next: { slot: 0, nodeId: 'n2' } }
  assert.deepEqual(await afterReturn(inGlobal), ['running', 'running'])
})

test("a returning node's task stops if its replacement runs, its spec changed or the node is drained", async () => {
  const left = ['shutdown', 'running']
  assert.deepEqual(await afterReturn({ next: { nodeId: 'n2', status: { state: 'running' } } }), left)
  assert.deepEqual(await afterReturn({ service: { specVersion: 7, spec: { task: { forceUpdate: 1 } } } }), left)
  assert.deepEqual(await afterReturn({ node: { spec: { availability: 'drain' } } }), left)
})

test('a task that had ended, or was to stop, before its node went down is not resumed', async () => {
  const left = ['shutdown', 'running']
  assert.deepEqual(await afterReturn({ node: { downSinceMs: WRITTEN_MS + 1 } }), left)
  assert.deepEqual(await afterReturn({ old: { status: { state: 'failed' } } }), left)
})
