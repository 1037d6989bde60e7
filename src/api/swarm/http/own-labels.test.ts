import assert from 'node:assert/strict'
import { test } from 'node:test'
import { placesOf, stepsOf, textsOf } from '../../../../test/support/http-labels.ts'
import type { Labels } from '../labels/label-values.ts'
import type { HttpRoute, HttpRoutes } from './http-route.ts'
import { isRouted, readHttpRoutes } from './read-http-routes.ts'

function readAll(options: Readonly<Record<string, string>>): HttpRoutes {
  const labels = { host: 'a.example', port: '80', ...options }
  return readHttpRoutes(
    Object.fromEntries(Object.entries(labels).map(([name, value]) => [`shoal.http.${name}`, value])),
  )
}

function read(options: Readonly<Record<string, string>>): HttpRoute | undefined {
  return readAll(options).routes[0]
}

test('a host and a port make a route with TLS', () => {
  assert.deepEqual(readHttpRoutes({ 'shoal.http': 'app.example.com', 'shoal.http.port': '8080' }), {
    routes: [
      {
        host: 'app.example.com',
        path: '/',
        port: 8080,
        protocol: 'http',
        tls: 'auto',
        redirect: true,
        middlewares: {},
      },
    ],
    warnings: [],
    unsupported: [],
    newer: [],
  })
})

test('the only port of the endpoint is taken when no label has one', () => {
  const labels = { 'shoal.http': 'a.example' }
  assert.equal(readHttpRoutes(labels, { ports: [3000] }).routes[0]?.port, 3000)
  assert.equal(readHttpRoutes(labels, { ports: [53, 53] }).routes[0]?.port, 53)
  assert.equal(readHttpRoutes({ ...labels, 'shoal.http.port': '80' }, { ports: [3000] }).routes[0]?.port, 80)
  assert.throws(() => readHttpRoutes(labels), /label shoal.http.port is missing; add it/)
  assert.throws(() => readHttpRoutes(labels, { ports: [1, 2] }), /label shoal.http.port is missing; add it/)
})

test('each host has each path; names are stored as DNS has them', () => {
  const labels = { 'shoal.http.host': ' App.Example.com. , BÜCHER.example,*.a.example ', 'shoal.http.port': '80' }
  assert.deepEqual(placesOf(readHttpRoutes({ ...labels, 'shoal.http.tls': 'off', 'shoal.http.path': '/x, /y' })), [
    'app.example.com/x 80',
    'app.example.com/y 80',
    'xn--bcher-kva.example/x 80',
    'xn--bcher-kva.example/y 80',
    '*.a.example/x 80',
    '*.a.example/y 80',
  ])
})

test('TLS comes from the authority, a secret, or not at all', () => {
  assert.deepEqual(read({ tls: 'secret:shop.tls' })?.tls, { secret: 'shop.tls' })
  assert.deepEqual([read({ tls: 'off' })?.tls, read({ tls: 'off' })?.redirect], ['off', false])
  assert.deepEqual([read({ redirect: 'off' })?.tls, read({ redirect: 'off' })?.redirect], ['auto', false])
  assert.equal(read({ host: '*.a.example', tls: 'secret:a' })?.host, '*.a.example')
  assert.deepEqual(readAll({ host: '*.a.example' }).newer, ['shoal.http.host'])
  assert.throws(() => read({ host: '192.0.2.1' }), /no automatic certificates for addresses/)
  assert.throws(() => read({ tls: 'own' }), /label shoal.http.tls: "own" is not auto, off, or secret:NAME/)
})

