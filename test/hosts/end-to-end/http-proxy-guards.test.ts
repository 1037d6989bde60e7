/** What keeps requests away from services of the HTTP ingress: by the real HAProxy on the loopback interface. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { after, before, test } from 'node:test'
import { dispose } from '../../support/dispose.ts'
import { DecidingTask, EchoTask, LoopbackProxy, stateOf } from '../../support/loopback-proxy.ts'

/** The password `secret`, in each format that can be checked. */
const HASHES = {
  bcrypt: '$2y$10$abcdefghijklmnopqrstuuqflPDzB6gcMhKa1rZqKiun2YGL5sa2u',
  apr1: '$apr1$saltsalt$LrttParrLPdxvgutaSXWJ0',
  md5: '$1$saltsalt$9xy1btjgzLYfb7hivXtC//',
  sha1: '{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ=',
  sha256: '$5$saltsalt$0IyaXrmV7.sGNS6tirgqHLqX/G.FBvgkYA.lpPdS5sA',
  sha512: '$6$saltsalt$TVLlQcbpFVof5W3Yz4DTP6gRstiNuHwwTt6GLc1E5n0U0aDehy0S5knV8wiOQSpT0Y77vwPZN.Pq.H91p5hVO1',
}
const USERS = Object.entries(HASHES).map(([name, hash]) => `${name}:${hash}`)

const failing = createServer((_, response) => response.writeHead(503).end('no database'))
let one: EchoTask
let decider: DecidingTask
let proxy: LoopbackProxy

before(async () => {
  one = await EchoTask.start('one')
  decider = await DecidingTask.start()
  await once(failing.listen(0, '127.0.0.1'), 'listening')
  const failingPort = (failing.address() as AddressInfo).port
  const gone = await DecidingTask.start()
  const closedPort = gone.port
  const closed = { allow: ['192.0.2.1'] }
  const forwardAuth = {
    address: `http://auth:${decider.port}/check?a=b`,
    responseHeaders: ['Remote-User', 'Remote-Email'],
  }
  const backends = [
    one.serve('unsecured.test', { auth: { users: USERS } }, { tls: 'auto', redirect: true }),
    one.serve('paths.test'),
    one.serve('paths.test', closed, { path: '/admin' }),
    one.serve('paths.test', { add: '/exact' }, { path: '/admin/open', exact: true }),
    one.serve('guarded.test', { weight: 1 }, { service: 'a' }),
    one.serve('guarded.test', { weight: 1, ...closed }, { service: 'b' }),
    one.serve('login.test', { auth: { users: USERS }, requestHeaders: { Authorization: '' } }),
    one.serve('guessed.test', { auth: { users: USERS.slice(2, 4) } }),
    one.serve('secret.test', { auth: { secret: 'users' } }),
    one.serve('missing.test', { auth: { secret: 'none' } }),
    one.serve('forward.test', { forwardAuth, strip: ['/x'] }),
    one.serve('nobody.test', { forwardAuth: { address: 'http://unknown/', responseHeaders: [] } }),
    one.serve('idle.test', { forwardAuth: { address: 'http://idle/', responseHeaders: [] } }),
    one.serve('wrong-port.test', { forwardAuth: { address: `http://auth:${closedPort}/`, responseHeaders: [] } }),
    one.serve('failing.test', { forwardAuth: { address: `http://auth:${failingPort}/`, responseHeaders: [] } }),
    one.serve('rate.test', { rate: { requests: 3, periodMs: 60_000, burst: 3 } }),
    one.serve('body.test', { bodyMax: 20_000 }),
    one.serve('allow.test', { allow: ['127.0.0.0/8'] }),
    one.serve('closed.test', closed),
    one.serve('many.test', { allow: Array.from({ length: 1_000 }, (_, at) => `10.${at >> 8}.${at & 255}.0/24`) }),
  ]
  proxy = await LoopbackProxy.start(
    stateOf(backends, {
      secrets: new Map([['users', `# staff\nann:${HASHES.apr1}\r\n\nann:${HASHES.sha1}x\nbob:plain\n`]]),
      services: [
        { names: ['tools_auth'], group: 'tools', nameInGroup: 'auth', addresses: ['127.0.0.1'] },
        { names: ['tools_idle'], group: 'tools', nameInGroup: 'idle', addresses: [] },
      ],
    }),
  )
  await dispose(gone)
})
after(async () => {
  await dispose(proxy, one, decider, failing)
})

