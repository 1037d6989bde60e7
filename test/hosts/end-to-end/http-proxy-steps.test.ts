/** What labels do to requests and responses, in their order: by the real HAProxy on the loopback interface. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer, type IncomingHttpHeaders, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { after, before, test } from 'node:test'
import type { IngressBackend } from '../../../src/features/ingress/node/proxy/ingress-state.ts'
import { readHttpRoutes } from '../../../src/api/swarm/http/read-http-routes.ts'
import { certificatePair } from '../../support/certificate-pair.ts'
import { dispose } from '../../support/dispose.ts'
import { traefikLabels } from '../../support/http-labels.ts'
import { EchoTask, LoopbackProxy, stateOf } from '../../support/loopback-proxy.ts'
import { eventually } from '../../support/until.ts'

type Options = Readonly<Record<string, string>>

/** The password is `secret`. */
const USERS = 'ann:{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ='
const ANN = { authorization: `Basic ${Buffer.from('ann:secret').toString('base64')}` }
const PAGE = 'Log in. '.repeat(7_000)
const PREFLIGHT = { origin: 'https://www.test', 'access-control-request-method': 'PUT' }

let task: EchoTask
let second: EchoTask
let proxy: LoopbackProxy
let asked: IncomingHttpHeaders & { method?: string } = {}
const held: ServerResponse[] = []

/** A deciding service at `/decide`, and a task with other responses than the echo. */
const server = createServer(({ url, method, headers }, response) => {
  if (url === '/hold') return void held.push(response)
  if (url !== '/decide') {
    const type = url === '/image' ? 'image/png' : 'text/html; charset=utf-8'
    return void response
      .writeHead(200, { 'Content-Type': type, Vary: 'Cookie', 'Set-Cookie': ['a=1', 'b=1'] })
      .end(PAGE)
  }
  asked = { ...headers, method }
  const uri = String(headers['x-forwarded-uri'])
  if (uri.startsWith('/admin')) response.writeHead(403).end(PAGE)
  else if (uri === '/huge') response.writeHead(403).end(PAGE + PAGE)
  else if (uri === '/away') response.writeHead(302, { Location: '/login' }).end()
  else if (uri === '/who') response.writeHead(401).end()
  else response.writeHead(200, { 'X-Auth-User': 'ann', 'X-Other': '1', 'Set-Cookie': ['a=2', 'c=2', 'd=2'] }).end()
})
const serverPort = (): number => (server.address() as AddressInfo).port

function backendsOf(name: string, labels: Options): readonly IngressBackend[] {
  const { routes, unsupported } = readHttpRoutes(labels)
  assert.deepEqual(unsupported, [])
  return routes.map(route => ({ serviceId: name, serviceName: name, route, addresses: ['127.0.0.1'] }))
}

/** A router for `NAME.test` with these middlewares in their order. */
function routed(name: string, middlewares: readonly Options[], others: Options = {}): readonly IngressBackend[] {
  const defined = middlewares.flatMap((options, at) =>
    Object.entries(options).map(([option, value]) => [`middlewares.m${at}.${option}`, value] as const),
  )
  return backendsOf(
    name,
    traefikLabels({
      'routers.r.rule': `Host(\`${name}.test\`)`,
      'routers.r.entrypoints': 'web',
      'routers.r.middlewares': middlewares.map((_, at) => `m${at}`).join(),
      'services.s.loadbalancer.server.port': String(task.port),
      ...Object.fromEntries(defined),
      ...others,
    }),
  )
}

/** The same for plain HTTP of `NAME.tls.test`, beside a router for HTTPS with a middleware of its own. */
function paired(name: string, middlewares: readonly Options[]): readonly IngressBackend[] {
  return routed(`${name}.tls`, middlewares, {
    'routers.secure.rule': `Host(\`${name}.tls.test\`)`,
    'routers.secure.tls': 'true',
    'routers.secure.middlewares': 'strict',
    'middlewares.strict.headers.stsseconds': '60',
  })
}

function own(name: string, options: Options): readonly IngressBackend[] {
  const all = { host: `${name}.test`, port: String(task.port), tls: 'off', ...options }
  return backendsOf(name, Object.fromEntries(Object.entries(all).map(([key, value]) => [`shoal.http.${key}`, value])))
}

