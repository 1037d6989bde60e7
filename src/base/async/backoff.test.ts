import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Backoff } from './backoff.ts'

test('a backoff grows to its limit, and starts small again after a success', () => {
  const backoff = new Backoff({ baseMs: 100, maxMs: 8_000, random: { next: () => 1 } as never })
  assert.deepEqual(
    Array.from({ length: 8 }, () => backoff.next()),
    [100, 300, 700, 1_500, 3_100, 6_300, 8_000, 8_000],
  )
  backoff.reset()
  assert.equal(backoff.next(), 100)
})
