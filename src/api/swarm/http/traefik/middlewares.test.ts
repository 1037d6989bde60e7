import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readMiddlewares, readRouter, stepsOf, textsOf } from '../../../../../test/support/http-labels.ts'

type Options = Readonly<Record<string, string>>

const HASH = '$2y$05$4ouF.ij352o2TL6c5Aj0j.KJqwvNDI4omfB/MAI3O8oX95C26kELq'
const DECIDE = { 'm.forwardauth.address': 'http://auth:9091/verify?rd=x' }

const steps = (options: Options): readonly object[] => stepsOf(readMiddlewares(options))

test('each middleware that the ingress has is a step', () => {
  for (const [options, expected] of [
    [{ 'm.stripprefix.prefixes': '/a, /b' }, { kind: 'strip', prefixes: ['/a', '/b'] }],
    [{ 'm.addprefix.prefix': 'a' }, { kind: 'add', prefix: '/a' }],
    [{ 'm.ipAllowList.sourceRange': '10.0.0.0/8, ::1' }, { kind: 'allow', addresses: ['10.0.0.0/8', '::1'] }],
    [{ 'm.ipwhitelist.sourcerange': '192.0.2.1' }, { kind: 'allow', addresses: ['192.0.2.1'] }],
    [{ 'm.buffering.maxRequestBodyBytes': '2000000' }, { kind: 'bodyMax', bytes: 2_000_000 }],
    [{ 'm.buffering.maxRequestBodyBytes': '0' }],
    [{ 'm.ratelimit.average': '100' }, { kind: 'rate', requests: 100, burst: 1, periodMs: 1000 }],
    [
      { 'm.ratelimit.average': '6', 'm.ratelimit.period': '1m', 'm.ratelimit.burst': '3' },
      { kind: 'rate', requests: 6, burst: 3, periodMs: 60_000 },
    ],
    [
      { 'm.ratelimit.average': '6', 'm.ratelimit.period': '30' },
      { kind: 'rate', requests: 6, burst: 1, periodMs: 30_000 },
    ],
    [{ 'm.ratelimit.average': '0' }],
    [{ 'm.compress': 'false' }],
    [{ 'm.inflightreq.amount': '5' }, { kind: 'inFlight', max: 5, per: { header: 'host' } }],
    [{ 'm.compress.includedcontenttypes': 'Text/HTML; charset=utf-8' }, { kind: 'compress', types: ['text/html'] }],
    [
      { ...DECIDE, 'm.forwardauth.authResponseHeaders': 'A, B', 'm.forwardauth.trustForwardHeader': 'true' },
      { kind: 'forwardAuth', address: 'http://auth:9091/verify?rd=x', responseHeaders: ['A', 'B'] },
    ],
  ] as const) {
    assert.deepEqual(steps(options), expected === undefined ? [] : [expected])
    assert.equal(textsOf(readMiddlewares(options)), '')
  }
})

test('users keep their hashes, with dollar signs doubled for a stack file or not', () => {
  const users = [`a:${HASH}`, 'b:{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g=', 'c:$apr1$H6uskkkW$IgXLP6ewTrSuBkTrqE8wj/']
  const auth = { kind: 'auth', users: { users }, realm: 'traefik' }
  for (const text of [users.join(), users.join(', ').replaceAll('$', () => '$$')])
    assert.deepEqual(steps({ 'm.basicauth.users': text }), [auth])
  assert.deepEqual(steps({ 'm.basicauth.users': users.join(), 'm.basicauth.removeHeader': 'true' }), [
    auth,
    { kind: 'requestHeaders', headers: { Authorization: '' } },
  ])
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
  const security = {
    'X-Frame-Options': 'DENY',
    'X-Content-Type-Options': 'nosniff',
    'X-XSS-Protection': '1; mode=block',
    'Referrer-Policy': 'same-origin',
    'Permissions-Policy': 'camera=()',
    'Content-Security-Policy': "frame-ancestors 'self'",
  }
  const strict = { 'Strict-Transport-Security': 'max-age=31536000; includeSubDomains; preload' }
  assert.deepEqual(steps(headers), [
    { kind: 'responseHeaders', headers: { Server: '' } },
    { kind: 'requestHeaders', headers: { 'X-Forwarded-Proto': 'https' } },
    { kind: 'responseHeaders', headers: security },
    { kind: 'responseHeaders', headers: strict, secureIf: {} },
  ])
  const forced = { ...headers, 'm.headers.forceSTSHeader': 'true' }
  assert.deepEqual(steps(forced).at(-1), { kind: 'responseHeaders', headers: strict })
  const own = { ...headers, 'm.headers.customFrameOptionsValue': 'SAMEORIGIN', 'm.headers.isDevelopment': 'true' }
  assert.deepEqual(steps(own).at(-1), {
    kind: 'responseHeaders',
    headers: { ...security, 'X-Frame-Options': 'SAMEORIGIN' },
  })
})

