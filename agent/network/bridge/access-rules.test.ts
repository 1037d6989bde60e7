import assert from 'node:assert/strict'
import test from 'node:test'
import { accessRules } from './access-rules.ts'

const NONE = { bridges: [], ports: [], ingress: [] }

test('a range of ports with the same sources takes one rule, which closes the other family', () => {
  const port = { protocol: 'tcp', address: '172.18.0.2', hostIp: '', sources: ['192.0.2.9/24'] } as const
  const ingress = [8000, 8001, 8002].map(number => ({ ...port, port: number }))
  const drops = accessRules({ ...NONE, ingress }, [4, 6]).match(/th dport.*drop/g)
  assert.deepEqual(drops, [
    'th dport { 8000, 8001, 8002 } meta l4proto tcp ip saddr != { 192.0.2.0/24 } fib daddr type local drop',
    'th dport { 8000, 8001, 8002 } meta l4proto tcp fib daddr type local drop',
  ])
})
