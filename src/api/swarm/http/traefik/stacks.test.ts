import assert from 'node:assert/strict'
import { test } from 'node:test'
import { placesOf, readRouter, textsOf, traefikLabels } from '../../../../../test/support/http-labels.ts'
import type { HttpRoutes } from '../http-route.ts'
import { readHttpRoutes } from '../read-http-routes.ts'

/** Labels in the ways in which published stacks write them. */

test('a stack whose redirect to HTTPS stands in the labels of Traefik itself', () => {
  const { routes, warnings } = readHttpRoutes({
    'traefik.enable': 'true',
    'traefik.docker.network': 'public',
    'traefik.constraint-label': 'public',
    ...traefikLabels({
      'routers.board-http.rule': 'Host(`board.example.com`)',
      'routers.board-http.entrypoints': 'http',
      'routers.board-http.middlewares': 'https-redirect',
      'routers.board-https.rule': 'Host(`board.example.com`)',
      'routers.board-https.entrypoints': 'https',
      'routers.board-https.tls': 'true',
      'routers.board-https.tls.certresolver': 'le',
      'routers.board-https.middlewares': 'board-auth',
      'middlewares.board-auth.basicauth.users': 'admin:$apr1$H6uskkkW$IgXLP6ewTrSuBkTrqE8wj/',
      'services.board.loadbalancer.server.port': '9000',
    }),
  })
  const users = ['admin:$apr1$H6uskkkW$IgXLP6ewTrSuBkTrqE8wj/']
  const place = { host: 'board.example.com', path: '/', port: 9000, protocol: 'http' }
  const steps = [{ kind: 'auth', users: { users }, realm: 'traefik' }]
  assert.deepEqual(routes, [{ ...place, tls: 'auto', redirect: true, middlewares: { steps } }])
  assert.equal(warnings.length, 1)
})

test('a password store whose notifications have a port of their own', () => {
  const router = (name: string, rule: string, port: string): Readonly<Record<string, string>> => ({
    [`routers.${name}.rule`]: rule,
    [`routers.${name}.entrypoints`]: 'websecure',
    [`routers.${name}.service`]: name,
    [`services.${name}.loadbalancer.server.port`]: port,
  })
  const labels = traefikLabels({
    ...router('ui', 'Host(`pass.example.com`)', '80'),
    ...router('hub', 'Host(`pass.example.com`) && Path(`/notifications/hub`)', '3012'),
  })
  assert.deepEqual(placesOf(readHttpRoutes(labels)), [
    '=pass.example.com/notifications/hub 3012',
    'pass.example.com/ 80',
  ])
})

test('a cloud with headers, a chain, and a redirect for some paths', () => {
  const { routes, warnings } = readHttpRoutes(
    traefikLabels({
      'routers.cloud.rule': 'Host(`cloud.example.com`)',
      'routers.cloud.entrypoints': 'web,websecure',
      'routers.cloud.tls': 'true',
      'routers.cloud.middlewares': 'cloud-all',
      'middlewares.cloud-all.chain.middlewares': 'cloud-dav, cloud-headers',
      'middlewares.cloud-dav.redirectRegex.regex': 'https://(.*)/.well-known/(card|cal)dav',
      'middlewares.cloud-dav.redirectRegex.replacement': 'https://$${1}/remote.php/dav/',
      'middlewares.cloud-dav.redirectRegex.permanent': 'true',
      'middlewares.cloud-headers.headers.SSLRedirect': 'true',
      'middlewares.cloud-headers.headers.STSSeconds': '15552000',
      'middlewares.cloud-headers.headers.customFrameOptionsValue': 'SAMEORIGIN',
      'middlewares.cloud-headers.headers.customResponseHeaders.X-Robots-Tag': 'noindex,nofollow',
      'services.cloud.loadbalancer.server.port': '80',
      'services.cloud.loadbalancer.passhostheader': 'true',
    }),
  )
  assert.deepEqual([routes[0]?.tls, routes[0]?.redirect], ['auto', true])
  const [dav, ...headers] = routes[0]?.middlewares.steps ?? []
  assert.equal(dav?.kind, 'redirectRegex')
  assert.deepEqual(headers, [
    { kind: 'responseHeaders', headers: { 'X-Robots-Tag': 'noindex,nofollow' } },
    { kind: 'responseHeaders', headers: { 'X-Frame-Options': 'SAMEORIGIN' } },
    { kind: 'responseHeaders', headers: { 'Strict-Transport-Security': 'max-age=15552000' }, secureIf: {} },
  ])
  assert.deepEqual(warnings, [])
})

