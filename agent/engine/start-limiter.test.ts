import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate as turn } from 'node:timers/promises'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { StartLimiter } from './start-limiter.ts'

test('StartLimiter limits concurrent work, and frees the place of slow work', async () => {
  const clock = new FakeClock()
  const limiter = new StartLimiter(clock, 2)
  const begun: number[] = []
  const ends: (() => void)[] = []
  const works = [0, 1, 2, 3].map(at =>
    limiter.run(async () => {
      begun.push(at)
      await new Promise<void>(resolve => (ends[at] = resolve))
      return at
    }),
  )
  await turn()
  assert.deepEqual(begun, [0, 1])
  ends[1]?.()
  assert.equal(await works[1], 1)
  await turn()
  assert.deepEqual(begun, [0, 1, 2])
  await clock.advance(5_000)
  await turn()
  assert.deepEqual(begun, [0, 1, 2, 3])
  for (const end of ends) end()
  assert.deepEqual(await Promise.all(works), [0, 1, 2, 3])
})

test('StartLimiter reports a failure only to its caller, and skips work that was aborted', async () => {
  const limiter = new StartLimiter(new FakeClock(), 1)
  const gone = new AbortController()
  let end = (): void => undefined
  const first = limiter.run(() => new Promise<void>((_, reject) => (end = () => reject(new Error('broken')))))
  const second = limiter.run(async () => assert.fail('it was run'), gone.signal)
  const third = limiter.run(async () => 'well')
  gone.abort(new Error('not wanted'))
  end()
  await assert.rejects(first, /broken/)
  await assert.rejects(second, /not wanted/)
  assert.equal(await third, 'well')
})
