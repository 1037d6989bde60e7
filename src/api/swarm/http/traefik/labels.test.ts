import assert from 'node:assert/strict'
import { test } from 'node:test'
import { placesOf, readRouter, stepsOf, textsOf, traefikLabels } from '../../../../../test/support/http-labels.ts'
import type { HttpRoute } from '../http-route.ts'
import { readHttpRoutes } from '../read-http-routes.ts'

const PORT = { 'services.s.loadbalancer.server.port': '80' }
const TO_HTTPS = { 'middlewares.to-https.redirectscheme.scheme': 'https' }

/** TLS and redirect of the first route, with the first warning. */
function schemes(options: Readonly<Record<string, string>>): readonly unknown[] {
  const labels = { 'routers.r.rule': 'Host(`a.example`)', ...PORT, ...TO_HTTPS, ...options }
  const { routes, warnings } = readHttpRoutes(traefikLabels(labels))
  return [routes[0]?.tls, routes[0]?.redirect, ...warnings.filter(text => !text.includes('to-https'))]
}

test('entry points and TLS decide about plain HTTP and HTTPS', () => {
  assert.deepEqual(schemes({ 'routers.r.entrypoints': 'websecure' }), ['auto', true])
  assert.deepEqual(schemes({ 'routers.r.EntryPoints': 'HTTPS', 'routers.r.tls.certresolver': 'le' }), ['auto', true])
  assert.deepEqual(schemes({ 'routers.r.tls': 'true' }), ['auto', true])
  assert.deepEqual(schemes({ 'routers.r.tls.options': 'default' }), ['auto', true])
  assert.deepEqual(schemes({ 'routers.r.entrypoints': 'web, websecure' }), ['auto', false])
  assert.deepEqual(schemes({ 'routers.r.entrypoints': 'web,websecure', 'routers.r.tls': 'true' }), ['auto', true])
  assert.deepEqual(schemes({ 'routers.r.entrypoints': 'web' }), ['off', false])
  assert.deepEqual(schemes({ 'routers.r.entrypoints': 'web', 'routers.r.tls': 'false' }), ['off', false])
  assert.deepEqual(schemes({ 'routers.r.middlewares': 'to-https' }), ['auto', true])
  const [tls, , warning] = schemes({})
  assert.deepEqual(
    [tls, warning],
    ['off', 'label traefik.http.routers.r.rule: plain HTTP only; for HTTPS add traefik.http.routers.r.tls=true'],
  )
  assert.throws(() => schemes({ 'routers.r.entrypoints': 'web', 'routers.r.tls': 'true' }), /write websecure/)
  assert.throws(() => schemes({ 'routers.r.entrypoints': 'web8080' }), /"web8080" is none of web, http, websecure/)
  assert.throws(() => schemes({ 'routers.r.tls.options': 'mtls@file' }), /tls.options: .*certificates of clients/)
})

/** A router `p` for plain HTTP beside the one for HTTPS. */
function pair(options: Readonly<Record<string, string>>): readonly unknown[] {
  const plain = { 'routers.p.rule': 'Host(`a.example`)', 'routers.p.entrypoints': 'web' }
  const { routes, warnings } = readRouter({ ...plain, ...options })
  return [...routes.map(({ tls, redirect }) => [tls, redirect]), ...warnings]
}

test('a router for plain HTTP and one for HTTPS make one route', () => {
  assert.deepEqual(pair({}), [['auto', false]])
  assert.deepEqual(pair({ 'routers.p.middlewares': 'to-https', ...TO_HTTPS }), [['auto', true]])
  assert.deepEqual(pair({ 'routers.p.middlewares': 'to-https@swarm', ...TO_HTTPS }), [['auto', true]])
  const [redirected, warning] = pair({ 'routers.p.middlewares': 'to-https@file' })
  assert.deepEqual(redirected, ['auto', true])
  assert.match(String(warning), /routers.p.rule: plain HTTP is redirected to HTTPS, as its middlewares are not in/)
})

test('plain HTTP has the steps of its own router, but never goes past what protects HTTPS', () => {
  const plain = { 'routers.p.rule': 'Host(`a.example`)', 'routers.p.entrypoints': 'web' }
  const secured = readRouter({ ...plain, 'routers.p.middlewares': 'to-https', ...TO_HTTPS })
  assert.deepEqual(secured.routes[0]?.plain?.middlewares.steps, [{ kind: 'redirectScheme', permanent: false }])
  const other = readRouter({ ...plain, 'routers.r.middlewares': 'm', 'middlewares.m.addprefix.prefix': '/a' })
  assert.deepEqual([other.routes[0]?.redirect, other.routes[0]?.plain?.middlewares], [false, {}])
  assert.deepEqual(other.newer, ['traefik.http.routers.p.rule'])
  const open = readRouter({ ...plain, 'routers.r.middlewares': 'm', 'middlewares.m.basicauth.users': 'a:$2y$05$x' })
  assert.deepEqual([open.routes[0]?.redirect, open.routes[0]?.plain], [true, undefined])
  assert.match(textsOf(open), /routers.p.rule: plain HTTP would lack the protection of traefik.http.routers.r.rule/)
})

