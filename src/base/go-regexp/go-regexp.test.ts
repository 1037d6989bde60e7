import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseGoRegexp } from './go-regexp.ts'

test('replacements are expanded as in Go', () => {
  const replace = (expression: string, template: string): string | undefined =>
    parseGoRegexp(expression)?.replaceAll('http://www.a.example/b', template)
  assert.equal(replace('^http://www\\.(.*)', 'https://${1}'), 'https://a.example/b')
  assert.equal(replace('^http://(?P<sub>\\w+)\\.(.*)$', '$sub,${sub},$2,$$,$3,$0x,${4}'), 'www,www,a.example/b,$,,,')
  assert.equal(replace('[/.]', '-'), 'http:--www-a-example-b')
  assert.equal(replace('.*', 'x'), 'x')
  assert.equal(replace('^https:', 'x'), undefined)
})

test('invalid expressions, and those that may take long, are none', () => {
  for (const text of ['(', 'a(?=b)', '(a*){99}', 'a'.repeat(501)]) assert.equal(parseGoRegexp(text), undefined)
})
