import assert from 'node:assert/strict'
import { test } from 'node:test'
import { MemoryLogger } from '../../../src/platform/log/memory-logger.ts'
import { FakeNetworkKernel } from '../../kernel/fake-network-kernel.ts'
import type { NftObject } from '../../kernel/nft.ts'
import { forwardTable, type ForwardChain } from './forward-chains.ts'
import { explainRefusal } from './nft-needs.ts'
import { OtherFirewalls } from './other-firewalls.ts'

type Statement = Readonly<Record<string, unknown>>
const COUNTER = { counter: { packets: 0, bytes: 0 } }
const DROP = { drop: null }
const REJECT = { xt: { type: 'target', name: 'REJECT' } }
const MATCH = { match: { op: '==', left: { meta: { key: 'iifname' } }, right: 'eth0' } }
const jump = (target: string): Statement => ({ jump: { target } })

/** A table as nftables lists it; `forward` is its base chain. */
function table(
  chains: Readonly<Record<string, readonly (readonly Statement[])[]>>,
  policy = 'accept',
): readonly NftObject[] {
  const place = { family: 'ip', table: 'filter' }
  let handle = 0
  return Object.entries(chains).flatMap(([name, rules]) => [
    { chain: { ...place, name, ...(name === 'forward' ? { type: 'filter', hook: 'forward', policy } : {}) } },
    ...rules.map(expr => ({ rule: { ...place, chain: name, handle: ++handle, expr } })),
  ])
}
function forwardOf(objects: readonly NftObject[]): ForwardChain {
  const [chain] = forwardTable('ip', 'filter', objects).chains
  assert.ok(chain)
  return chain
}

test('the dropping rule or policy of a forward chain is found', () => {
  const cases: readonly [string, readonly NftObject[], boolean, number | undefined][] = [
    ['policy', table({ forward: [[MATCH, DROP]] }, 'drop'), true, undefined],
    ['nothing drops', table({ forward: [[MATCH, DROP]] }), false, undefined],
    [
      'last rule',
      table({
        forward: [
          [MATCH, { accept: null }],
          [COUNTER, DROP],
        ],
      }),
      true,
      2,
    ],
    ['extension of iptables', table({ forward: [[COUNTER, REJECT]] }), true, 1],
    [
      'a condition of iptables',
      table({ forward: [[{ xt: { type: 'match', name: 'limit' } }, DROP]] }),
      false,
      undefined,
    ],
    [
      'by way of others',
      table({ forward: [[jump('a')], [DROP]], a: [[{ goto: { target: 'b' } }]], b: [[REJECT]] }),
      true,
      1,
    ],
    ['a chain returns', table({ forward: [[jump('a')], [DROP]], a: [[{ return: null }], [DROP]] }), true, 2],
    ['accepted before', table({ forward: [[COUNTER, { accept: null }], [DROP]] }, 'drop'), false, 1],
  ]
  for (const [name, objects, isDropping, dropsBy] of cases) {
    const chain = forwardOf(objects)
    assert.deepEqual([chain.isDropping, chain.dropsBy], [isDropping, dropsBy], name)
  }
})

test('the jump to our chain comes right before the drop, and is not taken for a rule of others', () => {
  const own = jump('SHOAL-FORWARD')
  const rest = { 'SHOAL-FORWARD': [[{ accept: null }]] }
  assert.equal(forwardOf(table({ forward: [[MATCH, DROP], [own], [DROP]], ...rest })).isJumpInPlace, true)
  assert.equal(forwardOf(table({ forward: [[MATCH, DROP], [own]], ...rest }, 'drop')).isJumpInPlace, true)
  for (const forward of [[[own], [MATCH, DROP], [DROP]], [[DROP], [own]], [[own], [own], [DROP]], [[DROP]]])
    assert.equal(forwardOf(table({ forward, ...rest })).isJumpInPlace, false)
})

test('a firewall that cannot be changed causes a warning with the remedy', async () => {
  const kernel = new FakeNetworkKernel()
  const logger = new MemoryLogger()
  const others = new OtherFirewalls(kernel, { families: [4], logger })
  const objects = table({ forward: [] }, 'drop')
  kernel.foreignRules.push(...objects)
  const chains = objects.flatMap(({ chain }) => chain ?? [])
  await others.open(chains, ['shoal0'], { isNew: true })
  assert.deepEqual(others.warnings(['shoal0']), [])
  assert.match(kernel.nftRuns.at(-1)?.commands ?? '', /SHOAL-FORWARD iifname "shoal0" counter accept\n/)
  kernel.nft.run = async () => Promise.reject(new Error('Operation not permitted'))
  await others.open(chains, ['shoal0'], { isNew: true })
  assert.match(others.warnings(['shoal0'])[0] ?? '', /"ip filter" drops .* Accept there .* shoal0/)
})

test('an error of an incomplete nftables names the missing kernel module', async () => {
  const kernel = new FakeNetworkKernel()
  const failure = new Error('a hundred lines')
  assert.equal(await explainRefusal(kernel, failure), failure)
  kernel.nft.run = async (_, commands) => (commands.includes('type nat') ? Promise.reject(failure) : '')
  const explained = await explainRefusal(kernel, failure)
  assert.match(String(explained), /the kernel module nft_chain_nat is needed .* "iptables"/)
})
