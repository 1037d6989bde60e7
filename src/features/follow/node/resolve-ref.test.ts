import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make, type Draft } from '../../../api/codec/codec.ts'
import type { FollowedStack } from '../../../api/generated/follow.ts'
import { resolveRef } from './resolve-ref.ts'

const BRANCH = 'b\trefs/heads/v1\n'
const TAG = 'o\trefs/tags/v1\nt\trefs/tags/v1^{}\n'
const resolve = (listed: string, known: Draft<FollowedStack> = {}): string =>
  resolveRef(make('FollowedStack', { source: { ref: 'v1' }, ...known }), listed).id

test('a name keeps the kind that it had first, also when that one is deleted', () => {
  assert.equal(resolve(BRANCH + TAG, { resolvedRef: 'refs/tags/v1' }), 't')
  assert.equal(resolve(BRANCH + TAG, { resolvedRef: 'refs/heads/v1' }), 'b')
  assert.throws(() => resolve(BRANCH, { resolvedRef: 'refs/tags/v1' }), /has no tag v1/)
  assert.throws(() => resolve(TAG, { resolvedRef: 'refs/heads/v1' }), /has no branch v1/)
  assert.equal(resolve(TAG, { resolvedRef: 'refs/heads/earlier' }), 't')
})

test('a name with two meanings is refused, unless only one of them is at the deployed commit', () => {
  assert.throws(() => resolve(BRANCH + TAG), /both a branch and a tag v1/)
  assert.equal(resolve(BRANCH + TAG, { synced: { id: 't' } }), 't')
  assert.throws(() => resolve('', { source: { ref: 'ac84401' } }), /give its full id/)
})
