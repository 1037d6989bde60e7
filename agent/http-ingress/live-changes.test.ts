import assert from 'node:assert/strict'
import { test } from 'node:test'
import { isLive, liveCommands } from './live-changes.ts'

test('renewed certificates and entries of maps go to the running proxy, and other files do not', () => {
  const before = new Map([
    ['haproxy.cfg', 'old'],
    ['a.test.pem', 'old'],
    ['http.map', 'a.test/ one\nb.test/ two\nc.test/ three\n'],
  ])
  const after = {
    'haproxy.cfg': 'new',
    'a.test.pem': 'cert\n\nkey\n',
    'http.map': 'a.test/ redirect\nc.test/ three\nd.test/ four\n',
  }
  assert.deepEqual(liveCommands('/f', before, after), [
    'set ssl cert /f/a.test.pem <<\ncert\nkey\n',
    'commit ssl cert /f/a.test.pem',
    'set map /f/http.map a.test/ redirect',
    'add map /f/http.map d.test/ four',
    'del map /f/http.map b.test/',
  ])
  assert.deepEqual(['a.test.pem', 'certificates.list', 'allow-1.list'].map(isLive), [true, false, false])
})
