import assert from 'node:assert/strict'
import { test } from 'node:test'
import { bucketOf, mergeHistograms, percentileMs, type Histogram } from './response-times.ts'

const histogramOf = (ms: number, count: number): Histogram => [...new Array<number>(bucketOf(ms)).fill(0), count]

test('a percentile of merged histograms is within a tenth of the real one', () => {
  for (let ms = 1; ms < 65_000; ms = Math.ceil(ms * 1.03)) {
    const times = [histogramOf(0, 94), histogramOf(ms, 1), histogramOf(100_000, 5)].reduce(mergeHistograms)
    assert.ok(Math.abs((percentileMs(times, 0.95) ?? 0) / ms - 1) < 0.1, `${ms} ms`)
  }
  assert.equal(percentileMs([], 0.95), undefined)
})
