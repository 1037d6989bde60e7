import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make } from '../../codec/codec.ts'
import { readAffinityLabel } from './network-labels.ts'

test('the affinity label is a boolean, and is refused for a service without a virtual IP', () => {
  const read = (label?: string, mode: 'vip' | 'dnsrr' = 'vip'): boolean => {
    const labels = label === undefined ? {} : { 'shoal.affinity': label }
    return readAffinityLabel(make('ServiceSpec', { annotations: { name: 'web', labels }, endpoint: { mode } }))
  }
  assert.deepEqual([read(), read('none'), read('client'), read('none', 'dnsrr')], [false, false, true, false])
  assert.throws(() => read('cookie'), /label shoal.affinity: "cookie" is not client or none/)
  assert.throws(() => read('client', 'dnsrr'), /endpoint mode dnsrr/)
})
