import assert from 'node:assert/strict'
import test from 'node:test'
import { createTestStore } from '../store/test-store.ts'
import { serviceStatusOf } from './service-statuses.ts'

test('a global service wants one task for each node, also while a node runs two', async () => {
  const tasks = ['n1', 'n1', 'n2'].map((nodeId, at) => ({
    task: { id: `t${at}`, serviceId: 's', nodeId, desiredState: 'running' } as const,
  }))
  const { store } = await createTestStore({ objects: [{ service: { id: 's', spec: { global: {} } } }, ...tasks] })
  assert.equal(serviceStatusOf(store.view(), 's').desiredTasks, 2)
})
