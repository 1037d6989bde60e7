import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createTestStore } from '../../../../manager/store/test-store.ts'
import { NO_INVENTORIES } from '../../../../manager/store/volume-inventories.ts'
import { forecastLoss } from './forecast-loss.ts'

test('a node that has yet to register after an election still costs its services', async () => {
  const { store } = await createTestStore({
    objects: [
      { node: { id: 'a', role: 'manager', status: { state: 'unknown' } } },
      { service: { id: 's', spec: { annotations: { name: 'web' }, replicated: { replicas: 1 } } } },
      {
        task: { id: 't', serviceId: 's', slot: 1, nodeId: 'a', desiredState: 'running', status: { state: 'running' } },
      },
    ],
  })
  const leader = { nodeId: 'a', nowMs: 0, inventories: NO_INVENTORIES, failovers: undefined }
  const { services } = store.rehearse(tx => forecastLoss(tx, 'a', leader))
  assert.deepEqual(
    services.map(({ name, replicas, remaining }) => [name, replicas, remaining]),
    [['web', 1, 0]],
  )
})
