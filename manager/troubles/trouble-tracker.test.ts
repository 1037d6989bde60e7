import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Finding } from './finding.ts'
import { TroubleTracker } from './trouble-tracker.ts'

const AHEAD_MS = 120 * 24 * 3_600_000
const OVERDUE: Finding = {
  ...{ kind: 'backup-failed', key: 'data', subject: { type: 'volume', id: 'data', name: 'data' } },
  ...{ title: 'The backup is overdue', cause: '', remedy: '', holdMs: 10_000 },
}

test('a trouble from a clock that was ahead ends after its hold time', () => {
  const tracker = new TroubleTracker([], 0)
  assert.equal(tracker.update([OVERDUE], AHEAD_MS).length, 1)
  assert.equal(tracker.update([], 5_000).length, 1)
  assert.deepEqual(tracker.update([], 16_000), [])
})
