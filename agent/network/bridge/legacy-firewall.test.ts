import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { LegacyRule } from '../../kernel/host-firewalls.ts'
import { dropsForwarded, legacyWarnings } from './legacy-firewall.ts'

function rule(
  verdict: LegacyRule['verdict'],
  more: { from?: string; to?: string; hasOtherConditions?: boolean } = {},
): LegacyRule {
  const { from = '', to = '', hasOtherConditions = false } = more
  return {
    from: { name: from, isInverted: false },
    to: { name: to, isInverted: false },
    hasOtherConditions: hasOtherConditions,
    verdict,
  }
}
const ACCEPTED = [rule('accept', { from: 'shoal0' }), rule('accept', { to: 'shoal0' })]

test('a closed chain of iptables-legacy drops packets that no rule accepts', () => {
  for (const [what, rules, isDropping] of [
    ['an open policy', [rule('accept')], false],
    ['a closed policy', [rule('drop', { hasOtherConditions: true }), rule('drop')], true],
    ['bridges that are accepted', [...ACCEPTED, rule('drop')], false],
    ['one direction only', [...ACCEPTED.slice(0, 1), rule('drop')], true],
    [
      'all bridges by the beginning of their names',
      [rule('accept', { from: 'sh+' }), rule('accept', { to: 'sh+' }), rule('drop')],
      false,
    ],
    ['a drop of other interfaces', [rule('drop', { from: 'eth0', to: 'eth1' }), rule('accept')], false],
    ['replies alone', [rule('accept', { hasOtherConditions: true }), rule('drop')], true],
    ['a chain of the user that drops', [rule(3), rule('accept'), rule('next'), rule('drop')], true],
    ['a chain of the user that returns', [rule(3), rule('accept'), rule('next'), rule('next'), rule('return')], false],
  ] as const)
    assert.equal(dropsForwarded({ rules, forward: 0 }, 'shoal0'), isDropping, what)
})

test('the warning names the bridges and the commands that open the chain', () => {
  const rules = [rule('accept'), ...ACCEPTED, rule('drop')]
  const tables = { filter: (family: 4 | 6) => (family === 4 ? { rules, forward: 1 } : undefined) }
  assert.deepEqual(legacyWarnings(tables, { 4: ['shoal0'], 6: ['shoal0'] }), [])
  assert.deepEqual(legacyWarnings(tables, { 4: [], 6: ['br-1'] }), [])
  const [warning = '', ...more] = legacyWarnings(tables, { 4: ['shoal0', 'br-1'], 6: [] })
  assert.equal(more.length, 0)
  assert.match(warning, /^WARNING: the chain FORWARD of iptables-legacy drops .* on br-1\. Accept it: for i in br-1;/)
  assert.match(warning, /iptables-legacy -I FORWARD -o \$i -j ACCEPT/)
})
