import assert from 'node:assert/strict'
import { test } from 'node:test'
import { apiTimeMs } from './api-time.ts'

test('a timestamp is a number of seconds, with or without a fraction, or RFC 3339', () => {
  assert.deepEqual(
    [apiTimeMs('12', 'since'), apiTimeMs('12.5', 'since'), apiTimeMs('2024-01-02T03:04:05Z', 'since')],
    [12_000, 12_500, Date.UTC(2024, 0, 2, 3, 4, 5)],
  )
  assert.throws(() => apiTimeMs('10m', 'since'), { code: 'bad-parameter' })
})
