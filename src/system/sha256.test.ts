import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createSha256, sha256, sha256Digest, sha256Hex } from './sha256.ts'

test('every form gives the hash of the example in FIPS 180', () => {
  const hex = 'ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad'
  assert.equal(sha256Hex('abc'), hex)
  assert.equal(sha256(Buffer.from('abc')).toString('hex'), hex)
  assert.equal(sha256Digest('abc'), `sha256:${hex}`)
  assert.equal(createSha256().update('a').update('bc').digest('hex'), hex)
})
