import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Clock } from '../clock.ts'
import { poll } from './poll.ts'

/** A clock on which each sleep passes at once. */
function jumpingClock(): Clock {
  let atMs = 0
  return {
    nowMs: () => atMs,
    monotonicMs: () => atMs,
    sleep: async (delayMs, signal) => {
      signal?.throwIfAborted()
      atMs += delayMs
    },
    after: () => assert.fail('poll sets no timer'),
  }
}

test('poll returns the first value that is neither undefined nor false', async () => {
  const clock = jumpingClock()
  const values = [undefined, false, 0, 1]
  assert.equal(await poll(() => values.shift(), { clock, intervalMs: 10 }), 0)
  assert.equal(clock.monotonicMs(), 20)
})

test('poll checks once more when the time is over, and then gives up', async () => {
  const clock = jumpingClock()
  const checkedMs: number[] = []
  const check = (): void => void checkedMs.push(clock.monotonicMs())
  assert.equal(await poll(check, { clock, intervalMs: 10, timeoutMs: 25 }), undefined)
  assert.deepEqual(checkedMs, [0, 10, 20, 30])
})

test('poll ends with an error of the check, or with the reason of its signal', async () => {
  const options = { clock: jumpingClock(), intervalMs: 10 }
  const why = new Error('why')
  await assert.rejects(
    poll(() => Promise.reject(why), options),
    why,
  )
  await assert.rejects(
    poll(() => false, { ...options, signal: AbortSignal.abort(why) }),
    why,
  )
})
