import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ApiClient } from '../client/api-client.ts'
import { downgradeProblems } from './check-downgrade.ts'

test('a worker is not downgraded to a version whose ingress would drop the routes of a service', async () => {
  const service = { ID: 's', Spec: { Name: 'web', Labels: { 'shoal.http.assets': '7d' } } }
  const api = { get: async (path: string) => (path === '/services' ? [service] : []) } as unknown as ApiClient
  const problems = (to: string) => downgradeProblems(api, [{ nodeId: 'worker', from: '0.6.0', to: async () => to }])
  assert.match((await problems('0.5.0')).join(), /^web has the label shoal.http.assets, so 0.5.0 would not serve its/)
  assert.deepEqual(await problems('0.6.1'), [])
})
