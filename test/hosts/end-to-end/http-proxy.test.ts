/** What the HTTP ingress does with a request, by the real HAProxy on the loopback interface. */
import assert from 'node:assert/strict'
import { createServer } from 'node:http'
import { after, before, test } from 'node:test'
import type { DesiredProxyState } from '../../../src/features/ingress/node/proxy/ingress-state.ts'
import { parseStats } from '../../../agent/haproxy/proxy-stats.ts'
import { dispose } from '../../support/dispose.ts'
import { EchoTask, LoopbackProxy, stateOf } from '../../support/loopback-proxy.ts'
import { eventually } from '../../support/until.ts'

const LONG_VALUE = `"';#$\\ %[src] %%{+Q}o ${'ä'.repeat(1_900)}`

let one: EchoTask
let two: EchoTask
let proxy: LoopbackProxy
let state: DesiredProxyState

/** Each as long as a label may make it. */
function manyHeaders(): Readonly<Record<string, string>> {
  return Object.fromEntries(Array.from({ length: 20 }, (_, at) => [`x-${at}`, `${at}`.padEnd(4_000, '.')]))
}

before(async () => {
  one = await EchoTask.start('one')
  two = await EchoTask.start('two', '127.0.0.2', one.port)
  const both = { addresses: ['127.0.0.1', '127.0.0.2'] }
  state = stateOf([
    one.serve('paths.test'),
    one.serve('paths.test', { allow: ['192.0.2.1'] }, { path: '/admin' }),
    one.serve('paths.test', { add: '/exact' }, { path: '/admin/open', exact: true }),
    one.serve('log.test', {}, { service: 'log' }),
    one.serve('log.test', {}, { service: 'log', path: '/b' }),
    one.serve('*.wild.test', { add: '/wild' }),
    one.serve('one.wild.test', { add: '/one' }),
    one.serve('strip.test', { strip: ['/api/v1', '/api', '/a%2Fb'], add: '/new%20/' }),
    one.serve('add.test', { www: 'add' }),
    one.serve('*.drop.test', { www: 'drop' }),
    one.serve('sticky.test', { sticky: { name: 'task', secure: false, httpOnly: true } }, both),
    one.serve('shared.test', { weight: 30 }, { service: 'a' }),
    one.serve('shared.test', { weight: 10 }, { service: 'b', addresses: ['127.0.0.2'] }),
    one.serve('headers.test', {
      requestHeaders: { 'X-User': LONG_VALUE, Accept: '', Host: 'inner.test' },
      responseHeaders: { 'X-Long': LONG_VALUE, Server: '' },
    }),
    one.serve('long.test', { requestHeaders: manyHeaders(), responseHeaders: manyHeaders() }),
    one.serve('dying.test', {}, { addresses: ['127.0.0.1', '127.0.0.3'] }),
    one.serve('starting.test', {}, { addresses: [] }),
    one.serve('refusing.test', {}, { port: 1 }),
  ])
  proxy = await LoopbackProxy.start(state)
})
after(async () => {
  await dispose(proxy, one, two)
})

test('an exact path goes before prefixes, and a host before its wildcard', async () => {
  assert.equal((await proxy.received('http://paths.test/admin/open')).url, '/exact/admin/open')
  assert.equal(await proxy.statusOf('http://paths.test/admin/open/more'), 403)
  assert.equal((await proxy.received('http://one.wild.test/')).url, '/one/')
  assert.equal((await proxy.received('http://two.wild.test/')).url, '/wild/')
})

test('prefixes of the path are removed and added', async () => {
  const { url, headers } = await proxy.received('http://strip.test/api/v1/users?x=%2F')
  assert.deepEqual([url, headers['x-forwarded-prefix']], ['/new%20/users?x=%2F', '/api/v1'])
  assert.equal((await proxy.received('http://strip.test/apis')).url, '/new%20/s')
  assert.equal((await proxy.received('http://strip.test/other/api')).url, '/new%20/other/api')
})

test('names with and without www lead to each other', async () => {
  const target = async (url: string): Promise<unknown> => (await proxy.fetch(url)).headers.location
  assert.equal(await target('http://add.test/a//b?c=d'), 'http://www.add.test/a//b?c=d')
  assert.equal(await target('http://www.drop.test/'), 'http://drop.test/')
})

test('a cookie keeps a client at its task, by each proxy of the cluster', async () => {
  const first = await proxy.fetch('http://sticky.test/')
  const [cookie = ''] = first.headers['set-cookie'] ?? []
  assert.match(cookie, /^task=[0-9a-f]+; path=\/; HttpOnly$/)
  const headers = { Cookie: `own=1; ${cookie.split(';')[0]}` }
  const { task } = JSON.parse(first.body) as { readonly task: string }
  await using other = await LoopbackProxy.start(state)
  for (const each of [proxy, other, proxy, other, other]) {
    const received = await each.received('http://sticky.test/', { headers })
    assert.deepEqual([received.task, received.headers.cookie], [task, 'own=1'])
  }
})

test('a new task takes over the clients of the one that goes, without a reload', async () => {
  const withTasks = (...addresses: readonly string[]): DesiredProxyState =>
    stateOf([one.serve('moved.test', { sticky: { name: 'task', secure: false, httpOnly: false } }, { addresses })])
  const [before, after] = [withTasks('127.0.0.1'), withTasks('127.0.0.2')]
  await using moving = await LoopbackProxy.start(before)
  const cookieOf = async (cookie = ''): Promise<string> => {
    const { headers, body } = await moving.fetch('http://moved.test/', { headers: { cookie } })
    return `${(JSON.parse(body) as { readonly task: string }).task} ${headers['set-cookie']?.[0]?.split(';')[0] ?? ''}`
  }
  const [, old = ''] = (await cookieOf()).split(' ')
  assert.equal(await cookieOf(old), 'one ')
  await moving.change(before, after)
  const [task, cookie = ''] = (await cookieOf(old)).split(' ')
  assert.equal(task, 'two')
  assert.notEqual(cookie, old)
  assert.equal(await cookieOf(cookie), 'two ')
})

