import assert from 'node:assert/strict'
import { test } from 'node:test'
import { splitWords } from './split-words.ts'

test('splitWords splits as a shell does, and refuses unclosed quotes', () => {
  const refuse = (what: string): never => {
    throw new Error(what)
  }
  assert.deepEqual(splitWords(`sh -c "a \\"b\\"" 'c\\' d\\ e ''`, refuse), ['sh', '-c', 'a "b"', 'c\\', 'd e', ''])
  for (const [text, what] of Object.entries({ 'a\\': '\\', '"a\\': '\\', '"a': '"', "a 'b": "'" }))
    assert.throws(() => splitWords(text, refuse), { message: what }, text)
  assert.deepEqual(splitWords('a\\'), ['a\\'])
})