function traefikBackends(): readonly (readonly IngressBackend[])[] {
  const decide = { 'forwardauth.address': `http://127.0.0.1:${serverPort()}/decide` }
  const pages = { 'services.s.loadbalancer.server.port': String(serverPort()) }
  const mark = (name: string): Options => ({
    'headers.customrequestheaders.X-Mark': name,
    'headers.customresponseheaders.X-Mark': name,
    [`headers.customresponseheaders.X-${name}`]: 'yes',
  })
  const regex = (kind: string, text: string, replacement: string): Options => ({
    [`${kind}.regex`]: text,
    [`${kind}.replacement`]: replacement,
  })
  return [
    routed('order', [{ 'stripprefix.prefixes': '/app' }, mark('first'), decide, mark('second')]),
    routed('twice', [{ 'addprefix.prefix': '/a' }, { 'stripprefix.prefixes': '/a/b' }, { 'addprefix.prefix': '/c' }]),
    routed('strip', [{ 'stripprefix.prefixes': '/a/b,/a,/a/c,/%C3%BC' }]),
    routed('stripregex', [{ 'stripprefixregex.regex': '/v[0-9]{1}/[a-z]+,/v' }]),
    routed('replace', [regex('replacepathregex', '/(?P<word>[^/]+)\\.old', '/${word}.new')]),
    routed('fixed', [{ 'replacepath.path': '/one%20place' }]),
    routed('cloud', [
      {
        ...regex('redirectregex', 'https?://(.*)/.well-known/(?:card|cal)dav', 'https://${1}/dav'),
        'redirectregex.permanent': 'true',
      },
      regex('redirectregex', '^http://([^/]+)/?$', 'http://$1/start'),
    ]),
    routed('all', [regex('redirectregex', '.*', 'https://other.test/?a=%20,b')]),
    routed('slow', [regex('redirectregex', '/(.*)/(.*)/(.*)/(.*)x[yz]', '/$1')]),
    routed(
      'cors',
      [
        {
          'headers.accesscontrolalloworiginlist': 'https://www.test',
          'headers.accesscontrolalloworiginlistregex': '^https://[a-z]+\\.apps\\.test$',
          'headers.accesscontrolallowmethods': 'GET, PUT',
          'headers.accesscontrolallowheaders': '*',
          'headers.accesscontrolallowcredentials': 'true',
          'headers.accesscontrolexposeheaders': 'X-Total',
          'headers.accesscontrolmaxage': '100',
          'headers.addvaryheader': 'true',
        },
        { 'basicauth.users': USERS, 'basicauth.realm': 'Our "100%"', 'basicauth.headerfield': 'X-User' },
      ],
      pages,
    ),
    routed('user', [{ 'basicauth.users': USERS, 'basicauth.headerfield': 'X-User', 'basicauth.removeheader': 'true' }]),
    routed('hosts', [
      {
        'headers.allowedhosts': 'Hosts.test',
        'headers.stsseconds': '60',
        'headers.sslproxyheaders.X-Secure': 'on',
        'headers.framedeny': 'true',
      },
    ]),
    routed('gzip', [{ compress: 'true' }, { 'buffering.maxrequestbodybytes': '1000' }], pages),
    routed('options', [
      {
        ...decide,
        'forwardauth.authrequestheaders': 'Cookie',
        'forwardauth.authresponseheadersregex': '^X-Auth-',
        'forwardauth.preserverequestmethod': 'true',
        'forwardauth.authsigninurl': 'https://login.test/',
      },
    ]),
    routed('cookies', [{ ...decide, 'forwardauth.addauthcookiestoresponse': 'a,c' }], pages),
    ...['true', 'false'].map(trust =>
      routed(`trust-${trust}`, [
        { 'stripprefix.prefixes': '/app' },
        { ...decide, 'forwardauth.trustforwardheader': trust },
      ]),
    ),
    routed('rate', [{ 'ratelimit.average': '20', 'ratelimit.burst': '2' }]),
    routed('keys', [
      { 'ratelimit.average': '1', 'ratelimit.period': '1h', 'ratelimit.sourcecriterion.requestheadername': 'X-Key' },
      { 'ratelimit.average': '2', 'ratelimit.period': '1h', 'ratelimit.burst': '2' },
    ]),
    routed('flight', [{ 'inflightreq.amount': '1' }], pages),
    routed('hidden', [{ 'ipallowlist.sourcerange': '192.0.2.1', 'ipallowlist.rejectstatuscode': '404' }]),
    routed('service', [], {
      'services.s.loadbalancer.passhostheader': 'false',
      'services.s.loadbalancer.sticky.cookie.samesite': 'lax',
      'services.s.loadbalancer.sticky.cookie.maxage': '60',
    }),
    paired('plain', [mark('plain')]),
    paired('temporary', [{ 'redirectscheme.scheme': 'https' }]),
    paired('permanent', [{ 'redirectscheme.scheme': 'https', 'redirectscheme.permanent': 'true' }]),
    paired('marked', [mark('plain'), { 'redirectscheme.scheme': 'https' }]),
  ]
}

