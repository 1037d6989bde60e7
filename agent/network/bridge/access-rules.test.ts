import assert from 'node:assert/strict'
import test from 'node:test'
import { accessRules } from './access-rules.ts'

const NONE = { bridges: [], ports: [], ingress: [] }

test('what a node reports as its address reaches the rules only if it is one', () => {
  const nodes = ['10.0.0.2', '10.0.0.3 } accept; flush ruleset', '0.0.0.0/0', '10.0.0.4/x', '']
  const rules = accessRules({ ...NONE, cluster: { udp: [4789], tcp: [], nodes } }, [4])
  assert.match(rules, /own_sources udp dport \{ 4789 \} ip saddr != \{ 10\.0\.0\.2 \} .*drop/)
})

test('a range of ports with the same sources takes one rule, which closes the other family', () => {
  const port = { protocol: 'tcp', address: '172.18.0.2', hostIp: '', sources: ['192.0.2.9/24'] } as const
  const ingress = [8000, 8001, 8002].map(number => ({ ...port, port: number }))
  const drops = accessRules({ ...NONE, ingress }, [4, 6]).match(/th dport.*drop/g)
  assert.deepEqual(drops, [
    'th dport { 8000, 8001, 8002 } meta l4proto tcp ip saddr != { 192.0.2.0/24 } fib daddr type local drop',
    'th dport { 8000, 8001, 8002 } meta l4proto tcp fib daddr type local drop',
  ])
})
