/** A request reaches its task as it was sent, and a malformed one reaches none. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:https'
import { createServer as createTcpServer, type AddressInfo } from 'node:net'
import { after, before, test } from 'node:test'
import type { TLSSocket } from 'node:tls'
import { readLimits } from '../../../src/api/swarm/http/proxy-limits.ts'
import { certificatePair } from '../../support/certificate-pair.ts'
import { dispose } from '../../support/dispose.ts'
import { EchoTask, LoopbackProxy, stateOf } from '../../support/loopback-proxy.ts'
import { overHttp2, sendRaw } from '../../support/raw-requests.ts'

/** Answers with the head of the request. Node's own server would refuse some. */
const mirror = createTcpServer(socket =>
  socket.once('data', head => socket.end(`HTTP/1.0 200 OK\r\n\r\n${String(head)}`)),
)
let task: EchoTask
let proxy: LoopbackProxy
before(async () => {
  task = await EchoTask.start('one')
  await once(mirror.listen(0, '127.0.0.1'), 'listening')
  const { port } = mirror.address() as AddressInfo
  const closed = { allow: ['192.0.2.1'] }
  proxy = await LoopbackProxy.start(
    stateOf([
      task.serve('a.test'),
      ...['/', '/api/', '/my%20files'].map(path => task.serve('mirror.test', {}, { port, path })),
      ...['/caf%C3%A9', '/@admin'].map(path => task.serve('mirror.test', closed, { port, path })),
    ]),
  )
})
after(async () => {
  await dispose(proxy)
  await dispose(task)
  mirror.close()
})

const get = async (target: string, lines = '', version = 'HTTP/1.1'): Promise<string> =>
  sendRaw(proxy.port, `GET ${target} ${version}\r\nHost: mirror.test\r\n${lines}Connection: close\r\n\r\n`)
const statusOf = (answer: string): number => Number(answer.split(' ')[1])
const urlOf = (answer: string): string | undefined => /^GET (.*) HTTP/m.exec(answer)?.[1]

test('paths and queries arrive byte for byte, over HTTP/1.1 and HTTP/2', async () => {
  const targets = [
    '/plain?a=b',
    '/?SAMLRequest=ab%2bcd%3d&x=%7E%2E%41',
    '/%7Ejo/%41%2fb?sig=%2b%7e',
    '/plain/https://example.com/a.png?//..',
    '/api/key//with///slashes/',
    '/.hidden/..x/?',
    '/my%20files/a%20b',
    '/100%/a%zz?%',
    '/a|b[1]^{x}?q=[1]|"x"',
  ]
  for (const target of targets) {
    assert.equal(urlOf(await get(target)), target)
    assert.equal(urlOf((await overHttp2(proxy.port, 'mirror.test', { ':path': target })).body), target)
  }
})

test('unescaped UTF-8 arrives, and does not pass a guard', async () => {
  for (const target of ['/?city=Köln', '/Köln?😀']) assert.equal(urlOf(await get(target)), target)
  for (const target of ['/café', '/caf%c3%a9/x', '//café']) assert.equal(statusOf(await get(target)), 403, target)
  assert.equal(statusOf(await get('/%40admin')), 400)
})

test('a path that only has its route when normalized arrives normalized, with the query as sent', async () => {
  assert.equal(urlOf(await get('//%61pi//x?a=%2b')), '/api/x?a=%2b')
  assert.equal(urlOf(await get('/a/b/%2e%2E/./c?a=%7e')), '/a/c?a=%7e')
})

test('nothing malformed reaches a task', async () => {
  for (const line of ['Transfer-Encoding : odd', 'X Y: odd', 'X\0Y: odd', 'X(: odd', 'Ä: odd', 'X: \0odd', ': odd']) {
    // Newer versions of HAProxy drop such a line.
    const answer = await get('/', `${line}\r\n`)
    assert.ok([200, 400].includes(statusOf(answer)) && !answer.includes('odd'), JSON.stringify(answer))
  }
  for (const target of ['/#/../x', '/?a#b', 'http://other.test/', '/a\u0001'])
    assert.equal(statusOf(await get(target)), 400, target)
  for (const version of ['HTTP/2.5', 'HTTP/1.11']) assert.equal(statusOf(await get('/', '', version)), 400, version)
  assert.ok((await get('/', "X_a.b!#$%&'*+^`|~: ä\t1\r\nEmpty:\r\n")).includes("_a.b!#$%&'*+^`|~: ä\t1"))
  assert.equal(urlOf(await get('http://Mirror.test/x?y')), '/x?y')
})

test('64 KiB of headers pass both ways, and more with the setting', async () => {
  const cookie = (kib: number): { cookie: string } => ({ cookie: `a=${'x'.repeat(kib * 1_024)}` })
  assert.deepEqual(
    (await proxy.received('http://a.test/', { headers: cookie(63) })).headers['cookie'],
    cookie(63).cookie,
  )
  assert.equal((await overHttp2(proxy.port, 'a.test', cookie(40))).status, 200)
  assert.equal(await proxy.statusOf(`http://a.test/?${'q'.repeat(50_000)}`), 200)
  const many = Object.fromEntries(Array.from({ length: 500 }, (_, at) => [`x-${at}`, 'a']))
  assert.equal(await proxy.statusOf('http://a.test/', { headers: many }), 200)
  assert.match(
    String(await proxy.statusOf('http://a.test/', { headers: cookie(100) }).catch(() => 400)),
    /^4(?:00|31)$/,
  )
  const limits = readLimits({ 'shoal.http.header-size': '128k' })
  await using larger = await LoopbackProxy.start(stateOf([task.serve('a.test')], { limits }))
  assert.equal(await larger.statusOf('http://a.test/', { headers: cookie(100) }), 200)
})

test("tasks with HTTPS get the request's host as SNI, or the label's name", async t => {
  const pem = certificatePair('inner.test')
  const server = createServer({ cert: pem, key: pem }, (got, answer) =>
    answer.end((got.socket as TLSSocket).servername),
  )
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.after(() => server.close())
  const options = { protocol: 'https', port: (server.address() as AddressInfo).port } as const
  const named = { ...options, transport: { serverName: 'inner.test' } }
  await using own = await LoopbackProxy.start(
    stateOf([task.serve('*.a.test', {}, options), task.serve('b.test', {}, named)]),
  )
  const names = []
  for (const host of ['x.a.test', 'y.a.test:80', 'b.test']) names.push((await own.fetch(`http://${host}/`)).body)
  assert.deepEqual(names, ['x.a.test', 'y.a.test', 'inner.test'])
})

test('a load balancer has a path for its health checks, which no service loses', async () => {
  assert.equal((await proxy.fetch('http://192.0.2.1/.well-known/shoal-health')).body, 'ok\n')
  assert.equal((await proxy.received('http://a.test/.well-known/shoal-health')).task, 'one')
  assert.doesNotMatch(await proxy.control('show events access'), /"host":"192/)
})
