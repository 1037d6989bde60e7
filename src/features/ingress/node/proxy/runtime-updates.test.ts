import assert from 'node:assert/strict'
import { test } from 'node:test'
import { isRuntimeUpdatable, runtimeCommands } from './runtime-updates.ts'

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
  assert.deepEqual(runtimeCommands('/f', before, after), [
    'set ssl cert /f/a.test.pem <<\ncert\nkey\n',
    'commit ssl cert /f/a.test.pem',
    'set map /f/http.map a.test/ redirect',
    'add map /f/http.map d.test/ four',
    'del map /f/http.map b.test/',
  ])
  assert.deepEqual(['a.test.pem', 'certificates.list', 'allow-1.list'].map(isRuntimeUpdatable), [true, true, false])
})

test('a certificate is added before its host is redirected, and removed afterwards', () => {
  const before = new Map([
    ['http.map', 'a.test/ redirect\nb.test/ two\n'],
    ['certificates.list', '/f/a.test.pem a.test\n'],
  ])
  const after = {
    'http.map': 'b.test/ redirect\n',
    'certificates.list': '/f/b.test.pem b.test\n',
    'b.test.pem': 'cert\n',
  }
  assert.deepEqual(runtimeCommands('/f', before, after), [
    'new ssl cert /f/b.test.pem',
    'set ssl cert /f/b.test.pem <<\ncert\n',
    'commit ssl cert /f/b.test.pem',
    'add ssl crt-list /f/certificates.list <<\n/f/b.test.pem b.test\n',
    'set map /f/http.map b.test/ redirect',
    'del map /f/http.map a.test/',
    'del ssl crt-list /f/certificates.list /f/a.test.pem',
    'del ssl cert /f/a.test.pem',
  ])
})
