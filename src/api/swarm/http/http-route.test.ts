import assert from 'node:assert/strict'
import { test } from 'node:test'
import { normalPath } from './http-route.ts'

test('paths of labels are spelled as HAProxy spells those of requests', () => {
  const spellings = {
    '/': '/',
    '/a/': '/a/',
    '/%61%2f%7E%7e': '/a%2F~~',
    '//a///b': '/a/b',
    '/a/./b/.': '/a/b/',
    '/a/../b/..': '/',
    '/../../a': '/a',
    '/%2e%2E/a..b/...': '/a..b/...',
  }
  for (const [path, expected] of Object.entries(spellings)) assert.equal(normalPath(path), expected, path)
})