test('a priority gives a router the requests of others, unless they would lose their protection', () => {
  const labels = {
    'routers.r.service': 's',
    'routers.x.rule': 'Host(`a.example`) && PathPrefix(`/x`)',
    'routers.x.tls': 'true',
    'routers.x.service': 't',
    'services.t.loadbalancer.server.port': '81',
  }
  assert.deepEqual(placesOf(readRouter(labels)), ['a.example/ 80', 'a.example/x 81'])
  const first = { ...labels, 'routers.r.priority': '100' }
  assert.deepEqual(placesOf(readRouter(first)), ['a.example/ 80', 'a.example/x 80'])
  assert.deepEqual(placesOf(readRouter({ ...first, 'routers.x.rule': 'Host(`a.example`)' })), ['a.example/ 80'])
  for (const kept of [
    { ...first, 'routers.x.middlewares': 'm', 'middlewares.m.ipallowlist.sourcerange': '::1' },
    { ...labels, 'routers.r.rule': 'Host(`a.example`) || Host(`a.example`) || Host(`a.example`)' },
  ]) {
    assert.deepEqual(placesOf(readRouter(kept)), ['a.example/ 80', 'a.example/x 81'])
    assert.match(textsOf(readRouter(kept)), /routers.x.rule: in Traefik a.example\/x goes to .*a priority above/)
  }
})

test('a path keeps the protection that it has in Traefik from a router with a higher priority', () => {
  const labels = {
    'routers.r.rule': 'Host(`a.example`) || Host(`b.example`) || Host(`c.example`)',
    'routers.r.middlewares': 'm',
    'middlewares.m.ipallowlist.sourcerange': '10.0.0.0/8',
    'routers.x.rule': 'Host(`a.example`) && PathPrefix(`/x`)',
    'routers.x.tls': 'true',
  }
  const lost = /routers.x.rule: in Traefik a.example\/x has the protection of traefik.http.routers.r.rule/
  assert.throws(() => readRouter(labels), lost)
  assert.equal(readRouter({ ...labels, 'routers.x.priority': '1000' }).routes.length, 4)
  assert.equal(readRouter({ ...labels, 'routers.r.priority': '-1' }).routes.length, 4)
  assert.equal(readRouter({ ...labels, 'routers.x.middlewares': 'm' }).routes.length, 4)
  assert.throws(() => readRouter({ ...labels, 'routers.x.priority': 'high' }), /"high" is not a whole number/)
})

test('routers that contradict each other, or lead nowhere, are refused', () => {
  const second = { 'routers.q.rule': 'Host(`a.example`)', 'routers.q.tls': 'true' }
  assert.equal(readRouter(second).routes.length, 1)
  const other = { ...second, 'routers.q.middlewares': 'm', 'middlewares.m.addprefix.prefix': '/a' }
  assert.match(textsOf(readRouter(other)), /a.example\/ has other settings in traefik.http.routers.\w.rule/)
  const guarded = { ...second, 'routers.r.middlewares': 'm', 'middlewares.m.ipallowlist.sourcerange': '::1' }
  assert.throws(() => readRouter(guarded), /a.example\/ has other settings/)
  const lonely = { 'routers.r.entrypoints': 'web', 'routers.r.middlewares': 'to-https' }
  assert.throws(
    () => schemes(lonely),
    /it redirects to HTTPS, and no router is there; add one with entrypoints=websecure/,
  )
})

test('a router has the service that it names, or the only one', () => {
  const two = { 'services.t.loadbalancer.server.port': '81' }
  assert.deepEqual(placesOf(readRouter({})), ['a.example/ 80'])
  assert.deepEqual(placesOf(readRouter({ ...two, 'routers.r.service': 'T' })), ['a.example/ 81'])
  assert.throws(() => readRouter(two), /there are several services; name one with the option "service"/)
  assert.throws(() => readRouter({ 'routers.r.service': 'x' }), /"x" is not supported; name a service that has/)
  assert.throws(() => readRouter({ 'routers.r.service': 'api@internal' }), /it is a part of Traefik: remove the labels/)
  assert.throws(() => readRouter({ 'routers.r.service': 'noop@internal' }), /to refuse requests, add .* ipallowlist/)
  const labels = traefikLabels({ 'routers.r.rule': 'Host(`a.example`)', 'routers.r.service': 'web' })
  assert.deepEqual(placesOf(readHttpRoutes(labels, { ports: [3000] })), ['a.example/ 3000'])
  assert.throws(() => readHttpRoutes(labels), /add the label traefik.http.services.web.loadbalancer.server.port=8080/)
})