test('what protects a service is refused if the ingress cannot do it', () => {
  for (const [options, message] of [
    [
      { 'm.digestauth.users': 'a:b:c' },
      /digestauth.users: the ingress has no digestauth; write a middleware basicauth/,
    ],
    [{ 'm.basicauth.usersfile': '/users' }, /basicauth.usersfile: the ingress has no files/],
    [{ 'm.ipallowlist.sourcerange': '10.0.0.0/8', 'm.ipallowlist.ipstrategy.depth': '1' }, /ipstrategy.depth/],
    [{ 'm.ipallowlist.rejectstatuscode': '404' }, /also needs the option sourcerange/],
    [{ 'm.forwardauth.address': 'http://a/', 'm.forwardauth.tls.cert': 'x' }, /forwardauth.tls.cert/],
    [{ 'm.forwardauth.address': 'http://a/', 'm.forwardauth.forwardBody': 'true' }, /forwardBody/],
    [{ 'm.passtlsclientcert.pem': 'true' }, /no passtlsclientcert/],
    [{ 'm.plugin.jwt.secret': 'x' }, /the ingress has no plugin/],
    [{ 'm.basicauht.users': 'x' }, /there is no "basicauht"; did you mean "basicauth"\?/],
    [{ 'm.basicauth.user': 'x', 'm.basicauth.users': `a:${HASH}` }, /there is no "user"; did you mean "users"\?/],
    [{ 'm.addprefix.prefix': '/a', 'm.stripprefix.prefixes': '/b' }, /of one kind/],
  ] as const)
    assert.throws(() => readMiddlewares(options), message)
  const unknown = { 'routers.r.middlewares': 'auth@file' }
  assert.throws(() => readRouter(unknown), /routers.r.middlewares: no label .* defines the middleware "auth@file"/)
})

test('middlewares keep their order, also twice and in chains; orders that 0.1.0 lacks need newer nodes', () => {
  const read = (options: Options): readonly unknown[] => {
    const routes = readMiddlewares(options)
    return [
      stepsOf(routes)
        .map(({ kind }) => kind)
        .join(),
      routes.newer.length,
      routes.unsupported.length,
    ]
  }
  assert.deepEqual(read({ 'm.stripprefix.prefixes': '/b', 'n.addprefix.prefix': '/a' }), ['strip,add', 0, 0])
  assert.deepEqual(read({ 'm.addprefix.prefix': '/a', 'n.stripprefix.prefixes': '/b' }), ['add,strip', 1, 0])
  assert.deepEqual(read({ 'm.stripprefix.prefixes': '/b', 'n.forwardauth.address': 'http://a' }), [
    'strip,forwardAuth',
    1,
    0,
  ])
  assert.deepEqual(read({ 'm.chain.middlewares': 'n', 'n.addprefix.prefix': '/a' }), ['add,add', 1, 0])
  assert.deepEqual(read({ 'm.chain.middlewares': 'm,p', 'p.addprefix.prefix': '/a' }), ['add', 0, 1])
  assert.deepEqual(read({ 'm.chain.middlewares': '', 'm.basicauth.users': `a:${HASH}` }), ['', 0, 1])
  const limits = { 'm.inflightreq.amount': '1', 'n.ratelimit.average': '1', 'o.ratelimit.average': '2' }
  assert.deepEqual(read(limits), ['rate,rate', 1, 1])
})

test('what Traefik acts on and the ingress does not is unsupported by name, and keeps its route', () => {
  const middlewares = [
    ['errors.status', '500'],
    ['circuitbreaker.expression', 'x'],
    ['contenttype', 'true'],
    ['grpcweb.alloworigins', '*'],
    ['encodedcharacters.allowencodedslash', 'false'],
    ['retry.status', '503'],
    ['compress.encodings', 'br'],
    ['compress.defaultencoding', 'gzip'],
    ['compress.excludedcontenttypes', 'no type'],
    ['inflightreq.amount', 'many'],
    ['inflightreq.amout', '1'],
    ['buffering.maxresponsebodybytes', '5'],
    ['ratelimit.redis.endpoints', 'x'],
    ['ratelimit.sourcecriterion.ipstrategy.depth', '1'],
    ['headers.accesscontrolalloworigin', '*'],
    ['headers.accesscontrolalloworiginlistregex', '('],
    ['headers.accesscontrolmaxage', 'long'],
    ['headers.allowedhosts[0]', 'a'],
  ].map(([option, value]) => [`middlewares.m.${option}`, value])
  const others = [
    ['services.s.loadbalancer.healthcheck.path', '/'],
    ['services.s.loadbalancer.strategy', 'p2c'],
    ['services.s.loadbalancer.serverstransport', 'a@file'],
    ['services.s.loadbalancer.sticky.cookie.samesite', 'x'],
    ['routers.r.parentrefs', 'a'],
    ['routers.r.observability.accesslogs', 'false'],
  ]
  for (const [option = '', value = ''] of [...middlewares, ...others]) {
    const used = option.startsWith('middlewares') ? 'm' : ''
    const { routes, unsupported, warnings, newer } = readRouter({ 'routers.r.middlewares': used, [option]: value })
    const name = `traefik.http.${option}`
    assert.deepEqual([routes.length, unsupported.map(each => each.name), warnings, newer], [1, [name], [], []])
    assert.ok(unsupported[0]?.text.startsWith(`label ${name}: `), option)
  }
})

test('a label that changes nothing gives a note that says why', () => {
  const notes = (options: Options): string => readMiddlewares(options).warnings.join('\n')
  assert.match(notes({ 'm.retry.attempts': '3' }), /retry.attempts: not needed: .*goes to another task/)
  assert.match(notes({ 'm.headers.sslhost': 'a' }), /sslhost: no effect, as in Traefik 3/)
  assert.match(notes({ 'p.basicauth.users': 'x' }), /basicauth.users: no router of this service has this middleware/)
})

test('labels that a node of 0.1.0 ignores or refuses are named', () => {
  for (const [option, value, others] of [
    ['m.compress', 'true'],
    ['m.headers.accessControlAllowOriginList', '*'],
    ['m.replacepath.path', '/a'],
    ['m.forwardauth.authResponseHeadersRegex', '^X-', DECIDE],
  ] as const)
    assert.deepEqual(readMiddlewares({ ...others, [option]: value }).newer, [`traefik.http.middlewares.${option}`])
  assert.deepEqual(readMiddlewares({ ...DECIDE, 'm.forwardauth.trustforwardheader': 'true' }).newer, [])
})