before(async () => {
  task = await EchoTask.start('one')
  second = await EchoTask.start('two')
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const prefixes = Array.from({ length: 500 }, (_, at) => `/${'long/'.repeat(14)}${at}/`)
  const backends = [
    ...traefikBackends(),
    own('api', {
      cors: 'https://*.apps.test',
      maintenance: '<h1>Back "soon"\n100%</h1>',
      'maintenance-allow': '192.0.2.1',
    }),
    own('staff', { maintenance: 'true', 'maintenance-allow': '127.0.0.1' }),
    own('moved', { 'redirect-paths': '/old /new permanent, /docs/* https://docs.test/v2/*, /go* /*' }),
    own('ports', { 'headers.X-Set': 'all', 'routes.b.path': '/b', 'routes.b.port': String(second.port) }),
    own('tenants', { strip: prefixes.join(), body: '1024t' }),
  ].flat()
  proxy = await LoopbackProxy.start(
    stateOf(backends, { certificates: new Map([['*.tls.test', certificatePair('*.tls.test')]]) }),
  )
})
after(async () => {
  server.closeAllConnections()
  server.close()
  await dispose(proxy, task, second)
})

const urlAt = async (url: string): Promise<string> => (await proxy.received(url)).url

async function redirectOf(url: string, method = 'GET'): Promise<string> {
  const { status, headers } = await proxy.fetch(url, { method })
  return `${status} ${headers.location ?? ''}`.trim()
}

function corsOf({ headers }: { readonly headers: IncomingHttpHeaders }): Readonly<Record<string, unknown>> {
  const named = Object.entries(headers).filter(([name]) => /^(?:access-control-|vary)/.test(name))
  return Object.fromEntries(named.map(([name, value]) => [name.replace('access-control-', ''), value]))
}

test('a deciding service sees the path and headers of its place in the order', async () => {
  for (const path of ['/app/admin', '/app//admin', '/%61pp/%61dmin'])
    assert.equal(await proxy.statusOf(`http://order.test${path}`), 403, path)
  const { url, headers } = await proxy.received('http://order.test/app/x?a=%2b')
  assert.deepEqual([asked['x-forwarded-uri'], asked['x-mark']], ['/x?a=%2b', 'first'])
  assert.deepEqual([url, headers['x-mark']], ['/x?a=%2b', 'second'])
})

test('a response passes the steps in reverse, and a refusal only those before it', async () => {
  const marks = async (path: string): Promise<readonly unknown[]> => {
    const { headers } = await proxy.fetch(`http://order.test${path}`)
    return [headers['x-mark'], headers['x-first'], headers['x-second']]
  }
  assert.deepEqual(await marks('/'), ['first', 'yes', 'yes'])
  assert.deepEqual(await marks('/admin'), ['first', 'yes', undefined])
})

