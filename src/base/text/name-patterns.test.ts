import assert from 'node:assert/strict'
import { test } from 'node:test'
import { namePatterns } from './name-patterns.ts'

const fits = (values: readonly string[], names: readonly string[]): readonly string[] =>
  names.filter(namePatterns(values))

test('name filters are Go regular expressions that match any part of a name', () => {
  const names = ['web', 'web2', 'myweb', 'DB']
  assert.deepEqual(fits(['web'], names), ['web', 'web2', 'myweb'])
  assert.deepEqual(fits(['^web$'], names), ['web'])
  assert.deepEqual(fits(['^web[[:digit:]]\\z', '(?i)^db$'], names), ['web2', 'DB'])
  assert.deepEqual(fits([], names), names)
  assert.deepEqual(fits([''], names), names)
})

test('an invalid expression matches only the name that equals it', () => {
  assert.deepEqual(fits(['a['], ['a', 'a[', 'a[b']), ['a['])
})

test('an expression with exponential backtracking elsewhere runs in linear time', () => {
  const startMs = performance.now()
  assert.deepEqual(fits(['^(a+)+$'], [`${'a'.repeat(60)}!`]), [])
  assert(performance.now() - startMs < 1000)
})
