import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readMiddlewares, readRouter } from '../../../../test/support/http-labels.ts'

const HASH = '$2y$05$4ouF.ij352o2TL6c5Aj0j.KJqwvNDI4omfB/MAI3O8oX95C26kELq'

test('each middleware that the ingress has takes effect', () => {
  for (const [options, expected] of [
    [{ 'm.stripprefix.prefixes': '/a, /b' }, { strip: ['/a', '/b'] }],
    [{ 'm.addprefix.prefix': 'a' }, { add: '/a' }],
    [{ 'm.ipAllowList.sourceRange': '10.0.0.0/8, ::1' }, { allow: ['10.0.0.0/8', '::1'] }],
    [{ 'm.ipwhitelist.sourcerange': '192.0.2.1' }, { allow: ['192.0.2.1'] }],
    [{ 'm.buffering.maxRequestBodyBytes': '2000000' }, { bodyMax: 2_000_000 }],
    [{ 'm.buffering.maxRequestBodyBytes': '0' }, {}],
    [{ 'm.ratelimit.average': '100' }, { rate: { requests: 100, burst: 1, periodMs: 1000 } }],
    [
      { 'm.ratelimit.average': '6', 'm.ratelimit.period': '1m', 'm.ratelimit.burst': '3' },
      { rate: { requests: 6, burst: 3, periodMs: 60_000 } },
    ],
    [{ 'm.ratelimit.average': '6', 'm.ratelimit.period': '30' }, { rate: { requests: 6, burst: 1, periodMs: 30_000 } }],
    [{ 'm.ratelimit.average': '0' }, {}],
    [
      { 'm.forwardauth.address': 'http://auth:9091/verify?rd=x', 'm.forwardauth.authResponseHeaders': 'A, B' },
      { forwardAuth: { address: 'http://auth:9091/verify?rd=x', responseHeaders: ['A', 'B'] } },
    ],
    [{ 'm.chain.middlewares': 'n,m', 'n.addprefix.prefix': '/a' }, { add: '/a' }],
  ] as const)
    assert.deepEqual(readMiddlewares(options), expected)
})

test('users keep their hashes, with dollar signs doubled for a stack file or not', () => {
  const users = [`a:${HASH}`, 'b:{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g=', 'c:$apr1$H6uskkkW$IgXLP6ewTrSuBkTrqE8wj/']
  const doubled = users.join(', ').replaceAll('$', () => '$$')
  assert.deepEqual(readMiddlewares({ 'm.basicauth.users': users.join() }), { auth: { users } })
  assert.deepEqual(readMiddlewares({ 'm.basicauth.users': doubled }), { auth: { users } })
  assert.deepEqual(readMiddlewares({ 'm.basicauth.users': users[0] ?? '', 'm.basicauth.removeHeader': 'true' }), {
    auth: { users: [users[0]] },
    requestHeaders: { Authorization: '' },
  })
  for (const wrong of ['a:secret', 'a', ':$2y$05$x', '', 'a:$2y$13$abc'])
    assert.throws(() => readMiddlewares({ 'm.basicauth.users': wrong }), {
      message: /basicauth.users: write each user as htpasswd -nB NAME prints it, separated by commas, .* up to 12$/,
    })
})

test('headers are those that Traefik would send', () => {
  const headers = {
    'm.headers.customRequestHeaders.X-Forwarded-Proto': 'https',
    'm.headers.customResponseHeaders.Server': '',
    'm.headers.stsSeconds': '31536000',
    'm.headers.stsIncludeSubdomains': 'true',
    'm.headers.stsPreload': 'true',
    'm.headers.frameDeny': 'true',
    'm.headers.contentTypeNosniff': 'true',
    'm.headers.browserXssFilter': 'true',
    'm.headers.referrerPolicy': 'same-origin',
    'm.headers.permissionsPolicy': 'camera=()',
    'm.headers.contentSecurityPolicy': "frame-ancestors 'self'",
  }
  const expected = {
    requestHeaders: { 'X-Forwarded-Proto': 'https' },
    responseHeaders: {
      Server: '',
      'Strict-Transport-Security': 'max-age=31536000; includeSubDomains; preload',
      'X-Frame-Options': 'DENY',
      'X-Content-Type-Options': 'nosniff',
      'X-XSS-Protection': '1; mode=block',
      'Referrer-Policy': 'same-origin',
      'Permissions-Policy': 'camera=()',
      'Content-Security-Policy': "frame-ancestors 'self'",
    },
  }
  assert.deepEqual(readMiddlewares(headers), expected)
  const own = { ...headers, 'm.headers.customFrameOptionsValue': 'SAMEORIGIN', 'm.headers.isDevelopment': 'true' }
  const { 'Strict-Transport-Security': _, ...others } = expected.responseHeaders
  assert.deepEqual(readMiddlewares(own)?.responseHeaders, { ...others, 'X-Frame-Options': 'SAMEORIGIN' })
})