test('paths change in the order of the steps, and keep the spelling of the rest', async () => {
  assert.equal(await urlAt('http://twice.test/b/x'), '/c/x')
  for (const [path, expected, prefix] of [
    ['/a/plain/https://x/%7e?q=%2b', '/plain/https://x/%7e?q=%2b', '/a'],
    ['/a/b/x', '/x', '/a/b'],
    ['/a/c/x', '/c/x', '/a'],
    ['/a', '/', '/a'],
    ['/ax', '/x', '/a'],
    ['//%61/x', '/x', '/a'],
    ['/%c3%bc/x', '/x', '/%C3%BC'],
    ['/other//x', '/other//x', undefined],
  ]) {
    const { url, headers } = await proxy.received(`http://strip.test${path}`)
    assert.deepEqual([url, headers['x-forwarded-prefix']], [expected, prefix])
  }
  assert.equal(await proxy.statusOf('http://strip.test/a../secret'), 400)
  assert.equal(await urlAt(`http://tenants.test/${'long/'.repeat(14)}499/x`), '/x')
})

test('expressions strip and replace paths', async () => {
  const stripped = await proxy.received('http://stripregex.test/v1/shop/x?y')
  assert.deepEqual([stripped.url, stripped.headers['x-forwarded-prefix']], ['/x?y', '/v1/shop'])
  assert.equal(await urlAt('http://stripregex.test/vx'), '/x')
  assert.equal(await urlAt('http://stripregex.test/x/v1/shop'), '/x/v1/shop')
  const replaced = await proxy.received('http://replace.test/a.old/b/c.old?d.old')
  assert.deepEqual([replaced.url, replaced.headers['x-replaced-path']], ['/a.new/b/c.new?d.old', '/a.old/b/c.old'])
  assert.equal(await urlAt('http://fixed.test/x?y'), '/one%20place?y')
})

test('an expression redirects with the status that Traefik chooses', async () => {
  assert.equal(await redirectOf('http://cloud.test/.well-known/caldav?a=%2b'), '301 https://cloud.test/dav?a=%2b')
  assert.equal(await redirectOf('http://cloud.test/.well-known/carddav', 'PROPFIND'), '308 https://cloud.test/dav')
  assert.equal(await redirectOf('http://cloud.test/'), '302 http://cloud.test/start')
  assert.equal(await redirectOf('http://cloud.test/', 'POST'), '307 http://cloud.test/start')
  assert.equal(await redirectOf(`http://cloud.test/${'a/'.repeat(25_000)}`), '200')
  assert.equal(await redirectOf('http://all.test/x'), '302 https://other.test/?a=%20,b')
})

test('an address that an expression cannot judge in time, or replace within a buffer, is refused', async () => {
  assert.equal(await redirectOf('http://slow.test/a/b/c'), '200')
  assert.equal(await redirectOf(`http://slow.test/${'x/'.repeat(20_000)}`), '414')
  assert.equal(await redirectOf(`http://replace.test${'/a.old'.repeat(9_000)}`), '414')
})

test('a preflight request is answered before the login, and responses name the origin', async () => {
  const common = { 'allow-credentials': 'true', 'expose-headers': 'X-Total' }
  const headers = { ...PREFLIGHT, 'access-control-request-headers': 'a, b' }
  const preflight = await proxy.fetch('http://cors.test/', { method: 'OPTIONS', headers })
  assert.equal(preflight.status, 200)
  assert.deepEqual(corsOf(preflight), {
    ...common,
    'allow-origin': 'https://www.test',
    'allow-methods': 'GET,PUT',
    'allow-headers': 'a, b',
    'max-age': '100',
  })
  const from = (origin: string, others = {}): Promise<{ headers: IncomingHttpHeaders }> =>
    proxy.fetch('http://cors.test/', { headers: { origin, ...others } })
  const origin = 'https://a.apps.test'
  assert.deepEqual(corsOf(await from(origin, ANN)), { ...common, 'allow-origin': origin, vary: 'Cookie,Origin' })
  assert.deepEqual(corsOf(await from(`${origin}.other.test`)), { ...common, vary: 'Origin' })
})

test('a login has its realm, and tells the task the name', async () => {
  assert.equal((await proxy.fetch('http://cors.test/')).headers['www-authenticate'], 'Basic realm="Our \\"100%\\""')
  const { headers } = await proxy.received('http://user.test/', { headers: { ...ANN, 'X-User': 'bob', X_User: 'bob' } })
  assert.deepEqual([headers['x-user'], headers.x_user, headers.authorization], ['ann', undefined, undefined])
})

