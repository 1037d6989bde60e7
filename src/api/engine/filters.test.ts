import assert from 'node:assert/strict'
import { test } from 'node:test'
import { checkUntil, untilMs } from './filters.ts'

const NOW_MS = 1_700_000_000_000

test('the filter until takes any Go duration before now', () => {
  assert.deepEqual(
    ['10m', '1h30m', '1.5h', '.5m', '500ms', '2000us', '30s1m', '-10m'].map(text => NOW_MS - untilMs(text, NOW_MS)),
    [600_000, 5_400_000, 5_400_000, 30_000, 500, 2, 90_000, -600_000],
  )
})

test('the filter until takes seconds since the epoch and dates', () => {
  assert.deepEqual(
    ['0', '12', '12.5', '2024-01-02T03:04:05Z', '2024-01-02T03+01:00'].map(text => untilMs(text, NOW_MS)),
    [0, 12_000, 12_500, Date.UTC(2024, 0, 2, 3, 4, 5), Date.UTC(2024, 0, 2, 2)],
  )
})

test("the filter until refuses anything else in dockerd's words", () => {
  for (const text of [
    '',
    '10x',
    '7d',
    'm',
    '1h nonsense',
    'foo 2030',
    '2027-02-30',
    '12/31/2026',
    '1 Jan',
    '2027-13-01',
  ])
    assert.throws(() => untilMs(text, NOW_MS), {
      code: 'invalid-filter',
      message: `failed to parse value as time or duration: "${text}"`,
    })
})

test('a prune takes one valid until', () => {
  checkUntil({ until: ['1h'] })
  assert.throws(() => checkUntil({ until: ['1h', '2h'] }), /more than one until filter specified/)
  assert.throws(() => checkUntil({ until: ['1d'] }), /failed to parse/)
})
