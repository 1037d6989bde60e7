import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Clock } from '../../base/clock.ts'
import { FakeClock } from '../../platform/clock/fake-clock.ts'
import { clockTags, planRetention, withPlausibleTime } from './misdated-snapshots.ts'

const DAY_MS = 24 * 3_600_000
const RULES = ['--keep-last=1', '--keep-within=7d']
const timeOf = (day: number): string => new Date(Date.UTC(2030, 0, 1) + day * DAY_MS).toISOString()
const clockAt = (day: number, jumpDays = 0): Clock =>
  Object.assign(new FakeClock(Date.parse(timeOf(day))), { jumpMs: () => jumpDays * DAY_MS })
const MISDATED = { id: 'misdated', time: timeOf(120), tags: clockTags(clockAt(120, 120)) }

function planOn(clock: Clock, ...days: readonly number[]): ReturnType<typeof planRetention> {
  const snapshots = [MISDATED, ...days.map(day => ({ id: `day ${day}`, time: timeOf(day) }))]
  return planRetention(
    RULES,
    snapshots.map(each => withPlausibleTime(each, clock.nowMs())),
    clock,
  )
}

test('a snapshot from a clock that was ahead gets its earlier time, unless its date has come true', () => {
  assert.equal(withPlausibleTime(MISDATED, Date.parse(timeOf(1))).time, timeOf(0))
  assert.equal(withPlausibleTime(MISDATED, Date.parse(timeOf(120))).time, timeOf(120))
})

test('a host whose own clock is behind does not redate other snapshots', () => {
  assert.equal(withPlausibleTime({ id: 'a', time: timeOf(0) }, Date.parse(timeOf(-30))).time, timeOf(0))
})

test('nothing is removed while the clock may be ahead', () => {
  assert.equal(planOn(clockAt(120, 120), 0), undefined)
})

test("a snapshot in the future takes no other one's place, and goes once another is a week newer", () => {
  assert.deepEqual(planOn(clockAt(1), 1), { rules: ['--keep-last=2', '--keep-within=7d'], misdated: [] })
  assert.deepEqual(planOn(clockAt(8), 1, 8)?.misdated, ['misdated'])
  assert.deepEqual(planOn(clockAt(8, -112), 1, 8)?.misdated, [])
})
