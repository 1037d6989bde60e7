import assert from 'node:assert/strict'
import { test } from 'node:test'
import { expiryNowMs } from '../base/clock.ts'
import { FakeClock } from '../platform/clock/fake-clock.ts'
import { MemoryLogger } from '../platform/log/memory-logger.ts'
import { DOUBT_MS, WatchedClock, type ClockRecord } from './watched-clock.ts'

const HOUR_MS = 3_600_000
const DAY_MS = 24 * HOUR_MS
const TODAY_MS = Date.UTC(2030, 0, 1)

class Host {
  record: ClockRecord | undefined
  isSynchronized = false

  /** Runs a daemon for a while. @returns its clock */
  async run(bootAtMs: number, forMs = HOUR_MS): Promise<WatchedClock> {
    const [system, stop] = [new FakeClock(bootAtMs), new AbortController()]
    const clock = new WatchedClock({
      system,
      record: { read: () => this.record, write: async record => void (this.record = record) },
      isSynchronized: async () => this.isSynchronized,
      logger: new MemoryLogger(),
    })
    const watching = clock.watch(stop.signal).catch(() => undefined)
    await system.advance(forMs)
    stop.abort()
    await watching
    return clock
  }
}

test('a first start, and a start after a night, are trusted', async () => {
  const host = new Host()
  assert.equal((await host.run(TODAY_MS)).jumpMs(), 0)
  assert.equal((await host.run(TODAY_MS + 20 * HOUR_MS)).jumpMs(), 0)
})

for (const days of [120, -30])
  test(`a boot that is off by ${days} days ages nothing, and leaves no trace`, async () => {
    const host = new Host()
    await host.run(TODAY_MS)
    const wrong = await host.run(TODAY_MS + HOUR_MS + days * DAY_MS)
    assert.equal(Math.round(wrong.jumpMs() / DAY_MS), days)
    assert.ok(expiryNowMs(wrong) < TODAY_MS + 3 * HOUR_MS)
    assert.equal((await host.run(TODAY_MS + 3 * HOUR_MS)).jumpMs(), 0)
  })

test('the time without a jump is later than all that the host did before the boot', async () => {
  const host = new Host()
  const endMs = (await host.run(TODAY_MS, 50.5 * 60_000)).nowMs()
  assert.ok(expiryNowMs(await host.run(TODAY_MS + 120 * DAY_MS, 0)) > endMs)
})

test('a time server confirms a jump', async () => {
  const host = new Host()
  await host.run(TODAY_MS)
  host.isSynchronized = true
  const clock = await host.run(TODAY_MS + 120 * DAY_MS)
  assert.equal(expiryNowMs(clock), clock.nowMs())
})

test('without a time server, a jump is accepted after a week of running, also across restarts', async () => {
  const host = new Host()
  await host.run(TODAY_MS)
  const laterMs = TODAY_MS + 120 * DAY_MS
  assert.notEqual((await host.run(laterMs, DOUBT_MS - 2 * HOUR_MS)).jumpMs(), 0)
  assert.equal((await host.run(laterMs + DOUBT_MS, 3 * HOUR_MS)).jumpMs(), 0)
})

test('a damaged record is replaced', async () => {
  const host = new Host()
  host.record = JSON.parse('{"trustedMs": "yesterday"}') as ClockRecord
  assert.equal((await host.run(TODAY_MS)).jumpMs(), 0)
  assert.deepEqual(host.record, { trustedMs: TODAY_MS + HOUR_MS, doubtedMs: 0 })
})
