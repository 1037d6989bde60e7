import assert from 'node:assert/strict'
import { test } from 'node:test'
import { bestMatch, matching } from './find-by-reference.ts'

const all = [
  { id: 'abc1', name: 'web' },
  { id: 'abd2', name: 'ab' },
  { id: 'f00d', name: 'abc1' },
]
const find = (ref: string) => bestMatch('network', ref, matching(ref, all))

test('a reference matches a full id first, then a full name, then an id prefix', () => {
  assert.equal(find('abc1')?.name, 'web')
  assert.equal(find('ab')?.id, 'abd2')
  assert.equal(find('abc')?.id, 'abc1')
  assert.equal(find('we'), undefined)
  assert.equal(find(''), undefined)
})

test('an id prefix that matches several objects is ambiguous, also across sources', () => {
  const message = /network a is ambiguous \(2 matches found on ID prefix\)/
  assert.throws(() => find('a'), message)
  const [here, there] = [all[0], all[1]] as const
  assert.throws(
    () =>
      bestMatch(
        'network',
        'a',
        [here, there].flatMap(each => each ?? []),
      ),
    message,
  )
  // Both sources have the same object.
  assert.equal(
    bestMatch(
      'network',
      'ab',
      [here, here].flatMap(each => each ?? []),
    )?.id,
    'abc1',
  )
})
