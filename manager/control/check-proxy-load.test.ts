import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RoutedCluster } from '../../test/support/routed-cluster.ts'

const ROUTE = { 'shoal.http': 'app.test', 'shoal.http.port': '80' }

const many = (count: number, make: (at: number) => string, between = ','): string =>
  Array.from({ length: count }, (_, at) => make(at)).join(between)
const users = (count: number, cost: number): string => many(count, at => `u${at}:$2y$${cost}$salt`, '\n')

test('passwords that HAProxy would load for many seconds are refused, and a stored list may shrink', async () => {
  const cluster = await RoutedCluster.create()
  const labels = { ...ROUTE, 'shoal.http.auth': 'secret:users' }
  await cluster.putSecret('users', users(33, 12))
  await assert.rejects(cluster.add('app', labels), /the limit is 32 users with a bcrypt cost of 12/)
  await cluster.putSecret('users', users(200, 10))
  await cluster.plant('app', labels)
  await cluster.putSecret('users', users(150, 10))
  await cluster.update('app', { ...labels, more: '' })
  await assert.rejects(cluster.putSecret('users', users(151, 10)), /the passwords in this secret would delay/)
  await cluster.putSecret('users', users(128, 10))
  await cluster.add('other', { ...labels, 'shoal.http': 'other.test' })
})

test('long lists on many routes are refused, though each alone is within its limit', async () => {
  const cluster = await RoutedCluster.create()
  const paths = many(400, at => `/p${at}`)
  await cluster.add('paths', { ...ROUTE, 'shoal.http.path': paths })
  await cluster.add('strips', { ...ROUTE, 'shoal.http.strip': paths })
  const both = { ...ROUTE, 'shoal.http': 'both.test', 'shoal.http.path': paths, 'shoal.http.strip': paths }
  await assert.rejects(cluster.add('both', both), /more than 50000 values/)
})
