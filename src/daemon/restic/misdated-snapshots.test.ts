import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Clock } from '../../base/clock.ts'
import { FakeClock } from '../../platform/clock/fake-clock.ts'
import type { ResticSnapshot } from './list-snapshots.ts'
import { clockTags, planRetention, withPlausibleTimes } from './misdated-snapshots.ts'

const DAY_MS = 24 * 3_600_000
const RULES = ['--keep-last=1', '--keep-within=7d']
const timeOf = (day: number): string => new Date(Date.UTC(2030, 0, 1) + day * DAY_MS).toISOString()
const clockAt = (day: number, jumpDays = 0): Clock =>
  Object.assign(new FakeClock(Date.parse(timeOf(day))), { jumpMs: () => jumpDays * DAY_MS })
const MISDATED = { id: 'misdated', time: timeOf(120), tags: clockTags(clockAt(120, 120)) }

/** The time that the first snapshot is listed with on that day. */
const listedOn = (day: number, ...snapshots: readonly ResticSnapshot[]): string | undefined =>
  withPlausibleTimes(snapshots, Date.parse(timeOf(day)))[0]?.time

function planOn(clock: Clock, ...days: readonly number[]): ReturnType<typeof planRetention> {
  const snapshots = [MISDATED, ...days.map(day => ({ id: `day ${day}`, time: timeOf(day) }))]
  return planRetention(RULES, withPlausibleTimes(snapshots, clock.nowMs()), clock)
}

test('a snapshot from a clock that was ahead gets its earlier time, unless its date has come true', () => {
  assert.equal(listedOn(1, MISDATED), timeOf(0))
  assert.equal(listedOn(120, MISDATED, { id: 'earlier', time: timeOf(-1) }), timeOf(120))
})

test('a date does not come true if the same host has made a backup in between', () => {
  const between = { id: 'between', time: timeOf(119) }
  assert.equal(listedOn(120, MISDATED, between), timeOf(0))
  const others = [{ hostname: 'other' }, { tags: ['node=other'] }, { tags: clockTags(clockAt(119, 120)) }]
  for (const other of others) assert.equal(listedOn(120, MISDATED, { ...between, ...other }), timeOf(120))
})

test('a host whose own clock is behind does not redate other snapshots', () => {
  assert.equal(listedOn(-30, { id: 'a', time: timeOf(0) }), timeOf(0))
})

test('nothing is removed while the clock may be ahead', () => {
  assert.equal(planOn(clockAt(120, 120), 0), undefined)
})

test("a snapshot in the future takes no other one's place, and goes once another is a week newer", () => {
  assert.deepEqual(planOn(clockAt(1), 1), { rules: ['--keep-last=2', '--keep-within=7d'], misdated: [], backdated: [] })
  assert.deepEqual(planOn(clockAt(8), 1, 8)?.misdated, ['misdated'])
  assert.deepEqual(planOn(clockAt(8, -112), 1, 8)?.misdated, [])
})

test('a snapshot from a clock that was behind is kept until another is a week newer than the time expected', () => {
  const backdated = { id: 'backdated', time: timeOf(-30), tags: clockTags(clockAt(-30, -30)) }
  const keptOn = (day: number): readonly string[] | undefined => {
    const snapshots = withPlausibleTimes([backdated, { id: 'new', time: timeOf(day) }], Date.parse(timeOf(day)))
    assert.equal(snapshots[0]?.time, timeOf(-30))
    return planRetention(RULES, snapshots, clockAt(day))?.backdated
  }
  assert.deepEqual([keptOn(1), keptOn(8)], [['backdated'], []])
})
