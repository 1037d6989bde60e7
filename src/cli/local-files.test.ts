import assert from 'node:assert/strict'
import { posix, win32 } from 'node:path'
import { test } from 'node:test'
import { isValidLocalName, linuxMode, pathWithin } from './local-files.ts'

test('a path within a folder has slashes, and one above it or on another drive is outside', () => {
  assert.equal(pathWithin('C:\\app', 'c:\\App\\docker\\Dockerfile', win32), 'docker/Dockerfile')
  for (const outside of ['C:\\other', 'C:\\', 'D:\\app\\x', '\\\\server\\share\\x'])
    assert.equal(pathWithin('C:\\app', outside, win32), undefined, outside)
  assert.equal(pathWithin('/app', '/app/..a\\b', posix), '..a\\b')
})

test('files from Windows are executable, and only their owner may write them', () => {
  assert.deepEqual([linuxMode(0o100666, win32), linuxMode(0o100444, win32)], [0o100755, 0o100555])
  assert.equal(linuxMode(0o100666, posix), 0o100666)
})

test('names that Windows would read as other files are not local names there', () => {
  for (const name of ['..\\x', 'a:b', '.. ', 'a.', 'NUL', 'aux.c', 'a?', 'a\nb']) {
    assert.equal(isValidLocalName(name, win32), false, name)
    assert.equal(isValidLocalName(name, posix), true, name)
  }
  for (const name of ['.env', 'grüße 1.txt', 'auxiliary', 'null'])
    assert.equal(isValidLocalName(name, win32), true, name)
})
