import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make } from '../src/api/codec/codec.ts'
import type { PortCheck } from '../src/api/generated/ports.ts'
import { CAPABILITY, capabilityFor } from '../src/api/swarm/capability.ts'
import { checkPorts, listJoinPorts } from './port-check.ts'
import { createTestStore } from './store/test-store.ts'

const portsOf = (publishedPort: number) =>
  ({ ports: [{ protocol: 'tcp', publishMode: 'ingress', publishedPort }] }) as const

async function check(port: number): Promise<PortCheck & { readonly asked: readonly string[] }> {
  const nodes = { current: CAPABILITY, old: capabilityFor('port-surveys') - 1 }
  const { store } = await createTestStore({
    objects: [
      ...Object.entries(nodes).map(([id, capability]) => ({ node: { id, description: { hostname: id, capability } } })),
      { service: { id: 'web', spec: { annotations: { name: 'web' } }, endpoint: portsOf(8080) } },
    ],
  })
  const asked: string[] = []
  const services = [make('ServiceSpec', { endpoint: portsOf(port) })]
  const result = await checkPorts(
    store.view(),
    { services, nodeId: '' },
    {
      surveyPorts: async ports => {
        asked.push(...ports.keys())
        return new Map(asked.map(id => [id, []]))
      },
    },
  )
  return { ...result, asked }
}

test('a node of an older version is not asked, and is listed as unchecked', async () => {
  assert.deepEqual(await check(9090), { conflicts: [], unchecked: ['old'], asked: ['current'] })
})

test('no node is asked about a port that the cluster has already', async () => {
  assert.deepEqual(await check(8080), { conflicts: [], unchecked: [], asked: [] })
})

test("the cluster's ports are listed only for a join token", async () => {
  const { store } = await createTestStore()
  for (const token of ['', 'SWMTKN-1-wrong'])
    assert.throws(() => listJoinPorts(store.view(), token), { code: 'join-token-needed' })
})