test('other hosts are refused, and Strict-Transport-Security is for HTTPS', async () => {
  assert.equal(await proxy.statusOf('http://hosts.test:81/'), 500)
  const plain = (await proxy.fetch('http://hosts.test/')).headers
  assert.deepEqual([plain['x-frame-options'], plain['strict-transport-security']], ['DENY', undefined])
  const secure = await proxy.fetch('http://hosts.test/', { headers: { 'X-Secure': 'on' } })
  assert.equal(secure.headers['strict-transport-security'], 'max-age=60')
  assert.equal(await proxy.statusOf('http://hidden.test/'), 404)
})

test('text is compressed for clients that ask', async () => {
  const headers = { 'Accept-Encoding': 'br, gzip' }
  const page = await proxy.fetch('http://gzip.test/', { headers })
  assert.deepEqual([page.headers['content-encoding'], page.body.length < PAGE.length / 10], ['gzip', true])
  assert.equal((await proxy.fetch('http://gzip.test/image', { headers })).body, PAGE)
  assert.equal((await proxy.fetch('http://gzip.test/')).body, PAGE)
})

test('a refusal of a deciding service reaches the client, as far as a buffer goes', async () => {
  assert.equal((await proxy.fetch('http://order.test/admin')).body, PAGE)
  const { status, body } = await proxy.fetch('http://order.test/huge')
  assert.deepEqual([status, body.length > 64_000, (PAGE + PAGE).startsWith(body)], [403, true, true])
  assert.equal(await redirectOf('http://order.test/away'), `302 http://127.0.0.1:${serverPort()}/login`)
  assert.equal(await redirectOf('http://options.test/who'), '302 https://login.test/')
})

test('options choose what a deciding service gets, and what the task and the client get of it', async () => {
  const sent = { cookie: 'a', 'x-secret': 'b', 'x-auth-role': 'forged', x_auth_role: 'forged' }
  const { headers } = await proxy.received('http://options.test/', { method: 'PATCH', headers: sent })
  assert.deepEqual([asked.method, asked.cookie, asked['x-secret']], ['PATCH', 'a', undefined])
  assert.deepEqual([asked['x-forwarded-host'], asked['x-forwarded-for']], ['options.test', '127.0.0.1'])
  assert.deepEqual(
    Object.keys(headers).filter(name => /auth|other/.test(name)),
    ['x-auth-user'],
  )
  assert.equal(await proxy.statusOf('http://options.test/', { method: 'HEAD' }), 200)
  assert.deepEqual((await proxy.fetch('http://cookies.test/')).headers['set-cookie'], ['a=2', 'b=1', 'c=2'])
  for (const [trust, prefix] of [['true', '/app'], ['false']]) {
    await proxy.received(`http://trust-${trust}.test/app/`, { headers: { 'x-shoal-method': 'DELETE' } })
    assert.deepEqual([asked['x-forwarded-prefix'], asked.method], [prefix, 'GET'])
  }
})

test('a request with more header lines than a deciding service can be asked with is refused', async () => {
  const statuses = new Set<number>()
  for (const count of [900, 970, 975, 980, 985, 990, 995, 999, 2_000]) {
    const headers = Object.fromEntries(Array.from({ length: count }, (_, at) => [`x-${at}`, '1']))
    statuses.add(await proxy.statusOf('http://order.test/admin', { headers }))
  }
  // From its own limit on, HAProxy answers 400 or 431, by its version.
  assert.deepEqual(
    [...statuses].filter(status => status !== 400),
    [403, 431],
  )
})

test('a client that stays too fast still gets its share', async () => {
  const began = Date.now()
  const counts = { passed: 0, refused: 0 }
  while (counts.passed < 8 || counts.refused === 0) {
    const statuses = await Promise.all([1, 2, 3, 4, 5, 6].map(() => proxy.statusOf('http://rate.test/')))
    for (const status of statuses) counts[status === 200 ? 'passed' : 'refused']++
    assert.ok(Date.now() - began < 20_000, `shut out: ${JSON.stringify(counts)}`)
  }
  // Threads may take the same token at one moment.
  assert.ok(counts.passed <= 2 * (3 + (Date.now() - began) / 50), JSON.stringify(counts))
})

