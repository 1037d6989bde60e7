import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { HttpRoute } from './http-route.ts'
import { readHttpRoutes } from './read-http-routes.ts'
import { routeConflicts, type RoutedService } from './route-conflicts.ts'

function routes(host: string, more: Readonly<Record<string, string>> = {}): readonly HttpRoute[] {
  return readHttpRoutes({ 'shoal.http': host, 'shoal.http.port': '80', ...more }).routes
}

function findRouteConflict(own: readonly HttpRoute[], others: readonly RoutedService[]): string | undefined {
  return routeConflicts({ name: '', routes: own }, others)[0]
}

test('two services have one host and path only if both have weights', () => {
  const others = [
    { name: 'blog', routes: routes('b.example') },
    { name: 'shop_web', routes: routes('a.example', { 'shoal.http.path': '/x' }) },
    { name: 'canary', routes: routes('c.example', { 'shoal.http.weight': '10' }) },
  ]
  const conflict = (own: readonly HttpRoute[]): string | undefined => findRouteConflict(own, others)
  assert.equal(conflict(routes('a.example')), undefined)
  assert.match(conflict(routes('z.example,A.example.', { 'shoal.http.path': '/x' })) ?? '', /shop_web.*a.example\/x/)
  assert.match(conflict(routes('c.example')) ?? '', /service canary has the route c.example\/ already.*weight/)
  assert.equal(conflict(routes('c.example', { 'shoal.http.weight': '90' })), undefined)
  assert.match(conflict(routes('b.example', { 'shoal.http.weight': '90' })) ?? '', /service blog/)
})

test('a path that stands for itself alone has room beside the same prefix', () => {
  const [prefix] = routes('a.example', { 'shoal.http.path': '/x' })
  assert.ok(prefix !== undefined)
  const others = [{ name: 'other', routes: [prefix] }]
  assert.equal(findRouteConflict([{ ...prefix, exact: true }], others), undefined)
  assert.match(findRouteConflict([{ ...prefix, exact: false }], others) ?? '', /service other/)
})
