import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Clock } from '../../src/base/clock.ts'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { EventLog } from './event-log.ts'

const HOUR_MS = 3_600_000

test('event times are unique and increasing, and follow a clock that was set', () => {
  let nowMs = 1_700_000_000_000
  const log = new EventLog(Object.assign(new FakeClock(), { nowMs: () => nowMs }) satisfies Clock)
  const publish = (count: number): void => {
    for (let at = 0; at < count; at++) log.publish('container', 'start', 'c', {})
  }
  publish(3)
  // A small correction by a time server.
  nowMs -= 500
  publish(3)
  const times = log.recent().map(({ timeNano = 0 }) => timeNano)
  for (const [at, time] of times.entries()) assert.ok(at === 0 || time > (times[at - 1] ?? 0))
  for (const jumpMs of [-3 * HOUR_MS, 5 * HOUR_MS]) {
    nowMs += jumpMs
    publish(1)
    const last = log.recent().at(-1)
    assert.deepEqual([last?.time, Math.round((last?.timeNano ?? 0) / 1e6)], [Math.floor(nowMs / 1000), nowMs])
  }
})

test('the events of containers displace no rare ones', () => {
  const log = new EventLog(new FakeClock())
  log.publish('daemon', 'clean', 'host', {})
  for (let count = 0; count < 1000; count++) log.publish('container', 'exec_start', 'web', {})
  assert.deepEqual([log.recent()[0]?.Action, log.recent().length], ['clean', 257])
})
