import assert from 'node:assert/strict'
import { test } from 'node:test'
import { placesOf } from '../../../../test/support/http-labels.ts'
import type { Labels } from '../label-values.ts'
import type { HttpRoute } from './http-route.ts'
import { isRouted, readHttpRoutes } from './read-http-routes.ts'

function read(options: Readonly<Record<string, string>>): HttpRoute | undefined {
  const labels = { host: 'a.example', port: '80', ...options }
  return readHttpRoutes(
    Object.fromEntries(Object.entries(labels).map(([name, value]) => [`shoal.http.${name}`, value])),
  ).routes[0]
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
  assert.throws(() => read({ host: '*.a.example' }), /no automatic certificates for wildcards.*secret:NAME/)
  assert.throws(() => read({ host: '192.0.2.1' }), /no automatic certificates for addresses/)
  assert.throws(() => read({ tls: 'yes' }), /label shoal.http.tls: "yes" is not auto, off, or secret:NAME/)
})

test('each label has its field', () => {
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
    strip: ['/api'],
    sticky: { name: 'shoal_api', secure: true, httpOnly: true },
    weight: 90,
    auth: { secret: 'users' },
    forwardAuth: { address: 'http://auth:9091/api/verify', responseHeaders: ['Remote-User', 'Remote-Groups'] },
    rate: { requests: 100, periodMs: 10_000, burst: 100 },
    bodyMax: 10 * 2 ** 20,
    allow: ['192.0.2.7', '10.0.0.0/8', '2001:db8::/32'],
    responseHeaders: { 'X-Frame-Options': 'DENY' },
    requestHeaders: { 'X-Debug': '' },
  })
  assert.equal(read({ protocol: 'h2c' })?.protocol, 'h2c')
  assert.deepEqual(read({ sticky: 'SERVER', tls: 'off' })?.middlewares.sticky, {
    name: 'SERVER',
    secure: false,
    httpOnly: true,
  })
  assert.deepEqual(read({ sticky: 'false' })?.middlewares, {})
  assert.deepEqual(read({ rate: '5/h' })?.middlewares.rate, { requests: 5, periodMs: 3_600_000, burst: 5 })
})

test('shoal.http.www adds the other name of each host, which leads to the first', () => {
  const www = (value: string): readonly unknown[] =>
    readHttpRoutes({
      'shoal.http': 'a.example,www.a.example,www.b.example',
      'shoal.http.port': '80',
      'shoal.http.www': value,
    }).routes.map(({ host, middlewares }) => [host, middlewares.www])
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
    [{ redirect: 'no' }, /"no" is not https or off/],
    [{ www: 'yes' }, /"yes" is not add or drop/],
    [{ www: 'add', host: '*.a.example', tls: 'off' }, /shoal.http.www is not for wildcards/],
    [{ weight: '-1' }, /"-1" is not a whole number/],
    [{ auth: 'admin:pw' }, /is not secret:NAME/],
    [{ 'forward-auth': 'auth:9091' }, /is not a URL/],
    [{ 'forward-auth-headers': 'A' }, /needs the label shoal.http.forward-auth beside it/],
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
  const router = { 'traefik.http.routers.r.rule': 'Host(`b.example`)' }
  const auth = { 'traefik.http.middlewares.m.basicAuth.users': 'a:$2y$05$x' }
  assert.deepEqual(placesOf(readHttpRoutes({ ...own, ...router })), ['a.example/ 80'])
  assert.match(readHttpRoutes({ ...own, ...router }).warnings.join(), /labels traefik.*without effect/)
  assert.throws(() => readHttpRoutes({ ...own, ...router, ...auth }), /basicAuth.users: .*add shoal.http.auth/)
  assert.deepEqual(readHttpRoutes({ ...own, ...auth, 'traefik.enable': 'false' }).warnings, [])
  const kept = { ...own, ...router, ...auth, 'shoal.http.auth': 'secret:users' }
  assert.deepEqual(readHttpRoutes(kept).routes[0]?.middlewares.auth, { secret: 'users' })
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