test('services have a protocol and a sticky cookie', () => {
  const first = (options: Readonly<Record<string, string>>): HttpRoute | undefined =>
    readRouter(
      Object.fromEntries(Object.entries(options).map(([name, value]) => [`services.s.loadbalancer.${name}`, value])),
    ).routes[0]
  assert.equal(first({ 'server.scheme': 'h2c' })?.protocol, 'h2c')
  assert.throws(() => first({ 'server.scheme': 'tcp' }), /"tcp" is not http, h2c, https/)
  assert.throws(() => first({ 'server.url': 'http://x' }), /server.url: requests go to the tasks of this service/)
  const cookie = { name: 'shoal', secure: false, httpOnly: false }
  assert.deepEqual(first({ 'sticky.cookie': 'true' })?.middlewares.sticky, cookie)
  assert.deepEqual(first({ 'sticky.cookie.name': 'a', 'sticky.cookie.httpOnly': 'true' })?.middlewares.sticky, {
    name: 'a',
    secure: false,
    httpOnly: true,
  })
  assert.equal(first({ 'sticky.cookie': 'false', 'sticky.cookie.name': 'a' })?.middlewares.sticky, undefined)
})

test('a redirect by an expression is a step; one beyond HTTPS and www. needs newer nodes', () => {
  const redirect = (regex: string, replacement: string): readonly unknown[] => {
    const read = readRouter({
      'routers.r.rule': 'Host(`a.example`) || Host(`www.a.example`)',
      'routers.r.middlewares': 'm',
      'middlewares.m.redirectregex.regex': regex,
      'middlewares.m.redirectregex.replacement': replacement,
    })
    const [step] = stepsOf(read)
    return step?.kind === 'redirectRegex' ? [step.rewrite.template, read.newer.length] : [textsOf(read)]
  }
  assert.deepEqual(redirect('^https?://www\\.(.*)', 'https://$${1}'), [['https://', 1], 0])
  assert.deepEqual(redirect('https://(?P<host>.*)/caldav', 'https://$host/ü$2'), [['https://', 1, '/%C3%BC'], 1])
  assert.deepEqual(redirect('.*', 'https://b.example/'), [['https://b.example/'], 1])
  assert.match(redirect('/\\pL', '/').join(), /regex: .* is not a regular expression of Go in ASCII/)
  assert.match(redirect('x*', '/').join(), /regex: it matches between any two characters/)
  assert.throws(() => redirect('(', ''), /is no regular expression of Go/)
})

test('what is not for HTTP, or has a wrong name, is refused or warned of', () => {
  const rule = { 'traefik.http.routers.r.rule': 'Host(`a.example`)', 'traefik.http.routers.r.entrypoints': 'web' }
  const warnings = (labels: Readonly<Record<string, string>>): readonly string[] =>
    readHttpRoutes({ ...rule, ...labels }, { ports: [80] }).warnings
  const accepted = { 'traefik.docker.network': 'n', 'traefik.swarm.lbswarm': 'true', 'traefik.constraint-label': 'x' }
  assert.deepEqual(warnings(accepted), [])
  assert.match(warnings({ 'traefik.enabled': 'true' }).join(), /traefik.enabled: .*did you mean traefik.enable\?/)
  assert.match(warnings({ 'traefik.http.routers.r.priority': '5' }).join(), /r.priority: it orders .*longest path/)
  assert.match(
    warnings({ 'traefik.http.routers.r.tls.domains[0].main': 'x', 'traefik.http.routers.r.tls': 'no' }).join(),
    /domains\[0\].main: not needed: each host/,
  )
  assert.throws(() => warnings({ 'traefik.tcp.routers.ssh.rule': 'x' }), /tcp.routers.ssh.rule: .*publish the TCP port/)
  assert.throws(() => warnings({ 'traefik.http.router.r.rule': 'x' }), /there is no "router"; did you mean "routers"\?/)
  assert.throws(() => warnings({ 'traefik.http.routers.r.rules': 'x' }), /there is no "rules"; did you mean "rule"\?/)
  assert.throws(() => warnings({ 'traefik.HTTP.routers.R.rule': 'x' }), /it is the same as traefik/)
  assert.throws(() => warnings({ 'traefik.enable': 'yes' }), /label traefik.enable: "yes" is not true or false/)
  assert.match(readHttpRoutes({ 'traefik.enable': 'true' }).warnings.join(), /no router; add traefik.http.routers.NAME/)
  assert.throws(() => readHttpRoutes({ 'traefik.enable': 'true', ...traefikLabels(PORT) }), /no router; add/)
})
