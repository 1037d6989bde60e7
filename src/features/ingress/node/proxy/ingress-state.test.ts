import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make } from '../../../../api/codec/codec.ts'
import { desiredProxyState } from './ingress-state.ts'

test('labels that no longer make a route are reported', () => {
  const bad = make('NetworkService', { name: 'web', httpLabels: { 'shoal.http': '-' } })
  const { faults } = desiredProxyState(make('NetworkTable', { services: [bad] }), new Map())
  assert.match(faults.join('\n'), /^service web has no routes: label shoal.http: /)
})
