import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readTraefikRule } from './rule.ts'

/** Matches as texts: `a.example/api`, with `=` before exact paths. */
function read(value: string): readonly string[] {
  return readTraefikRule({ name: 'rule', value }).map(
    ({ host = '', path = '', exact = false }) => `${exact ? '=' : ''}${host}${path}`,
  )
}

test('rules of Traefik 2 and 3 become hosts and paths', () => {
  assert.deepEqual(read('Host(`a.example`)'), ['a.example'])
  assert.deepEqual(read('Host("a.example")'), ['a.example'])
  assert.deepEqual(read(' host ( `A.Example.` , `b.example`)\n'), ['a.example', 'b.example'])
  assert.deepEqual(read('PathPrefix(`/`)'), ['/'])
  assert.deepEqual(read('Host(`a.example`) && (Path(`/x`) || PathPrefix(`/x/`))'), ['=a.example/x', 'a.example/x/'])
  assert.deepEqual(read('(HOST(`a.example`)||HostHeader(`b.example`))&&PathPrefix(`/x`,`/y`)'), [
    'a.example/x',
    'a.example/y',
    'b.example/x',
    'b.example/y',
  ])
})

test('&& binds more than ||, and joins paths to the narrower one', () => {
  assert.deepEqual(read('Host(`a.example`) || Host(`b.example`) && PathPrefix(`/x`)'), ['a.example', 'b.example/x'])
  assert.deepEqual(read('PathPrefix(`/x`) && PathPrefix(`/x/y`) && Host(`a.example`)'), ['a.example/x/y'])
  assert.deepEqual(read('Path(`/x/y`) && PathPrefix(`/x`)'), ['=/x/y'])
  assert.deepEqual(read('Host(`a.example`) || Host(`a.example`)'), ['a.example'])
  assert.throws(() => read('Host(`a.example`) && Host(`b.example`)'), /no request can match.*write \|\|/)
  assert.throws(() => read('Path(`/x`) && PathPrefix(`/x/`)'), /no request can match/)
})

test('what no host and path can say is refused with a way out', () => {
  assert.throws(() => read('Host()'), /label rule: Host\(…\) has no value.*single quotes/)
  assert.throws(() => read('Host(``)'), /has no value/)
  assert.throws(() => read("Host('a.example')"), /has no value in backquotes/)
  assert.throws(() => read('Host(`a b`)'), /"a b" is not a host name/)
  assert.throws(() => read('HostRegexp(`{any:.+}.a.example`)'), /HostRegexp is not supported; name each host/)
  assert.throws(() => read('Host(`a.example`) && Query(`a`, `b`)'), /Query is not supported/)
  assert.throws(() => read('Host(`a.example`) && ClientIP(`10.0.0.0/8`)'), /ClientIP.*ipallowlist/)
  assert.throws(() => read('Host(`a.example`) && !PathPrefix(`/x`)'), /"!"/)
  assert.throws(() => read('Hots(`a.example`)'), /Hots is not supported; write Host/)
  assert.throws(() => read('Host(`a.example`) Host(`b.example`)'), /&& or \|\| expected before "Host/)
  assert.throws(() => read('Host(`a.example`) &&'), /Host\(`app.example.com`\) is missing at its end/)
  assert.throws(() => read('(Host(`a.example`)'), /a closing parenthesis is missing/)
  assert.throws(() => read('Host:a.example'), /Host\(`app.example.com`\) expected before "Host:a.example"/)
  assert.throws(() => read(''), /missing/)
})

test('a short rule that stands for many routes, or nests deeply, is refused', () => {
  const hosts = Array.from({ length: 30 }, (_, at) => `\`h${at}.example\``).join()
  const paths = Array.from({ length: 30 }, (_, at) => `\`/${at}\``).join()
  assert.throws(() => read(`Host(${hosts}) && PathPrefix(${paths})`), /more than 500 routes/)
  assert.throws(() => read('('.repeat(100_000)), /too many parentheses/)
})
