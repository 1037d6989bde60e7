import assert from 'node:assert/strict'
import { test } from 'node:test'
import { toPcre } from './go-regexp-pcre.ts'

test('what PCRE would read otherwise is spelled out', () => {
  for (const [text = '', source] of [
    ['a{,2}', String.raw`a\x7b\x2c2\x7d`],
    ['[:a:]', String.raw`[\x3a\x61]`],
    [String.raw`[\d-x]`, String.raw`[\x2d\x30-\x39\x78]`],
    ['[^/[:digit:]]+?', String.raw`(?:[^\x2f-\x39]+?)`],
    [String.raw`\A(?i)(?P<1st>"| )\z`, String.raw`^(?i)(\x22|\x20)$`],
  ])
    assert.equal(toPcre(text)?.source, source)
})

test('it is known where and how often an expression can match', () => {
  const traits = (text: string): readonly unknown[] => {
    const { isAnchored, isSingle, lengthMin } = toPcre(text) ?? {}
    return [isAnchored, isSingle, lengthMin]
  }
  assert.deepEqual(traits('^a|b{2}c'), [false, false, 1])
  assert.deepEqual(traits('(?i)^ab?'), [true, true, 1])
  assert.deepEqual(traits('(.*)/(ab|cde){1}'), [undefined, undefined, undefined])
  assert.deepEqual(traits('(.*)/(ab|cde)'), [true, false, 3])
  assert.deepEqual(traits('/a/(.+)'), [false, true, 4])
  assert.deepEqual(traits('(.*)?a(.*?)'), [false, false, 1])
})

test('invalid expressions, and those that cannot be translated, are none', () => {
  for (const text of [
    '(',
    '(?=a)',
    'ü',
    '\\pL',
    '\\Qa\\E',
    '(?U)a*',
    '\\v',
    '\\123',
    '^*',
    '(a*)+',
    `${'('.repeat(22)}${')'.repeat(22)}`,
  ])
    assert.equal(toPcre(text), undefined, text)
})