function login(name: string, password: string): { readonly headers: Readonly<Record<string, string>> } {
  return { headers: { Authorization: `Basic ${Buffer.from(`${name}:${password}`).toString('base64')}` } }
}

test('a path is protected in every spelling that a task could take for it', async () => {
  assert.equal((await proxy.received('http://paths.test/free?q=/admin')).url, '/free?q=/admin')
  const refused = [
    '/admin',
    '//admin',
    '/./admin',
    '/x/../admin',
    '/%61dmin',
    '/x/%2e%2e/admin',
    '/admin/x',
    '/../admin',
  ]
  for (const path of refused) assert.equal(await proxy.statusOf(`http://paths.test${path}`), 403, path)
  const doubtful = ['/%2Fadmin', '/x%2f..%2fadmin', '/%5Cadmin', '/\\admin', '/;x/admin', '/x/..%5cadmin', '/..;/admin']
  for (const path of doubtful) assert.equal(await proxy.statusOf(`http://paths.test${path}`), 400, path)
  assert.equal((await proxy.received('http://paths.test/group%2fproject;v=1')).url, '/group%2fproject;v=1')
  assert.equal(await proxy.statusOf('http://paths.test/admin/open%2Fx'), 403)
})

test('a host is found in every spelling, and no part of it passes for a path', async () => {
  for (const host of ['PATHS.test', 'paths.test.', 'paths.test:80'])
    assert.equal(await proxy.statusOf(`http://paths.test/`, { headers: { host } }), 200, host)
  const forged = { headers: { host: 'paths.test/admin/open' } }
  assert.equal(await proxy.statusOf('http://paths.test/', forged), 400)
  assert.deepEqual(
    [
      await proxy.statusOf('http://other.test/'),
      await proxy.statusOf('http://wild.test/'),
      await proxy.statusOf('http://a.b.wild.test/'),
    ],
    [404, 404, 404],
  )
})

test('users log in with passwords of each format', async () => {
  const asked = await proxy.fetch('http://login.test/')
  assert.deepEqual([asked.status, asked.headers['www-authenticate']], [401, 'Basic realm="shoal"'])
  for (const name of Object.keys(HASHES)) {
    assert.equal(await proxy.statusOf('http://login.test/', login(name, 'wrong')), 401, name)
    for (const _ of [1, 2]) {
      const { headers } = await proxy.received('http://login.test/', login(name, 'secret'))
      assert.equal(headers.authorization, undefined)
    }
  }
  assert.equal(await proxy.statusOf('http://login.test/', login('other', 'secret')), 401)
  const [right, wrong] = [login('apr1', 'secret'), login('apr1', 'x')].map(({ headers }) => headers.Authorization)
  assert.equal(await proxy.statusOf('http://login.test/', { headers: { Authorization: [right, wrong] } }), 400)
})

test('users come from a secret, and without any nobody enters', async () => {
  assert.equal(await proxy.statusOf('http://secret.test/', login('ann', 'secret')), 200)
  assert.equal(await proxy.statusOf('http://secret.test/', login('bob', 'plain')), 401)
  // The login was right, but for another service.
  assert.equal(await proxy.statusOf('http://secret.test/', login('apr1', 'secret')), 401)
  assert.equal(await proxy.statusOf('http://missing.test/', login('ann', 'secret')), 503)
})