test('labels become steps in a fixed order', () => {
  const middlewares = read({
    strip: '/api',
    sticky: 'true',
    path: '/api',
    weight: '90',
    auth: 'secret:users',
    'forward-auth': 'http://auth:9091/api/verify',
    'forward-auth-headers': 'Remote-User, Remote-Groups',
    rate: '100/10s',
    body: '10m',
    allow: '192.0.2.7, 10.0.0.0/8,2001:db8::/32',
    'headers.X-Frame-Options': 'DENY',
    'request-headers.X-Debug': '',
  })?.middlewares
  assert.deepEqual(middlewares, {
    steps: [
      { kind: 'responseHeaders', headers: { 'X-Frame-Options': 'DENY' } },
      { kind: 'allow', addresses: ['192.0.2.7', '10.0.0.0/8', '2001:db8::/32'] },
      { kind: 'rate', requests: 100, periodMs: 10_000, burst: 100 },
      { kind: 'bodyMax', bytes: 10 * 2 ** 20 },
      { kind: 'auth', users: { secret: 'users' } },
      {
        kind: 'forwardAuth',
        address: 'http://auth:9091/api/verify',
        responseHeaders: ['Remote-User', 'Remote-Groups'],
      },
      { kind: 'strip', prefixes: ['/api'] },
      { kind: 'requestHeaders', headers: { 'X-Debug': '' } },
    ],
    sticky: { name: 'shoal_api', secure: true, httpOnly: true },
    weight: 90,
  })
  const added = { compress: 'true', 'redirect-paths': '/a /b', maintenance: 'true', cors: '*' }
  const all = readAll({ auth: 'secret:users', allow: '::1', ...added })
  assert.deepEqual(
    stepsOf(all).map(({ kind }) => kind),
    ['allow', 'cors', 'maintenance', 'redirectPaths', 'auth', 'compress'],
  )
  assert.deepEqual(
    all.newer,
    Object.keys(added).map(name => `shoal.http.${name}`),
  )
  assert.deepEqual(stepsOf(readAll({ compress: 'false', maintenance: 'false', 'maintenance-allow': '::1' })), [])
  assert.equal(read({ protocol: 'h2c' })?.protocol, 'h2c')
  assert.deepEqual(read({ sticky: 'SERVER', tls: 'off' })?.middlewares.sticky, {
    name: 'SERVER',
    secure: false,
    httpOnly: true,
  })
  assert.deepEqual(read({ sticky: 'false' })?.middlewares, {})
  assert.deepEqual(stepsOf(readAll({ rate: '5/h' })), [{ kind: 'rate', requests: 5, periodMs: 3_600_000, burst: 5 }])
})

test('shoal.http.www adds the other name of each host, which leads to the first', () => {
  const www = (value: string): readonly unknown[] =>
    readHttpRoutes({
      'shoal.http': 'a.example,www.a.example,www.b.example',
      'shoal.http.port': '80',
      'shoal.http.www': value,
    }).routes.map(({ host, middlewares }) => [host, middlewares.steps?.find(step => step.kind === 'www')?.change])
  assert.deepEqual(www('drop'), [
    ['a.example', undefined],
    ['www.a.example', 'drop'],
    ['b.example', undefined],
    ['www.b.example', 'drop'],
  ])
  assert.deepEqual(www('add').slice(0, 2), [
    ['a.example', 'add'],
    ['www.a.example', undefined],
  ])
})

