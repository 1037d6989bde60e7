import assert from 'node:assert/strict'
import { test } from 'node:test'
import { AdaptiveElectionTimeout } from './ticker.ts'

function after(...delaysMs: readonly number[]): AdaptiveElectionTimeout {
  const patience = new AdaptiveElectionTimeout()
  for (const lateMs of delaysMs) patience.note({ lateMs, timeoutMs: 1_000, nowMs: 0 })
  return patience
}

test('the timeout is four times the longest near miss, and four times the configured one at most', () => {
  assert.deepEqual(
    [after(-200, 250), after(300), after(700, 300), after(300, 1_900)].map(patience => patience.factor(0)),
    [1, 2, 3, 4],
  )
})

test('an outage does not stretch the timeout', () => {
  assert.equal(after(1_500).factor(0), 1)
})

test('the timeout returns to the configured one 30 s after the last near miss', () => {
  assert.deepEqual([after(900).factor(29_999), after(900).factor(30_000)], [4, 1])
})
