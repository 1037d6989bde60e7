import assert from 'node:assert/strict'
import test from 'node:test'
import { adoptRestoredState } from './restored-cluster.ts'
import { createTestStore } from './store/test-store.ts'

test('a trial restore leaves out channels, schedules and certificate orders, and a real one keeps them', async () => {
  for (const isTrial of [false, true]) {
    const { store } = await createTestStore({
      objects: [
        {
          cluster: {
            id: 'c',
            spec: { annotations: { name: 'default', labels: { 'shoal.http.acme-directory': 'x' } } },
          },
        },
        { resource: { id: 'alert-channel/pulse', type: 'alert-channel', name: 'pulse' } },
        { resource: { id: 'token/ci', type: 'token', name: 'ci' } },
        { service: { id: 's', spec: { annotations: { name: 'job', labels: { 'swarm.cronjob.enable': 'true' } } } } },
        {
          volume: {
            id: 'v',
            spec: { annotations: { name: 'data', labels: { 'shoal.volume.backup.schedule': '@daily' } } },
          },
        },
      ],
    })
    await adoptRestoredState(store, { nodeId: 'new', nowMs: 1, availability: 'active', workerGraceMs: 0, isTrial })
    const view = store.view()
    const labels = (['cluster', 'service', 'volume'] as const).flatMap(kind =>
      Object.keys(view.list(kind)[0]?.spec?.annotations?.labels ?? {}),
    )
    assert.deepEqual(
      [labels.length, view.list('resource').map(({ name }) => name)],
      isTrial ? [0, ['ci']] : [3, ['pulse', 'ci']],
    )
  }
})
