import assert from 'node:assert/strict'
import { test } from 'node:test'
import { stepsOf, traefikLabels } from '../../../../test/support/http-labels.ts'
import type { Labels } from '../labels/label-values.ts'
import type { HttpRoutes } from './http-route.ts'
import { isRoutedByDefault, readHttpRoutes } from './read-http-routes.ts'

const ROUTER = traefikLabels({
  'routers.r.rule': 'Host(`a.example`) && PathPrefix(`/api`)',
  'routers.r.tls.certresolver': 'le',
  'routers.r.middlewares': 'near,strip',
  'middlewares.near.ipallowlist.sourcerange': '10.0.0.0/8',
  'middlewares.strip.stripprefix.prefixes': '/api',
  'services.s.loadbalancer.server.port': '80',
})

function read(own: Labels, more: Labels = {}): HttpRoutes {
  const labels = Object.entries(own).map(([name, value]) => [`shoal.http.${name}`, value] as const)
  return readHttpRoutes({ ...ROUTER, ...traefikLabels(more), ...Object.fromEntries(labels) })
}

test("own labels without a host apply to Traefik's routers, which keep their paths and middlewares", () => {
  const [route] = read({}).routes
  assert.deepEqual(read({ tls: 'secret:own' }).routes, [{ ...route, tls: { secret: 'own' } }])
  const { routes, newer } = read({ tls: 'off', timeout: '5s', retry: 'no' })
  assert.deepEqual(routes, [{ ...route, tls: 'off', redirect: false, transport: { timeoutMs: 5_000, retry: false } }])
  assert.deepEqual(newer.toSorted(), ['shoal.http.retry', 'shoal.http.timeout', 'shoal.http.tls'])
  assert.equal(read({ tls: 'secret:own' }, { 'routers.r.rule': 'Host(`192.0.2.1`)' }).routes[0]?.host, '192.0.2.1')
})

test('a router for plain HTTP shows the maintenance page too, and gives way with tls=off', () => {
  const plain = { 'routers.p.rule': 'Host(`a.example`) && PathPrefix(`/api`)', 'routers.p.middlewares': 'near' }
  const paused = read({ maintenance: 'on' }, plain)
  assert.deepEqual(
    [stepsOf(paused), paused.routes[0]?.plain?.middlewares.steps].map(steps => steps?.map(({ kind }) => kind)),
    [
      ['allow', 'maintenance', 'strip'],
      ['allow', 'maintenance'],
    ],
  )
  assert.deepEqual(read({ tls: 'off' }, plain).routes, read({ tls: 'off' }).routes)
})

test('such labels expose no router', () => {
  const labels = { ...ROUTER, 'shoal.http.tls': 'off' }
  assert.equal(isRoutedByDefault(labels), true)
  assert.deepEqual(readHttpRoutes({ ...labels, 'traefik.enable': 'false' }).routes, [])
})

test('labels that cannot apply are refused with what a host would do', () => {
  for (const name of ['auth', 'port', 'weight', 'routes.a.timeout'])
    assert.throws(() => read({ [name]: '1' }), /needs shoal.http.host, which replaces all labels of Traefik/)
  assert.throws(() => read({ timeuot: '5s' }), /did you mean "timeout"/)
  assert.throws(() => read({ 'server-name': 'a.internal' }), /server.scheme=https/)
  assert.throws(() => read({ tls: 'secret:own' }, { 'routers.r.tls': 'false' }), /no router has HTTPS/)
})
