import assert from 'node:assert/strict'
import { test } from 'node:test'
import { humanSize, parseBinaryQuantity, parseBinarySize, parseDecimalSize } from './human-size.ts'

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

test('sizes are parsed in units of 1024 or of 1000, whatever the suffix says', () => {
  const texts = ['100', '32.9', '64M', '1.5g', '10kb', '1.5 kB', '2KiB', '2Ki', '.5k', '1.k', '1T', '1p']
  assert.deepEqual(texts.map(parseBinarySize), [
    100,
    32,
    2 ** 26,
    1.5 * 2 ** 30,
    10_240,
    1536,
    2048,
    2048,
    512,
    1024,
    2 ** 40,
    2 ** 50,
  ])
  assert.deepEqual(texts.map(parseDecimalSize), [100, 32, 64e6, 1.5e9, 10_000, 1500, 2000, 2000, 500, 1000, 1e12, 1e15])
})

test('other texts are no sizes', () => {
  for (const text of ['', 'x', 'k', '.', '-1', '-0', '1.2.3', '32bm', '32 m b', '1e'])
    assert.deepEqual([parseBinarySize(text), parseDecimalSize(text)], [undefined, undefined], text)
})

test('a quantity keeps its sign and its fraction', () => {
  assert.deepEqual(['0.5', '-2k', 'x'].map(parseBinaryQuantity), [0.5, -2048, undefined])
})
