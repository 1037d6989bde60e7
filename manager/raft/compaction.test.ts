import assert from 'node:assert/strict'
import test from 'node:test'
import { compactionPoint, type CompactedLog } from './compaction.ts'

/** A log that begins at index 1, with entries of one size. */
function logOf(count: number, bytes: number): CompactedLog {
  const data = new Uint8Array(bytes)
  return {
    entryBytes: count * bytes,
    firstIndex: () => 1,
    entries: index => [{ type: 'normal', term: 1, index, data }],
  }
}

test('a log that grows slowly is compacted after some minutes, if half of it can go', () => {
  const point = (count: number, ageMs: number): number | undefined =>
    compactionPoint(logOf(count, 1000), count, { kept: 500, isStart: false, ageMs })
  assert.equal(point(1200, 60_000), undefined)
  assert.equal(point(900, 600_000), undefined)
  assert.equal(point(1200, 600_000), 700)
})
