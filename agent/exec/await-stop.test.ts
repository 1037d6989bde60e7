import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { awaitStop, SPARED_MS_MAX } from './await-stop.ts'

/** Whether the task stops, and after how many seconds that is known. */
async function outcomeOf(answerAt: (ms: number) => boolean | undefined, recoversAtMs = Infinity): Promise<unknown> {
  const clock = new FakeClock()
  const startMs = clock.monotonicMs()
  const waitedMs = (): number => clock.monotonicMs() - startMs
  const task = { clock, isSpared: () => answerAt(waitedMs()), isUnhealthy: async () => waitedMs() < recoversAtMs }
  const outcome = awaitStop(task, new AbortController().signal).then(stops => [stops, Math.floor(waitedMs() / 1000)])
  await clock.advance(2 * SPARED_MS_MAX)
  return outcome
}

test('an unhealthy task stops when the leader lets it, or does not answer', async () => {
  assert.deepEqual(await outcomeOf(ms => (ms < 100 ? undefined : false)), [true, 0])
  assert.deepEqual(await outcomeOf(ms => ms < 60_000), [true, 60])
  assert.deepEqual(await outcomeOf(() => undefined), [true, 5])
})

test('a spared task runs on if it recovers within ten minutes', async () => {
  assert.deepEqual(await outcomeOf(() => true, 590_000), [false, 590])
  assert.deepEqual(await outcomeOf(() => true), [true, 600])
})
