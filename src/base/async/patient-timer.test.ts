import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FakeClock } from '../../platform/clock/fake-clock.ts'
import type { Clock } from '../clock.ts'
import { afterRunning } from './patient-timer.ts'

test('it fires on time in a process that runs, unless it is cancelled', async () => {
  const clock = new FakeClock()
  const fired: number[] = []
  const beganMs = clock.monotonicMs()
  const note = (): void => void fired.push(clock.monotonicMs() - beganMs)
  afterRunning(clock, 300, note)
  afterRunning(clock, 15_000, note, 6_250)
  const cancelled = afterRunning(clock, 5_000, note)
  await clock.advance(2_500)
  cancelled.cancel()
  await clock.advance(60_000)
  assert.deepEqual(fired, [300, 15_000])
})

test('the time in which the process stood still does not count', async () => {
  const clock = new FakeClock()
  const stalls = [60_000]
  const stalling: Pick<Clock, 'after'> = { after: (ms, callback) => clock.after(ms + (stalls.pop() ?? 0), callback) }
  let fired = 0
  afterRunning(stalling, 5_000, () => fired++)
  await clock.advance(64_999)
  assert.equal(fired, 0)
  await clock.advance(1)
  assert.equal(fired, 1)
})