test('of several middlewares for headers the last changes a request last, and the first a response', () => {
  const both = (name: string, value: string): Readonly<Record<string, string>> => ({
    [`${name}.headers.customrequestheaders.X-A`]: value,
    [`${name}.headers.customresponseheaders.X-A`]: value,
  })
  assert.deepEqual(readMiddlewares({ ...both('m', 'first'), ...both('n', 'second') }), {
    requestHeaders: { 'X-A': 'second' },
    responseHeaders: { 'X-A': 'first' },
  })
})

test('what protects a service is refused if the ingress cannot do it', () => {
  for (const [options, message] of [
    [
      { 'm.digestauth.users': 'a:b:c' },
      /digestauth.users: the ingress has no digestauth; write a middleware basicauth/,
    ],
    [{ 'm.basicauth.usersfile': '/users' }, /basicauth.usersfile: the ingress has no files/],
    [{ 'm.basicauth.users': `a:${HASH}`, 'm.basicauth.headerField': 'X-User' }, /headerField: .*leave the option out/],
    [{ 'm.ipallowlist.sourcerange': '10.0.0.0/8', 'm.ipallowlist.ipstrategy.depth': '1' }, /ipstrategy.depth/],
    [{ 'm.ipallowlist.rejectstatuscode': '404' }, /also needs the option sourcerange/],
    [{ 'm.forwardauth.address': 'http://a/', 'm.forwardauth.tls.cert': 'x' }, /forwardauth.tls.cert/],
    [{ 'm.forwardauth.address': 'http://a/', 'm.forwardauth.authResponseHeadersRegex': 'X' }, /name each header/],
    [{ 'm.forwardauth.address': 'http://a/', 'm.forwardauth.forwardBody': 'true' }, /forwardBody/],
    [{ 'm.passtlsclientcert.pem': 'true' }, /no passtlsclientcert/],
    [{ 'm.plugin.jwt.secret': 'x' }, /the ingress has no plugin/],
    [{ 'm.replacepathregex.regex': 'x' }, /replacepathregex; write a middleware stripprefix/],
    [{ 'm.basicauht.users': 'x' }, /there is no "basicauht"; did you mean "basicauth"\?/],
    [{ 'm.basicauth.user': 'x', 'm.basicauth.users': `a:${HASH}` }, /there is no "user"; did you mean "users"\?/],
    [{ 'm.addprefix.prefix': '/a', 'm.stripprefix.prefixes': '/b' }, /of one kind/],
  ] as const)
    assert.throws(() => readMiddlewares(options), message)
  const unknown = { 'routers.r.middlewares': 'auth@file' }
  assert.throws(() => readRouter(unknown), /routers.r.middlewares: no label .* defines the middleware "auth@file"/)
})

test('middlewares that have no place beside each other are refused', () => {
  const lists = { 'm.ipallowlist.sourcerange': '10.0.0.0/8', 'n.ipallowlist.sourcerange': '10.1.0.0/16' }
  assert.throws(() => readMiddlewares(lists), /"n" is the second middleware of its kind/)
  const prefixes = { 'm.addprefix.prefix': '/a', 'n.stripprefix.prefixes': '/b' }
  assert.throws(() => readMiddlewares(prefixes), /"n" removes a prefix after another is added; name it first/)
  const opposite = { 'm.stripprefix.prefixes': '/b', 'n.addprefix.prefix': '/a' }
  assert.deepEqual(readMiddlewares(opposite), { strip: ['/b'], add: '/a' })
})

test('what has no effect gives a warning that names the label', () => {
  const warnings = (options: Readonly<Record<string, string>>): string =>
    readRouter({ 'routers.r.middlewares': 'm', ...options }).warnings.join('\n')
  assert.match(warnings({ 'middlewares.m.compress': 'true' }), /label traefik.http.middlewares.m.compress: accepted/)
  const limit = {
    'middlewares.m.ratelimit.average': '5',
    'middlewares.m.ratelimit.sourcecriterion.requesthost': 'true',
  }
  assert.match(warnings(limit), /ratelimit.sourcecriterion.requesthost: accepted without effect/)
  const origins = { 'middlewares.m.headers.accessControlAllowOriginList': '*' }
  assert.match(warnings(origins), /accessControlAllowOriginList: accepted without effect/)
  const unused = { 'routers.r.middlewares': '', 'middlewares.m.basicauth.users': 'x' }
  assert.match(warnings(unused), /basicauth.users: no router of this service has this middleware/)
})
