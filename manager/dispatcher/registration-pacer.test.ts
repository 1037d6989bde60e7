import assert from 'node:assert/strict'
import test from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { createTestStore } from '../store/test-store.ts'
import { RegistrationPacer } from './registration-pacer.ts'
import { UnknownNodes } from './unknown-nodes.ts'

test('nodes register in order, some thousand tasks in a turn, and those that gave up do not count', async t => {
  const clock = new FakeClock()
  const turns: (() => void)[] = []
  t.mock.method(clock, 'sleep', () => new Promise<void>(resolve => turns.push(resolve)))
  const pacer = new RegistrationPacer(clock)
  await assert.rejects(pacer.wait(10_000, AbortSignal.abort()))
  let admitted = ''
  for (const name of 'abcde') void pacer.wait(1_000, new AbortController().signal).then(() => (admitted += name))
  for (const expected of ['ab', 'abcde']) {
    await nextTurn()
    assert.equal(admitted, expected)
    turns.pop()?.()
  }
})

test('only the nodes of a large cluster queue, and their deadline begins anew', async () => {
  const clock = new FakeClock()
  const { store } = await createTestStore({
    objects: Array.from({ length: 101 }, (_, at) => ({ node: { id: `n${at}` } })),
  })
  const down: string[] = []
  using nodes = new UnknownNodes({ store, clock, hasSession: () => false, declareDown: id => down.push(id) })
  await nodes.start()
  await clock.advance(20_000)
  assert.equal(nodes.queues('n0'), true)
  await clock.advance(20_000)
  assert.equal(down.length, 100)
  assert.equal(nodes.queues('n0'), false)
  await clock.advance(20_000)
  assert.equal(down.at(-1), 'n0')
})
