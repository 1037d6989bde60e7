import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { BuildCacheRecord } from '../../src/api/engine/build-request.ts'
import { chooseGarbage, isCollectionDue, limitsOf } from './garbage.ts'

const GIB = 1024 ** 3
const NOW = Date.parse('2026-12-24T00:00:00Z')
const record = (ID: string, gib: number, days: number, more: Partial<BuildCacheRecord> = {}): BuildCacheRecord => ({
  ID,
  Type: 'regular',
  Description: '',
  InUse: false,
  Shared: false,
  Size: gib * GIB,
  CreatedAt: '2026-01-01T00:00:00Z',
  LastUsedAt: new Date(NOW - days * 86_400_000).toISOString(),
  UsageCount: 1,
  ...more,
})
const chosen = (records: readonly BuildCacheRecord[], freeGib = 50): string =>
  chooseGarbage(records, limitsOf(100 * GIB, {}), { nowMs: NOW, freeBytes: freeGib * GIB })
    .map(({ ID }) => ID)
    .join('')

test('old contexts and cache mounts go first, and anything after 60 days', () => {
  const context = { Type: 'source.local' }
  assert.equal(chosen([record('a', 1, 1, context), record('b', 1, 3, context), record('c', 1, 3)]), 'b')
  assert.equal(chosen([record('a', 20, 59), record('b', 5, 61), record('c', 5, 70, { InUse: true })]), 'b')
})

test('the least recently used go while the cache is too large or the disk too full', () => {
  assert.equal(chosen([record('a', 30, 1), record('b', 30, 2), record('c', 30, 3)]), 'c')
  assert.equal(chosen([record('a', 10, 1), record('b', 10, 2), record('c', 10, 3)], 8), 'cb')
  assert.equal(chosen([record('a', 5, 1), record('b', 4, 2)], 0), '', 'the reserved size stays')
  assert.equal(chosen([record('a', 10, 1), record('b', 50, 9, { Shared: true })], 0), '')
})

test('a large cache is collected again after a pause or when the disk has filled, and a small one always', () => {
  const last = { records: 5000, nowMs: NOW, freeBytes: 9 * GIB }
  assert.equal(isCollectionDue(last, { ...last, nowMs: NOW + 1000 }), false)
  assert.equal(isCollectionDue(last, { ...last, nowMs: NOW + 10_000 }), true)
  assert.equal(isCollectionDue(last, { ...last, freeBytes: 8 * GIB }), true)
  assert.equal(isCollectionDue({ ...last, records: 50 }, last), true)
})
