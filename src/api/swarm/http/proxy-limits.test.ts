import assert from 'node:assert/strict'
import test from 'node:test'
import { limitsOrDefaults, readLimits } from './proxy-limits.ts'
import { readHttpRoutes } from './read-http-routes.ts'

test('an absent or empty setting has its default', () => {
  const labels = { 'shoal.http.keep-alive': ' 11m ', 'shoal.http.header-size': '128k', 'shoal.http.drain-timeout': '' }
  assert.deepEqual(limitsOrDefaults(readLimits(labels)), {
    ...limitsOrDefaults(undefined),
    keepAliveMs: 660_000,
    headerBytes: 131_072,
  })
})

test('durations and sizes that HAProxy could not take are refused', () => {
  for (const value of ['60', '0s', '-1m', '25d', 'never'])
    assert.throws(() => readLimits({ 'shoal.http.keep-alive': value }), /keep-alive.*from 1s to 24d/)
  for (const value of ['64', '1m', 'large'])
    assert.throws(() => readLimits({ 'shoal.http.header-size': value }), /from 16k to 256k/)
})

test('labels set the timeouts, retry and server name of a route', () => {
  const base = { 'shoal.http': 'a.test', 'shoal.http.port': '80' }
  const labels = {
    'shoal.http.timeout': '90s',
    'shoal.http.websocket-timeout': '7d',
    'shoal.http.retry': 'false',
    'shoal.http.protocol': 'https',
    'shoal.http.server-name': 'Inner.Test',
  }
  assert.deepEqual(readHttpRoutes({ ...base, ...labels }).routes[0]?.transport, {
    timeoutMs: 90_000,
    tunnelTimeoutMs: 604_800_000,
    retry: false,
    serverName: 'inner.test',
  })
  assert.throws(() => readHttpRoutes({ ...base, 'shoal.http.server-name': 'inner.test' }), /protocol=https/)
})
