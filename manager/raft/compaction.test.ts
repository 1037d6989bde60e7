import assert from 'node:assert/strict'
import test from 'node:test'
import { compactionPoint, mayFlushBehind, type CompactedLog } from './compaction.ts'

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

test('the log of a large state grows longer, and keeps more for slow followers', () => {
  const point = (mib: number, objectCount: number): number | undefined =>
    compactionPoint(logOf(mib, 2 ** 20), mib, { isStart: false, ageMs: 0, objectCount })
  assert.equal(point(24, 19_999), 24 - 8)
  assert.equal(point(143, 1_000_000), undefined)
  assert.equal(point(144, 1_000_000), 144 - 48)
})

test('only a large state is flushed behind the log, and only up to twice the limit', () => {
  assert.equal(mayFlushBehind(logOf(24, 2 ** 20), 19_999), false)
  assert.equal(mayFlushBehind(logOf(287, 2 ** 20), 1_000_000), true)
  assert.equal(mayFlushBehind(logOf(288, 2 ** 20), 1_000_000), false)
})
