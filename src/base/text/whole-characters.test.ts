import assert from 'node:assert/strict'
import { test } from 'node:test'
import { wholeCharactersEnd } from './whole-characters.ts'

test('a cut moves back to the start of a character that it would split', () => {
  const text = Buffer.from('aé€😀b')
  assert.deepEqual(
    Array.from(text, (_, at) => wholeCharactersEnd(text, at + 1)),
    [1, 1, 3, 3, 3, 6, 6, 6, 6, 10, 11],
  )
  assert.equal(wholeCharactersEnd(Buffer.alloc(8, 0x80)), 8)
})
