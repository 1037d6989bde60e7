import assert from 'node:assert/strict'
import test from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { createTestStore } from '../store/test-store.ts'
import { RegistrationPacer } from './registration-pacer.ts'

test('nodes register 200 in a turn, and those that gave up do not count', async t => {
  const clock = new FakeClock()
  const turns: (() => void)[] = []
  t.mock.method(clock, 'sleep', () => new Promise<void>(resolve => turns.push(resolve)))
  const pacer = new RegistrationPacer({ clock, store: (await createTestStore()).store })
  await assert.rejects(pacer.wait(AbortSignal.abort()))
  let admitted = 0
  for (let count = 0; count < 300; count++) void pacer.wait(new AbortController().signal).then(() => admitted++)
  for (const expected of [200, 300]) {
    await nextTurn()
    assert.equal(admitted, expected)
    turns.pop()?.()
  }
})
