import assert from 'node:assert/strict'
import { test } from 'node:test'
import { goDuration, humanDuration, parseDurationNs, parseDurationWithDaysNs } from './duration.ts'

/** Text, nanoseconds and printed form, from Go's `time.ParseDuration` and `Duration.String`. */
const GO: readonly (readonly [string, number, string])[] = [
  ['0', 0, '0s'],
  ['-0s', 0, '0s'],
  ['+5s', 5000000000, '5s'],
  ['1.5h', 5400000000000, '1h30m0s'],
  ['500ms', 500000000, '500ms'],
  ['1h30m', 5400000000000, '1h30m0s'],
  ['30s1h', 3630000000000, '1h0m30s'],
  ['1.1s', 1100000000, '1.1s'],
  ['.5m', 30000000000, '30s'],
  ['1.s', 1000000000, '1s'],
  ['-90s', -90000000000, '-1m30s'],
  ['999ns', 999, '999ns'],
  ['500us', 500000, '500µs'],
  ['1500µs', 1500000, '1.5ms'],
  ['2μs', 2000, '2µs'],
  ['1m1ns', 60000000001, '1m0.000000001s'],
  ['10s', 10000000000, '10s'],
  ['1m10s', 70000000000, '1m10s'],
  ['1h', 3600000000000, '1h0m0s'],
  ['100h0.25s', 360000250000000, '100h0m0.25s'],
]

test('durations are parsed as Go parses them', () => {
  for (const [text, ns] of GO) assert.equal(parseDurationNs(text), ns, text)
  for (const text of ['', '10', '-', 's', '.s', '1.2.3s', '1s ', ' 1s', '1h-1m', '1H', '7d', '1e3s', '1m1', '--1s'])
    assert.equal(parseDurationNs(text), undefined, text)
})

test('days are a unit only where they are asked for', () => {
  assert.deepEqual(['7d', '1d12h', '1.5h', 'd'].map(parseDurationWithDaysNs), [604_800e9, 129_600e9, 5400e9, undefined])
})

test('durations are printed as Go prints them', () => {
  for (const [, ns, printed] of GO) assert.equal(goDuration(ns), printed)
})

test('ages are printed as Docker prints them, by the rounded hour', () => {
  const HOUR_MS = 3_600_000
  for (const [ms, printed] of [
    [-5000, 'Less than a second'],
    [500, 'Less than a second'],
    [1000, '1 second'],
    [59_000, '59 seconds'],
    [60_000, 'About a minute'],
    [45 * 60_000, '45 minutes'],
    [1.4 * HOUR_MS, 'About an hour'],
    [1.5 * HOUR_MS, '2 hours'],
    [47.5 * HOUR_MS, '2 days'],
    [71.5 * HOUR_MS, '3 days'],
    [14 * 24 * HOUR_MS, '2 weeks'],
    [60 * 24 * HOUR_MS, '2 months'],
    [730 * 24 * HOUR_MS, '2 years'],
  ] as const)
    assert.equal(humanDuration(ms), printed)
})
