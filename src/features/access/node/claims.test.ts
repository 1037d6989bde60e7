import assert from 'node:assert/strict'
import test from 'node:test'
import { matchesAll, validateClaimPatterns } from './claims.ts'

const each = (...all: Record<string, string>[]) => all
const GITHUB = 'https://token.actions.githubusercontent.com'

test('a trust must name the owner at an issuer that anybody can use', () => {
  for (const patterns of each(
    {},
    { repository: '*' },
    { repository: 'acme*' },
    { ref: 'refs/heads/main' },
    { sub: '' },
  ))
    assert.throws(
      () => validateClaimPatterns(GITHUB, patterns),
      { code: 'bad-access-setting' },
      JSON.stringify(patterns),
    )
  for (const patterns of each({ repository: 'acme/*' }, { sub: 'repo:acme/shop:*' }, { repository_id: '7' }))
    validateClaimPatterns(GITHUB, patterns)
})

test('all claims must match whole, as texts, in lists and in objects', () => {
  const claims = { repo: 'acme/shop', protected: true, groups: ['a', 'b'], realm: { roles: ['ops'] } }
  assert.ok(matchesAll({ repo: 'acme/*', protected: 'true', groups: 'b', 'realm.roles': 'ops' }, claims))
  for (const patterns of each(
    { repo: 'acme/sho' },
    { repo: 'acme/shop', ref: '*' },
    { constructor: '*' },
    { repo: 'a.me/*' },
  ))
    assert.ok(!matchesAll(patterns, claims), JSON.stringify(patterns))
})
