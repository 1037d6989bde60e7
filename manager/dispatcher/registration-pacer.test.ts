import assert from 'node:assert/strict'
import test from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { createTestStore } from '../store/test-store.ts'
import { RegistrationPacer } from './registration-pacer.ts'

test('nodes register in order, some thousand tasks in a turn, and those that gave up do not count', async t => {
  const clock = new FakeClock()
  const turns: (() => void)[] = []
  t.mock.method(clock, 'sleep', () => new Promise<void>(resolve => turns.push(resolve)))
  const pacer = new RegistrationPacer({ clock, store: (await createTestStore()).store })
  await assert.rejects(pacer.wait(10_000, AbortSignal.abort()))
  let admitted = ''
  for (const name of 'abcde') void pacer.wait(1_000, new AbortController().signal).then(() => (admitted += name))
  for (const expected of ['abc', 'abcde']) {
    await nextTurn()
    assert.equal(admitted, expected)
    turns.pop()?.()
  }
})
