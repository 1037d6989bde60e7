import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FakeClock } from '../../platform/clock/fake-clock.ts'
import { watchForStall, type Usage } from './stall-watch.ts'

const LIMIT_MS = 600_000

/** @returns the minute in which a phase with this usage per minute is ended; undefined if it lasts for a day */
async function minuteOfStall(usageIn: (minute: number) => Usage | undefined): Promise<number | undefined> {
  const clock = new FakeClock()
  let total = { bytes: 0, cpuTicks: 0 }
  let minute = 0
  const seen: number[] = []
  using _watch = watchForStall(
    clock,
    LIMIT_MS,
    () => usageIn(minute) && total,
    () => seen.push(minute),
  )
  while (seen.length === 0 && ++minute <= 24 * 60) {
    const { bytes = 0, cpuTicks = 0 } = usageIn(minute) ?? {}
    total = { bytes: total.bytes + bytes, cpuTicks: total.cpuTicks + cpuTicks }
    await clock.advance(60_000)
  }
  return seen[0]
}

test('a transfer of a kilobyte a second is never ended', async () => {
  assert.equal(await minuteOfStall(() => ({ bytes: 60_000, cpuTicks: 0 })), undefined)
})

test("a program's timers and keep-alives are no progress, also within a long limit", async () => {
  assert.equal(await minuteOfStall(minute => ({ bytes: minute <= 30 ? 1e6 : 4_000, cpuTicks: 10 })), 40)
})

test('a program that only computes is ended after an hour', async () => {
  assert.equal(await minuteOfStall(() => ({ bytes: 0, cpuTicks: 6_000 })), 70)
})

test('the time starts anew after a step with a limit of its own', async () => {
  assert.equal(await minuteOfStall(minute => (minute <= 50 ? undefined : { bytes: 0, cpuTicks: 0 })), 62)
})
