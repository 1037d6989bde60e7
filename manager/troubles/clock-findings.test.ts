import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make } from '../../src/api/codec/codec.ts'
import { createTestStore } from '../store/test-store.ts'
import { clockFindings } from './clock-findings.ts'

const DAY_MS = 24 * 3_600_000

/** @param clocks for h1, which leads, and further nodes: the days that it is ahead of h1, and that it has jumped */
async function titles(...clocks: readonly (readonly [ahead: number, jump?: number])[]): Promise<readonly string[]> {
  const ids = clocks.map((_, at) => `h${at + 1}`)
  const objects = ids.map(id => ({ node: { id, description: { hostname: id }, status: { state: 'ready' as const } } }))
  const { store } = await createTestStore({ objects })
  const reports = clocks.map(([ahead, jump = 0], at) => {
    return [`h${at + 1}`, make('NodeReport', { clock: { aheadMs: ahead * DAY_MS, jumpMs: jump * DAY_MS } })] as const
  })
  const findings = clockFindings({ view: store.view(), nowMs: 0, open: new Map() }, new Map(reports))
  return findings.map(({ title, figure }) => `${title} ${figure}`)
}

test('the majority decides whose clock is wrong', async () => {
  assert.deepEqual(await titles([0], [0], [3]), ['The clock of h3 is ahead by 3 days'])
  assert.deepEqual(await titles([0], [3], [3]), ['The clock of h1 is behind by 3 days'])
})

test('of two nodes, the one whose clock has jumped is named', async () => {
  assert.deepEqual(await titles([0, 120], [-120]), ['The clock of h1 is ahead by 120 days'])
})

test('a node that was off for long is no trouble if another agrees with it', async () => {
  assert.deepEqual(await titles([0], [0, 60]), [])
})

test('a single server reports a jump back or far ahead, but not a holiday', async () => {
  assert.deepEqual(await titles([0, -30]), ['The clock of h1 has jumped back by 30 days'])
  assert.deepEqual(await titles([0, 120]), ['The clock of h1 has jumped ahead by 120 days'])
  assert.deepEqual(await titles([0, 10]), [])
})
