import assert from 'node:assert/strict'
import { test } from 'node:test'
import { untilAligned } from './until-aligned.ts'

test('timers that start at different times fire together, and one that fired early waits a whole period', () => {
  const ends = [999, 1000, 1001, 1500, 1990].map(nowMs => nowMs + untilAligned(nowMs, 1000))
  assert.deepEqual(ends, [2000, 2000, 2000, 2000, 2000])
})
