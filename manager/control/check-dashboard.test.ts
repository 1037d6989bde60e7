import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make } from '../../src/api/codec/codec.ts'
import { DASHBOARD_HOST, DASHBOARD_SECRET, readDashboard } from '../../src/api/swarm/http/dashboard-route.ts'
import { ACME_DIRECTORY, HTTP_INGRESS, HTTP_NODES } from '../../src/api/swarm/http/ingress-settings.ts'
import type { Labels } from '../../src/api/swarm/labels/label-values.ts'
import { createTestStore } from '../store/test-store.ts'
import { checkDashboard } from './check-dashboard.ts'

const ON = { [HTTP_INGRESS]: 'true', [ACME_DIRECTORY]: 'https://acme.test', [DASHBOARD_HOST]: 'shoal.example.test' }
const clusterOf = (labels: Labels) => make('Cluster', { id: 'c', spec: { annotations: { name: 'default', labels } } })

/** In a cluster with a worker of 0.1.0. */
async function change(before: Labels, wanted: Labels): Promise<void> {
  const { store } = await createTestStore()
  await store.update(tx => {
    tx.create('cluster', clusterOf(before))
    tx.create('node', make('Node', { id: 'n', role: 'worker', description: { hostname: 'tern', capability: 3 } }))
  })
  checkDashboard(store.view(), clusterOf(wanted))
}

test('the name of the dashboard is read as people type it, and is one name', () => {
  for (const text of [' Shoal.Example.test. ', 'https://shoal.example.test/'])
    assert.deepEqual(readDashboard({ [DASHBOARD_HOST]: text }), { host: 'shoal.example.test', secret: '' })
  for (const text of ['*.example.test', '192.0.2.1', 'a.test,b.test', 'a.test/x', 'a.test:8443', 'http://a.test'])
    assert.throws(() => readDashboard({ [DASHBOARD_HOST]: text }), /host name such as/, text)
})

test('the dashboard needs its secret and new ingress nodes, and the ingress can always be turned off', async () => {
  await assert.rejects(change({}, ON), /needs Shoal 0\.2\.0 or later .* upgrade tern/)
  await change({}, { ...ON, [HTTP_NODES]: 'edge' })
  await assert.rejects(change(ON, { ...ON, [DASHBOARD_SECRET]: 'own' }), /secret own does not exist/)
  await change(ON, { ...ON, [HTTP_INGRESS]: 'false' })
})