test('limits count by a header, after each other, and for requests under way', async () => {
  const statuses = []
  for (const key of ['a', 'a', 'a', 'b', 'c'])
    statuses.push(await proxy.statusOf('http://keys.test/', { headers: { 'X-Key': key } }))
  assert.deepEqual(statuses, [200, 429, 429, 200, 429])
  const first = proxy.statusOf('http://flight.test/hold')
  await eventually('the task has the request', 10_000, async () => held[0], 10)
  assert.equal(await proxy.statusOf('http://flight.test/'), 429)
  held[0]?.end()
  assert.equal(await first, 200)
  await eventually(
    'the next passes',
    10_000,
    async () => (await proxy.statusOf('http://flight.test/')) === 200 || undefined,
    10,
  )
})

test('a service may hide the host, and give its cookie attributes', async () => {
  assert.equal((await proxy.received('http://service.test/')).headers.host, `127.0.0.1:${task.port}`)
  assert.match(String((await proxy.fetch('http://service.test/')).headers['set-cookie']), /; SameSite=Lax; Max-Age=60$/)
})

test('plain HTTP has the settings of its own router', async () => {
  const marks = async (url: string): Promise<readonly unknown[]> => {
    const { status, headers } = await proxy.fetch(url)
    return [status, headers['x-mark'], headers['strict-transport-security']]
  }
  assert.deepEqual(await marks('http://plain.tls.test/'), [200, 'plain', undefined])
  assert.deepEqual(await marks('https://plain.tls.test/'), [200, undefined, 'max-age=60'])
  assert.deepEqual(await marks('http://marked.tls.test/'), [302, 'plain', undefined])
})

test('a redirect to HTTPS has the status that Traefik chooses', async () => {
  for (const [name, method, status] of [
    ['temporary', 'GET', 302],
    ['temporary', 'POST', 307],
    ['permanent', 'GET', 301],
    ['permanent', 'POST', 308],
  ] as const)
    assert.equal(await redirectOf(`http://${name}.tls.test:80/a?b`, method), `${status} https://${name}.tls.test/a?b`)
})

test('a maintenance page is for all but some addresses, and browsers of allowed origins can read it', async () => {
  const origin = 'https://a.apps.test'
  const { status, headers, body } = await proxy.fetch('http://api.test/', { headers: { origin } })
  assert.deepEqual([status, headers['content-type']], [503, 'text/html; charset=utf-8'])
  assert.equal(body, '<h1>Back "soon"\n100%</h1>\n')
  assert.deepEqual(corsOf({ headers }), { 'allow-origin': origin, vary: 'Origin' })
  assert.equal(await proxy.statusOf('http://staff.test/'), 200)
})

test('paths are redirected, and never to a host that the client chose', async () => {
  assert.equal(await redirectOf('http://moved.test/old?a=%2b'), '301 http://moved.test/new?a=%2b')
  assert.equal(await redirectOf('http://moved.test/older'), '200')
  assert.equal(await redirectOf('http://moved.test/docs/a/b?c', 'POST'), '307 https://docs.test/v2/a/b?c')
  assert.equal(await redirectOf('http://moved.test/docs/'), '302 https://docs.test/v2/')
  assert.equal(await redirectOf('http://moved.test/go/other.test'), '302 http://moved.test//other.test')
})

test('sets of routes lead to several ports, and inherit the common labels', async () => {
  assert.equal((await proxy.received('http://ports.test/a')).task, 'one')
  assert.equal((await proxy.received('http://ports.test/b')).task, 'two')
  assert.equal((await proxy.fetch('http://ports.test/b')).headers['x-set'], 'all')
})

test('the refusal of a streamed body passes only the steps before the limit', async () => {
  const mark = (name: string): Options => ({ [`headers.customresponseheaders.${name}`]: '1' })
  const backends = routed('small', [mark('x-before'), { 'buffering.maxrequestbodybytes': '100' }, mark('x-after')])
  await using own = await LoopbackProxy.start(stateOf(backends))
  const upload = { method: 'PUT', body: 'x'.repeat(200), headers: { 'transfer-encoding': 'chunked' } }
  const { status, headers } = await own.fetch('http://small.test/', upload)
  assert.deepEqual([status, headers['x-before'], headers['x-after']], [413, '1', undefined])
})