test('an API below a path of a site, with the site in another service', () => {
  const labels = traefikLabels({
    'routers.api.rule': 'Host(`example.com`, `www.example.com`) && PathPrefix(`/api`)',
    'routers.api.entrypoints': 'websecure',
    'routers.api.middlewares': 'api-strip,api-rate',
    'middlewares.api-strip.stripprefix.prefixes': '/api',
    'middlewares.api-rate.ratelimit.average': '100',
    'middlewares.api-rate.ratelimit.burst': '50',
    'services.api.loadbalancer.server.port': '8000',
    'services.api.loadbalancer.healthcheck.path': '/health',
  })
  const result = readHttpRoutes(labels)
  assert.deepEqual(placesOf(result), ['example.com/api 8000', 'www.example.com/api 8000'])
  assert.deepEqual(result.routes[1]?.middlewares, {
    steps: [
      { kind: 'strip', prefixes: ['/api'] },
      { kind: 'rate', requests: 100, burst: 50, periodMs: 1000 },
    ],
  })
  assert.match(textsOf(result), /healthcheck.path: .*give the container a health check/)
})

test('a single sign-on that its own labels define for others', () => {
  const forward = { 'middlewares.sso.forwardauth.address': 'http://sso:9091/api/verify?rd=https://auth.example.com' }
  const sso = { 'routers.sso.rule': 'Host(`auth.example.com`)', 'routers.sso.tls': 'true', ...forward }
  const { routes, warnings } = readHttpRoutes(traefikLabels(sso), { ports: [9091] })
  assert.deepEqual(routes[0]?.middlewares, {})
  assert.match(warnings.join(), /forwardauth.address: no router of this service has this middleware/)
  const app = { 'routers.app.rule': 'Host(`app.example.com`)', 'routers.app.tls': 'true' }
  const guarded = traefikLabels({ ...app, 'routers.app.middlewares': 'sso@docker' })
  assert.throws(() => readHttpRoutes(guarded, { ports: [80] }), /defines the middleware "sso"; add its labels here/)
})

test('entry points with other usual names are ports 80 and 443, and private ones are refused', () => {
  const tlsOf = (name: string): unknown => readRouter({ 'routers.r.entrypoints': name }).routes[0]?.tls
  for (const name of ['web-secure', 'web-secured', 'Web_Secure', 'secure']) assert.equal(tlsOf(name), 'auto', name)
  assert.equal(tlsOf('web-insecure'), 'off')
  for (const name of ['internal', 'websecure-lan']) assert.throws(() => tlsOf(name), new RegExp(`"${name}" is none of`))
})

/** Names of the labels that the warnings are about. */
const warnedOf = ({ warnings }: HttpRoutes): readonly string[] =>
  warnings.map(text => /^label (\S+):/.exec(text)?.[1] ?? text).sort()

test('each label of Traefik 1 beside newer ones gives a warning', () => {
  const old = {
    'traefik.admin.port': '81',
    'traefik.frontend.auth.forward.address': 'http://sso:4181',
    'traefik.frontend.rule': 'Host:a.example',
    'traefik.port': '81',
  }
  const router = { 'routers.frontend.rule': 'Host(`a.example`)', 'routers.frontend.tls': 'true' }
  const result = readHttpRoutes({ ...old, ...traefikLabels(router) }, { ports: [80] })
  assert.deepEqual(placesOf(result), ['a.example/ 80'])
  assert.deepEqual(warnedOf(result), Object.keys(old))
})

test('each label of an unused middleware, and of an unused service, gives a warning', () => {
  const idle = {
    'middlewares.spare.redirectscheme.permanent': 'true',
    'middlewares.spare.redirectscheme.scheme': 'https',
    'services.metrics.loadbalancer.server.port': '9100',
  }
  const result = readRouter({ 'routers.r.service': 's', ...idle })
  assert.deepEqual(warnedOf(result), Object.keys(traefikLabels(idle)))
})
