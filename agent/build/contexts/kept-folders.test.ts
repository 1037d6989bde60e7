import assert from 'node:assert/strict'
import { test } from 'node:test'
import { chooseCopy } from './kept-folders.ts'

test('an edited selection takes over the most similar copy, and one that comes back gets its own', () => {
  const web = { selection: 'web', former: ['all'], paths: ['lib', 'web'], usedMs: 1, isFree: true }
  const api = { selection: 'api', former: [], paths: ['api', 'lib'], usedMs: 2, isFree: true }
  assert.equal(chooseCopy([web, api], web, true), web)
  assert.equal(chooseCopy([web, api], { selection: 'edited', paths: ['lib', 'new', 'web'] }, true), web)
  assert.equal(chooseCopy([web, api], { selection: 'all', paths: [] }, true), undefined)
  assert.equal(chooseCopy([web, api], { selection: 'all', paths: [] }, false), api)
  assert.equal(chooseCopy([{ ...web, isFree: false }], web, true), undefined)
})
