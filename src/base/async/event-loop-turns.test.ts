import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createTurnQueue } from './event-loop-turns.ts'

test('a turn queue lets the first caller go on at once, and one more in each turn of the event loop', async () => {
  const turns: (() => void)[] = []
  const turn = createTurnQueue(work => turns.push(work))
  const done: string[] = []
  const settled = async (): Promise<string> => {
    await new Promise(resolve => {
      setImmediate(resolve)
    })
    return done.join(' ')
  }
  for (const name of ['a', 'b', 'c']) void turn().then(() => done.push(name))
  assert.equal(await settled(), 'a')
  for (const wanted of ['a b', 'a b c', 'a b c']) {
    turns.shift()?.()
    assert.equal(await settled(), wanted)
  }
  assert.equal(turns.length, 0)
  void turn().then(() => done.push('d'))
  assert.equal(await settled(), 'a b c d')
})
