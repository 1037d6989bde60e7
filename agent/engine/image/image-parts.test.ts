import assert from 'node:assert/strict'
import { test } from 'node:test'
import { familiarKey, parseReference, referenceKey } from '../../../src/api/engine/image-reference.ts'
import { splitWords } from '../../../src/base/text/split-words.ts'

test('a short image name uses the default registry and the tag latest', () => {
  assert.equal(referenceKey(parseReference('busybox')), 'docker.io/library/busybox:latest')
  assert.equal(referenceKey(parseReference('team/app:1.2')), 'docker.io/team/app:1.2')
  assert.equal(referenceKey(parseReference('localhost:5000/a/b')), 'localhost:5000/a/b:latest')
  assert.equal(familiarKey('docker.io/library/busybox:latest'), 'busybox:latest')
})

test('a malformed image name is refused', () => {
  for (const name of ['', 'UPPER', 'a::b', '/a', 'a/', 'a@sha256:12', '-a'])
    assert.throws(() => parseReference(name), { code: 'invalid-reference' }, name)
})

test('splitWords keeps quoted words together', () => {
  assert.deepEqual(splitWords(`a "b c" 'd "e' f\\ g ""`), ['a', 'b c', 'd "e', 'f g', ''])
})
