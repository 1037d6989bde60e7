import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make } from '../../src/api/codec/codec.ts'
import type { AddressReport, AddressState } from '../../src/api/generated/objects.ts'
import { moreTelling } from './address-observer.ts'

const reportOf = (state: AddressState, isFinal = false): AddressReport =>
  make('AddressReport', { addresses: [{ service: 'web', isRoute: true, seen: { state } }], isFinal })

test('a silent service stays at fault while the proxy is busy, but not once it answers or the proxy has failed', () => {
  const [silent, busy] = [reportOf('silent'), reportOf('unserved')]
  assert.equal(moreTelling(silent, busy), silent)
  for (const seen of [reportOf('answered'), reportOf('unserved', true)]) assert.equal(moreTelling(silent, seen), seen)
  assert.equal(moreTelling(undefined, busy), busy)
})
