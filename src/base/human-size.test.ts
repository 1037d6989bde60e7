import assert from 'node:assert/strict'
import { test } from 'node:test'
import { humanSize, parseBytes } from './human-size.ts'

test('sizes are rounded to the requested digits, in the largest unit that fits', () => {
  assert.deepEqual(
    [
      humanSize(0, 3),
      humanSize(999, 3),
      humanSize(1_000, 4),
      humanSize(4_213_000, 3),
      humanSize(4_213_000, 4),
      humanSize(2e18, 3),
    ],
    ['0B', '999B', '1kB', '4.21MB', '4.213MB', '2000PB'],
  )
})

test('sizes are parsed with their units', () => {
  assert.deepEqual(['100', '64M', '1.5g', '10kb', 'x'].map(parseBytes), [
    100,
    64 * 2 ** 20,
    1.5 * 2 ** 30,
    10_240,
    undefined,
  ])
})