test('a service decides about requests', async () => {
  const headers = { 'Remote-User': 'forged', Remote_Email: 'forged', 'X-Token': 'ann' }
  const passed = await proxy.received('http://forward.test/x/y?z', { method: 'POST', body: 'text', headers })
  assert.deepEqual(
    [passed.url, passed.headers['remote-user'], passed.headers['remote-email']],
    ['/y?z', 'ann', undefined],
  )
  assert.equal(passed.headers.remote_email, undefined)
  assert.deepEqual(decider.last, {
    url: '/check?a=b',
    host: `auth:${decider.port}`,
    method: 'POST',
    uri: '/x/y?z',
    forwardedHost: 'forward.test',
  })
  const refused = await proxy.fetch('http://forward.test/')
  assert.deepEqual([refused.status, refused.headers.location, refused.body], [302, 'http://auth.test/login', 'log in'])
  assert.equal(await proxy.statusOf('http://nobody.test/'), 503)
})

test('an authentication service without a task or on a wrong port has its own answer', async () => {
  for (const host of ['idle.test', 'wrong-port.test']) {
    const { status, body } = await proxy.fetch(`http://${host}/`)
    assert.deepEqual([status, body], [503, 'The authentication service does not answer. Try again in a few seconds.\n'])
  }
  const { status, body, headers } = await proxy.fetch('http://failing.test/')
  assert.match(await proxy.control('show events access'), /"host":"idle.test".*"cause":"auth"/)
  assert.deepEqual([status, body, headers['x-shoal-decided']], [503, 'no database', undefined])
})

test('a client may make so many requests in a time', async () => {
  for (const _ of [1, 2, 3]) assert.equal(await proxy.statusOf('http://rate.test/'), 200)
  const { status, headers } = await proxy.fetch('http://rate.test/')
  assert.deepEqual([status, headers['retry-after']], [429, '20'])
})

test('a large body is refused, also when its length is unknown', async () => {
  const post = (size: number, headers = {}): Parameters<LoopbackProxy['fetch']> => [
    'http://body.test/',
    { method: 'POST', body: Buffer.alloc(size), headers },
  ]
  const chunked = { 'Transfer-Encoding': 'chunked' }
  assert.deepEqual([await proxy.statusOf(...post(20_000)), await proxy.statusOf(...post(20_001))], [200, 413])
  assert.equal(await proxy.statusOf(...post(20_000, chunked)), 200)
  assert.equal(await proxy.statusOf(...post(20_100, chunked)), 413)
  await assert.rejects(proxy.received(...post(2_000_000, chunked)))
})

test('only listed addresses enter', async () => {
  const answers = await Promise.all(['allow', 'closed', 'many'].map(name => proxy.statusOf(`http://${name}.test/`)))
  assert.deepEqual(answers, [200, 403, 403])
})

test('a client cannot leave the proxy by turning its connection into HTTP/2', async () => {
  const headers = { Connection: 'Upgrade, HTTP2-Settings', Upgrade: 'h2c', 'HTTP2-Settings': 'AAMAAABkAAQAAP__' }
  const received = await proxy.received('http://paths.test/', { headers })
  assert.deepEqual([received.headers.upgrade, received.headers.connection], [undefined, undefined])
})

test('passwords are asked for over plain HTTP only where HTTPS is not to be', async () => {
  const { status, body } = await proxy.fetch('http://unsecured.test/', login('apr1', 'secret'))
  assert.deepEqual([status, body.includes('waits for its certificate')], [503, true])
})

test('services with one host protect it together', async () => {
  assert.equal(await proxy.statusOf('http://guarded.test/'), 403)
})

test('an address that guesses passwords has to wait, but not those who are in', async () => {
  assert.equal(await proxy.statusOf('http://guessed.test/', login('sha1', 'secret')), 200)
  const guesses = Array.from({ length: 30 }, (_, at) => proxy.statusOf('http://guessed.test/', login('sha1', `${at}`)))
  assert.deepEqual(new Set(await Promise.all(guesses)), new Set([401, 429]))
  assert.equal(await proxy.statusOf('http://guessed.test/', login('md5', 'secret')), 429)
  assert.equal(await proxy.statusOf('http://guessed.test/', login('sha1', 'secret')), 200)
})
