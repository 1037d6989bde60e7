import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make } from '../../../api/codec/codec.ts'
import type { ApiRole } from '../../../api/dashboard/access.ts'
import { HTTP_INGRESS } from '../../../api/swarm/http/ingress-settings.ts'
import type { IngressObjects } from './status.ts'
import { diagnosableStatus } from './visibility.ts'

test('viewers see routes and problems, but no text that quotes a label, a node or a DNS provider', () => {
  const labels = { 'shoal.http': 'a.test', 'shoal.http.port': '80' }
  const objects: IngressObjects = {
    cluster: make('Cluster', { spec: { annotations: { labels: { [HTTP_INGRESS]: 'true' } } } }),
    services: [
      make('Service', { id: 'web', spec: { annotations: { name: 'web', labels } } }),
      make('Service', { spec: { annotations: { name: 'bad', labels: { ...labels, 'shoal.http.allow': 'secret1' } } } }),
    ],
    statuses: [make('ServiceStatus', { serviceId: 'web', runningTasks: 1 })],
    nodes: [
      make('Node', { status: { state: 'ready' }, description: { httpProblem: 'secret2', httpFaults: ['secret3'] } }),
    ],
    secrets: [
      make('Secret', {
        certificate: { host: 'a.test', failures: 1, nextTryMs: 9, cause: 'provider', error: 'secret4' },
      }),
    ],
  }
  const statusFor = (role: ApiRole) => diagnosableStatus({ caller: { role, via: 'tcp', name: () => '' } }, objects, 0)
  const secretsFor = (role: ApiRole) => [...new Set(JSON.stringify(statusFor(role)).match(/secret\d/g))].sort()
  assert.deepEqual(secretsFor('admin'), ['secret1', 'secret2', 'secret3', 'secret4'])
  assert.deepEqual([secretsFor('viewer'), secretsFor('operator')], [[], []])
  assert.deepEqual(statusFor('viewer').Routes, statusFor('admin').Routes)
  assert.equal(statusFor('viewer').Problems.length, statusFor('admin').Problems.length)
})

test("a deployer's check fails while the ingress is off, or a node does not serve it", () => {
  const problemsOf = (isOn: boolean, httpProblem: string): readonly string[] => {
    const cluster = make('Cluster', { spec: { annotations: { labels: { [HTTP_INGRESS]: String(isOn) } } } })
    const nodes = [make('Node', { status: { state: 'ready' }, description: { httpProblem } })]
    const caller = { role: 'deployer', stacks: ['shop'], via: 'tcp', name: () => '' } as const
    const { Problems } = diagnosableStatus({ caller }, { cluster, nodes, services: [], statuses: [], secrets: [] }, 0)
    return Problems.map(({ Level, Message }) => `${Level}: ${Message}`)
  }
  const notServed = ['error: the HTTP ingress is off, or a node does not serve it']
  assert.deepEqual(problemsOf(true, ''), [])
  assert.deepEqual(problemsOf(false, ''), notServed)
  assert.deepEqual(problemsOf(true, 'a route of another stack'), notServed)
})