test('a request goes to another task when one dies, unless it may have done the work', async () => {
  const asked: string[] = []
  const dying = createServer(({ method = '', socket }) => {
    asked.push(method)
    socket.destroy()
  })
  await new Promise<void>(resolve => dying.listen(one.port, '127.0.0.3', resolve))
  try {
    // On a busy machine the proxy has checked the task before it listened, and leaves it out for a moment.
    await eventually('a request to the dying task', 15_000, async () => {
      for (const _ of [1, 2, 3, 4]) assert.equal(await proxy.statusOf('http://dying.test/'), 200)
      return asked.includes('GET') || undefined
    })
    const posts = [1, 2, 3, 4].map(() => proxy.statusOf('http://dying.test/', { method: 'POST', body: 'x' }))
    const lost = (await Promise.all(posts)).filter(status => status === 502).length
    assert(lost > 0)
    assert.equal(asked.filter(method => method === 'POST').length, lost)
  } finally {
    dying.close()
  }
})

test('services with one host share it by their weights', async () => {
  const tasks = await Promise.all(Array.from({ length: 40 }, () => proxy.received('http://shared.test/')))
  const share = tasks.filter(({ task }) => task === 'two').length
  assert(share >= 8 && share <= 12, `${share} of 40, not a quarter`)
})

test('headers are set as they are written, and removed', async () => {
  const sent = { Accept: 'text/plain', 'X-User': 'forged', X_User: 'forged' }
  const { headers, body } = await proxy.fetch('http://headers.test/', { headers: sent })
  const received = (JSON.parse(body) as { readonly headers: Readonly<Record<string, string>> }).headers
  const text = Buffer.from(LONG_VALUE).toString('latin1')
  assert.deepEqual([headers['x-long'], headers.server], [text, undefined])
  assert.deepEqual([received['x-user'], received.x_user, received.accept], [text, undefined, undefined])
  assert.equal(received.host, 'inner.test')
})

test('many long headers have room beside those of the client', async () => {
  const { status, headers, body } = await proxy.fetch('http://long.test/', { headers: { 'X-Own': 'o'.repeat(15_000) } })
  assert.equal(status, 200)
  const received = (JSON.parse(body) as { readonly headers: Readonly<Record<string, string>> }).headers
  for (const [name, value] of Object.entries(manyHeaders()))
    assert.deepEqual([received[name], headers[name]], [value, value])
})

test('tasks learn who asks from the proxy alone', async () => {
  const forged = ['X-Forwarded-For', 'X-Forwarded-User', 'X_Forwarded_Proto', 'X-Real-Ip', 'Forwarded']
  const { headers } = await proxy.received('http://paths.test/', {
    headers: {
      host: 'paths.test:8000',
      Connection: 'close, X-Real-Ip',
      ...Object.fromEntries(forged.map(name => [name, 'forged'])),
    },
  })
  assert.deepEqual(headers, {
    host: 'paths.test:8000',
    'x-forwarded-for': '127.0.0.1',
    'x-forwarded-host': 'paths.test:8000',
    'x-forwarded-port': '80',
    'x-forwarded-proto': 'http',
    'x-real-ip': '127.0.0.1',
  })
})

test('a service without a task is said to be starting, as a page to browsers', async () => {
  const { status, headers, body } = await proxy.fetch('http://starting.test/')
  assert.deepEqual([status, headers['retry-after'], headers['content-type']], [503, '5', 'text/plain'])
  assert.match(body, /^The service is starting/)
  for (const host of ['starting.test', 'refusing.test']) {
    const page = await proxy.fetch(`http://${host}/`, { headers: { accept: 'text/html,*/*' } })
    assert.deepEqual([page.status, page.headers['content-type']], [503, 'text/html; charset=utf-8'], host)
    assert.match(page.body, /^<!doctype html>.*<p>The service is starting/)
  }
})

test('requests are in the log, without their queries, and in the figures of their service', async () => {
  const headers = { 'User-Agent': 'x', Host: 'log.test' }
  await proxy.received('http://log.test/"a"?token=secret', { headers })
  await proxy.received('http://log.test/b/c', { headers })
  const lines = (await proxy.control('show events access')).trim().split('\n')
  const entries = lines.map(line => JSON.parse(line) as Readonly<Record<string, unknown>>)
  const [first] = entries.filter(({ host }) => host === 'log.test')
  assert.deepEqual(
    { ...first, time: '', at: 0, ms: 0, bytes: 0, route: '', counts: [] },
    {
      time: '',
      client: '127.0.0.1',
      method: 'GET',
      host: 'log.test',
      path: '/%22a%22',
      status: 200,
      bytes: 0,
      ms: 0,
      route: '',
      task: `127.0.0.1:${one.port}`,
      via: '-',
      at: 0,
      end: '--',
      retries: '0',
      cause: '-',
      counts: [],
    },
  )
  const { services } = parseStats(await proxy.control('show stat -1 3 -1'))
  const { responses, receivedBytes = 0, sentBytes = 0 } = services.get('log') ?? {}
  assert.equal(responses?.get('2xx'), 2)
  assert(receivedBytes > 0 && sentBytes > 0)
})