test('errors name the label and what to write', () => {
  for (const [options, message] of [
    [{ hosts: 'a.example' }, /label shoal.http.hosts: there is no "hosts"; did you mean "host"\?/],
    [{ 'header.X-A': 'b' }, /did you mean "headers.NAME"/],
    [{ ingress: 'true' }, /label shoal.http.ingress: it is for the cluster/],
    [{ host: '' }, /label shoal.http.host: "" is not a host name such as app.example.com/],
    [{ host: 'https://a.example' }, /"https:\/\/a.example" is not a host name/],
    [{ host: 'a_example..x' }, /is not a host name/],
    [{ port: '0' }, /label shoal.http.port: "0" is not a port such as 8080/],
    [{ port: '70000' }, /is not a port/],
    [{ path: 'api' }, /label shoal.http.path: "api" is not a path such as \/api/],
    [{ path: '/a b' }, /%20/],
    [{ strip: '' }, /label shoal.http.strip: "" is not/],
    [{ redirect: 'never' }, /"never" is not https or off/],
    [{ www: 'yes' }, /"yes" is not add or drop/],
    [{ www: 'add', host: '*.a.example', tls: 'off' }, /shoal.http.www is not for wildcards/],
    [{ weight: '-1' }, /"-1" is not a whole number/],
    [{ auth: 'admin:pw' }, /is not secret:NAME/],
    [{ 'forward-auth': 'auth:9091' }, /is not a URL/],
    [{ 'forward-auth-headers': 'A' }, /needs the label shoal.http.forward-auth beside it/],
    [{ 'cors-headers': 'A' }, /needs the label shoal.http.cors beside it/],
    [{ cors: 'https://a.example/' }, /an origin such as https:\/\/app.example.com, without a path/],
    [{ cors: '*', 'cors-credentials': 'true' }, /would let every site act as the user/],
    [{ cors: '*', 'cors-max-age': '2d' }, /a duration up to 24h/],
    [{ compress: 'gzip' }, /true, false, or media types/],
    [{ maintenance: 'x'.repeat(15_001) }, /at most 15000 bytes/],
    [{ 'redirect-paths': '/a' }, /a redirect such as/],
    [{ 'redirect-paths': '/a* https://b.example*' }, /a redirect such as/],
    [{ 'redirect-paths': '/a/* /a/b/*' }, /\/a\/ is redirected to itself/],
    [{ 'routes.b': '81' }, /write shoal.http.routes.NAME.port/],
    [{ 'routes.b.prot': '81' }, /routes.b.prot: there is no "prot"; did you mean "port"/],
    [{ 'routes.b.port': '81' }, /routes.b.path: another set has a.example\/;/],
    [{ 'routes.b.path': '/b', 'routes.b.tls': 'secret:b' }, /another set has another certificate for a.example/],
    [{ rate: '100' }, /a number of requests in a time, such as 100\/s/],
    [{ rate: '0/s' }, /a number of requests/],
    [{ body: 'big' }, /a size such as 10m/],
    [{ allow: '10.0.0.0/33' }, /"10.0.0.0\/33" is not a list of addresses/],
    [{ allow: 'example.com' }, /is not a list of addresses/],
    [{ protocol: 'tcp' }, /"tcp" is not http or h2c or https/],
    [{ 'headers.a b': 'x' }, /"a b" is not the name of a header/],
    [{ 'headers.X-A': 'a\nb' }, /a header's value of one line/],
    [{ 'headers.Content-Length': '5' }, /the proxy sets the header Content-Length itself/],
  ] as const)
    assert.throws(() => read(options), message)
  const many = (name: (at: number) => string): string => Array.from({ length: 400 }, (_, at) => name(at)).join()
  const crowd = { host: many(at => `h${at}.example`), path: many(at => `/${at}`) }
  assert.throws(() => read(crowd), /label shoal.http.host: a service has at most 500 routes/)
  assert.throws(() => readHttpRoutes({ 'shoal.http.port': '80' }), /label shoal.http.host is missing/)
  const both = { 'shoal.http': 'a.example', 'shoal.http.host': 'a.example', 'shoal.http.port': '80' }
  assert.throws(() => readHttpRoutes(both), /label shoal.http: it is short for shoal.http.host/)
})

test('own labels go before those of Traefik, but never without their protection', () => {
  const own = { 'shoal.http': 'a.example', 'shoal.http.port': '80' }
  const router = { 'traefik.http.routers.r.rule': 'Host(`a.example`)' }
  const auth = { 'traefik.http.middlewares.m.basicAuth.users': 'a:$2y$05$x' }
  assert.deepEqual(placesOf(readHttpRoutes({ ...own, ...router })), ['a.example/ 80'])
  const lost = readHttpRoutes({ ...own, 'traefik.http.routers.r.rule': 'Host(`b.example`)' })
  assert.match(textsOf(lost), /routers.r.rule: labels of shoal.http replace it, and lack b.example/)
  assert.throws(() => readHttpRoutes({ ...own, ...router, ...auth }), /basicAuth.users: .*add shoal.http.auth/)
  assert.deepEqual(readHttpRoutes({ ...own, ...auth, 'traefik.enable': 'false' }).warnings, [])
  const kept = { ...own, ...router, ...auth, 'shoal.http.auth': 'secret:users' }
  assert.deepEqual(stepsOf(readHttpRoutes(kept)), [{ kind: 'auth', users: { secret: 'users' } }])
})

test('every switch takes the usual words for on and off', () => {
  const withCors = (name: string, value: string): unknown => read({ cors: 'https://b.example', [name]: value })
  for (const name of ['maintenance', 'retry', 'compress', 'sticky', 'cors-credentials', 'redirect', 'tls']) {
    assert.notDeepEqual(withCors(name, 'true'), withCors(name, 'false'), name)
    for (const word of ['yes', 'On', '1', 'TRUE']) assert.deepEqual(withCors(name, word), withCors(name, 'true'), name)
    for (const word of ['No', 'off', '0', 'FALSE'])
      assert.deepEqual(withCors(name, word), withCors(name, 'false'), name)
  }
  assert.deepEqual(stepsOf(readAll({ maintenance: 'no' })), [])
  assert.deepEqual(readAll({ sticky: 'no', tls: 'off', redirect: 'no' }).newer, [
    'shoal.http.sticky',
    'shoal.http.redirect',
  ])
})

test('a service is routed if labels ask for it', () => {
  const router = { 'traefik.http.routers.r.rule': 'x' }
  const asks: readonly Labels[] = [
    { 'shoal.http': '' },
    { 'shoal.http.typo': '' },
    { 'traefik.enable': 'true' },
    router,
  ]
  assert.deepEqual(asks.map(isRouted), [true, true, true, true])
  const others: readonly Labels[] = [
    {},
    { 'shoal.https': 'x' },
    { ...router, 'Traefik.Enable': 'False' },
    { 'traefik.port': '80' },
  ]
  assert.deepEqual(others.map(isRouted), [false, false, false, false])
  assert.deepEqual(readHttpRoutes({ 'traefik.port': '80' }).routes, [])
})

test('a named set inherits the other labels, and takes one back by an empty value', () => {
  const { routes, newer } = readAll({
    auth: 'secret:users',
    timeout: '5s',
    'routes.hub.path': '/hub',
    'routes.hub.port': '81',
    'routes.hub.timeout': '1m',
    'routes.open.host': 'b.example',
    'routes.open.auth': '',
  })
  assert.deepEqual(
    routes.map(({ host, path, port, transport, middlewares }) => [
      host + path,
      port,
      transport?.timeoutMs,
      middlewares.steps?.length,
    ]),
    [
      ['a.example/', 80, 5_000, 1],
      ['a.example/hub', 81, 60_000, 1],
      ['b.example/', 80, 5_000, undefined],
    ],
  )
  assert.equal(newer.length, 6)
  const alone = { 'shoal.http.routes.a.host': 'a.example', 'shoal.http.routes.a.port': '81' }
  assert.deepEqual(placesOf(readHttpRoutes(alone)), ['a.example/ 81'])
  assert.throws(() => readHttpRoutes({ ...alone, 'shoal.http.routes.b.port': '82' }), /routes.b.host is missing/)
})

test('values beyond what the proxy takes keep their routes, as 0.1.0 stored them, and are unsupported', () => {
  const headers = Object.fromEntries(Array.from({ length: 9 }, (_, at) => [`headers.X-${at}`, 'x'.repeat(4_000)]))
  for (const [options, text] of [
    [{ body: '9999999p' }, /^label shoal.http.body: the largest limit is 1024t/],
    [{ 'forward-auth': 'http://10.0.0.1:0/' }, /^label shoal.http.forward-auth: nothing listens on port 0/],
    [headers, /a route adds at most 32768 bytes of headers/],
  ] as const) {
    assert.match(textsOf(readAll(options)), text)
    assert.equal(stepsOf(readAll(options)).length, 1)
  }
})
